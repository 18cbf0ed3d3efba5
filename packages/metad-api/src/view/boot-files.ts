import { isUtf8 } from 'node:buffer';
import { type HostRecord, networkNameOf, type RegistryView } from '@metad/kv-store/internal';
import { readMetaData } from '../boot/files/meta-data.ts';
import { type Members, NO_MEMBERS } from '../boot/files/value.ts';
import { findInSeed } from '../boot/views/find.ts';
import type { HostFacts } from '../boot/views/seed.ts';
import { addressOf } from '../http/client-name.ts';
import { type Document, record } from '../render/document.ts';

/** Everything that decides the documents for the guest agent of one client. */
export interface Boot extends HostFacts {
  readonly files: ReturnType<RegistryView['files']>;
}

/** Null if the host has no boot files. `client` is one of its addresses. */
export function bootOf(
  registry: Pick<RegistryView, 'files' | 'host'>,
  host: string,
  client: string,
): Boot | null {
  const files = registry.files(host);
  const record = files.length === 0 ? undefined : registry.host(host);
  if (record === undefined) return null;
  const { instanceId, tenant } = record;
  return { host, instanceId, tenant, ...addressesOf(record, client), files };
}

/** Prefers the client's own address, and then one in its network. */
function addressesOf({ addresses }: HostRecord, client: string): Pick<HostFacts, 'ipv4' | 'ipv6'> {
  const near = addresses.filter((one) => networkNameOf(one) === networkNameOf(client));
  const all = [client, ...near, ...addresses].map(addressOf);
  return {
    ipv4: all.find((one) => !one.includes(':')) ?? '',
    ipv6: all.find((one) => one.includes(':')) ?? '',
  };
}

/** Returns the file or the list of files that a host with boot files finds at a source path; null for none. */
export function readBootFile(registry: Pick<RegistryView, 'file'>, boot: Boot, path: string): Buffer | null {
  const file = (name: string) =>
    boot.files.some((one) => one.name === name) ? registry.file(boot.host, name) : undefined;
  const found = findInSeed({ metaData: membersIn(file('meta-data')), file, host: boot }, path);
  return typeof found === 'string' ? Buffer.from(found) : found;
}

function membersIn(metaData: Buffer | undefined): Members {
  if (metaData === undefined) return NO_MEMBERS;
  const read = readMetaData(metaData);
  // Writes are checked. Serving the defaults instead would boot the machine without its keys.
  if (read.type === 'problem') throw new Error(`the stored ${read.problem.message}`);
  return read.value.members;
}

/** A file where only JSON fits: in an event or an explanation. */
export function fileDocument(bytes: Buffer): Document {
  return isUtf8(bytes) ? bytes.toString() : record({ base64: bytes.toString('base64') });
}
