import { type Grant, isAtOrBelow, networkNameOf, type StateView } from '@metad/kv-store/internal';
import { ALLOW, FORBID, isSameGrant, mappedPaths, NO_GRANT } from '@metad/kv-store/internal/portable';
import { type AccessChange, type HostAccess, profilePathOf } from '@metad/kv-store/internal/vm';
import { dataPathOf, hostShownBy, nextGrant } from '@metad/kv-store/internal/vm/host-model';
import { quote } from '../../core/render/quote.ts';
import { parseNetwork, readNetwork } from '../networks/networks.ts';
import { readStandardMode } from '../sessions/policy.ts';
import { ANY, accessOf, allowedPaths } from './grant-paths.ts';
import { findLostRestriction } from './restrictions.ts';
import type { StateAfterWrite } from './state-after-write.ts';

// The isolation warnings about restrictions that a write drops.

/** Warns of each restriction that a change drops: a forbidding rule, a required session token, or a maximum lag. */
export function* lostProtection(
  change: AccessChange,
  view: StateView,
  state: StateAfterWrite,
): Iterable<string> {
  switch (change.type) {
    case 'host': {
      const { name, before, after } = change;
      for (const [address, grant] of after?.addresses ?? [])
        if (state.formerOwner(address) === undefined)
          yield* ofLeftRange({ address, grant, host: name }, view, state);
      if (before === null || before.id !== after?.id) return;
      yield* ofGrants(name, before, after);
      return yield* ofSession(`the host ${quote(name)}`, before, after, view);
    }
    case 'client':
      return yield* ofClient(change, view, state);
    case 'range':
      return yield* ofRange(change, view, state);
    case 'network':
      return yield* ofNetwork(change, view);
    default:
      return;
  }
}

/** Returns a warning if the grant `after` shows a path that `before` has forbidden. `reader` is for the message. */
function warningsOfLostRule(reader: string, before: Grant, after: Grant, host?: HostAccess): string[] {
  const path = findLostRestriction(before, after, host?.profiles?.map(profilePathOf));
  return path === null ? [] : [`this lets ${reader} read ${quote(path)}, which was forbidden`];
}

/**
 * Checks an address that has no registered host after the write. There are three cases:
 *
 * - It loses its grant, so that a range around it applies.
 * - It gets its first grant, so that its range no longer applies.
 * - Its grant changes. If it has left a host, it also loses that host's session mode.
 */
function* ofClient(
  { name, before, after }: Extract<AccessChange, { type: 'client' }>,
  view: StateView,
  state: StateAfterWrite,
): Iterable<string> {
  if (isSameGrant(after, NO_GRANT)) {
    const range = before.rules === null ? null : state.rangeAround(view, name);
    return yield* range === null
      ? []
      : warningsOfLostRule(`${name}, through the range ${range.name},`, before, range.grant);
  }
  if (isSameGrant(before, NO_GRANT))
    return yield* ofLeftRange({ address: name, grant: after, host: hostShownBy(after) }, view, state);
  yield* warningsOfLostRule(name, before, after);
  const owner = state.formerOwner(name);
  if (owner !== undefined)
    yield* ofSession(name, owner, { session: null, networks: [networkNameOf(name)] }, view);
}

/**
 * Checks an address that has a grant of its own, so that its range does not apply to it. Only the range's forbidding
 * rules below an allowed path count as restrictions. The data of the address's own host are left out.
 */
function ofLeftRange(
  { address, grant, host }: { readonly address: string; readonly grant: Grant; readonly host: string | null },
  view: StateView,
  state: StateAfterWrite,
): string[] {
  const range = state.rangeAround(view, address);
  if (!range?.grant.rules) return [];
  const allowing = range.grant.rules.filter(({ mode }) => mode === ALLOW);
  const shown = accessOf({ mapping: [], rules: allowing });
  const holes = range.grant.rules.filter(({ path, mode }) => mode === FORBID && shown.allows(path));
  const isOwnHostData = (path: string) => host !== null && isAtOrBelow(path, dataPathOf(host));
  const all = grant.rules ?? mappedPaths(grant.mapping).map((path) => ({ path, mode: ALLOW }) as const);
  const after = { mapping: [], rules: all.filter(({ path }) => !isOwnHostData(path)) };
  return warningsOfLostRule(
    `${address}, unlike its range ${range.name},`,
    { mapping: [], rules: [...allowing, ...holes] },
    after,
  );
}

