import { isAtOrBelow, type Leaf, ROOT } from '@metad/kv-store';
import { compareUtf8 } from '../sort.ts';
import type { Steps } from '../steps.ts';
import type { Access } from './access.ts';
import type { LeafReader } from './leaf-reader.ts';

/** A branch of the data tree. */
export interface DataSource {
  readonly path: string;
  /** Replaces `path` at the start of each leaf path in the response. */
  readonly as: string;
  /** Everything at or below this path is left out. */
  readonly except?: string;
  /** Makes the read a search, which returns no leaves. It ends at the first readable leaf for which this is true. */
  readonly until?: (path: string) => boolean;
}

/** Returns the readable leaves, sorted by path. Reads only branches where something can be readable. */
export function* readableLeaves(
  reader: LeafReader,
  access: Access | null,
  { path, as, except, until }: DataSource,
): Steps<readonly Leaf[]> {
  if (access === null) return [];
  const parts: Leaf[][] = [];
  for (const searched of access.searchPaths(path)) {
    const allowsAll = access.allowsAllBelow(searched) === true;
    const takes =
      allowsAll && except === undefined
        ? null
        : (leaf: string) =>
            (allowsAll || access.allows(leaf)) && (except === undefined || !isAtOrBelow(leaf, except));
    const closedBranch = (leaf: string): string | null =>
      except !== undefined && isAtOrBelow(leaf, except) ? except : access.closedBranch(leaf);
    const below = searched === path ? '' : searched.slice(path === ROOT ? 0 : path.length);
    parts.push(
      yield* reader.read({ tree: 'data', path: searched, as: as + below, takes, closedBranch, until }),
    );
  }
  return concatenated(parts);
}

/** Merges sorted lists. Each has a branch of its own, so no leaf of one list sorts between two leaves of another. */
export function concatenated(parts: readonly (readonly Leaf[])[]): readonly Leaf[] {
  if (parts.length < 2) return parts[0] ?? [];
  const nonEmptyParts = parts.filter((part) => part.length > 0);
  return nonEmptyParts.sort(([a], [b]) => compareUtf8(a?.[0] ?? '', b?.[0] ?? '')).flat();
}
