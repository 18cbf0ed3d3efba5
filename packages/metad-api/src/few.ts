/**
 * A set that saves memory: null for no item, the item itself for one, and a Set for several. A Set takes 150 bytes, and
 * an open request is alone in most of the groups that list it.
 */
export type Few<T extends object> = T | Set<T> | null;

/** Returns the set with `item` added. A Set is changed in place. */
export function withItem<T extends object>(few: Few<T>, item: T): Few<T> {
  if (few === null || few === item) return item;
  return few instanceof Set ? few.add(item) : new Set([few, item]);
}

/** Returns the set without `item`. A Set is changed in place. */
export function withoutItem<T extends object>(few: Few<T>, item: T): Few<T> {
  if (!(few instanceof Set)) return few === item ? null : few;
  few.delete(item);
  return few.size === 0 ? null : few;
}

/** Returns the items in the order in which they were added. Items may be removed during the iteration. */
export function itemsOf<T extends object>(few: Few<T>): Iterable<T> {
  if (few === null) return NONE;
  return few instanceof Set ? few : [few];
}

const NONE: readonly never[] = [];

/** Groups of items by key. It keeps no empty group. */
export class Groups<K, T extends object> {
  readonly #groups = new Map<K, Few<T>>();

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

  clear(): void {
    this.#groups.clear();
  }
}
