import { isUtf8 } from 'node:buffer';
import { hash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { BOOT_FILES, dataPathOf } from '@metad/kv-store/internal/host-model';
import type { BootFile, MetadataTree, MetadataValue } from '@metad/metad-api/client';
import { translateNetwork } from '@metad/metad-api/internal';
import { reasonOf } from '../../../common/process/reason.ts';
import { bootFileSubject, differencesBetween } from '../../shared/differences.ts';
import type { Grant } from '../../shared/grant.ts';
import { editGrant } from '../../shared/grant-edit.ts';
import { exists, type Host } from '../../shared/hosts/host.ts';
import type { BootChange } from '../../shared/hosts/host-changes.ts';
import { targetOf } from '../../shared/values.ts';
import { CommandError } from '../framework/command-error.ts';
import { parseContent } from '../framework/document-file.ts';
import { needsUpgrade } from '../framework/feature-level.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { leavesOf } from '../framework/output.ts';

// Handles `--cloud-init FOLDER` of `host add` and `host edit`: reads the boot files, such as user-data, and plans their
// write.
//
// A host, the cluster's record of a machine, stores its boot files as bytes. Below feature level 3 there are no host
// records, so the files are stored as a seed instead: a branch of the data, to which the mapping key `cloud-init`
// leads.

const SEED_KEY = '/cloud-init';
/** The highest `max_value_size` of a node. */
const MAX_FILE_BYTES = 64 * 1024 * 1024;

export interface BootFiles {
  readonly folder: string;
  readonly content: ReadonlyMap<BootFile, Buffer>;
  readonly warnings: readonly string[];
}

/** Reads the boot files in a folder. Returns null if no folder was given. Throws a CommandError. */
export function readBootFiles(folder: string | undefined): BootFiles | null {
  if (folder === undefined) return null;
  const content = new Map<BootFile, Buffer>();
  for (const name of BOOT_FILES) {
    const bytes = readFile(join(folder, name));
    if (bytes !== null) content.set(name, bytes);
  }
  const warnings = misnamedIn(folder, content);
  if (content.size > 0) return { folder, content, warnings };
  const advice = warnings[0] ?? `write at least ${join(folder, 'user-data')}`;
  throw new CommandError(`${folder} has no file for cloud-init; ${advice}`);
}

/** Names the files that were probably meant as a missing boot file, such as `user-data.yaml`. */
function misnamedIn(folder: string, content: BootFiles['content']): string[] {
  const stemOf = (name: string) => name.toLowerCase().replace(/\..*|[-_ ]/g, '');
  const missing = new Map(
    BOOT_FILES.filter((name) => !content.has(name)).map((name) => [stemOf(name), name]),
  );
  const found = statSync(folder, { throwIfNoEntry: false })?.isDirectory() ? readdirSync(folder) : [];
  return found.flatMap((name) => {
    const meant = missing.get(stemOf(name));
    return meant === undefined ? [] : `${join(folder, name)} is ignored; rename it to ${meant}`;
  });
}

/** Returns null if there is no such file. */
function readFile(file: string): Buffer | null {
  try {
    const found = statSync(file, { throwIfNoEntry: false });
    if (found === undefined) return null;
    if (found.isFile() && found.size <= MAX_FILE_BYTES) return readFileSync(file);
  } catch (error) {
    throw new CommandError(`cannot read ${file}: ${reasonOf(error)}`);
  }
  throw new CommandError(`${file} must be a regular file of at most ${MAX_FILE_BYTES / 1024 / 1024} MiB`);
}

/**
 * Adds OpenStack's network_data.json, translated from network-config. Nodes do that by themselves for a host's boot
 * files, but not for a seed.
 */
function withNetworkData(files: BootFiles): BootFiles {
  const config = files.content.get('network-config');
  if (config === undefined || files.content.has('network_data.json')) return files;
  const { networkData = '', faults, gaps } = translateNetwork(config);
  return {
    ...files,
    content: new Map([...files.content, ['network_data.json', Buffer.from(networkData)]]),
    warnings: [...files.warnings, ...[...faults, ...gaps].map((text) => `network-config: ${text}`)],
  };
}

function seedPathOf({ name }: Host): string {
  return `${dataPathOf(name ?? '')}${SEED_KEY}`;
}

/**
 * Adjusts a grant (the mapping and rules of an address) to new boot files. Below feature level 3, it adds the mapping
 * key of the seed. From level 3 on, it removes that key.
 */
export function withSeedKey(grant: Grant, host: Host, files: BootFiles | null): Grant {
  const [path, present] = [seedPathOf(host), grant.mapping.get(SEED_KEY)];
  if (files === null) return grant;
  if (!host.isLegacyCluster) return present === path ? editGrant(grant, { path: [[SEED_KEY, null]] }) : grant;
  if (present !== undefined) return grant;
  // A new host needs only the key, because its rule already allows all its data.
  if (!exists(host)) return { ...grant, mapping: new Map([...grant.mapping, [SEED_KEY, path]]) };
  return editGrant(grant, { path: [[SEED_KEY, path]] });
}

/**
 * Plans to replace everything that cloud-init gets. An old seed is removed, because the guest could otherwise still
 * read the secrets in it.
 */
export async function planBoot(
  host: Host,
  files: BootFiles | null,
  session: ManageSession,
): Promise<BootChange | null> {
  if (files === null) return null;
  const path = seedPathOf(host);
  const target = targetOf('/v1/data', path);
  const state = await session.client.data.get(path, { signal: session.signal });
  const seed = new Map(state.found ? leavesOf(state.value) : []);
  const inSeed = (below: string) => ({ kind: 'data', place: path + below }) as const;
  if (host.isLegacyCluster) {
    const complete = withNetworkData(files);
    const value = seedOf(complete, host, exists(host) ? seed.get('/meta-data/instance-id') : undefined);
    const differences = differencesBetween(seed, new Map(leavesOf(value)), inSeed);
    return { differences, warnings: complete.warnings, operations: [{ post: target, value }] };
  }
  const entries = [...files.content];
  const wanted = new Map(entries.map(([name, bytes]) => [name, summaryOf(bytes)]));
  return {
    differences: [
      ...differencesBetween(await readSummaries(host, session), wanted, (file) =>
        bootFileSubject(String(host.name), file),
      ),
      ...differencesBetween(seed, new Map(), inSeed),
    ],
    warnings: files.warnings,
    cloudInit: Object.fromEntries(
      entries.map(([name, bytes]) => [name, { base64: bytes.toString('base64') }]),
    ),
    operations: state.found ? [{ delete: target }] : [],
  };
}

async function readSummaries(
  { record }: Host,
  { client, signal }: ManageSession,
): Promise<Map<string, string>> {
  const summaries = new Map<string, string>();
  if (record === null) return summaries;
  for (const name of record.files) {
    const file = await client.hosts.file(record.name, name, { signal });
    if (file.found) summaries.set(name, summaryOf(file.value));
  }
  return summaries;
}

export function summaryOf(bytes: Uint8Array): string {
  return `${bytes.length} bytes, sha256 ${hash('sha256', bytes).slice(0, 16)}`;
}

/** Builds the seed for the files. The default instance id is the host's name, so that metadctl 0.2.0 keeps that id. */
function seedOf({ folder, content }: BootFiles, host: Host, instanceId: string | undefined): MetadataTree {
  const texts = [...content].map(([name, bytes]) => {
    if (isUtf8(bytes)) return [name, bytes.toString()];
    throw needsUpgrade(`${join(folder, name)} is not UTF-8 text, and a binary file`);
  });
  const name = host.name ?? '';
  const given = parseMetaData(content.get('meta-data')?.toString() ?? '', join(folder, 'meta-data'));
  return {
    ...Object.fromEntries(texts),
    'meta-data': { 'instance-id': instanceId ?? name, 'local-hostname': name, ...given },
  };
}

function parseMetaData(text: string, file: string): MetadataTree {
  const document: MetadataValue = text.trim() === '' ? {} : parseContent(text, file);
  if (typeof document === 'object') return document;
  throw new CommandError(`${file} must be YAML with lines such as "instance-id: i-1"`);
}
