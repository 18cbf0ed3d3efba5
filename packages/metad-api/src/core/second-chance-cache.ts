import { randomInt } from 'node:crypto';
import { hashOf } from './hash.ts';

export interface Cached {
  /** The user of the cache sets this at each use. Eviction clears it, and spares the entry once. */
  isUsed: boolean;
  /** Set by the cache. */
  weight: number;
}

/** Returns whether the entry is unused since the last call, and clears its mark. */
export function takeIsIdle(entry: Cached): boolean {
  const { isUsed } = entry;
  entry.isUsed = false;
  return !isUsed;
}

/** The seed is random, so that no client can choose names that evict the entries of another client. */
const KEY_SEED = randomInt(2 ** 30);

/**
 * Returns a key for the entry of a name, which is never negative. It is a hash, because V8 interns each new string that
 * is used as the key of a Map. That takes up to 2 µs, a tenth of a read. The caller must compare the entry's name.
 */
export function keyOf(name: string, start = 0): number {
  return hashOf(name, KEY_SEED + start) >>> 1;
}

/** Bounds the time of one eviction when all entries are in use. */
const MAX_CHANCES = 1000;

/**
 * A cache with a maximum weight and second-chance (CLOCK) eviction. Unlike in an LRU list, marking an entry as used is
 * one assignment and needs no lookup. So an entry can also be marked when it is reached through a reference in another
 * entry, without its key.
 */
export class SecondChanceCache<K, V extends Cached> {
  readonly #maxWeight: number;
  readonly #onDrop: (entry: V) => void;
  readonly #entries = new Map<K, V>();
  /** An iterator that stays at the oldest entry. A new iterator would have to skip all deleted entries. */
  #oldest: MapIterator<[K, V]> | null = null;
  /** The position of `sweep`. */
  #sweep: MapIterator<[K, V]> | null = null;
  #weight = 0;

  /** `onDrop` is called for each entry that is evicted, dead or too heavy. */
  constructor(maxWeight: number, onDrop: (entry: V) => void = () => undefined) {
    this.#maxWeight = maxWeight;
    this.#onDrop = onDrop;
  }

  get weight(): number {
    return this.#weight;
  }

  get(key: K): V | undefined {
    return this.#entries.get(key);
  }

  /** Stores `entry`, unless it weighs more than half of the maximum. It may be in the cache already. */
  set(key: K, entry: V, weight: number): void {
    this.#weight -= this.#entries.get(key)?.weight ?? 0;
    if (weight > this.#maxWeight / 2) {
      this.#entries.delete(key);
      this.#onDrop(entry);
      return;
    }
    entry.weight = weight;
    this.#weight += weight;
    this.#entries.set(key, entry);
    while (this.#weight > this.#maxWeight) this.#evict();
  }

  delete(key: K): void {
    this.#weight -= this.#entries.get(key)?.weight ?? 0;
    this.#entries.delete(key);
    // An idle iterator prevents the garbage collection of every hash table that its Map has outgrown.
    this.#oldest = null;
  }

  /**
   * Checks the next `count` entries, and drops the dead ones. It stops at the newest entry, and the next call starts
   * again at the oldest. With a finite `count`, call it regularly, because an idle iterator keeps the Map's old hash
   * tables in memory.
   */
  sweep(count: number, isDead: (entry: V) => boolean): void {
    this.#sweep ??= this.#entries.entries();
    let left = count;
    for (const [key, entry] of this.#sweep) {
      if (isDead(entry)) {
        this.delete(key);
        this.#onDrop(entry);
      }
      left -= 1;
      if (left === 0) return;
    }
    this.#sweep = null;
  }

  clear(): void {
    this.#entries.clear();
    this.#weight = 0;
    this.#oldest = null;
  }

  #evict(): void {
    this.#oldest ??= this.#entries.entries();
    let chances = MAX_CHANCES;
    for (const [key, entry] of this.#oldest) {
      this.#entries.delete(key);
      chances -= 1;
      if (!entry.isUsed || chances === 0) {
        this.#weight -= entry.weight;
        this.#onDrop(entry);
        return;
      }
      entry.isUsed = false;
      this.#entries.set(key, entry);
    }
  }
}
