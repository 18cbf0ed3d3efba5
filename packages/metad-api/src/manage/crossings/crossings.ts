import { isAtOrBelow, type Operations, type StateView } from '@metad/kv-store';
import {
  type AccessChange,
  dataPathOf,
  type Grant,
  type HostAccess,
  networkNameOf,
} from '@metad/kv-store/internal';
import { nextGrant } from '@metad/kv-store/internal/host-model';
import { quote } from '../../render/quote.ts';
import { StepMeter, type Steps } from '../../steps.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import { AfterWrite } from './after-write.ts';
import { EndedHosts } from './ended-hosts.ts';
import { lostProtection } from './lost-protection.ts';
import { ANY, accessOf, allowedPaths, hostsReached, isForeign, type Owner, showsHost } from './reach.ts';
import { type Reader, WideReaders } from './wide-readers.ts';

const MAX_WARNINGS = 10;
/** The work of judging one grant, in leaves. */
const GRANT_LEAVES = 16;

const UNCHECKED =
  'the old values of this write are not kept, so nothing has checked whom it shows more; see metadctl explain';

type HostChange = Extract<AccessChange, { type: 'host' }>;

/** A reader with a grant that it may not have had. `before` is null for a new reader. */
interface Granted extends Reader {
  readonly before: Grant | null;
  readonly after: Grant;
}

/**
 * Describes where a write lets a host's data or boot files reach another network or tenant, or drops a restriction. It looks
 * at what the write has changed, not at its commands. So every route, an undo and a preview get the same warnings.
 */
export class Crossings {
  readonly #feed: ChangeFeed;
  readonly #readers: WideReaders;
  readonly #ended: EndedHosts;

  constructor(feed: ChangeFeed) {
    this.#feed = feed;
    this.#readers = new WideReaders(feed);
    this.#ended = new EndedHosts(feed);
  }

  *describe(changes: readonly AccessChange[], operations: Operations): Steps<string[]> {
    const state = new AfterWrite(changes);
    const warnings = new Set(handovers(changes).flatMap(describeHandover).slice(0, MAX_WARNINGS));
    const meter = new StepMeter();
    for (const change of changes) {
      if (warnings.size >= MAX_WARNINGS) break;
      const granted = grantedIn(change);
      const hasLeftovers =
        change.type === 'host' && change.hasOlderData && !replaces(operations, change.name);
      const reached = granted.map((reader) => ({ reader, hosts: newlyReached(reader) }));
      if (hasLeftovers || reached.some(({ hosts }) => hosts.length > 0)) yield* this.#ended.update();
      if (change.type === 'host' && isElsewhere(change)) yield* this.#readers.update();
      const found = this.#feed.read((view) => [
        ...ofOwnReaders(change, operations),
        ...(hasLeftovers ? this.#ofLeftovers(change) : []),
        ...(change.type === 'host' && isElsewhere(change) ? this.#ofOtherReaders(change, view, state) : []),
        ...reached.flatMap(({ reader, hosts }) => this.#ofReach(reader, hosts, view, state)),
        ...lostProtection(change, view, state),
      ]);
      for (const warning of found) warnings.add(warning);
      if (meter.isFullWith(GRANT_LEAVES * (1 + granted.length), 0)) yield;
    }
    const all = [...warnings].slice(0, MAX_WARNINGS);
    return warnings.size < MAX_WARNINGS ? all : [...all, 'this write may show more than these warnings say'];
  }

  /** The data of a removed host stay, and the next host of its name reads them. */
  #ofLeftovers({ name, before, after }: HostChange): string[] {
    if (after === null) return [];
    const earlier = [...(before === null ? [] : [before]), ...this.#ended.named(name)].find(
      ({ id, networks, tenant }) =>
        id !== after.id &&
        (after.networks.some((one) => !networks.includes(one)) || (tenant !== '' && tenant !== after.tenant)),
    );
    if (earlier === undefined) return [];
    return [
      `this lets the host ${quote(name)} (${placeOf(after)}) read the values at ${quote(dataPathOf(name))}, ` +
        `which may be those of an earlier host (${placeOf(earlier)}); check or delete them`,
    ];
  }

  /** A host has come to a place that is foreign to a reader of its branch. */
  #ofOtherReaders({ name, before, after }: HostChange, view: StateView, state: AfterWrite): string[] {
    if (after === null) return [];
    for (const reader of this.#readers.foreignTo(name, after)) {
      const wasForeign = before?.id === after.id && isForeign(reader, before);
      if (reader.host !== name && !wasForeign && showsHost(accessOf(state.grant(view, reader.name)), name))
        return [reads(reader, name, after)];
    }
    return [];
  }

  #ofReach(reader: Reader, hosts: readonly string[], view: StateView, state: AfterWrite): string[] {
    for (const name of hosts) {
      if (name === ANY) {
        if (reader.tenant === '' && !state.hasHostsOutside(view, reader.network)) continue;
        return [
          `this lets ${nameOf(reader)} read data of the hosts of all networks and tenants, below "/nodes"`,
        ];
      }
      const owner = state.host(view, name) ?? view.registry().host(name);
      if (owner && isForeign(reader, owner)) return [reads(reader, name, owner)];
      const earlier = state.host(view, name)
        ? undefined
        : this.#ended.named(name).find((one) => isForeign(reader, one));
      if (earlier && view.leavesPage('data', dataPathOf(name), { after: null, limit: 1 }).length > 0)
        return [reads(reader, name, earlier, 'the removed host')];
    }
    return [];
  }
}

