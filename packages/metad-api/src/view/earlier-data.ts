import { isAtOrBelow, type Leaf } from '@metad/kv-store';
import { compareUtf8 } from '../sort.ts';
import type { LeafPages } from './leaf-reader.ts';

/** Stands for an old value that is not known. It is a lone surrogate, so it equals no stored value. */
export const UNKNOWN_VALUE = '\ud800';

/** After a page that had too few leaves. */
const REFILL_LEAVES = 256;

/** The data with leaves put back that have since been changed or removed. Their values are unknown. */
export function withEarlierLeaves(view: LeafPages, paths: readonly string[]): LeafPages {
  return withEarlierValues(view, paths.toSorted(compareUtf8), () => UNKNOWN_VALUE);
}

/** The data with other values at these paths, which are in byte order. Null stands for no value. */
export function withEarlierValues(
  view: LeafPages,
  paths: readonly string[],
  valueAt: (path: string) => string | null,
): LeafPages {
  if (paths.length === 0) return view;
  return {
    leavesPage(tree, path, page) {
      const leaves: Leaf[] = [];
      for (let { after, limit } = page; leaves.length < page.limit; limit = REFILL_LEAVES) {
        const from = Math.max(indexAfter(paths, path.replace(/\/?$/, '/')), indexAfter(paths, after ?? ''));
        const replaced = paths.slice(from, from + limit).filter((leaf) => isAtOrBelow(leaf, path));
        const present = view.leavesPage(tree, path, { after, limit });
        // Beyond the end of a full list, the other one may have gaps.
        const [end] = [replaced[limit - 1] ?? [], present[limit - 1]?.[0] ?? []].flat().sort(compareUtf8);
        if (after === null && paths[indexAfter(paths, path) - 1] === path) replaced.push(path);
        const merged = new Map<string, string | null>(present);
        for (const leaf of replaced) merged.set(leaf, valueAt(leaf));
        for (const [leaf, value] of [...merged].sort(([a], [b]) => compareUtf8(a, b)))
          if (value !== null && compareUtf8(leaf, end ?? leaf) <= 0) leaves.push([leaf, value]);
        if (end === undefined) break;
        after = end;
      }
      return leaves.slice(0, page.limit);
    },
  };
}

/** The index of the first of the sorted paths that comes after `path`. */
export function indexAfter(paths: readonly string[], path: string): number {
  let [from, to] = [0, paths.length];
  while (from < to) {
    const middle = (from + to) >> 1;
    if (compareUtf8(paths[middle] ?? '', path) > 0) to = middle;
    else from = middle + 1;
  }
  return from;
}
