import type { Operations } from '@metad/kv-store';
import { type Preview, ROOT } from '@metad/kv-store/internal';
import { NO_GRANT } from '@metad/kv-store/internal/portable';
import { type HostAccess, ownedBranchOf } from '@metad/kv-store/internal/vm';
import type { AccessEffect, ValueList } from '../../../client/dry-runs.ts';
import { isAdministrative } from '../../../core/manage/base/permissions.ts';
import type { Steps } from '../../../core/steps.ts';
import type { Access } from '../../../core/view/access.ts';
import { type LeafPages, LeafReader } from '../../../core/view/leaf-reader.ts';
import { readableLeaves } from '../../../core/view/readable-leaves.ts';
import { describeAccess } from '../../../core/view/rule-keys.ts';
import type { ReaderAt } from '../readers/candidates.ts';
import { ENTITLEMENT_LOAD_COST, type Scan } from '../scan/scans.ts';
import { accessOf, type BeforeAndAfter, type GrantSource } from './access-state.ts';
import type { TenantChanges } from './tenant-changes.ts';

// Compares what each address reads now with what it would read after a write. It does not matter whether the access
// comes from a host, from the address's own mapping or from a range, so a change from one source to another is covered.

/** The maximum number of hosts, addresses and ranges whose values are compared. */
const MAX_COMPARED = 20;
const MAX_LISTED_PATHS = 50;
/** The search for the gains of one client ends after this many values, and so does that for its losses. */
const MAX_CHECKED_VALUES = 10_000;

/** What gives a host, an address or a range its access, before and after the write. */
interface Comparison<Source> extends Pick<AccessEffect, 'host' | 'address' | 'range'> {
  readonly before: Source;
  readonly after: Source;
}

export interface Effects {
  readonly effects: readonly AccessEffect[];
  /** Whether more clients may gain or lose values than were compared. */
  readonly effectsTruncated: boolean;
}

/** Lists, for each host, address and range whose access changes, the values that it would gain and lose. */
export function* findEffects(
  scan: Scan,
  states: BeforeAndAfter,
  preview: Preview,
  operations: Operations,
  tenants: TenantChanges,
): Steps<Effects> {
  const deleted = new Set(
    preview.changes.flatMap(({ kind, path, after }) => (kind === 'data' && after === null ? path : [])),
  );
  const created = preview.changes.flatMap(({ kind, path, before }) =>
    kind === 'data' && before === null && !deleted.has(path) ? path : [],
  );
  const effects: AccessEffect[] = [];
  let compared = 0;
  for (const group of groupsToCompare(states, preview, tenants)) {
    const seesOtherTenants = group.some(({ address, range }) =>
      range === null ? address !== null && tenants.clients.has(address) : tenants.ranges.has(range),
    );
    for (const { before, after, ...who } of yield* compileGroup(scan, group)) {
      if (!seesOtherTenants && readAlike(before, after)) continue;
      if (++compared > MAX_COMPARED) return { effects, effectsTruncated: true };
      const gains = yield* findReadOnlyBy(scan, after, before, tenants, { deleted, created });
      const losses = yield* findReadOnlyBy(scan, before, after, tenants);
      if ([gains, losses].some(({ count, exact }) => count > 0 || !exact))
        effects.push({ ...who, gains, losses });
    }
  }
  // The preview of a write that is too large to be undone does not have its changes of access.
  const isUnknown = preview.access.some(({ type }) => type === 'unknown') && isAdministrative(operations);
  return { effects, effectsTruncated: isUnknown };
}

/**
 * Yields the clients that the write may affect. The addresses of a changed host form one group. Because of
 * `MAX_COMPARED`, the groups that are hardest to foresee come first: a range usually serves the most guests, and an
 * address that leaves its host may fall back to a range.
 */
