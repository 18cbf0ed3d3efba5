import type { BarrierOutcome } from '@metad/metad-api';
import { BARRIER_LEASE_MS } from '@metad/metad-api/internal';
import { assert, type LogIndex, logIndex, type ReadId } from '@metad/raft-core';

/** What a barrier waits for: all committed writes, or only the releases of addresses that the leader has applied. */
export type BarrierScope = 'writes' | 'releases';

/** All requests of one turn of the loop with the same scope. They share one read index. */
interface Group {
  readonly scope: BarrierScope;
  readonly deadlineTick: number;
  readonly resolvers: ((outcome: BarrierOutcome) => void)[];
  /** The read index, once a quorum has confirmed the leader. The group then waits until it is applied. */
  index: LogIndex | null;
  /** The group also waits for this index: see `require`. */
  floor: LogIndex;
  /** The time of the last request. */
  begunAt: number;
}

/**
 * Linearizable reads (thesis §6.4). Each read waits for a read index, and then until this node has applied it. If the
 * core drops a request (no leader, or a change of leader), it is repeated until its deadline.
 */
export class ReadBarriers {
  readonly #askForReadIndex: (id: ReadId) => void;
  readonly #now: () => number;
  readonly #groups = new Map<ReadId, Group>();
  readonly #retries: Group[] = [];
  /** The groups that new requests join, until `flush` sends them. */
  readonly #openGroups = new Map<BarrierScope, Group>();
  /** When the last successful barrier of each scope began. */
  readonly #passedAt = { writes: Number.NEGATIVE_INFINITY, releases: Number.NEGATIVE_INFINITY };
  #lastId = 0;

  constructor(ask: (id: ReadId) => void, now: () => number) {
    this.#askForReadIndex = ask;
    this.#now = now;
  }

  /** This node has every entry that was committed this long ago. */
  get proofAgeMs(): number {
    return this.#now() - this.#passedAt.writes;
  }

  /** Whether a barrier that has passed may still let this node serve the guests that it knows only by their address. */
  get hasLease(): boolean {
    return this.#now() - Math.max(this.#passedAt.writes, this.#passedAt.releases) <= BARRIER_LEASE_MS;
  }

  /** Resolves to `ready` once this node has applied what the scope includes, as of the call. */
  request(deadlineTick: number, scope: BarrierScope = 'writes'): Promise<BarrierOutcome> {
    return new Promise((resolve) => {
      const group = this.#openGroups.getOrInsertComputed(scope, () => ({
        scope,
        deadlineTick,
        resolvers: [],
        index: null,
        floor: logIndex(0),
        begunAt: 0,
      }));
      group.begunAt = this.#now();
      group.resolvers.push(resolve);
    });
  }

  /** Asks the core for the read indexes of all requests since the last turn. */
  flush(): void {
    if (this.#openGroups.size === 0) return;
    for (const group of this.#openGroups.values()) this.#send(group);
    this.#openGroups.clear();
  }

  /** Keeps the barriers that are in progress from passing before the committed entry at `index` is applied. */
  require(index: LogIndex): void {
    for (const group of this.#pending) if (index > group.floor) group.floor = index;
  }

  get #pending(): Group[] {
    return [...this.#groups.values(), ...this.#retries, ...this.#openGroups.values()];
  }

  #send(group: Group): void {
    this.#lastId += 1;
    this.#groups.set(this.#lastId, group);
    this.#askForReadIndex(this.#lastId);
  }

  /** The core has confirmed the read index. `lastRelease` replaces it for the barriers that wait only for releases. */
  confirm(id: ReadId, index: LogIndex, applied: LogIndex, lastRelease = index): void {
    const group = this.#groups.get(id);
    if (!group) return; // the group has expired
    group.index = group.scope === 'releases' ? lastRelease : index;
    if (isPassed(group, applied)) this.#finish(id, group);
  }

  /** The core could not get a read index. The next tick asks again. */
  drop(id: ReadId): void {
    const group = this.#groups.get(id);
    if (!group) return;
    assert(group.index === null, 'a confirmed read is not dropped');
    this.#groups.delete(id);
    this.#retries.push(group);
  }

  /** Called after each batch of applied entries. */
  applied(index: LogIndex): void {
    for (const [id, group] of this.#groups) {
      if (isPassed(group, index)) this.#finish(id, group);
    }
  }

  /** Repeats the dropped requests, and ends those whose deadline has passed. `cause` replaces their usual message. */
  tick(tick: number, cause: string | null = null): void {
    for (const group of this.#retries.splice(0)) {
      if (group.deadlineTick <= tick) end(group, cause ?? NO_QUORUM);
      else this.#send(group);
    }
    for (const [id, group] of this.#groups) {
      if (group.deadlineTick > tick) continue;
      this.#groups.delete(id);
      end(group, cause ?? (group.index === null ? NO_QUORUM : NOT_APPLIED));
    }
  }

  abandon(message = 'this node is stopping'): void {
    for (const group of this.#pending) end(group, message);
    this.#groups.clear();
    this.#retries.length = 0;
    this.#openGroups.clear();
  }

  #finish(id: ReadId, group: Group): void {
    this.#groups.delete(id);
    this.#passedAt[group.scope] = Math.max(this.#passedAt[group.scope], group.begunAt);
    for (const resolve of group.resolvers) resolve({ type: 'ready' });
  }
}

const NO_QUORUM = 'no leader with a quorum responded in time';
const NOT_APPLIED = 'this node has not applied the latest entries in time';

function isPassed({ index, floor }: Group, applied: LogIndex): boolean {
  return index !== null && Math.max(index, floor) <= applied;
}

function end(group: Group, message: string): void {
  for (const resolve of group.resolvers) resolve({ type: 'unavailable', message });
}

/** The outcome of a barrier that cannot begin. */
export function unavailable(message: string): Promise<BarrierOutcome> {
  return Promise.resolve({ type: 'unavailable', message });
}
