import { parentOf } from '@metad/kv-store/internal';
import { matcherOf } from '../data/selection.ts';
import type { DesiredState } from '../desired-state/desired-state.ts';
import { conflict } from '../framework/command-error.ts';

// `export --exclude` can leave a value inside a list item out of the files, such as /users/0/password. A list item is
// stored under its index, and `apply` never touches an excluded value. So if the files reorder the list, the password
// stays at index 0 and belongs to another user. This file detects such changes.

/** The values of a list item, by their paths relative to the item. */
type Item = ReadonlyMap<string, string>;
type Values = ReadonlyMap<string, string>;

const NO_ITEM: Item = new Map();
/** The keys that usually identify a list item. */
const NAMING_KEY = /^\/(?:name|id|user|user_?name|login)$/i;

/**
 * Throws a CommandError if the files remove, move or replace a list item that has an excluded value. Returns a warning
 * for each new item that gets an existing excluded value.
 */
export function checkExcludedItems({ data, exclude, locations }: DesiredState, actual: Values): string[] {
  if (exclude.length === 0 || data.lists.size === 0) return [];
  const isExcluded = matcherOf(exclude);
  const staysExcluded = (path: string) => isExcluded(path) && !data.values.has(path);
  const itemsWithExcluded = itemsOf(actual, data.lists, staysExcluded);
  const lists = new Set(itemsWithExcluded.keys());
  const before = itemsOf(actual, lists, (path) => !staysExcluded(path));
  const after = itemsOf(data.values, lists, () => true);
  const warnings: string[] = [];
  for (const [list, items] of itemsWithExcluded) {
    const oldItems = before.get(list) ?? new Map<string, Item>();
    const isUnique = uniqueAmong(oldItems.values());
    for (const [position, excludedValues] of items) {
      const [from, to] = [oldItems.get(position), after.get(list)?.get(position) ?? NO_ITEM];
      const value = `${list}/${position}${[...excludedValues.keys()][0]}`;
      if (from === undefined) {
        if (to.size > 0)
          warnings.push(
            `a new item of ${list} inherits the existing value at ${value}, which is excluded from the files`,
          );
      } else if (!isSameItem(from, to, isUnique))
        throw conflict(
          locations.locate(
            list,
            `the files remove, move or replace item ${position} of the list ${list}, but the value ${value} is excluded from the files and would stay in place; change the list with metadctl edit ${list}, and export it again`,
          ),
        );
    }
  }
  return warnings;
}

/** Groups the values that pass `isWanted` by the path of each list above them, and then by the index of their item. */
function itemsOf(
  values: Values,
  lists: ReadonlySet<string>,
  isWanted: (path: string) => boolean,
): Map<string, Map<string, Item>> {
  const found = new Map<string, Map<string, Map<string, string>>>();
  for (const [path, value] of lists.size === 0 ? [] : values)
    for (let item = path, list = parentOf(path); list !== null; item = list, list = parentOf(list)) {
      const position = lists.has(list) ? item.slice(list.length + 1) : '';
      if (!/^\d+$/.test(position) || !isWanted(path)) continue;
      const items = found.getOrInsertComputed(list, () => new Map());
      items.getOrInsertComputed(position, () => new Map()).set(path.slice(item.length), value);
    }
  return found;
}

/** Returns a function that tests whether exactly one of the items has a given key with a given value. */
function uniqueAmong(items: Iterable<Item>): (entry: readonly [string, string]) => boolean {
  const counts = new Map<string, number>();
  for (const item of items)
    for (const entry of item) counts.set(JSON.stringify(entry), (counts.get(JSON.stringify(entry)) ?? 0) + 1);
  return (entry) => counts.get(JSON.stringify(entry)) === 1;
}

/**
 * Guesses whether `to` is an edit of `from`, and not another item. It is if all values of `from` stay. Otherwise no
 * naming key may change, and `to` must keep a value that no other item has. Unless that value is a name, `to` must also
 * have no value that belonged to one other item alone.
 */
function isSameItem(from: Item, to: Item, isUnique: (entry: readonly [string, string]) => boolean): boolean {
  const { same = [], changed = [] } = Object.groupBy(from, ([key, value]) =>
    to.get(key) === value ? 'same' : 'changed',
  );
  if (changed.length === 0) return true;
  // If `to` has a value that only another item had before, the items were probably moved, even if other values match.
  const hasValueOfOtherItem = [...to].some((entry) => from.get(entry[0]) !== entry[1] && isUnique(entry));
  const keepsUniqueName = same.some((entry) => NAMING_KEY.test(entry[0]) && isUnique(entry));
  return (
    !changed.some(([key]) => NAMING_KEY.test(key)) &&
    (keepsUniqueName || (same.some(isUnique) && !hasValueOfOtherItem))
  );
}
