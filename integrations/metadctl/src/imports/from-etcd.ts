import { ROOT } from '@metad/kv-store/internal';
import { NETWORK_NAME } from '@metad/metad-api/internal';
import { plural } from '../../../operator-shared/src/text.ts';
import { notFound } from '../framework/command-error.ts';
import { hideProgress } from '../framework/progress.ts';
import { AccessDenied, type EtcdClient, parseJson } from './etcd-client.ts';
import type { ImportBuffer } from './import-buffer.ts';

// The original Metad, the Go program that metad replaces, stores everything in etcd. It keeps its data at PREFIX/path.
// Its mappings are at /_metad/mapping/GROUP/ADDRESS/key, and its rules at /_metad/rule/GROUP/ADDRESS, whatever the
// prefix is. A group is a separate set of mappings and rules. Each group becomes a network here.

export interface EtcdOptions {
  /** A canonical path. */
  readonly prefix: string;
  /** The network of each group to import. Empty: all groups, each under its own name. */
  readonly groups: ReadonlyMap<string, string>;
}

const METAD_PREFIX = '/_metad';
const GROUP_KEY = /^\/_metad\/(mapping|rule)\/([^/]+)(\/.+)$/s;

/** Reads the data, and the original Metad's mappings and rules. */
export async function readEtcd(
  etcd: EtcdClient,
  buffer: ImportBuffer,
  { prefix, groups }: EtcdOptions,
): Promise<void> {
  let seen: ReadonlyMap<string, number>;
  try {
    seen = await readGroups(etcd, buffer, groups);
    for await (const [key, value] of etcd.below(prefix, buffer, METAD_PREFIX))
      buffer.addValue(prefix === ROOT ? key : key.slice(prefix.length), value);
  } finally {
    hideProgress();
  }
  for (const group of groups.keys())
    if (!seen.has(group))
      throw notFound(
        `etcd has no group ${group} of the original Metad; groups found: ${[...seen.keys()].join(', ') || 'none'}`,
      );
  for (const [group, keys] of seen)
    if (networkOf(group, groups) === undefined)
      buffer.leaveOut(
        `the group ${group} (${plural(keys, 'key')})`,
        `to import it, add --group ${group}=NETWORK`,
      );
  // etcd does not record which prefix a group was started with.
  if (prefix !== ROOT && groups.size === 0 && seen.size > 1)
    buffer.note(
      `the import assumes that the groups ${[...seen.keys()].join(', ')} all read the data of ${prefix}; a group is a set of mappings and access rules in the original, etcd-based Metad. If some groups used another prefix, pass --group for only the groups that used ${prefix}`,
    );
  const others = await etcd.countUnread();
  if (others !== 0)
    buffer.leaveOut(
      others === null ? 'any other keys' : plural(others, 'other key'),
      `only keys below ${prefix === ROOT ? '/' : `${prefix}/`} are imported as data`,
    );
}

/** Reads the mappings and rules of the wanted groups. Returns the number of keys in each group, wanted or not. */
async function readGroups(
  etcd: EtcdClient,
  buffer: ImportBuffer,
  groups: EtcdOptions['groups'],
): Promise<Map<string, number>> {
  const seen = new Map<string, number>();
  try {
    for await (const [key, value] of etcd.below(METAD_PREFIX, buffer)) {
      const [, kind, group = '', path = ''] = GROUP_KEY.exec(key) ?? [];
      if (kind === undefined) {
        buffer.leaveOut(
          key,
          'this internal key of the original Metad contains neither a mapping nor access rules',
        );
        continue;
      }
      seen.set(group, (seen.get(group) ?? 0) + 1);
      const network = networkOf(group, groups);
      if (network === undefined) continue;
      if (kind === 'mapping') buffer.addTarget(network, path, value.toString());
      else buffer.addRules(network, path.slice(1), parseJson(value.toString()));
    }
  } catch (error) {
    // Missing access is tolerated only if no group was requested, and none was read in part. A mapping that is imported
    // without its rules could show more than it did.
    if (!(error instanceof AccessDenied) || groups.size + seen.size > 0) throw error;
    buffer.leaveOut(
      'any mappings and rules of the original Metad',
      `this etcd user may not read ${METAD_PREFIX}/`,
    );
  }
  return seen;
}

function networkOf(group: string, groups: EtcdOptions['groups']): string | undefined {
  return groups.size === 0 && NETWORK_NAME.test(group) ? group : groups.get(group);
}
