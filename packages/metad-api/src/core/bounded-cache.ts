import { LRUCache } from 'lru-cache';

/** An LRU cache with a maximum weight, which is cheap enough to clear after every write. */
export class BoundedCache<V> {
  /** lru-cache stores null too, although its types exclude it. */
  #entries: LRUCache<string, NonNullable<V>>;

  constructor({ maxWeight }: { readonly maxWeight: number }) {
    // Settings may be 0 or Infinity; lru-cache accepts only positive integers.
    const maxSize = Math.min(Math.max(2, Math.floor(maxWeight)), Number.MAX_SAFE_INTEGER);
    this.#entries = new LRUCache({ maxSize, maxEntrySize: Math.floor(maxSize / 2) });
  }

  get size(): number {
    return this.#entries.size;
  }

  get(key: string): V | undefined {
    return this.#entries.get(key);
  }

  /** Stores `value`, unless it weighs more than half of the maximum. */
  set(key: string, value: V, weight = 1): void {
    this.#entries.set(key, value as NonNullable<V>, { size: weight });
  }

  delete(key: string): void {
    this.#entries.delete(key);
  }

  /** Each `LRUCache.clear` takes 700 µs once the cache has held 100,000 entries. A new cache takes 0.5 µs. */
  clear(): void {
    const { size, maxSize, maxEntrySize } = this.#entries;
    if (size > 0) this.#entries = new LRUCache({ maxSize, maxEntrySize });
  }
}
