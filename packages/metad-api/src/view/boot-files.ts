import { isUtf8 } from 'node:buffer';
import { isAtOrBelow, type Leaf } from '@metad/kv-store';
import type { RegistryView } from '@metad/kv-store/internal';
import { BoundedCache } from '../bounded-cache.ts';
import { readMetaData } from '../hosts/meta-data.ts';
import { type Document, record } from '../render/document.ts';
import { documentOf } from '../render/read-result.ts';
import { compareUtf8 } from '../sort.ts';
import type { Boot } from './client-profiles.ts';
import { findInSeed } from './cloud-init.ts';

/** Returns the file or the list of files that a host with boot files finds at a source path; null for none. */
export function readBootFile(registry: RegistryView, boot: Boot, path: string): Buffer | null {
  const file = (name: string): Buffer => registry.file(boot.host, name) ?? Buffer.alloc(0);
  const found = findInSeed({ metaData: metaDataOf(leavesIn(file('meta-data')), boot), file }, path);
  return typeof found === 'string' ? Buffer.from(found) : found;
}

/** A file where only JSON fits: in an event or an explanation. */
export function fileDocument(bytes: Buffer): Document {
  return isUtf8(bytes) ? bytes.toString() : record({ base64: bytes.toString('base64') });
}

function metaDataOf(given: readonly Leaf[], { host, instanceId }: Boot): Document {
  const leaves = given.filter(([path]) => path !== '/instance-id');
  leaves.push(['/instance-id', instanceId]);
  if (!given.some(([path]) => isAtOrBelow(path, '/local-hostname'))) leaves.push(['/local-hostname', host]);
  return documentOf({ type: 'tree', leaves: leaves.sort(([a], [b]) => compareUtf8(a, b)), emptyTrees: [] });
}

/** By content, weighed in characters. The EC2 source makes one request for each value. */
const parsed = new BoundedCache<readonly Leaf[]>({ maxWeight: 4 * 1024 * 1024 });
const ENTRY_CHARACTERS = 64;

function leavesIn(metaData: Buffer): readonly Leaf[] {
  const content = metaData.toString('latin1');
  const known = parsed.get(content);
  if (known !== undefined) return known;
  const read = readMetaData(metaData);
  // Writes are checked. Serving the defaults instead would boot the machine without its keys.
  if (read.type === 'problem') throw new Error(`the stored ${read.problem.message}`);
  const { leaves } = read.value;
  const weight = leaves.flat().reduce((sum, text) => sum + text.length + ENTRY_CHARACTERS, ENTRY_CHARACTERS);
  parsed.set(content, leaves, content.length + weight);
  return leaves;
}
