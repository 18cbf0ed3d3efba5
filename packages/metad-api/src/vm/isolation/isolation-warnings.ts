import type { Operations } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { type AccessChange, dataPathOf, replacesData } from '@metad/kv-store/internal/vm';
import { hostShownBy } from '@metad/kv-store/internal/vm/host-model';
import { quote } from '../../core/render/quote.ts';
import { StepMeter, type Steps } from '../../core/steps.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import { EndedHosts, type Life } from './ended-hosts.ts';
import { type Gain, gainsIn } from './gained-access.ts';
import { ANY, accessOf, isForeign, showsHost } from './host-visibility.ts';
import { lostProtection } from './lost-protection.ts';
import { newMachines } from './new-machines.ts';
import { implicitHostOf, StateAfterWrite } from './state-after-write.ts';
import { describeOwner, describeRead, describeReader, JoinedWarnings } from './warning-texts.ts';
import type { WideReaders } from './wide-readers.ts';

const MAX_WARNINGS = 10;
/** The cost of checking one grant, in the unit of `StepMeter`. */
const GRANT_COST = 16;

const UNCHECKED =
  'the history does not keep the values that this write replaces, so metad could not check whether the write exposes data to more clients; check with metadctl explain';

/**
 * A change of who owns the data at `/nodes/NAME`: the name has a new host, or its host leaves a network or changes its
 * tenant. Readers that have not changed may then be foreign to the owner.
 */
interface OwnerChange {
  readonly name: string;
  /** The host before the write. Null if the name has a new host. */
  readonly before: Life | null;
  readonly after: Life;
  /** Whether the new host inherits older values, which the write has not replaced. */
  readonly hasLeftovers: boolean;
}

/** The inputs of the checks of one change. */
interface CheckContext {
  readonly view: StateView;
  readonly state: StateAfterWrite;
  /** The readers that gain something in this write, by address or range. */
  readonly gained: ReadonlyMap<string, Gain>;
  readonly operations: Operations;
}

/**
 * Finds the isolation warnings of a write: it shows a host's data or boot files to another network or tenant, or it drops a
 * restriction. A warning never refuses a write. `vm/write-review/write-review.ts` adds them to the response.
 *
 * A reader is an address or a range. It is foreign to a host if it is outside the host's networks, or does not have the
 * tenant that the host has.
 *
 * The checks look at the rows that the version has changed, not at its commands. So every route, an undo and a preview
 * get the same warnings. They run after the write, because a check before it would miss a concurrent write.
 */
export class IsolationWarnings {
  readonly #feed: ChangeFeed;
  readonly #readers: WideReaders;
  readonly #ended: EndedHosts;

  constructor(feed: ChangeFeed, readers: WideReaders) {
    this.#feed = feed;
    this.#readers = readers;
    this.#ended = new EndedHosts(feed);
  }

  /**
   * Returns the warnings for the changes of one write. Each change is checked for guests that newly count as a host,
   * for data that get another owner, for readers that gain another host's data, and for dropped restrictions.
   */
  *describe(changes: readonly AccessChange[], operations: Operations): Steps<string[]> {
    const [state, meter] = [new StateAfterWrite(changes), new StepMeter()];
    const gains = new Map<AccessChange, Gain[]>();
    for (const change of changes) {
      const all = gainsIn(change);
      gains.set(
        change,
        all.filter(({ hosts }) => hosts.length > 0),
      );
      if (meter.shouldYieldAfter(GRANT_COST * all.length)) yield;
    }
    const gained = new Map([...gains.values()].flat().map((gain) => [gain.reader.name, gain]));
    const warnings = new JoinedWarnings();
    for (const [change, gainsOfChange] of gains) {
      const ownerChange = ownerChangeIn(change, operations);
      if (ownerChange?.hasLeftovers || gainsOfChange.length > 0) yield* this.#ended.update();
      if (ownerChange !== null) yield* this.#readers.update();
      const found = this.#feed.read((view) => {
        const context = { view, state, gained, operations };
        return [
          ...(change.type === 'unknown' && operations[0]?.type !== 'undo' ? [UNCHECKED] : []),
          ...newMachines(change, state),
          ...(ownerChange === null ? [] : this.#ofOwnerChange(ownerChange, context)),
          ...gainsOfChange.flatMap((gain) => this.#ofGain(gain, context)),
          ...lostProtection(change, view, state),
        ];
      });
      for (const warning of found) warnings.add(warning);
      if (warnings.size > MAX_WARNINGS)
        return [
          ...[...warnings].slice(0, MAX_WARNINGS),
          'this write may expose more data than these warnings list; check with metadctl explain',
        ];
      if (meter.shouldYieldAfter(GRANT_COST * (1 + gainsOfChange.length))) yield;
    }
    return [...warnings];
  }

