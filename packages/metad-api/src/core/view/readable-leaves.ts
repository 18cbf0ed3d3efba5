import type { Leaf } from '@metad/kv-store';
import { joinPath, ROOT } from '@metad/kv-store/internal';
import { compareUtf8 } from '../sort.ts';
import type { Steps } from '../steps.ts';
import type { Access } from './access.ts';
import type { LeafReader } from './leaf-reader.ts';
import { SELF } from './mapping.ts';

interface Children {
  readonly parent: string;
  readonly names: ReadonlySet<string>;
}

/** The data that a client with a mapping can't read by their own path. */
export const DATA_AT_SELF: Children = { parent: ROOT, names: new Set([SELF.slice(1)]) };

/** A branch of the data tree. */
export interface DataSource {
  readonly path: string;
  /** Replaces `path` at the start of each leaf path in the response. */
  readonly as: string;
  /** Children of a branch that are left out, with everything below them. */
  readonly except?: Children;
  /** Makes the read a search, which returns no leaves. It ends at the first readable leaf for which this is true. */
  readonly until?: (path: string) => boolean;
}

/**
 * Returns the readable leaves, sorted by path. Reads only branches where something can be readable.
 * The data of other tenants are hidden here, in the same transaction.
 */
export function* readableLeaves(
  reader: LeafReader,
  rules: Access | null,
  { path, as, except, until }: DataSource,
): Steps<readonly Leaf[]> {
  if (rules === null) return [];
  const access = rules.in(reader);
  const parts: Leaf[][] = [];
  const isLeftOut = (leaf: string): boolean => except?.names.has(nameBelow(leaf, except.parent)) === true;
  for (const searched of access.searchPaths(path)) {
    const allows = access.allowsAllBelow(searched) === true ? null : access.leafFilter();
    const takes =
      except === undefined ? allows : (leaf: string) => !isLeftOut(leaf) && (allows?.(leaf) ?? true);
    const closedBranch = (leaf: string): string | null =>
      except && isLeftOut(leaf)
        ? joinPath(except.parent, `/${nameBelow(leaf, except.parent)}`)
        : access.closedBranch(leaf);
    const below = searched === path ? '' : searched.slice(path === ROOT ? 0 : path.length);
    parts.push(
      yield* reader.read({ tree: 'data', path: searched, as: as + below, takes, closedBranch, until }),
    );
  }
  return concatenated(parts);
}

/**
 * Returns the first name that matches among the readable children of a data path; null if none matches. A value at the
 * path itself has the empty name.
 */
export function* findName(
  reader: LeafReader,
  access: Access | null,
  path: string,
  matches: (name: string) => boolean = () => true,
): Steps<string | null> {
  let found: string | null = null;
  const until = (leaf: string): boolean => {
    const name = nameBelow(leaf, path);
    if (found === null && matches(name)) found = name;
    return found !== null;
  };
  yield* readableLeaves(reader, access, { path, as: '', until });
  return found;
}

/** Merges sorted lists. Each has a branch of its own, so no leaf of one list sorts between two leaves of another. */
export function concatenated(parts: readonly (readonly Leaf[])[]): readonly Leaf[] {
  if (parts.length < 2) return parts[0] ?? [];
  const nonEmptyParts = parts.filter((part) => part.length > 0);
  return nonEmptyParts.sort(([a], [b]) => compareUtf8(a?.[0] ?? '', b?.[0] ?? '')).flat();
}

/** Returns the name of the child of `branch` that contains `leaf`. It is empty for `branch` itself. */
export function nameBelow(leaf: string, branch: string): string {
  const start = branch === ROOT ? 1 : branch.length + 1;
  const end = leaf.indexOf('/', start);
  return leaf.slice(start, end < 0 ? undefined : end);
}