/** The addresses that pass from one host to another in a write. */
export function handovers(changes: readonly AccessChange[]) {
  const hosts = changes.filter((change) => change.type === 'host');
  const owners = new Map<string, HostAccess>();
  for (const { before } of hosts)
    if (before !== null) for (const [address] of before.addresses) owners.set(address, before);
  return hosts.flatMap(({ name, after }) =>
    (after?.addresses ?? []).flatMap(([address]) => {
      const from = owners.get(address);
      return after === null || from === undefined || from.id === after.id
        ? []
        : { address, name, from, to: after };
    }),
  );
}

function describeHandover({ address, name, from, to }: ReturnType<typeof handovers>[number]): string[] {
  if (from.tenant === '' || from.tenant === to.tenant) return [];
  return [
    `this lets a machine of the tenant ${quote(from.tenant)} read the data and boot files of the host ${quote(name)} ` +
      `for as long as it uses ${address}; disconnect it`,
  ];
}

/** The machines that count as the host itself. */
function* ofOwnReaders(change: AccessChange, operations: Operations): Iterable<string> {
  if (change.type === 'unknown' && operations[0]?.type !== 'undo') yield UNCHECKED;
  if (change.type === 'restored') {
    const { name, after } = change;
    yield `this lets the host ${quote(name)} (${placeOf(after)}) read values at ${quote(dataPathOf(name))} that are older than it`;
  }
  if (change.type !== 'host') return;
  const { name, before, after } = change;
  if (before === null || before.id !== after?.id) return;
  const added = after.networks.filter((network) => !before.networks.includes(network));
  const exists = `the host ${quote(name)} exists (${placeOf(before)})`;
  if (added.length > 0) yield `${exists}; this lets the ${listOf(added)} read its data and boot files`;
  if (before.tenant === '' || before.tenant === after.tenant) return;
  const tenant = after.tenant === '' ? 'any tenant' : `the tenant ${quote(after.tenant)}`;
  yield `${exists}; this lets ${tenant} read its data and boot files`;
}

/** Whether the host is new, or more readers can be foreign to it than before. */
function isElsewhere({ before, after }: HostChange): boolean {
  if (after === null) return false;
  if (before?.id !== after.id || before.tenant !== after.tenant) return true;
  return before.networks.some((network) => !after.networks.includes(network));
}

function replaces(operations: Operations, host: string): boolean {
  const covers = (path: string) => isAtOrBelow(dataPathOf(host), path);
  return operations.some(
    (one) =>
      (one.type === 'replace' && one.tree === 'data' && covers(one.path)) ||
      (one.type === 'delete' && one.tree === 'data' && one.paths.some(covers)),
  );
}

function grantedIn(change: AccessChange): Granted[] {
  if (change.type === 'client' || change.type === 'range') {
    const { name, before, after } = change;
    return after === null
      ? []
      : [{ name, host: null, network: networkNameOf(name), tenant: '', before, after }];
  }
  if (change.type !== 'host' || change.after === null) return [];
  const { name: host, after } = change;
  const { id, tenant } = after;
  const before = change.before?.id === id && change.before.tenant === tenant ? change.before : null;
  const had = new Map(before?.addresses);
  const present = after.addresses.map(([name, grant]): Granted => {
    return { name, host, network: networkNameOf(name), tenant, before: had.get(name) ?? null, after: grant };
  });
  const waiting = after.networks.filter((network) => !present.some((one) => one.network === network));
  return [
    ...present,
    ...waiting.map((network): Granted => {
      const old = before?.networks.includes(network) ? nextGrant(before, network) : null;
      return { name: '', host, network, tenant, before: old, after: nextGrant(after, network) };
    }),
  ];
}

function newlyReached({ host, before, after }: Granted): string[] {
  const old = new Set(before === null ? [] : allowedPaths(before));
  // An allowing rule may have had no effect so far.
  const wasHidden = before?.rules?.some(({ mode }) => mode === 0) ? hiddenHosts(before, after, host) : [];
  const paths = allowedPaths(after).filter((path) => !old.has(path));
  return [...hostsReached(after, host, paths), ...wasHidden];
}

function hiddenHosts(before: Grant, after: Grant, own: string | null): string[] {
  const reached = new Set(hostsReached(before, own));
  return hostsReached(after, own).filter((name) => !reached.has(name));
}

function reads(reader: Reader, host: string, owner: Owner, what = 'the host'): string {
  return `this lets ${nameOf(reader)} read data of ${what} ${quote(host)} (${placeOf(owner)})`;
}

function nameOf({ name, host, network, tenant }: Reader): string {
  if (host !== null) return `the host ${quote(host)} (${placeOf({ networks: [network], tenant })})`;
  return name.includes('/') ? `the range ${name}` : name;
}

function placeOf({ networks, tenant }: Owner): string {
  return `${listOf(networks)}${tenant === '' ? '' : `, tenant ${quote(tenant)}`}`;
}

function listOf(networks: readonly string[]): string {
  if (networks.length === 0) return 'no network';
  const shown = networks.length > 3 ? [...networks.slice(0, 3), '...'] : networks;
  return `${networks.length === 1 ? 'network' : 'networks'} ${shown.join(', ')}`;
}
