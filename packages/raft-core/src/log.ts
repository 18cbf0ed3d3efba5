import { assert } from './assert.ts';
import type { Entry } from './entry.ts';
import {
  addToIndex,
  compareLogId,
  type LogId,
  type LogIndex,
  maxIndex,
  minIndex,
  nextIndex,
  previousIndex,
  type Term,
} from './ids.ts';
import type { InitialState, LogReader } from './log-reader.ts';
import { LogTail } from './log-tail.ts';
import type { SnapshotMeta } from './message.ts';

/** In a longer tail, entries outlive V8's young generation, which costs more than reading them for a lagging peer. */
export const MAX_TAIL_ENTRIES = 256;

/**
 * The log of this node, and all indexes into it:
 *
 *      0    compacted       applied        committed                          last
 *      ├────────┼──────────────┼───────────────┼────────────────────────────────┤
 *      │deleted │ in the state │ to be applied │ may still be truncated         │
 *      │        │ machine      │               │ by a leader of a later term    │
 *
 *      0    compacted       applied               persisted   handedOut       last
 *      ├────────┼──────────────┼──────────────────────┼───────────┼─────────────┤
 *               │ on disk, read through LogReader or  │ with the  │ for the     │
 *               │ from the tail in memory             │ driver    │ next Ready  │
 *
 * committed may exceed persisted: a leader may commit entries that are only on the disks of its peers.
 */
export class RaftLog {
  readonly #reader: LogReader;
  readonly #maxTailBytes: number;
  readonly #tail: LogTail;
  #compacted: LogId;
  #last: LogId;
  #applied: LogIndex;
  #committed: LogIndex;
  #persisted: LogIndex;
  #handedOut: LogIndex;
  /** Whether the driver is still applying an entry. The driver gets no more entries until it has finished. */
  #isApplying = false;
  /** A received snapshot that the next Ready will install. The indexes above already include it. */
  #snapshot: SnapshotMeta | null = null;

  constructor(initial: InitialState, reader: LogReader, maxTailBytes: number) {
    const { compacted, applied, lastLog, hardState } = initial;
    assert(compareLogId(compacted, applied) <= 0, 'compacted must not exceed applied');
    assert(compareLogId(applied, lastLog) <= 0, 'applied must not exceed the last entry');
    assert(lastLog.term <= hardState.term, 'the last entry must not be of a later term than the hard state');
    assert(hardState.committed <= lastLog.index, 'the log must contain all committed entries');
    this.#reader = reader;
    this.#maxTailBytes = maxTailBytes;
    this.#tail = new LogTail(nextIndex(lastLog.index));
    this.#compacted = compacted;
    this.#last = lastLog;
    this.#applied = applied.index;
    this.#committed = maxIndex(hardState.committed, applied.index);
    this.#persisted = lastLog.index;
    this.#handedOut = lastLog.index;
  }

  get compacted(): LogId {
    return this.#compacted;
  }
  get applied(): LogIndex {
    return this.#applied;
  }
  get committed(): LogIndex {
    return this.#committed;
  }
  get persisted(): LogIndex {
    return this.#persisted;
  }
  get last(): LogId {
    return this.#last;
  }

