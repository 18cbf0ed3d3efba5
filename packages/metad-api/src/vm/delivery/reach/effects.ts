import { type Grant, type Preview, ROOT } from '@metad/kv-store/internal';
import { NO_GRANT } from '@metad/kv-store/internal/portable';
import type { AccessChange, HostAccess } from '@metad/kv-store/internal/vm';
import type { AccessEffect, ValueList } from '../../../client/dry-runs.ts';
import type { Steps } from '../../../core/steps.ts';
import { Access } from '../../../core/view/access.ts';
import { LeafReader } from '../../../core/view/leaf-reader.ts';
import { describeRules } from '../../../core/view/rule-keys.ts';
import { entitlementOfGrant } from '../readers/candidates.ts';
import { ENTITLEMENT_LOAD_COST, type Scan } from '../scan/scans.ts';
import type { BeforeAndAfter, GrantSource } from './access-state.ts';
import { grantsDiffer } from './reached-clients.ts';

/** The maximum number of changed grants that are compared. */
const MAX_COMPARED = 20;
const MAX_LISTED_PATHS = 50;
/** The search for the gains of one grant ends after this many values, and so does that for its losses. */
const MAX_CHECKED_VALUES = 10_000;

const NO_ACCESS = Access.ofRules([]);

/** The grant of one host, address or range, before and after the write. */
interface Comparison extends Pick<AccessEffect, 'host' | 'address' | 'range'> {
  readonly before: GrantSource;
  readonly after: GrantSource;
}

export interface Effects {
  readonly effects: readonly AccessEffect[];
  /** Whether more grants change than were compared. */
  readonly effectsTruncated: boolean;
}

/**
 * Lists, for each host, address and range whose grant changes, the present values to which it would gain and lose
 * access.
 */
export function* findEffects(scan: Scan, states: BeforeAndAfter, { access }: Preview): Steps<Effects> {
  const effects: AccessEffect[] = [];
  let compared = 0;
  // Ranges come first, so that the limit does not leave them out: a range usually serves the most guests.
  for (const isRange of [true, false]) {
    for (const change of access) {
      if ((change.type === 'range') !== isRange) continue;
      for (const { before, after, ...who } of comparisonsOf(change, states)) {
        if (isAlike(before, after)) continue;
        if (++compared > MAX_COMPARED) return { effects, effectsTruncated: true };
        const [old, next] = [accessOf(before), accessOf(after)];
        const [gains, losses] = [
          yield* findAllowedOnlyBy(scan, next, old),
          yield* findAllowedOnlyBy(scan, old, next),
        ];
        if ([gains, losses].some(({ count, exact }) => count > 0 || !exact))
          effects.push({ ...who, gains, losses });
      }
      if (scan.meter.shouldYieldAfter(ENTITLEMENT_LOAD_COST)) yield;
    }
  }
  return { effects, effectsTruncated: false };
}

function comparisonsOf(change: AccessChange, { before, after }: BeforeAndAfter): Comparison[] {
  // A removed host loses everything, which needs no list.
  if (change.type === 'host') return change.after === null ? [] : comparisonsOfHost(change);
  if (change.type !== 'range' && change.type !== 'client') return [];
  const { name } = change;
  const isRange = change.type === 'range';
  // An address that leaves its host gets no comparison of its own. Only the host is compared.
  if (!isRange && before.hostOf(name) !== null && after.hostOf(name) === null) return [];
  const [old = { grant: NO_GRANT }, next = { grant: NO_GRANT }] = [before, after].map(
    (state) => (isRange ? state.grantSourceOfRange(name) : state.grantSourceOf(name)) ?? undefined,
  );
  const who = isRange
    ? { host: null, address: null, range: name }
    : { host: after.hostOf(name), address: name, range: null };
  return [{ ...who, before: old, after: next }];
}

/**
 * If all addresses of a host change alike, they make one comparison. A new address is compared with the host's earlier
 * grant.
 */
function comparisonsOfHost({ name, before, after }: Extract<AccessChange, { type: 'host' }>): Comparison[] {
  // A host without an address keeps a `parked` grant for its next one.
  const firstOf = (host: HostAccess | null): Grant => host?.addresses[0]?.[1] ?? host?.parked ?? NO_GRANT;
  const old = new Map(before?.addresses);
  const who = { host: name, address: null, range: null };
  const pairOf = (from: Grant, to: Grant) => ({
    before: { grant: from, profiles: before?.profiles },
    after: { grant: to, profiles: after?.profiles },
  });
  const all = (after?.addresses ?? []).map(([address, grant]) => ({
    ...who,
    address,
    ...pairOf(old.get(address) ?? firstOf(before), grant),
  }));
  const [first = pairOf(firstOf(before), firstOf(after))] = all;
  const allChangeAlike = all.every(
    (one) => isAlike(one.before, first.before) && isAlike(one.after, first.after),
  );
  return allChangeAlike ? [{ ...first, ...who }] : all;
}

function isAlike(one: GrantSource, other: GrantSource): boolean {
  return !grantsDiffer(one.grant, other.grant) && one.profiles?.join() === other.profiles?.join();
}

function accessOf({ grant, profiles }: GrantSource): Access {
  return entitlementOfGrant(grant, { profiles }).access ?? NO_ACCESS;
}

/** Lists the values that `one` allows and `other` does not. */
function* findAllowedOnlyBy({ view }: Scan, one: Access, other: Access): Steps<ValueList> {
  const reader = new LeafReader(view, { maxLeaves: 0, maxBytes: 0 });
  const paths: string[] = [];
  let [count, checked] = [0, 0];
  const until = (leaf: string): boolean => {
    if (++checked > MAX_CHECKED_VALUES) return true;
    if (one.allows(leaf) && !other.allows(leaf) && ++count <= MAX_LISTED_PATHS) paths.push(leaf);
    return false;
  };
  for (const path of one.searchPaths(ROOT)) {
    if (other.allowsAllBelow(path) === true) continue;
    if (describeRules(one.match(path)) === describeRules(other.match(path))) continue;
    yield* reader.read({ tree: 'data', path, as: null, takes: null, until });
  }
  return { count, paths: paths.sort(), exact: checked <= MAX_CHECKED_VALUES };
}
