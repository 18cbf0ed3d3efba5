import { assert } from './assert.ts';
import { type Entry, entryBytes } from './entry.ts';
import { addToIndex, type LogIndex } from './ids.ts';

/**
 * The newest entries of the log, without gaps. Finds an entry, and the size of any range, in constant time.
 */
export class LogTail {
  /** Slots before `#head` are empty. They are removed once they fill half of the array. */
  #slots: (Entry | undefined)[] = [];
  /**
   * For each slot, the total size of all entries before it, including removed ones. Has one element more than
   * `#slots`.
   */
  #bytesBefore: number[] = [0];
  #head = 0;
  #first: LogIndex;

  /** Creates an empty tail. `first` is the index of its next entry. */
  constructor(first: LogIndex) {
    this.#first = first;
  }

  /** The index of the first entry. If the tail is empty, the index of the next one. */
  get first(): LogIndex {
    return this.#first;
  }

  get end(): LogIndex {
    return addToIndex(this.#first, this.#slots.length - this.#head);
  }

  get bytes(): number {
    return this.#before(this.#slots.length) - this.#before(this.#head);
  }

  get(index: LogIndex): Entry | undefined {
    return index < this.#first ? undefined : this.#slots[this.#slot(index)];
  }

  push(entry: Entry): void {
    assert(
      entry.index === this.end,
      () => `entry ${entry.index} does not follow the log: the next index is ${this.end}`,
    );
    this.#bytesBefore.push(this.#before(this.#slots.length) + entryBytes(entry));
    this.#slots.push(entry);
  }

  /** Drops the entry `from` and all after it. If `from` is before the tail, the tail becomes empty. */
  truncateFrom(from: LogIndex): void {
    if (from < this.#first) {
      this.clear(from);
      return;
    }
    const slot = this.#slot(from);
    assert(slot <= this.#slots.length, 'truncation must not start beyond the end of the log');
    this.#slots.length = slot;
    this.#bytesBefore.length = slot + 1;
  }

  /** Drops the entries before `first`. */
  dropBefore(first: LogIndex): void {
    if (first <= this.#first) return;
    assert(first <= this.end, 'only existing entries can be dropped');
    // Release the entries at once, because each may hold megabytes.
    this.#slots.fill(undefined, this.#head, this.#slot(first));
    this.#head = this.#slot(first);
    this.#first = first;
    if (this.#head < MIN_CUT || this.#head * 2 < this.#slots.length) return;
    this.#slots = this.#slots.slice(this.#head);
    this.#bytesBefore = this.#bytesBefore.slice(this.#head);
    this.#head = 0;
  }

  clear(first: LogIndex): void {
    this.#slots = [];
    this.#bytesBefore = [0];
    this.#head = 0;
    this.#first = first;
  }

  /**
   * Returns entries in [from, to): as many as fit into `maxBytes`, and at least one if the range is not
   * empty.
   */
  slice(range: {
    readonly from: LogIndex;
    readonly to: LogIndex;
    readonly maxBytes: number;
  }): readonly Entry[] {
    assert(range.from >= this.#first && range.to <= this.end, 'the range must be within the tail');
    const start = this.#slot(range.from);
    const stop = this.#slot(range.to);
    return this.#slots.slice(start, this.#fitting({ start, stop, maxBytes: range.maxBytes })) as Entry[];
  }

  /** The total size of the entries in [from, to). */
  bytesIn({ from, to }: { readonly from: LogIndex; readonly to: LogIndex }): number {
    assert(this.#first <= from && from <= to && to <= this.end, 'the range must be within the tail');
    return this.#before(this.#slot(to)) - this.#before(this.#slot(from));
  }

  /**
   * The last slot up to `stop` such that the entries from `start` fit into `maxBytes`. Always includes one
   * entry.
   */
  #fitting(range: { readonly start: number; readonly stop: number; readonly maxBytes: number }): number {
    const { start, stop, maxBytes } = range;
    const most = this.#before(start) + maxBytes;
    if (stop <= start + 1 || this.#before(stop) <= most) return stop;
    let fits = start + 1;
    let exceeds = stop;
    while (exceeds - fits > 1) {
      const middle = Math.floor((fits + exceeds) / 2);
      if (this.#before(middle) <= most) fits = middle;
      else exceeds = middle;
    }
    return fits;
  }

  #slot(index: LogIndex): number {
    return this.#head + (index - this.#first);
  }

  #before(slot: number): number {
    const bytes = this.#bytesBefore[slot];
    assert(bytes !== undefined, 'the slot must be within the tail or just after it');
    return bytes;
  }
}

/** With fewer dropped slots, moving the entries costs more than it saves. */
const MIN_CUT = 256;