  /**
   * Undefined if the entry is compacted or does not exist. The id of the last compacted entry is still known.
   */
  logId(index: LogIndex): LogId | undefined {
    if (index > this.#last.index || index < this.#compacted.index) return undefined;
    if (index === this.#compacted.index) return this.#compacted;
    if (index === this.#last.index) return this.#last;
    if (index >= this.#tail.first) return this.#tail.get(index);
    const logId = this.#reader.logId(index);
    assert(logId?.index === index, () => `entry ${index} is missing in the log on disk`);
    return logId;
  }

  /** Whether the log contains the entry `logId`. All entries before it are then equal too (log matching). */
  holds(logId: LogId): boolean {
    const own = this.logId(logId.index);
    return own !== undefined && compareLogId(own, logId) === 0;
  }

  /** Appends an entry after the last one. */
  append(entry: Entry): void {
    assert(entry.index === nextIndex(this.#last.index), 'a new entry must follow the last one');
    assert(entry.term >= this.#last.term, 'terms must never decrease along the log');
    this.#tail.push(entry);
    this.#last = logIdOf(entry);
  }

  /** Removes the entry `from` and all after it, because they conflict with the log of a later leader. */
  truncateFrom(from: LogIndex): void {
    assert(
      from > this.#committed,
      () => `entry ${from} must not be truncated: entries up to ${this.#committed} are committed`,
    );
    const last = this.logId(previousIndex(from));
    assert(last !== undefined, 'the entry before a truncated one must be in the log');
    this.#last = logIdOf(last);
    this.#tail.truncateFrom(from);
    this.#handedOut = minIndex(this.#handedOut, this.#last.index);
    this.#persisted = minIndex(this.#persisted, this.#last.index);
  }

  /** Moves the commit index forward, never back. Returns whether it moved. */
  commitTo(index: LogIndex): boolean {
    if (index <= this.#committed) return false;
    assert(
      index <= this.#last.index,
      () => `commit index ${index} exceeds the last entry, ${this.#last.index}`,
    );
    this.#committed = index;
    return true;
  }

  /** Replaces the whole log with a snapshot. The next Ready installs it. */
  restore(snapshot: SnapshotMeta): void {
    const { last } = snapshot;
    assert(last.index > this.#committed, 'a snapshot must include all committed entries');
    this.#snapshot = snapshot;
    this.#compacted = last;
    this.#last = last;
    this.#tail.clear(nextIndex(last.index));
    this.#applied = last.index;
    this.#committed = last.index;
    this.#persisted = last.index;
    this.#handedOut = last.index;
    this.#isApplying = false;
  }

  /** Records that the driver has deleted the entries up to and including `to` from its disk. */
  compactTo(to: LogId): void {
    if (to.index <= this.#compacted.index) return;
    assert(
      to.index <= this.#applied,
      () => `entry ${to.index} must not be compacted: only entries up to ${this.#applied} are applied`,
    );
    this.#compacted = logIdOf(to);
    const first = nextIndex(to.index);
    if (first >= this.#tail.end) this.#tail.clear(first);
    else this.#tail.dropBefore(first);
  }

  /** Returns entries in [from, to), at least one. May return fewer than fit into `maxBytes`. */
  slice(range: {
    readonly from: LogIndex;
    readonly to: LogIndex;
    readonly maxBytes: number;
  }): readonly Entry[] {
    const { from, to, maxBytes } = range;
    assert(from > this.#compacted.index && from < to, 'the range must not be empty or compacted');
    if (from >= this.#tail.first) return this.#tail.slice(range);
    const entries = this.#reader.entries({ from, to: minIndex(to, this.#tail.first), maxBytes });
    assert(entries[0]?.index === from, () => `entry ${from} is missing in the log on disk`);
    return entries;
  }

  /**
   * The total size of the entries in (after, to]. The range must contain only unapplied entries, which are always in
   * memory.
   */
  bytesBetween(range: { readonly after: LogIndex; readonly to: LogIndex }): number {
    return this.#tail.bytesIn({ from: nextIndex(range.after), to: nextIndex(range.to) });
  }

  /**
   * Returns the last entry at or before `at` whose term is at most `term`. Uses binary search, since terms
   * never decrease along the log. Returns undefined if all entries in (after, at] have later terms.
   */
  lastOfTermUpTo(range: {
    readonly term: Term;
    readonly at: LogIndex;
    readonly after: LogIndex;
  }): LogId | undefined {
    let low: number = range.after;
    let high: number = minIndex(range.at, this.#last.index);
    let found: LogId | undefined;
    while (low < high) {
      const middle = addToIndex(range.after, Math.ceil((low + high) / 2) - range.after);
      const logId = this.logId(middle);
      assert(logId !== undefined, 'all entries in the searched range must be in the log');
      if (logId.term <= range.term) {
        found = logIdOf(logId);
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    return found;
  }

  get hasUnpersisted(): boolean {
    return this.#snapshot !== null || this.#handedOut < this.#last.index;
  }

  /** Returns the snapshot and the entries that the next Ready must persist. Each is returned once. */
  takeUnpersisted(): { readonly snapshot: SnapshotMeta | null; readonly entries: readonly Entry[] } {
    const snapshot = this.#snapshot;
    const from = nextIndex(this.#handedOut);
    const entries = this.#tail.slice({ from, to: this.#tail.end, maxBytes: Number.POSITIVE_INFINITY });
    this.#snapshot = null;
    this.#handedOut = this.#last.index;
    return { snapshot, entries };
  }

  /** Whether there are entries to apply. */
  get hasUnapplied(): boolean {
    return this.#applied < this.#committed && !this.#isApplying;
  }

  /**
   * Returns the next entries to apply. They are on disk, or the driver writes them before it applies them.
   */
  unapplied(maxBytes: number): readonly Entry[] {
    if (!this.hasUnapplied) return [];
    assert(
      this.#committed <= this.#handedOut,
      'an entry must be handed out for the disk before it is applied',
    );
    return this.slice({ from: nextIndex(this.#applied), to: nextIndex(this.#committed), maxBytes });
  }

  /**
   * Records that the driver has finished the last Ready. `handedOut` no longer includes entries truncated
   * since then.
   */
  advance(applied: LogIndex | null, isApplying = false): void {
    this.#persisted = this.#handedOut;
    // A snapshot that arrived meanwhile includes the entry that is being applied.
    if (isApplying && this.#snapshot === null) this.#isApplying = true;
    this.#noteApplied(applied);
  }

  /** Records that the driver has applied the entry that was unfinished at `advance`. */
  finishApplying(applied: LogIndex): void {
    this.#isApplying = false;
    this.#noteApplied(applied);
  }

  #noteApplied(applied: LogIndex | null): void {
    if (applied !== null) this.#applied = maxIndex(this.#applied, applied);
    this.#trim();
    this.#assertOrder();
  }

  /** Limits the size of the tail. Entries that are not persisted or not applied always stay in memory. */
  #trim(): void {
    const droppable = minIndex(this.#persisted, this.#applied);
    const tail = this.#tail;
    while (
      tail.first <= droppable &&
      (tail.bytes > this.#maxTailBytes || tail.end - tail.first > MAX_TAIL_ENTRIES)
    ) {
      tail.dropBefore(nextIndex(tail.first));
    }
  }

  #assertOrder(): void {
    assert(this.#compacted.index <= this.#applied, 'compacted <= applied');
    assert(this.#applied <= this.#committed, 'applied <= committed');
    assert(this.#committed <= this.#last.index, 'committed <= last');
    assert(this.#applied <= this.#persisted, 'applied <= persisted');
    assert(this.#persisted <= this.#handedOut, 'persisted <= handed out');
    assert(this.#handedOut <= this.#last.index, 'handed out <= last');
    assert(this.#tail.end === nextIndex(this.#last.index), 'the tail must end with the last entry');
  }
}

function logIdOf({ term, leader, index }: LogId): LogId {
  return { term, leader, index };
}
