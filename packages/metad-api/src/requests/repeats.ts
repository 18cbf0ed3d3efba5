import { randomInt } from 'node:crypto';
import type { PathEntry } from './client-record.ts';

/** 8 MiB. An entry that finds no slot is updated the slow way. */
const SLOTS = 2 ** 18;
/** A key may be in any slot of its group, which is two cache lines. */
const GROUP = 4;
const [KEY, VERSION, TIME, COUNT, FIELDS] = [0, 1, 2, 3, 4];

/**
 * Counts the repeats of successful plain reads, in a table of fixed size. In a large fleet the way to an entry has about seven
 * cache misses, which is a seventh of a cached read. This has one.
 *
 * A slot has a seeded hash of 52 bits instead of its client and path. An entry with a slot is out of date until `settle`.
 */
export class Repeats {
  readonly #table = new Float64Array(SLOTS * FIELDS);
  readonly #seeds = Int32Array.of(randomInt(2 ** 32), randomInt(2 ** 32));
  /** The state of the hash. */
  readonly #lanes = new Int32Array(2);

  /** Returns whether the read has a slot. This is in the path of every read. */
  maybeCount(client: string, path: string, version: number, time: number): boolean {
    const table = this.#table;
    const at = this.#find(this.#keyOf(client, path));
    if (at < 0) return false;
    table[at + VERSION] = Math.max(version, table[at + VERSION] ?? 0);
    table[at + TIME] = time;
    table[at + COUNT] = (table[at + COUNT] ?? 0) + 1;
    return true;
  }

  /** Gives a slot to an entry whose last request was a successful plain read. */
  open(client: string, entry: PathEntry): void {
    const key = this.#keyOf(client, entry.path);
    entry.slot = this.#find(0);
    if (entry.slot >= 0) this.#table.fill(0, entry.slot, entry.slot + FIELDS)[entry.slot + KEY] = key;
  }

  /** Moves the counted repeats into the entry. */
  settle(entry: PathEntry): void {
    const [table, at] = [this.#table, entry.slot];
    if (at < 0 || table[at + COUNT] === 0) return;
    entry.count += table[at + COUNT] ?? 0;
    entry.time = table[at + TIME] ?? 0;
    entry.version = table[at + VERSION] ?? 0;
    entry.sentVersion = Math.max(entry.sentVersion, entry.version);
    table[at + COUNT] = 0;
  }

  /** Must be called before an entry is changed in any other way, or dropped. */
  close(entry: PathEntry): void {
    this.settle(entry);
    if (entry.slot >= 0) this.#table[entry.slot + KEY] = 0;
    entry.slot = -1;
  }

  /** Searches the group of the last `#keyOf`. A free slot has the key 0. */
  #find(key: number): number {
    const first = ((this.#lanes[0] ?? 0) & (SLOTS - GROUP)) * FIELDS;
    for (let at = first; at < first + GROUP * FIELDS; at += FIELDS)
      if (this.#table[at + KEY] === key) return at;
    return -1;
  }

  /** No client is the start of another one's text, because a path begins with a slash. */
  #keyOf(client: string, path: string): number {
    const lanes = this.#lanes;
    lanes[0] = this.#seeds[0] ?? 0;
    lanes[1] = this.#seeds[1] ?? 0;
    this.#mix(client);
    this.#mix(path);
    return 1 + ((lanes[0] ?? 0) >>> 12) * 2 ** 32 + ((lanes[1] ?? 0) >>> 0);
  }

  #mix(text: string): void {
    let low = this.#lanes[0] ?? 0;
    let high = this.#lanes[1] ?? 0;
    for (let i = 0; i < text.length; i += 1) {
      low = Math.imul(low ^ text.charCodeAt(i), 0x85eb_ca6b);
      low ^= low >>> 15;
      high = Math.imul(high ^ low, 0xc2b2_ae35);
      high ^= high >>> 13;
      low = (low + high) | 0;
    }
    this.#lanes[0] = low;
    this.#lanes[1] = high;
  }
}
