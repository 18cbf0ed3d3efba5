import { isAtOrBelow, type StateView } from '@metad/kv-store';
import { type AccessChange, type Grant, type HostAccess, networkNameOf } from '@metad/kv-store/internal';
import {
  ALLOW,
  dataPathOf,
  FORBID,
  hostShownBy,
  isSameGrant,
  mappedPaths,
  NO_GRANT,
  nextGrant,
} from '@metad/kv-store/internal/host-model';
import { NETWORK, readNetwork } from '../../hosts/networks.ts';
import { quote } from '../../render/quote.ts';
import { readStandardMode } from '../../sessions/policy.ts';
import { ANY, accessOf, allowedPaths } from './host-visibility.ts';
import { findLostRestriction } from './restrictions.ts';
import type { StateAfterWrite } from './state-after-write.ts';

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
function lost(reader: string, before: Grant, after: Grant): string[] {
  const path = findLostRestriction(before, after);
  return path === null ? [] : [`this lets ${reader} read ${quote(path)}, which was forbidden`];
}

/** Checks an address that has no registered host after the write. */
function* ofClient(
  { name, before, after }: Extract<AccessChange, { type: 'client' }>,
  view: StateView,
  state: StateAfterWrite,
): Iterable<string> {
  if (isSameGrant(after, NO_GRANT)) {
    const range = before.rules === null ? null : state.rangeAround(view, name);
    return yield* range === null
      ? []
      : lost(`${name}, through the range ${range.name},`, before, range.grant);
  }
  if (isSameGrant(before, NO_GRANT))
    return yield* ofLeftRange({ address: name, grant: after, host: hostShownBy(after) }, view, state);
  yield* lost(name, before, after);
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
  const isOwn = (path: string) => host !== null && isAtOrBelow(path, dataPathOf(host));
  const all = grant.rules ?? mappedPaths(grant.mapping).map((path) => ({ path, mode: ALLOW }) as const);
  const after = { mapping: [], rules: all.filter(({ path }) => !isOwn(path)) };
  return lost(
    `${address}, unlike its range ${range.name},`,
    { mapping: [], rules: [...allowing, ...holes] },
    after,
  );
}

/** Checks the grants of a host's addresses, and that of its next address. Yields at most one warning for each network. */
function* ofGrants(name: string, before: HostAccess, after: HostAccess): Iterable<string> {
  const [had, has] = [new Map(before.addresses), new Map(after.addresses)];
  const byNetwork = Map.groupBy(after.addresses, ([address]) => networkNameOf(address));
  for (const network of after.networks) {
    const model = nextGrant(before, network);
    const ofAddresses = (byNetwork.get(network) ?? []).flatMap(([address, grant]) =>
      lost(`${address} of the host ${quote(name)}`, had.get(address) ?? model, grant),
    );
    const next = `the next address of the host ${quote(name)} in the network ${network}`;
    const grant = nextGrant(after, network);
    const hasLeft = before.addresses.some(([one]) => networkNameOf(one) === network && !has.has(one));
    const ofNext = [...lost(next, model, grant), ...(hasLeft ? ofSiblings(next, before, model, grant) : [])];
    yield* [...ofAddresses, ...ofNext].slice(0, 1);
  }
}

/**
 * Warns if the host's most restricted address was removed and its grant was not kept. The next address would then read
 * paths that only the other addresses could read.
 */
function ofSiblings(reader: string, before: HostAccess, model: Grant, grant: Grant): string[] {
  if (isSameGrant(model, grant)) return [];
  const [old, others] = [accessOf(model), new Set(before.addresses.flatMap(([, one]) => allowedPaths(one)))];
  const path = allowedPaths(grant).find((one) => others.has(one) && !old.allows(one));
  if (path === undefined) return [];
  return [`this lets ${reader} read ${quote(path.replaceAll(ANY, '*'))}, which the last one could not`];
}

/** Warns if a session token was required, and is not any more. */
function* ofSession(
  reader: string,
  before: HostAccess,
  after: Pick<HostAccess, 'session' | 'networks'>,
  view: StateView,
): Iterable<string> {
  if (before.session === after.session) return;
  const isDropped = after.networks.some((network) => {
    const standard = readNetwork(view, network)?.session ?? readStandardMode(view);
    return (before.session ?? standard) === 'required' && (after.session ?? standard) !== 'required';
  });
  if (isDropped) yield `this lets ${reader} read without a session token, which was required`;
}

/** Checks a range. A new or a removed range is compared with the next wider one, which serves its addresses otherwise. */
function ofRange(
  { name, before, after }: Extract<AccessChange, { type: 'range' }>,
  view: StateView,
  state: StateAfterWrite,
): string[] {
  if (before !== null && after !== null) return lost(`the range ${name}`, before, after);
  const wider = state.rangeAround(view, name);
  if (wider === null) return [];
  if (before === null)
    return lost(`the range ${name}, unlike ${wider.name},`, wider.grant, after ?? NO_GRANT);
  // A range that shows nothing is a hole in the wider one.
  const isHole = before.rules?.length === 0 || isSameGrant(before, NO_GRANT);
  const kept: Grant = isHole ? { mapping: [], rules: [{ path: '/', mode: FORBID }] } : before;
  return lost(`${name}, through the range ${wider.name},`, kept, wider.grant);
}

function* ofNetwork(change: Extract<AccessChange, { type: 'network' }>, view: StateView): Iterable<string> {
  const settingsIn = (text: string | null) => NETWORK.parse(JSON.parse(text ?? '{}'));
  const [before, after, standard] = [
    settingsIn(change.before),
    settingsIn(change.after),
    readStandardMode(view),
  ];
  if ((before.session ?? standard) === 'required' && (after.session ?? standard) !== 'required')
    yield `this lets the network ${change.name} read without a session token, which was required`;
  if (before.maxLag !== null && after.maxLag === null)
    yield `this lets stale nodes serve the network ${change.name}, which had a maximum lag`;
}
