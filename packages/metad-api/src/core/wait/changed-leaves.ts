import type { Change, Version } from '@metad/kv-store';
import { isAtOrBelow } from '@metad/kv-store/internal';
import { firstIndexWhere } from '../sort.ts';

type DataChange = Extract<Change, { type: 'data' }>;

export type LeafVisitor = (
  leaf: string,
  hasAppeared: boolean,
  tenant: string | undefined,
  changedAt: Version,
) => boolean;

/** A change with more leaves gets an index when it is first searched. */
const MAX_SCANNED_LEAVES = 16;

/** The positions of a change's leaves, sorted so that the leaves at and below any path follow each other. */
const indexes = new WeakMap<DataChange, readonly number[]>();

/** Whether `matches` returns true for a changed leaf at or below `path`. One write may have leaves for thousands of clients. */
export function someLeafAt(change: DataChange, path: string, matches: LeafVisitor): boolean {
  const { paths, appeared, version, tenant } = change;
  if (paths.length <= MAX_SCANNED_LEAVES)
    return paths.some((leaf, i) => isAtOrBelow(leaf, path) && matches(leaf, i < appeared, tenant, version));
  const index = indexes.get(change) ?? indexOf(change);
  const start = keyOf(path);
  for (let at = firstIndexWhere(index, (i) => keyOf(paths[i] ?? '') >= start); at < index.length; at += 1) {
    const i = index[at] ?? 0;
    const leaf = paths[i] ?? '';
    if (!isAtOrBelow(leaf, path)) break;
    if (matches(leaf, i < appeared, tenant, version)) return true;
  }
  return false;
}

function indexOf(change: DataChange): readonly number[] {
  const keys = change.paths.map(keyOf);
  const index = [...keys.keys()].sort((a, b) => ((keys[a] ?? '') < (keys[b] ?? '') ? -1 : 1));
  indexes.set(change, index);
  return index;
}

/** Without the final slash, `/a-b` would be between `/a` and `/a/b`. */
function keyOf(path: string): string {
  return path.endsWith('/') ? path : `${path}/`;
}
