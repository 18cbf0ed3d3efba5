import { StepMeter, type Steps } from './steps.ts';

/**
 * Compares two well-formed strings by their UTF-8 bytes. JavaScript compares UTF-16 units, which gives another order for
 * characters from U+E000 to U+FFFF and those from U+10000 on.
 */
export function compareUtf8(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i += 1) {
    const x = a.charCodeAt(i);
    const y = b.charCodeAt(i);
    if (x !== y) return compareUnits(x, y);
  }
  return a.length - b.length;
}

/** Compares two strings by the first UTF-16 units in which they differ. */
export function compareUnits(x: number, y: number): number {
  return isSurrogate(x) === isSurrogate(y) ? x - y : isSurrogate(x) ? 1 : -1;
}

function isSurrogate(unit: number): boolean {
  return unit >= 0xd800 && unit <= 0xdfff;
}

/** A binary search for the first item that matches. All later items must match too. Returns the length if none does. */
export function firstIndexWhere<T>(items: readonly T[], matches: (item: T) => boolean): number {
  let [from, to] = [0, items.length];
  while (from < to) {
    const middle = (from + to) >> 1;
    if (matches(items[middle] as T)) to = middle;
    else from = middle + 1;
  }
  return from;
}

/** Compares two items, like the argument of `Array.sort`. */
type Compare<T> = (a: T, b: T) => number;

/**
 * A stable merge sort in steps. It is fast for lists that consist of few sorted runs, and copies nothing if the list is
 * already sorted.
 */
export function* sorted<T>(items: readonly T[], compare: Compare<T>): Steps<readonly T[]> {
  const meter = new StepMeter();
  let runs: (readonly T[])[] = [];
  let start = 0;
  for (let i = 1; i < items.length; i += 1) {
    if (compare(items[i - 1] as T, items[i] as T) > 0) {
      runs.push(items.slice(start, i));
      start = i;
    }
    if (meter.shouldYieldAfter(1)) yield;
  }
  if (start === 0) return items;
  runs.push(items.slice(start));
  while (runs.length > 1) {
    const merged: (readonly T[])[] = [];
    for (let i = 0; i < runs.length; i += 2) {
      const [one = [], other] = runs.slice(i, i + 2);
      merged.push(other === undefined ? one : yield* merge(one, other, compare, meter));
    }
    runs = merged;
  }
  return runs[0] ?? items;
}

function* merge<T>(
  one: readonly T[],
  other: readonly T[],
  compare: Compare<T>,
  meter: StepMeter,
): Steps<T[]> {
  const merged: T[] = [];
  let i = 0;
  let j = 0;
  while (i < one.length || j < other.length) {
    const isOtherNext = i === one.length || (j < other.length && compare(one[i] as T, other[j] as T) > 0);
    merged.push((isOtherNext ? other[j++] : one[i++]) as T);
    if (meter.shouldYieldAfter(1)) yield;
  }
  return merged;
}
