import { isAtOrBelow, type Operations, type StateView } from '@metad/kv-store';
import { type AccessChange, dataPathOf } from '@metad/kv-store/internal';
import { hostClaimedBy } from '@metad/kv-store/internal/host-model';
import { quote } from '../../render/quote.ts';
import { StepMeter, type Steps } from '../../steps.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import { AfterWrite, claimOf } from './after-write.ts';
import { EndedHosts, type Life } from './ended-hosts.ts';
import { type Gain, gainsIn } from './granted.ts';
import { lostProtection } from './lost-protection.ts';
import { newMachines } from './own-machines.ts';
import { ANY, accessOf, isForeign, showsHost } from './reach.ts';
import { WideReaders } from './wide-readers.ts';
import { nameOf, placeOf, reads } from './wording.ts';

const MAX_WARNINGS = 10;
/** The work of judging one grant, in leaves. */
const GRANT_LEAVES = 16;

const UNCHECKED =
  'the old values of this write are not kept, so nothing has checked whom it shows more; see metadctl explain';

/** The data of a name get a new owner, or their owner a place to which more readers can be foreign. */
interface Arrival {
  readonly name: string;
  /** Null unless it is the same host. */
  readonly before: Life | null;
  readonly after: Life;
  /** Whether it finds values that the write has not replaced. */
  readonly hasLeftovers: boolean;
}

/** What the judgement of one change looks at. */
interface Scene {
  readonly view: StateView;
  readonly state: AfterWrite;
  /** By address or range. */
  readonly gained: ReadonlyMap<string, Gain>;
  readonly operations: Operations;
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
    const [state, meter] = [new AfterWrite(changes), new StepMeter()];
    const gains = new Map<AccessChange, Gain[]>();
    for (const change of changes) {
      const all = gainsIn(change);
      gains.set(
        change,
        all.filter(({ hosts }) => hosts.length > 0),
      );
      if (meter.isFullWith(GRANT_LEAVES * all.length, 0)) yield;
    }
    const gained = new Map([...gains.values()].flat().map((gain) => [gain.reader.name, gain]));
    const warnings = new Set<string>();
    for (const [change, own] of gains) {
      const arrival = arrivalIn(change, operations);
      if (arrival?.hasLeftovers || own.length > 0) yield* this.#ended.update();
      if (arrival !== null) yield* this.#readers.update();
      const found = this.#feed.read((view) => {
        const scene = { view, state, gained, operations };
        return [
          ...(change.type === 'unknown' && operations[0]?.type !== 'undo' ? [UNCHECKED] : []),
          ...newMachines(change, state),
          ...(arrival === null ? [] : this.#ofArrival(arrival, scene)),
          ...own.flatMap((gain) => this.#ofGain(gain, scene)),
          ...lostProtection(change, view, state),
        ];
      });
      for (const warning of found) warnings.add(warning);
      if (warnings.size > MAX_WARNINGS)
        return [...[...warnings].slice(0, MAX_WARNINGS), 'this write shows more than these warnings say'];
      if (meter.isFullWith(GRANT_LEAVES * (1 + own.length), 0)) yield;
    }
    return [...warnings];
  }

  #ofArrival(arrival: Arrival, scene: Scene): string[] {
    // A key that leads to a registered host's data does not make them its own.
    if (arrival.after.id === '' && scene.state.registered(scene.view, arrival.name) !== null) return [];
    return [...this.#ofLeftovers(arrival, scene), ...this.#ofEarlierReaders(arrival, scene)];
  }

  /** The data of a removed host stay, and the next host of its name reads them. */
  #ofLeftovers({ name, after, hasLeftovers }: Arrival, { state }: Scene): string[] {
    const earlier = (hasLeftovers ? this.#endedHosts(name, state) : []).find(
      (life) =>
        (life.id === '' || life.id !== after.id) &&
        after.networks.some((network) => isForeign({ network, tenant: after.tenant }, life)),
    );
    if (earlier === undefined) return [];
    return [
      `this lets the host ${quote(name)} (${placeOf(after)}) read the values at ${quote(dataPathOf(name))}, ` +
        `which may be those of an earlier host (${placeOf(earlier)}); check or delete them`,
    ];
  }

  #ofEarlierReaders({ name, before, after }: Arrival, { view, state, gained }: Scene): string[] {
    for (const reader of this.#readers.foreignTo(name, after)) {
      const isNew = gained.get(reader.name)?.hosts.some((one) => one === name || one === ANY);
      if (isNew || reader.host === name || (before !== null && isForeign(reader, before))) continue;
      if (showsHost(accessOf(state.grant(view, reader.name)), name)) return [reads(reader, name, after)];
    }
    return [];
  }

  #ofGain({ reader, hosts }: Gain, { view, state, operations }: Scene): string[] {
    for (const name of hosts) {
      if (name === ANY) {
        if (!state.hasForeignHosts(view, reader)) continue;
        return [
          `this lets ${nameOf(reader)} read data of the hosts of all networks and tenants, below "/nodes"`,
        ];
      }
      const owner = state.owner(view, name);
      if (owner !== null && isForeign(reader, owner)) return [reads(reader, name, owner)];
      if (owner !== null || replaces(operations, name)) continue;
      const earlier = this.#endedHosts(name, state).find((life) => isForeign(reader, life));
      if (earlier && view.leavesPage('data', dataPathOf(name), { after: null, limit: 1 }).length > 0)
        return [reads(reader, name, earlier, 'the removed host')];
    }
    return [];
  }

  #endedHosts(name: string, state: AfterWrite): Life[] {
    return [...state.ended(name), ...this.#ended.named(name)];
  }
}

function arrivalIn(change: AccessChange, operations: Operations): Arrival | null {
  if (change.type === 'client') {
    const name = hostClaimedBy(change.after);
    if (name === null || name === hostClaimedBy(change.before)) return null;
    const hasLeftovers = change.hasOlderData && !replaces(operations, name);
    return { name, before: null, after: claimOf(change.name), hasLeftovers };
  }
  if (change.type !== 'host' || change.after === null) return null;
  const { name, before, after, hasOlderData } = change;
  if (before?.id !== after.id)
    return { name, before: null, after, hasLeftovers: hasOlderData && !replaces(operations, name) };
  const hasLeft = before.networks.some((network) => !after.networks.includes(network));
  return hasLeft || before.tenant !== after.tenant ? { name, before, after, hasLeftovers: false } : null;
}

function replaces(operations: Operations, host: string): boolean {
  const covers = (path: string) => isAtOrBelow(dataPathOf(host), path);
  return operations.some(
    (one) =>
      (one.type === 'replace' && one.tree === 'data' && covers(one.path)) ||
      (one.type === 'delete' && one.tree === 'data' && one.paths.some(covers)),
  );
}