/**
 * Checks the grants of a host's addresses, and the grant that its next address would get. An added address is compared
 * with the grant that a new address would have got before the write. Yields at most one warning for each network.
 */
function* ofGrants(name: string, before: HostAccess, after: HostAccess): Iterable<string> {
  const [grantsBefore, grantsAfter] = [new Map(before.addresses), new Map(after.addresses)];
  const byNetwork = Map.groupBy(after.addresses, ([address]) => networkNameOf(address));
  for (const network of after.networks) {
    const nextBefore = nextGrant(before, network);
    const ofAddresses = (byNetwork.get(network) ?? []).flatMap(([address, grant]) =>
      warningsOfLostRule(
        `${address} of the host ${quote(name)}`,
        grantsBefore.get(address) ?? nextBefore,
        grant,
        after,
      ),
    );
    const nextAddress = `the next address that the host ${quote(name)} gets in the network ${network}`;
    const nextAfter = nextGrant(after, network);
    const hasLostAddress = before.addresses.some(
      ([one]) => networkNameOf(one) === network && !grantsAfter.has(one),
    );
    const ofNext = [
      ...warningsOfLostRule(nextAddress, nextBefore, nextAfter, after),
      ...(hasLostAddress ? ofSiblings(nextAddress, before, nextBefore, nextAfter) : []),
    ];
    yield* [...ofAddresses, ...ofNext].slice(0, 1);
  }
}

/**
 * Warns if the host's most restricted address was removed and its grant was not kept. The next address would then read
 * paths that only the other addresses could read.
 */
function ofSiblings(reader: string, before: HostAccess, nextBefore: Grant, nextAfter: Grant): string[] {
  if (isSameGrant(nextBefore, nextAfter)) return [];
  const [accessBefore, formerPaths] = [
    accessOf(nextBefore),
    new Set(before.addresses.flatMap(([, one]) => allowedPaths(one))),
  ];
  const path = allowedPaths(nextAfter).find((one) => formerPaths.has(one) && !accessBefore.allows(one));
  if (path === undefined) return [];
  return [
    `this lets ${reader} read ${quote(path.replaceAll(ANY, '*'))}, which the removed address could not read`,
  ];
}

/** Warns if a session token was required, and is not any more. */
function* ofSession(
  reader: string,
  before: HostAccess,
  after: Pick<HostAccess, 'session' | 'networks'>,
  view: StateView,
): Iterable<string> {
  if (before.session === after.session) return;
  const isRequirementDropped = after.networks.some((network) => {
    const defaultMode = readNetwork(view, network)?.session ?? readStandardMode(view);
    return (before.session ?? defaultMode) === 'required' && (after.session ?? defaultMode) !== 'required';
  });
  if (isRequirementDropped)
    yield `this lets ${reader} read without a session token, although a token was required before`;
}

/** Checks a range. A new or a removed range is compared with the next wider one, which serves its addresses otherwise. */
function ofRange(
  { name, before, after }: Extract<AccessChange, { type: 'range' }>,
  view: StateView,
  state: StateAfterWrite,
): string[] {
  if (before !== null && after !== null) return warningsOfLostRule(`the range ${name}`, before, after);
  const wider = state.rangeAround(view, name);
  if (wider === null) return [];
  if (before === null)
    return warningsOfLostRule(`the range ${name}, unlike ${wider.name},`, wider.grant, after ?? NO_GRANT);
  // A range that shows nothing is a hole in the wider one.
  const isHole = before.rules?.length === 0 || isSameGrant(before, NO_GRANT);
  const formerGrant: Grant = isHole ? { mapping: [], rules: [{ path: '/', mode: FORBID }] } : before;
  return warningsOfLostRule(`${name}, through the range ${wider.name},`, formerGrant, wider.grant);
}

function* ofNetwork(change: Extract<AccessChange, { type: 'network' }>, view: StateView): Iterable<string> {
  const [before, after, defaultMode] = [
    parseNetwork(change.before),
    parseNetwork(change.after),
    readStandardMode(view),
  ];
  if ((before.session ?? defaultMode) === 'required' && (after.session ?? defaultMode) !== 'required')
    yield `this lets the network ${change.name} read without a session token, although a token was required before`;
  if (before.maxLag !== null && after.maxLag === null)
    yield `this lets stale nodes serve the network ${change.name}, because its maximum lag is removed`;
}
