import type { StateView } from '@metad/kv-store';
import { type AccessChange, type Grant, type HostAccess, networkNameOf } from '@metad/kv-store/internal';
import { isSameGrant, NO_GRANT, nextGrant } from '@metad/kv-store/internal/host-model';
import { NETWORK, readNetwork } from '../../hosts/networks.ts';
import { quote } from '../../render/quote.ts';
import { readStandardMode } from '../../sessions/policy.ts';
import type { AfterWrite } from './after-write.ts';
import { findLostRestriction } from './restrictions.ts';

/** Warns of each restriction that a change drops: a forbidding rule, a required session token, or a maximum lag. */
export function* lostProtection(change: AccessChange, view: StateView, state: AfterWrite): Iterable<string> {
  switch (change.type) {
    case 'host':
      if (change.before === null || change.before.id !== change.after?.id) return;
      yield* ofGrants(change.name, change.before, change.after);
      return yield* ofSession(change.name, change.before, change.after, view);
    case 'client': {
      const { name, before, after } = change;
      if (before.rules === null) return;
      if (!isSameGrant(after, NO_GRANT)) return yield* lost(name, before, after);
      const range = state.rangeAround(view, name);
      return yield* range === null
        ? []
        : lost(`${name}, through the range ${range.name},`, before, range.grant);
    }
    case 'range':
      return yield* ofRange(change, view, state);
    case 'network':
      return yield* ofNetwork(change, view);
    default:
      return;
  }
}

function lost(reader: string, before: Grant, after: Grant): string[] {
  const path = findLostRestriction(before, after);
  return path === null ? [] : [`this lets ${reader} read ${quote(path)}, which was forbidden`];
}

/** One warning for each network is enough. */
function* ofGrants(name: string, before: HostAccess, after: HostAccess): Iterable<string> {
  const had = new Map(before.addresses);
  const byNetwork = Map.groupBy(after.addresses, ([address]) => networkNameOf(address));
  for (const network of after.networks) {
    const model = nextGrant(before, network);
    const ofAddresses = (byNetwork.get(network) ?? []).flatMap(([address, grant]) =>
      lost(`${address} of the host ${quote(name)}`, had.get(address) ?? model, grant),
    );
    const next = `the next address of the host ${quote(name)} in the network ${network}`;
    yield* ofAddresses.length > 0 ? ofAddresses.slice(0, 1) : lost(next, model, nextGrant(after, network));
  }
}

function* ofSession(name: string, before: HostAccess, after: HostAccess, view: StateView): Iterable<string> {
  if (before.session === after.session) return;
  const isDropped = after.networks.some((network) => {
    const standard = readNetwork(view, network)?.session ?? readStandardMode(view);
    return (before.session ?? standard) === 'required' && (after.session ?? standard) !== 'required';
  });
  if (isDropped) yield `this lets the host ${quote(name)} read without a session token, which was required`;
}

/** The addresses of a range that comes or goes have the next wider one on the other side. */
function ofRange(
  { name, before, after }: Extract<AccessChange, { type: 'range' }>,
  view: StateView,
  state: AfterWrite,
): string[] {
  if (before !== null && after !== null) return lost(`the range ${name}`, before, after);
  const wider = state.rangeAround(view, name);
  if (wider === null) return [];
  if (before === null)
    return lost(`the range ${name}, unlike ${wider.name},`, wider.grant, after ?? NO_GRANT);
  // A range that shows nothing is a hole in the wider one.
  const isHole = before.rules?.length === 0 || isSameGrant(before, NO_GRANT);
  const kept: Grant = isHole ? { mapping: [], rules: [{ path: '/', mode: 0 }] } : before;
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
