import type { Leaf } from '@metad/kv-store';
import { isAtOrBelow } from '@metad/kv-store/internal';
import { compareUtf8, firstIndexWhere } from '../sort.ts';
import type { LeafPages } from './leaf-reader.ts';

/** Stands for an old value that is not known. It is a lone surrogate, so it equals no stored value. */
const UNKNOWN_VALUE = '\ud800';

/**
 * Returns a view of the data in which the leaves at `paths` have `UNKNOWN_VALUE`. This approximates an earlier state,
 * from before these leaves were changed or removed.
 */
export function withEarlierLeaves(view: LeafPages, paths: readonly string[]): LeafPages {
  const inOrder = paths.toSorted(compareUtf8);
  if (inOrder.length === 0) return view;
  return {
    tenantLookup: () => view.tenantLookup(),
    leavesPage(tree, path, page) {
      const { after, limit } = page;
      const from = Math.max(indexAfter(inOrder, path.replace(/\/?$/, '/')), indexAfter(inOrder, after ?? ''));
      // `restored`: the replaced leaves that belong on this page. The first page may also have a leaf at `path` itself.
      const restored = inOrder.slice(from, from + limit).filter((leaf) => isAtOrBelow(leaf, path));
      if (after === null && inOrder[indexAfter(inOrder, path) - 1] === path) restored.push(path);
      const leaves = new Map(view.leavesPage(tree, path, page));
      for (const leaf of restored) leaves.set(leaf, UNKNOWN_VALUE);
      return [...leaves].sort(([a]: Leaf, [b]: Leaf) => compareUtf8(a, b)).slice(0, limit);
    },
  };
}

/** The index of the first of the sorted paths that comes after `path`. */
function indexAfter(paths: readonly string[], path: string): number {
  return firstIndexWhere(paths, (one) => compareUtf8(one, path) > 0);
}
