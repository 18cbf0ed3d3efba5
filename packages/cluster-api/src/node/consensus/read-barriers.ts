import type { BarrierOutcome } from '@metad/metad-api';
import { assert, type LogIndex, type ReadId } from '@metad/raft-core';

/** All requests of one turn of the loop. They share one read index. */
interface Group {
  readonly deadlineTick: number;
  readonly resolvers: ((outcome: BarrierOutcome) => void)[];
  /** The read index, once a quorum has confirmed the leader. The group then waits until it is applied. */
  index: LogIndex | null;
}

/**
 * Linearizable reads (thesis §6.4). Each read waits for a read index, and then until this node has applied it. If the
 * core drops a request (no leader, or a change of leader), it is repeated until its deadline.
 */
export class ReadBarriers {
  readonly #askForReadIndex: (id: ReadId) => void;
  readonly #groups = new Map<ReadId, Group>();
  readonly #retries: Group[] = [];
  /** The group that new requests join, until `flush` sends it. */
  #openGroup: Group | null = null;
  #lastId = 0;

  constructor(ask: (id: ReadId) => void) {
    this.#askForReadIndex = ask;
  }

  /** Resolves to `ready` once this node has applied everything that was committed on any node before the call. */
  request(deadlineTick: number): Promise<BarrierOutcome> {
    return new Promise((resolve) => {
      this.#openGroup ??= { deadlineTick, resolvers: [], index: null };
      this.#openGroup.resolvers.push(resolve);
    });
  }

  /** Asks the core for one read index for all requests since the last turn. */
  flush(): void {
    if (this.#openGroup === null) return;
    const group = this.#openGroup;
    this.#openGroup = null;
    this.#send(group);
  }

  #send(group: Group): void {
    this.#lastId += 1;
    this.#groups.set(this.#lastId, group);
    this.#askForReadIndex(this.#lastId);
  }

  /** The core has confirmed the read index. The reads are served when it is applied. */
  confirm(id: ReadId, index: LogIndex, applied: LogIndex): void {
    const group = this.#groups.get(id);
    if (!group) return; // the group has expired
    group.index = index;
    if (index <= applied) this.#finish(id, group);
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
      if (group.index !== null && group.index <= index) this.#finish(id, group);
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
    const groups = [
      ...this.#groups.values(),
      ...this.#retries,
      ...(this.#openGroup ? [this.#openGroup] : []),
    ];
    for (const group of groups) end(group, message);
    this.#groups.clear();
    this.#retries.length = 0;
    this.#openGroup = null;
  }

  #finish(id: ReadId, group: Group): void {
    this.#groups.delete(id);
    for (const resolve of group.resolvers) resolve({ type: 'ready' });
  }
}

const NO_QUORUM = 'no leader with a quorum responded in time';
const NOT_APPLIED = 'this node has not applied the latest entries in time';

function end(group: Group, message: string): void {
  for (const resolve of group.resolvers) resolve({ type: 'unavailable', message });
}

/** The outcome of a barrier that cannot begin. */
export function unavailable(message: string): Promise<BarrierOutcome> {
  return Promise.resolve({ type: 'unavailable', message });
}
