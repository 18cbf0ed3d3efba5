import { networkNameOf, type Preview, ROOT } from '@metad/kv-store/internal';
import { branchOfRecord, OWNED_AREAS, ownedBranchOf, type Tenants } from '@metad/kv-store/internal/vm';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { Candidates, overlaps } from '../readers/candidates.ts';
import { ChangedLeaves } from '../readers/changed-leaves.ts';
import type { Scan } from '../scan/scans.ts';
import { accessOf, type BeforeAndAfter, type GrantSource } from './access-state.ts';

/** The readers that may see other data with the same grant, because a write changes their tenant or that of the data. */
export interface TenantChanges {
  /** The branches of hosts and profiles whose data gets another tenant. */
  readonly branches: ChangedLeaves;
  readonly clients: Set<string>;
  readonly ranges: Set<string>;
}

export function* findTenantChanges(
  scan: Scan,
  { before, after }: BeforeAndAfter,
  preview: Preview,
): Steps<TenantChanges> {
  const { meter } = scan;
  const [old, next] = [before.tenants, after.tenants];
  const networks = preview.access.flatMap((change) =>
    change.type === 'network' && old?.ofNetwork(change.name) !== next?.ofNetwork(change.name)
      ? change.name
      : [],
  );
  const moved = old && next ? yield* findMovedBranches(scan, [old, next], preview, networks) : [];
  const branches = yield* ChangedLeaves.of(moved, meter);
  const found = { branches, clients: new Set<string>(), ranges: new Set<string>() };
  if (branches.isEmpty && networks.length === 0) return found;

  const mayBeIn = (path: string): boolean =>
    networks.length > 0
      ? OWNED_AREAS.some((area) => overlaps(area, path))
      : branches.mayBeIn(ownedBranchOf(path) ?? path);
  function* differ(one: GrantSource | null, other: GrantSource | null): Steps<boolean> {
    if (meter.shouldYieldAfter(8 * QUERY_COST)) yield;
    const [was, is] = [accessOf(one), accessOf(other)];
    const paths = new Set([...was.searchPaths(ROOT), ...is.searchPaths(ROOT)].filter(mayBeIn));
    const [tenant, nextTenant] = [one, other].map((source) =>
      source?.reader?.[1]?.ofReader(source.reader[0]),
    );
    if (tenant !== nextTenant) return paths.size > 0;
    for (const path of paths)
      for (const branch of branches.within(ownedBranchOf(path) ?? path)) {
        if (was.allowsAllBelow(branch) !== is.allowsAllBelow(branch)) return true;
        if (meter.shouldYieldAfter(2 * QUERY_COST)) yield;
      }
    return false;
  }
  // The present tenants must not rule out a candidate, so only the texts of the grants select them.
  const candidates = new Candidates(scan, { mayBeIn, mayBeAllowed: () => true });
  const mayBeConcerned = (name: string) => !branches.isEmpty || networks.includes(networkNameOf(name));
  for (const kind of ['address', 'unnamed'] as const)
    yield* candidates.eachClient(kind, '', (client, isCandidate) =>
      isCandidate && mayBeConcerned(client) ? checkClient(client) : true,
    );
  function* checkClient(client: string): Steps<boolean> {
    if (yield* differ(before.grantSourceOf(client), after.grantSourceOf(client))) found.clients.add(client);
    return true;
  }
  yield* candidates.eachRange('', function* (range) {
    if (yield* differ(before.grantSourceOfRange(range), after.grantSourceOfRange(range)))
      found.ranges.add(range);
    return true;
  });
  return found;
}

const PAGE_HOSTS = 128;

/** Returns the branches that have data, and get another tenant. The hosts of `networks` may inherit their new tenant. */
function* findMovedBranches(
  { view, meter }: Scan,
  [old, next]: readonly [Tenants, Tenants],
  { changes }: Preview,
  networks: readonly string[],
): Steps<string[]> {
  const branches = new Set(
    changes.flatMap(({ kind, path, after }) =>
      (kind === 'host' || kind === 'profile') && after !== null ? branchOfRecord(kind, path) : [],
    ),
  );
  for (const network of networks)
    for (let after: string | undefined = ''; after !== undefined;) {
      const page: string[] = view.registry().hostsBy('member', network, { after, limit: PAGE_HOSTS });
      for (const host of page) branches.add(branchOfRecord('host', host));
      after = page[PAGE_HOSTS - 1];
      if (meter.shouldYieldAfter(PAGE_HOSTS)) yield;
    }
  const hasData = (branch: string): boolean =>
    view.value('data', branch) !== undefined ||
    view.values('data', { after: `${branch}/`, limit: 1 })[0]?.[0].startsWith(`${branch}/`) === true;
  const moved: string[] = [];
  for (const branch of branches) {
    if (old.ofBranch(branch) !== next.ofBranch(branch) && hasData(branch)) moved.push(branch);
    if (meter.shouldYieldAfter(6 * QUERY_COST)) yield;
  }
  return moved;
}
