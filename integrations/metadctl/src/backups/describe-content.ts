import { createHash } from 'node:crypto';
import { type SnapshotManifest, StateDatabase } from '@metad/kv-store';
import { closing, type StateView } from '@metad/kv-store/internal';
import type { LogId, Membership } from '@metad/raft-core';

// Describes the content of a backup or a data directory, for the output of `backup` and `verify`. Three hashes appear
// there: `checksum` covers the bytes of a backup file, `digest` the applied log entries, and `content` the stored
// values, mappings and rules. `content` is released, and a restore keeps it. So it has no hosts or settings, and `verify`
// compares the rows themselves.

export interface BackupDescription {
  /** For people: one property on each line. */
  readonly lines: string;
  /** For `-o json`, so the names are public. */
  readonly fields: Content & Readonly<Record<string, unknown>>;
}

export function describeContent(file: string, manifest: SnapshotManifest): BackupDescription {
  const { version, featureLevel, digest, cluster, meta, checksum } = manifest;
  const content = readContent(file);
  const lines = table([
    ['version', String(version)],
    ...contentRows(content),
    ['log id', formatLogId(meta.last)],
    ['cluster', cluster ?? 'unknown'],
    ['members', formatMembers(meta.membership)],
    ['level', String(featureLevel)],
    ['digest', digest],
    ['checksum', checksum],
  ]);
  const origin = { log_id: meta.last, cluster, members: membersOf(meta.membership) };
  return { lines, fields: { version, ...content, ...origin, feature_level: featureLevel, digest, checksum } };
}

type Content = ReturnType<typeof readContent>;

/** Counts and hashes the content of a state that no process writes to. */
export function readContent(stateFile: string) {
  using state = closing(StateDatabase.open(stateFile));
  return state.read((view) => ({
    leaves: view.count('data'),
    mappings: view.count('mapping'),
    rules: countOf(view.eachRules()),
    content: digestOf(view),
  }));
}

export function contentRows({ leaves, mappings, rules, content }: Content): [string, string][] {
  return [
    ['leaves', String(leaves)],
    ['mappings', `${mappings} names`],
    ['rules', `for ${rules} clients`],
    ['content', content],
  ];
}

function countOf(items: Iterable<unknown>): number {
  let count = 0;
  for (const _ of items) count += 1;
  return count;
}

/**
 * Returns the SHA-256 of all values, mappings and rules, in hex. The digest in the manifest covers the applied log
 * entries, and so does not change when a row is damaged or edited. This hash does change.
 */
function digestOf(view: StateView): string {
  const hash = createHash('sha256');
  for (const tree of ['data', 'mapping'] as const)
    for (const [path, value] of view.eachValue(tree)) hash.update(JSON.stringify([tree, path, value]));
  for (const [host, rules] of view.eachRules()) {
    hash.update(JSON.stringify(['rules', host, rules.map(({ path, mode }) => [path, mode])]));
  }
  return hash.digest('hex');
}

export function formatLogId({ term, leader, index }: LogId): string {
  return index === 0 ? 'none' : `index ${index} of term ${term}, leader ${leader}`;
}

export function membersOf({ configs, nodes }: Membership) {
  const voters = new Set(configs.flat());
  return [...nodes].map(([id, { addr }]) => ({ id, address: addr, voter: voters.has(id) }));
}

export function formatMembers(membership: Membership): string {
  const members = membersOf(membership);
  return (
    members.map(({ id, address, voter }) => `${id}=${address}${voter ? '' : ' (learner)'}`).join(', ') ||
    'none'
  );
}

/** Formats names and values in two columns, indented. */
export function table(rows: readonly (readonly [name: string, value: string])[]): string {
  const width = Math.max(...rows.map(([name]) => name.length));
  return rows.map(([name, value]) => `  ${name.padEnd(width)}  ${value}`).join('\n');
}
