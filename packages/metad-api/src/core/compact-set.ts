/**
 * A set that saves memory: null for no item, the item itself for one, and a Set for several. A Set takes 150 bytes, and
 * most groups of open requests have only one member.
 */
export type CompactSet<T extends object> = T | Set<T> | null;

/** Returns the set with `item` added. A Set is changed in place. */
export function withItem<T extends object>(set: CompactSet<T>, item: T): CompactSet<T> {
  if (set === null || set === item) return item;
  return set instanceof Set ? set.add(item) : new Set([set, item]);
}

/** Returns the set without `item`. A Set is changed in place. */
export function withoutItem<T extends object>(set: CompactSet<T>, item: T): CompactSet<T> {
  if (!(set instanceof Set)) return set === item ? null : set;
  set.delete(item);
  return set.size === 0 ? null : set;
}

/** Returns the items in the order in which they were added. Items may be removed during the iteration. */
export function itemsOf<T extends object>(set: CompactSet<T>): Iterable<T> {
  if (set === null) return NONE;
  return set instanceof Set ? set : [set];
}

const NONE: readonly never[] = [];

/** Groups items by key. Empty groups are removed. */
export class Groups<K, T extends object> {
  readonly #groups = new Map<K, CompactSet<T>>();

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  keys(): Iterable<K> {
    return this.#groups.keys();
  }

  /** See `itemsOf`. */
  get(key: K): Iterable<T> {
    return itemsOf(this.#groups.get(key) ?? null);
  }

  add(key: K, item: T): void {
    this.#groups.set(key, withItem(this.#groups.get(key) ?? null, item));
  }

  delete(key: K, item: T): void {
    if (withoutItem(this.#groups.get(key) ?? null, item) === null) this.#groups.delete(key);
  }
}
