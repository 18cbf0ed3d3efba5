import { parentOf } from '@metad/kv-store';
import { CommandError, EXIT } from '../command/command-error.ts';
import { matcherOf } from '../data/selection.ts';
import type { Definition } from '../definition/definition.ts';

// An item of a list is stored under its position. Its excluded values stay at that position, whichever item the files put there.

/** The values of an item, by their paths below it. */
type Item = ReadonlyMap<string, string>;
type Values = ReadonlyMap<string, string>;

const NO_ITEM: Item = new Map();
const NAMING_KEY = /^\/(?:name|id|user|user_?name|login)$/i;

/** Throws a CommandError if an excluded value would lose its item, or pass to another one. Returns warnings. */
export function checkExcludedItems({ data, exclude, origins }: Definition, present: Values): string[] {
  if (exclude.length === 0 || data.lists.size === 0) return [];
  const isExcluded = matcherOf(exclude);
  const isKept = (path: string) => isExcluded(path) && !data.values.has(path);
  const holders = itemsOf(present, data.lists, isKept);
  const lists = new Set(holders.keys());
  const before = itemsOf(present, lists, (path) => !isKept(path));
  const after = itemsOf(data.values, lists, () => true);
  const warnings: string[] = [];
  for (const [list, items] of holders) {
    const old = before.get(list) ?? new Map<string, Item>();
    const isUnique = uniqueAmong(old.values());
    for (const [position, kept] of items) {
      const [from, to] = [old.get(position), after.get(list)?.get(position) ?? NO_ITEM];
      const value = `${list}/${position}${[...kept.keys()][0]}`;
      if (from === undefined) {
        if (to.size > 0) warnings.push(`a new item of ${list} gets the excluded value at ${value}`);
      } else if (!isSameItem(from, to, isUnique))
        throw new CommandError(
          origins.locate(
            list,
            `the files remove, move or replace item ${position} of the list ${list}, but its excluded value ${value} would stay in place; change the list with metadctl edit ${list}, and export it again`,
          ),
          EXIT.conflict,
        );
    }
  }
  return warnings;
}

/** Groups the wanted values by each list above them, and then by position. */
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
      const items = found.get(list) ?? new Map<string, Map<string, string>>();
      items.set(position, (items.get(position) ?? new Map()).set(path.slice(item.length), value));
      found.set(list, items);
    }
  return found;
}

/** Returns a test for a value that only one of these items has at its key. */
function uniqueAmong(items: Iterable<Item>): (entry: readonly [string, string]) => boolean {
  const counts = new Map<string, number>();
  for (const item of items)
    for (const entry of item) counts.set(JSON.stringify(entry), (counts.get(JSON.stringify(entry)) ?? 0) + 1);
  return (entry) => counts.get(JSON.stringify(entry)) === 1;
}

/** An edited item keeps its name, and a value that tells it from the others. */
function isSameItem(from: Item, to: Item, isUnique: (entry: readonly [string, string]) => boolean): boolean {
  const { same = [], changed = [] } = Object.groupBy(from, ([key, value]) =>
    to.get(key) === value ? 'same' : 'changed',
  );
  if (changed.length === 0) return true;
  // A value that only another item had shows a move, even if this item was edited to match.
  const isTaken = [...to].some((entry) => from.get(entry[0]) !== entry[1] && isUnique(entry));
  const hasName = same.some((entry) => NAMING_KEY.test(entry[0]) && isUnique(entry));
  return !changed.some(([key]) => NAMING_KEY.test(key)) && (hasName || (same.some(isUnique) && !isTaken));
}
