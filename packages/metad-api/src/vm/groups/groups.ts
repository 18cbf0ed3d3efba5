import type { Leaf, Operations, Version } from '@metad/kv-store';
import { GROUPS_LEVEL, isAtOrBelow, parentOf, ROOT, type StateView } from '@metad/kv-store/internal';
import { dataPathOf, type HostRecord } from '@metad/kv-store/internal/vm';
import type { Identity } from '../../core/credentials/credential.ts';
import { findLack } from '../../core/credentials/permission.ts';
import { badRequest, type Problem } from '../../core/http/problem.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import { RecordCache } from '../records/record-cache.ts';
import { GROUPS, type Group, MAX_GROUPS, parseGroups, parseLeaf } from './declaration.ts';

const MAX_CACHED_CLIENTS = 250_000;

/** The facts about a host that decide its group. */
export interface Candidate extends Pick<HostRecord, 'id' | 'profiles' | 'tenant'> {
  readonly host: string;
}

/** The member of a group that has an address. */
export interface Member {
  readonly host: string;
  /** See `HostRecord.id`. */
  readonly id: string;
  /** The id of the address lease. */
  readonly leaseId: string;
  readonly group: Group;
}

export function readCandidate(view: StateView, host: string): Candidate | null {
  const registry = view.registry();
  const record = registry.host(host);
  if (record === undefined) return null;
  const tenant = record.tenant || (view.hasTenants() ? registry.tenants().ofBranch(dataPathOf(host)) : '');
  return { host, id: record.id, profiles: record.profiles, tenant };
}

/**
 * The groups of one version. A write that makes two groups conflict is refused, but concurrent writes and the cluster port
 * can still do that. The first group by name then gets a host or a profile, and neither writes to a shared branch.
 */
export class GroupIndex {
  readonly byName = new Map<string, Group>();
  /** What is wrong with the declaration of a group. */
  readonly faults = new Map<string, string>();
  readonly conflicts = new Set<string>();
  readonly #byClaim = new Map<string, Group>();

  constructor(declared: ReturnType<typeof parseGroups>) {
    const overlapping = this.#findOverlaps(declared.map(({ group }) => group));
    for (const { group: given, fault } of declared) {
      const { name, profile, hosts, tenant } = given;
      const group = overlapping.has(given) ? { ...given, presence: null } : given;
      this.byName.set(name, group);
      const members = [...hosts.map((one) => `host ${one}`), ...(profile ? [`profile ${profile}`] : [])];
      for (const member of members) {
        // The tenant is part of the claim, so that each tenant can have a group for a profile that they share.
        const owner = this.#byClaim.getOrInsert(`${member}\n${tenant}`, group);
        if (owner !== group) this.#noteConflict([owner, group], `both have the ${member}`);
      }
      if (members.length === 0) this.faults.set(name, 'the group has no members; set "profile" or "hosts"');
      if (fault !== null) this.faults.set(name, fault);
    }
  }

  /** Returns the groups whose presence is at, above or below that of another group. */
  #findOverlaps(groups: readonly Group[]): Set<Group> {
    const byBranch = Map.groupBy(groups, ({ presence }) => presence);
    const overlapping = new Set<Group>();
    for (const group of groups)
      for (let path = group.presence; path !== null; path = parentOf(path)) {
        const other = byBranch.get(path)?.find((one) => one !== group);
        if (other === undefined) continue;
        overlapping.add(group).add(other);
        this.#noteConflict([group, other], `both have their presence at or below ${path}`);
      }
    return overlapping;
  }

  #noteConflict(groups: readonly Group[], cause: string): void {
    const names = groups.map(({ name }) => name).sort();
    const text = `the groups ${names.join(' and ')} ${cause}`;
    this.conflicts.add(text);
    for (const name of names) this.faults.set(name, text);
  }

  /** A group that lists the host takes precedence. After that, a later profile does. */
  groupOf({ host, profiles = [], tenant }: Candidate): Group | undefined {
    let group = this.#byClaim.get(`host ${host}\n${tenant}`);
    for (let at = profiles.length - 1; group === undefined && at >= 0; at -= 1)
      group = this.#byClaim.get(`profile ${profiles[at]}\n${tenant}`);
    return group;
  }

  groupOfHost(view: StateView, host: string): Group | undefined {
    const candidate = readCandidate(view, host);
    return candidate === null ? undefined : this.groupOf(candidate);
  }
}

const NO_GROUPS = new GroupIndex([]);

interface CachedClient extends Candidate {
  readonly leaseId: string;
  /** The result of `memberAt`, and the index for which it holds. */
  member: Member | null;
  index: GroupIndex | null;
}