function* groupsToCompare(
  { before, after }: BeforeAndAfter,
  { access, changes }: Preview,
  tenants: TenantChanges,
): Generator<Comparison<GrantSource | null>[]> {
  const ranges = [
    ...access.flatMap((change) => (change.type === 'range' ? change.name : [])),
    ...changes.flatMap(({ kind, path }) => (kind === 'exposure' && path.includes('/') ? path : [])),
    ...tenants.ranges,
  ];
  for (const range of new Set(ranges)) {
    const sources = { before: before.grantSourceOfRange(range), after: after.grantSourceOfRange(range) };
    yield [{ host: null, address: null, range, ...sources }];
  }
  const ofAddress = (address: string): Comparison<GrantSource | null> => ({
    host: after.hostOf(address),
    address,
    range: null,
    before: before.grantSourceOf(address),
    after: after.grantSourceOf(address),
  });
  const hosts = access.filter((change) => change.type === 'host');
  const hostNames = new Set<string | null>(hosts.map(({ name }) => name));
  const losingEverything: Comparison<GrantSource | null>[] = [];
  for (const [address, { host }] of after.changedClients) {
    if (hostNames.has(host)) continue;
    const comparison = ofAddress(address);
    if (comparison.after === null) losingEverything.push(comparison);
    yield comparison.after === null ? [] : [comparison];
  }
  for (const { name: host, before: old, after: next } of hosts) {
    if (next === null) continue;
    yield next.addresses.length > 0
      ? next.addresses.map(([address]) => ofAddress(address))
      : [
          {
            host,
            address: null,
            range: null,
            before: old && firstSourceOf(old, [host, before.tenants]),
            after: firstSourceOf(next, [host, after.tenants]),
          },
        ];
  }
  const others = tenants.clients.values().filter((client) => !after.changedClients.has(client));
  for (const addresses of Map.groupBy(others, (client) => after.hostOf(client) ?? client).values())
    yield addresses.map(ofAddress);
  for (const comparison of losingEverything) yield [comparison];
}

/** A host without an address keeps a `parked` grant for its next one. */
function firstSourceOf({ addresses, parked, profiles }: HostAccess, reader: ReaderAt): GrantSource {
  return { grant: addresses[0]?.[1] ?? parked ?? NO_GRANT, profiles, reader };
}

/** Compiles the grants of a group. If all addresses of a host change alike, the result has one item for the host. */
function* compileGroup(
  { meter }: Scan,
  group: readonly Comparison<GrantSource | null>[],
): Steps<Comparison<Access>[]> {
  const all: Comparison<Access>[] = [];
  for (const one of group) {
    all.push({ ...one, before: accessOf(one.before), after: accessOf(one.after) });
    const rules = (one.before?.grant.rules?.length ?? 0) + (one.after?.grant.rules?.length ?? 0);
    if (meter.shouldYieldAfter(ENTITLEMENT_LOAD_COST + rules)) yield;
  }
  if (meter.shouldYieldAfter(ENTITLEMENT_LOAD_COST)) yield;
  const [first] = all;
  if (first === undefined || first.host === null) return all;
  const isAlike = all.every(
    (one) => readAlike(one.before, first.before) && readAlike(one.after, first.after),
  );
  return isAlike ? [{ ...first, address: null }] : all;
}

/** Whether both read the same values at and below a path. The response cache of guests uses the same test. */
function readAlike(one: Access, other: Access, path = ROOT): boolean {
  return describeAccess(one, path) === describeAccess(other, path);
}

/** Lists the values that `one` reads and `other` does not. `written` has the values that the write deletes and creates. */
function* findReadOnlyBy(
  { view, meter }: Scan,
  one: Access,
  other: Access,
  { branches }: TenantChanges,
  written?: { readonly deleted: ReadonlySet<string>; readonly created: readonly string[] },
): Steps<ValueList> {
  let [count, checked, exact] = [0, 0, true];
  // Forbidden values count against the limit too, because a rule with a wildcard may match none of a large branch.
  const limitedView: LeafPages = {
    tenantLookup: () => view.tenantLookup(),
    leavesPage(tree, path, position) {
      const page = exact ? view.leavesPage(tree, path, position) : [];
      const allowed = page.slice(0, MAX_CHECKED_VALUES - checked);
      checked += allowed.length;
      exact &&= allowed.length === page.length;
      return allowed;
    },
  };
  const reader = new LeafReader(limitedView, { maxLeaves: 0, maxBytes: 0 }, written?.deleted ?? null);
  const paths: string[] = [];
  const until = (leaf: string): boolean => {
    if (!other.allows(leaf) && ++count <= MAX_LISTED_PATHS) paths.push(leaf);
    return false;
  };
  for (const path of one.searchPaths(ROOT)) {
    if (other.allowsAllBelow(path) === true) continue;
    if (readAlike(one, other, path) && !branches.mayBeIn(ownedBranchOf(path) ?? path)) continue;
    yield* readableLeaves(reader, one, { path, as: '', until });
  }
  for (const leaf of written?.created ?? []) {
    exact &&= ++checked <= MAX_CHECKED_VALUES;
    if (!exact) break;
    if (one.allows(leaf)) until(leaf);
    if (meter.shouldYieldAfter(1)) yield;
  }
  return { count, paths: paths.sort(), exact };
}
