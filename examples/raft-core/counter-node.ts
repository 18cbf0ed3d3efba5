import {
  assert,
  DEFAULT_RAFT_LIMITS,
  type Entry,
  entryBytes,
  type HardState,
  INITIAL_HARD_STATE,
  type LogReader,
  type Message,
  type NodeId,
  Raft,
  type Ready,
  ZERO_LOG_ID,
} from '@metad/raft-core';

/** Stands in for the disk. It is never compacted, so entry N is at position N - 1. */
class MemoryLog implements LogReader {
  hardState: HardState = INITIAL_HARD_STATE;
  readonly #entries: Entry[] = [];

  write({ entries, hardState }: Ready): void {
    // A new leader may overwrite an uncommitted tail.
    if (entries[0]) this.#entries.length = entries[0].index - 1;
    this.#entries.push(...entries);
    this.hardState = hardState ?? this.hardState;
  }

  entries({ from, to, maxBytes }: { from: number; to: number; maxBytes: number }): Entry[] {
    let bytes = 0;
    return this.#entries.slice(from - 1, to - 1).filter((entry, position) => {
      bytes += entryBytes(entry);
      return position === 0 || bytes <= maxBytes;
    });
  }

  logId(index: number): Entry | undefined {
    return this.#entries[index - 1];
  }
}

/** A driver for raft-core. Its state machine is a counter, and a command is one byte to add. */
export class CounterNode {
  readonly id: NodeId;
  readonly raft: Raft;
  counter = 0;
  /** Results of `raft.readIndex`, by read id. */
  readonly reads = new Map<number, number | 'dropped'>();
  readonly #log = new MemoryLog();
  #applied = 0;
  #pendingReads: Ready['reads'] = [];

  constructor(id: NodeId, random: () => number) {
    this.id = id;
    const initial = {
      hardState: this.#log.hardState,
      compacted: ZERO_LOG_ID,
      lastLog: ZERO_LOG_ID,
      applied: ZERO_LOG_ID,
      memberships: [],
    };
    this.raft = new Raft({ ...DEFAULT_RAFT_LIMITS, id, random }, initial, this.#log);
  }

  /** Carries out the results of all inputs so far. */
  drive(send: (messages: readonly Message[]) => void): void {
    while (this.raft.hasReady()) {
      const ready = this.raft.ready();
      assert(ready.snapshot === null, 'no node compacts its log, so none sends a snapshot');
      send(ready.early);
      this.#log.write(ready); // On a real disk: fsync here if ready.mustSync.
      send(ready.messages);
      for (const entry of ready.committed) this.#apply(entry);
      this.#serveReads(ready);
      this.raft.advance(ready);
    }
  }

  #apply({ index, payload }: Entry): void {
    if (payload.type === 'command') this.counter += payload.data[0] ?? 0;
    this.#applied = index;
  }

  #serveReads({ reads, droppedReads }: Ready): void {
    for (const id of droppedReads) this.reads.set(id, 'dropped');
    const pending = [...this.#pendingReads, ...reads];
    for (const { id, index } of pending) if (index <= this.#applied) this.reads.set(id, this.counter);
    this.#pendingReads = pending.filter(({ index }) => index > this.#applied);
  }
}
