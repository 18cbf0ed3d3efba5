import type { Leaf } from '@metad/kv-store';

/** The result of a read, not yet rendered. */
export type ReadResult =
  { readonly type: 'missing' } | { readonly type: 'leaf'; readonly value: string } | Tree;

export interface Tree {
  readonly type: 'tree';
  /** Paths relative to the requested path, sorted by their UTF-8 bytes. */
  readonly leaves: readonly Leaf[];
  /** Paths of branches that are shown although they are empty, such as groups of `/self`. */
  readonly emptyTrees: readonly string[];
}

export const MISSING: ReadResult = { type: 'missing' };

/** Creates a result from the sorted leaves at or below a path. `path` is the name of that path in `leaves`. */
export function resultOfLeaves(leaves: readonly Leaf[], path: string): ReadResult {
  const [first] = leaves;
  if (first === undefined) return MISSING;
  return first[0] === path ? { type: 'leaf', value: first[1] } : { type: 'tree', leaves, emptyTrees: [] };
}

/** Whether two results have the same content. */
export function isSameResult(a: ReadResult, b: ReadResult): boolean {
  if (a.type === 'leaf' && b.type === 'leaf') return a.value === b.value;
  if (a.type === 'tree' && b.type === 'tree') {
    return sameLeaves(a.leaves, b.leaves) && samePaths(a.emptyTrees, b.emptyTrees);
  }
  return a.type === b.type;
}

function sameLeaves(a: readonly Leaf[], b: readonly Leaf[]): boolean {
  return a.length === b.length && a.every(([path, value], i) => path === b[i]?.[0] && value === b[i]?.[1]);
}

function samePaths(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((path, i) => path === b[i]);
}