/** The declared groups and their members. Its methods may open a read transaction, so they must not run inside one. */
export class Groups {
  readonly #feed: ChangeFeed;
  #index = NO_GROUPS;
  #readAt: Version | null = null;
  /** It follows every write, so it is created only when a group exists. */
  #clients: RecordCache<CachedClient | null> | undefined;

  constructor(feed: ChangeFeed) {
    this.#feed = feed;
    feed.onReset(() => {
      this.#readAt = null;
    });
  }

  /** The result is the same object until a declaration may have changed. */
  get index(): GroupIndex {
    if (this.#readAt !== null && !this.#feed.latest.concernsPaths([GROUPS], this.#readAt)) return this.#index;
    return this.#feed.read((view, version) => {
      // A new feature level creates no version, so the result of a lower level is not cached.
      if (view.featureLevel() < GROUPS_LEVEL) return NO_GROUPS;
      this.#index = new GroupIndex(parseGroups(view.leaves('data', GROUPS)));
      this.#readAt = version;
      return this.#index;
    });
  }

  /** This code runs twice for every report. */
  memberAt(client: string, index = this.index): Member | null {
    if (index.byName.size === 0) return null;
    this.#clients ??= new RecordCache({
      feed: this.#feed,
      maxEntries: MAX_CACHED_CLIENTS,
      changedBy: ['owner', 'rules'],
      isClearedBy: ({ type }) => type === 'network',
      load: readClient,
    });
    const cached = this.#clients.get(client);
    if (cached === null) return null;
    if (cached.index !== index) {
      const group = index.groupOf(cached);
      cached.member = group ? { host: cached.host, id: cached.id, leaseId: cached.leaseId, group } : null;
      cached.index = index;
    }
    return cached.member;
  }

  /** Refuses a write of an invalid declaration. This code runs for every write. */
  readonly findInvalid = (operations: Operations, identity: Identity): Problem | null => {
    if (!operations.some((one) => leavesOf(one).some(isOfGroup))) return null;
    const obstacle = this.#findObstacle(identity);
    if (obstacle !== null) return obstacle;
    for (const parsed of operations.flatMap(leavesOf).filter(isOfGroup).map(parseLeaf))
      if ('fault' in parsed) return badRequest(parsed.fault);
    const leaves = declarationsAfter(
      operations,
      this.#feed.read((view) => view.leaves('data', GROUPS)),
    );
    if (new Set(leaves.map((leaf) => parseLeaf(leaf).name)).size > MAX_GROUPS)
      return badRequest(`a cluster can have at most ${MAX_GROUPS} groups; delete some first`);
    const [conflict] = new GroupIndex(parseGroups(leaves)).conflicts.difference(this.index.conflicts);
    return conflict === undefined
      ? null
      : { reason: 'conflict', message: `after this write, ${conflict}; change one of them` };
  };

  #findObstacle(identity: Identity): Problem | null {
    // A group can select any host, and makes the leader write to any branch.
    const lack = findLack(identity, { scopes: ['write'], path: ROOT });
    if (lack !== null || this.#feed.read((view) => view.featureLevel()) >= GROUPS_LEVEL) return lack;
    const message = `groups need feature level ${GROUPS_LEVEL}; finish the upgrade of all nodes`;
    return { reason: 'conflict', message };
  }
}

function leavesOf(operation: Operations[number]): readonly Leaf[] {
  return 'leaves' in operation && operation.tree === 'data' ? operation.leaves : [];
}

function isOfGroup([path]: Leaf): boolean {
  return isAtOrBelow(path, GROUPS);
}

/** Returns the leaves below `GROUPS` as a write would leave them. */
function declarationsAfter(operations: Operations, stored: readonly Leaf[]): Leaf[] {
  const leaves = new Map(stored);
  for (const one of operations) {
    if (!('tree' in one) || one.tree !== 'data') continue;
    const removed = new Set('paths' in one ? one.paths : 'path' in one ? [one.path] : []);
    for (const leaf of removed.size === 0 ? [] : leaves.keys())
      for (let path: string | null = leaf; path !== null; path = parentOf(path))
        if (removed.has(path)) leaves.delete(leaf);
    for (const leaf of leavesOf(one).filter(isOfGroup)) leaves.set(...leaf);
  }
  return [...leaves];
}

function readClient(view: StateView, client: string): CachedClient | null {
  const binding = view.registry().binding(client);
  const candidate = binding && readCandidate(view, binding.host);
  return candidate ? { ...candidate, leaseId: binding.tenure, member: null, index: null } : null;
}
