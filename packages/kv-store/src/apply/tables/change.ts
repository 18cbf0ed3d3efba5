import type { LogId } from '@metad/raft-core';
import { clientAt } from '../../commands/client.ts';
import type { Version } from '../../commands/version.ts';

/**
 * What one command changed, for readers that wait in a long poll or a stream. A Change contains no values, so an
 * affected reader must read again. A command that changes nothing creates no version and no Change. Despite its name,
 * the field `hosts` has client addresses or networks, never host records.
 */
export type Change =
  /** `paths` is empty if only hidden values changed. A version can have several such changes: see `TenantLeaves`. */
  | ({ readonly type: 'data'; readonly version: Version } & TenantLeaves)
  /** The client addresses whose mappings changed. */
  | { readonly type: 'mapping'; readonly version: Version; readonly hosts: readonly string[] }
  /** The client addresses whose rules, list of profiles, tenant or exposure changed. */
  | { readonly type: 'rules'; readonly version: Version; readonly hosts: readonly string[] }
  /** The clients that got or lost a host, or whose host, its boot files or its session mode changed. */
  | { readonly type: 'owner'; readonly version: Version; readonly hosts: readonly string[] }
  /** The names of the networks whose settings or ranges changed, and `PROFILES` if the boot files of any profile did. */
  | { readonly type: 'network'; readonly version: Version; readonly hosts: readonly string[] }
  /** Shared settings changed, such as credentials. */
  | { readonly type: 'settings'; readonly version: Version }
  /** A lease was acquired, or leases ended. The removal of their values is a `data` change of the same version. */
  | { readonly type: 'lease'; readonly version: Version }
  /** Anything may have changed: a snapshot was installed, or there are too many names. */
  | { readonly type: 'reset'; readonly version: Version };

/**
 * All leaves that appeared, disappeared or changed their value, each once. A value is hidden while there are values
 * below its path, as `/a` is while `/a/b` exists. So a leaf also disappears when it becomes hidden, and appears when it
 * is no longer hidden. A value that stays hidden is not included.
 */
export interface ChangedLeaves {
  /** The paths of the changed leaves. The leaves that appeared come first. */
  readonly paths: readonly string[];
  readonly appeared: number;
}

/**
 * Changed leaves of the data that have one tenant. If a branch passes to another tenant, all its leaves disappear in a
 * change with the old tenant, and appear in a later change with the new one.
 */
export interface TenantLeaves extends ChangedLeaves {
  /** Absent for data without a tenant. */
  readonly tenant?: string;
}

/**
 * The clients whose owner one write changed. A client's owner is its host, or else its mapping and rules. `released`
 * clients had another owner before, and `claimed` clients had none. `any`: a range changed, or there are too many names.
 */
export type OwnerChanges =
  { readonly released: readonly string[]; readonly claimed: readonly string[] } | 'any';

/** Everything that a batch of entries changed, in log order, for the readers on this node. */
export interface AppliedBatch {
  readonly applied: LogId;
  readonly version: Version;
  readonly changes: readonly Change[];
  /** Absent if no write changed an owner. */
  readonly owners?: readonly OwnerChanges[];
  /** Set if a snapshot was installed: every StateDatabase must be reopened with this file. */
  readonly stateFile?: string;
}

/** The changed leaves of one tree, or `many` if there are more than `LargeLimits.names`. */
export type TreeChange = ChangedLeaves | 'many';

/** The changed rows of each kind; null if there are none. */
export interface ChangedRows {
  readonly data: TreeChange | null;
  /** Replaces `data` in a cluster with tenants. */
  readonly byTenant?: readonly TenantLeaves[];
  readonly mapping: TreeChange | null;
  readonly rules: readonly string[] | null;
  /** Whether any settings changed. Settings do not affect readers of the trees. */
  readonly hasNewSettings?: boolean;
  /** Whether a lease was acquired or has ended. */
  readonly hasNewLeases?: boolean;
  /**
   * The clients and networks that are affected by changes of records (hosts, profiles, ranges, networks). Null or
   * absent if no record changed. The clients in `regranted` have another list of profiles, and so may read other data.
   */
  readonly records?: {
    readonly clients: readonly string[];
    readonly networks: readonly string[];
    readonly regranted?: readonly string[];
  } | null;
}

/** The branches that a write gives another tenant, with their tenants before and after it. */
export type Handovers = ReadonlyMap<string, readonly [before: string, after: string]>;

/** What the operations of one write have changed. */
export interface ContentChange extends ChangedRows {
  /** Whether an undo has moved rows back with their old versions, so that `Position.versionFloor` must rise. */
  readonly hasOldVersions?: boolean;
  /** The branch that contains all data that an undo has restored. */
  readonly restoredBranch?: string | null;
  readonly owners?: OwnerChanges | undefined;
  /** Absent if the write has run no code for tenants. */
  readonly handovers?: Handovers;
}

/** Returns one Change for each kind of changed rows. */
export function changesOf(
  { data, byTenant, mapping, rules, hasNewSettings, hasNewLeases, records }: ChangedRows,
  next: Version,
): Change[] {
  if (data === 'many' || mapping === 'many') return [{ type: 'reset', version: next }];
  const changes: Change[] = [];
  for (const leaves of byTenant ?? (data === null ? [] : [data]))
    changes.push({ type: 'data', version: next, ...leaves });
  if (hasNewSettings) changes.push({ type: 'settings', version: next });
  if (hasNewLeases) changes.push({ type: 'lease', version: next });
  if (mapping !== null) changes.push({ type: 'mapping', version: next, hosts: clientsOf(mapping) });
  const regranted = records?.regranted?.length
    ? [...new Set([...(rules ?? []), ...records.regranted])]
    : rules;
  if (regranted !== null) changes.push({ type: 'rules', version: next, hosts: regranted });
  if (records) changes.push({ type: 'owner', version: next, hosts: records.clients });
  if (records?.networks.length) changes.push({ type: 'network', version: next, hosts: records.networks });
  return changes;
}

/** The clients that changed leaves of the mapping tree belong to, without duplicates. */
export function clientsOf({ paths }: ChangedLeaves): string[] {
  return [...new Set(paths.map(clientAt))];
}

/** Combines two changes of the same tree. */
export function joinChanges(one: TreeChange | null, other: TreeChange | null): TreeChange | null {
  if (one === null || other === null) return one ?? other;
  if (one === 'many' || other === 'many') return 'many';
  // `one` is the earlier change, so it determines whether a leaf existed before the two changes.
  const appeared = new Set(one.paths.slice(0, one.appeared));
  const shownBefore = new Set(one.paths.slice(one.appeared));
  for (const [i, path] of other.paths.entries()) {
    if (!appeared.has(path) && !shownBefore.has(path))
      (i < other.appeared ? appeared : shownBefore).add(path);
  }
  return { paths: [...appeared, ...shownBefore], appeared: appeared.size };
}
