import { createHash } from 'node:crypto';
import { type SnapshotManifest, StateDatabase, type StateView } from '@metad/kv-store';
import type { LogId, Membership } from '@metad/raft-core';

// Describes the content of a backup or a data directory, for the output of `backup` and `verify`. Three hashes appear
// there: `checksum` covers the bytes of a backup file, `digest` the applied log entries, and `content` the stored
// values, mappings and rules.

/** Describes the content of a verified backup, one property on each line. */
export function backupLines(file: string, manifest: SnapshotManifest): string {
  const { version, featureLevel, digest, cluster, meta, checksum } = manifest;
  return table([
    ['version', String(version)],
    ...contentRows(file),
    ['log id', formatLogId(meta.last)],
    ['cluster', cluster ?? 'unknown'],
    ['members', formatMembers(meta.membership)],
    ['level', String(featureLevel)],
    ['digest', digest],
    ['checksum', checksum],
  ]);
}

/** Describes the content of a state that no process writes to. */
export function contentRows(stateFile: string): [string, string][] {
  const state = StateDatabase.open(stateFile);
  try {
    return state.read((view) => [
      ['leaves', String(view.count('data'))],
      ['mappings', `${view.count('mapping')} names`],
      ['rules', `for ${countOf(view.eachRules())} clients`],
      ['content', digestOf(view)],
    ]);
  } finally {
    state.close();
  }
}

function countOf(items: Iterable<unknown>): number {
  let count = 0;
  for (const _ of items) count += 1;
  return count;
}

/** Returns the hash that `contentRows` shows as `content`. `verify` compares backups by it. */
export function contentDigest(stateFile: string): string {
  const state = StateDatabase.open(stateFile);
  try {
    return state.read(digestOf);
  } finally {
    state.close();
  }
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

export function formatMembers({ configs, nodes }: Membership): string {
  if (nodes.size === 0) return 'none';
  const voters = new Set(configs.flat());
  return [...nodes]
    .map(([node, { addr }]) => `${node}=${addr}${voters.has(node) ? '' : ' (learner)'}`)
    .join(', ');
}

/** Formats names and values in two columns, indented. */
export function table(rows: readonly (readonly [name: string, value: string])[]): string {
  const width = Math.max(...rows.map(([name]) => name.length));
  return rows.map(([name, value]) => `  ${name.padEnd(width)}  ${value}`).join('\n');
}