  #ofOwnerChange(ownerChange: OwnerChange, context: CheckContext): string[] {
    // An empty id stands for an unregistered host, which exists because an address maps `node` to its data. If the name
    // has a registered host, that host stays the owner.
    if (ownerChange.after.id === '' && context.state.registered(context.view, ownerChange.name) !== null)
      return [];
    return [...this.#ofLeftovers(ownerChange, context), ...this.#ofEarlierReaders(ownerChange, context)];
  }

  /** Warns if a new host inherits the data of a removed host of the same name, to which it is foreign. */
  #ofLeftovers({ name, after, hasLeftovers }: OwnerChange, { state }: CheckContext): string[] {
    const earlier = (hasLeftovers ? this.#endedHosts(name, state) : []).find(
      (life) =>
        (life.id === '' || life.id !== after.id) &&
        after.networks.some((network) => isForeign({ network, tenant: after.tenant }, life)),
    );
    if (earlier === undefined) return [];
    return [
      `this lets the host ${quote(name)} (${describeOwner(after)}) read the values at ${quote(dataPathOf(name))}, ` +
        `which may be those of an earlier host (${describeOwner(earlier)}); check or delete them`,
    ];
  }

  /** Warns if a reader could already read the data of this name, and is foreign to their new owner. */
  #ofEarlierReaders({ name, before, after }: OwnerChange, { view, state, gained }: CheckContext): string[] {
    for (const reader of this.#readers.foreignTo(name, after)) {
      const isNewReader = gained.get(reader.name)?.hosts.some((one) => one === name || one === ANY);
      // `#ofGain` reports new readers. A reader that was foreign to the former owner too gains nothing new.
      if (isNewReader || reader.host === name || (before !== null && isForeign(reader, before))) continue;
      if (showsHost(accessOf(state.grant(view, reader.name)), name))
        return [describeRead(reader, name, after)];
    }
    return [];
  }

  /** Warns if a reader can newly read the data of a present or removed host to which it is foreign. */
  #ofGain({ reader, hosts }: Gain, { view, state, operations }: CheckContext): string[] {
    for (const name of hosts) {
      if (name === ANY) {
        if (!state.hasForeignHosts(view, reader)) continue;
        return [
          `this lets ${describeReader(reader)} read data of the hosts of all networks and tenants, below "/nodes"`,
        ];
      }
      const owner = state.owner(view, name);
      if (owner !== null && isForeign(reader, owner)) return [describeRead(reader, name, owner)];
      if (owner !== null || replacesData(operations, dataPathOf(name))) continue;
      const earlier = this.#endedHosts(name, state).find((life) => isForeign(reader, life));
      if (earlier && view.leavesPage('data', dataPathOf(name), { after: null, limit: 1 }).length > 0)
        return [describeRead(reader, name, earlier, 'the removed host')];
    }
    return [];
  }

  #endedHosts(name: string, state: StateAfterWrite): Life[] {
    return [...state.ended(name), ...this.#ended.livesOf(name)];
  }
}

function ownerChangeIn(change: AccessChange, operations: Operations): OwnerChange | null {
  if (change.type === 'client') {
    const name = hostShownBy(change.after);
    if (name === null || name === hostShownBy(change.before)) return null;
    const hasLeftovers = change.hasOlderData && !replacesData(operations, dataPathOf(name));
    return { name, before: null, after: implicitHostOf(change.name), hasLeftovers };
  }
  if (change.type !== 'host' || change.after === null) return null;
  const { name, before, after, hasOlderData } = change;
  if (before?.id !== after.id)
    return {
      name,
      before: null,
      after,
      hasLeftovers: hasOlderData && !replacesData(operations, dataPathOf(name)),
    };
  const hasLeftNetwork = before.networks.some((network) => !after.networks.includes(network));
  return hasLeftNetwork || before.tenant !== after.tenant
    ? { name, before, after, hasLeftovers: false }
    : null;
}
