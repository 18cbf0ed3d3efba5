import type { Leaf } from '@metad/kv-store';
import { canonicalPath, isAtOrBelow, joinPath, ROOT, targetsOf } from '@metad/kv-store/internal';

/** Each client finds its own mapping at this path. The targets are shown in place of the keys. */
export const SELF = '/self';

/** Browsers request this path on their own. It is never data. */
export const FAVICON = '/favicon.ico';

export interface MappedKey {
  /** Relative to `/self`: `/node`, or `/peers/first` for a key in a group. */
  readonly key: string;
  /**
   * The canonical paths of the data tree that the key shows. Several targets (layers) are merged, and later ones win.
   */
  readonly targets: readonly string[];
}

/**
 * A key that is not stored in the client's mapping: a feature derives it from other records. Its targets are readable
 * where no rule matches.
 */
export interface DerivedKey extends MappedKey {
  /** The branch that contains the targets of all such keys. It is also a shared source: see `sharedSourceOf`. */
  readonly branch: string;
}

/** The mapping of one client. It has at least one key. */
export type Mapping = readonly MappedKey[];

/** Reads a mapping from the leaves below `clientPath` in the tree of mappings; null when there are none. */
export function readMapping(clientPath: string, leaves: readonly Leaf[]): Mapping | null {
  const keys = leaves
    // Writes are checked, so `clientPath` itself is never a leaf. If it were, its value would belong to no key.
    .filter(([path]) => path !== clientPath)
    .map(([path, value]) => ({
      key: path.slice(clientPath.length),
      targets: targetsOf(value).map(canonicalPath),
    }));
  return keys.length > 0 ? keys : null;
}

/** Adds a derived key, which replaces any stored key there. */
export function withDerivedKey(mapping: Mapping | null, derived: DerivedKey | undefined): Mapping | null {
  if (derived === undefined) return mapping;
  const own = (mapping ?? []).filter(({ key }) => !isAtOrBelow(key, derived.key));
  const at = own.findIndex(({ key }) => key > derived.key);
  return own.toSpliced(at < 0 ? own.length : at, 0, { key: derived.key, targets: derived.targets });
}

/** The part of a key's targets that a read shows. */
export interface MappedSource {
  readonly targets: readonly string[];
  /**
   * The requested path, relative to each target. With a single target, this is the root and the target is the full
   * path.
   */
  readonly below: string;
}

/** What a requested path refers to. A group holds several keys; the whole mapping is a group, too. */
export type MappedPath =
  | ({ readonly type: 'key' } & MappedSource)
  | { readonly type: 'group'; readonly keys: readonly MappedKey[] }
  | { readonly type: 'unmapped' };

/** Looks up a canonical path of the metadata API. A path outside `/self` is like a key with that path as its only target. */
export function resolvePath(mapping: Mapping | null, path: string): MappedPath {
  if (!isAtOrBelow(path, SELF)) return { type: 'key', targets: [path], below: ROOT };
  if (mapping === null) return { type: 'unmapped' };
  const below = relativeTo(path, SELF);
  if (below === ROOT) return { type: 'group', keys: mapping };
  const keys: MappedKey[] = [];
  for (const { key, targets } of mapping) {
    if (isAtOrBelow(below, key)) {
      const rest = relativeTo(below, key);
      if (targets.length > 1) return { type: 'key', targets, below: rest };
      return { type: 'key', targets: targets.map((target) => joinPath(target, rest)), below: ROOT };
    }
    if (isAtOrBelow(key, below)) keys.push({ key: key.slice(below.length), targets });
  }
  return keys.length > 0 ? { type: 'group', keys } : { type: 'unmapped' };
}

export function keysByName(keys: readonly MappedKey[]): Map<string, MappedKey[]> {
  return Map.groupBy(keys, ({ key }) => key.slice(1, `${key}/`.indexOf('/', 1)));
}

/** The canonical path that leads from `ancestor` to `path`. */
export function relativeTo(path: string, ancestor: string): string {
  return ancestor === ROOT ? path : path.slice(ancestor.length) || ROOT;
}
