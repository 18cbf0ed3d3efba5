// What a client may read, and how two grants compare. This module must also run in a browser.

import { canonicalPath, findNameFault, isAtOrBelow, parentOf, segmentsOf } from './path.ts';
import type { AccessRule, Leaf } from './state-content.ts';

/** The `mode` of a rule that allows reading. */
export const ALLOW = 1;

/** The `mode` of a rule that forbids reading. */
export const FORBID = 0;

/** A mapping with its rules. Together they decide what a client may read. */
export interface Grant {
  /** The paths are relative to `/self`. See `targetsOf` for the values. */
  readonly mapping: readonly Leaf[];
  /** Null means that the client may read the targets of the mapping. */
  readonly rules: readonly AccessRule[] | null;
}

export const NO_GRANT: Grant = { mapping: [], rules: null };

/**
 * Whether a value of the mapping tree is a JSON list of layers: several paths whose data are merged into one key. All
 * other values are one path.
 */
export function hasLayers(value: string): boolean {
  return value.startsWith('["/');
}

/** The paths in a value of the mapping tree, as they were written. Where layers overlap, the later one wins. */
export function targetsOf(value: string): readonly string[] {
  return hasLayers(value) ? JSON.parse(value) : [value];
}

/**
 * `findNameFault` for a rule of a list. A rule that forbids `/nodes/` hides more than one for `/nodes/NAME`, and so may
 * end with a slash, unless a wildcard in the place of the name would override it.
 */
export function findRuleFault({ path, mode }: AccessRule, list: readonly AccessRule[]): string | null {
  const overrides = (other: AccessRule) =>
    other.mode === ALLOW && isAtOrBelow(canonicalPath(other.path), canonicalPath(`${path}*`));
  return findNameFault(path, {
    mayEndInSlash: mode === FORBID && path.endsWith('/') && !list.some(overrides),
  });
}

/**
 * Returns a grant that hides everything that any of the grants hides. The result has their common keys, their common
 * allowing rules, and all forbidding rules. This is safe because the precedence of a rule depends only on its path: an
 * allowing rule that wins in the result is in each of the grants, and wins there too.
 */
export function narrowest(grants: readonly Grant[]): Grant {
  const [first = NO_GRANT, ...others] = grants;
  if (others.every((other) => isSameGrant(first, other))) return first;
  const keys = grants.map(shownKeys);
  const mapping = first.mapping.filter(([key, value]) => keys.every((one) => one.get(key) === value));
  if (grants.every(({ rules }) => rules === null)) return { mapping, rules: null };
  const lists = grants.map(modesOf);
  const rules: AccessRule[] = [];
  for (const path of new Set(lists.flatMap((modes) => [...modes.keys()]))) {
    if (lists.some((modes) => modes.get(path) === FORBID)) rules.push({ path, mode: FORBID });
    else if (lists.every((modes) => modes.has(path))) rules.push({ path, mode: ALLOW });
  }
  return { mapping, rules };
}

/** Compares two grants. Ignores the order of keys and rules, which has no effect. */
export function isSameGrant(one: Grant, other: Grant): boolean {
  return (
    (one.rules === null) === (other.rules === null) &&
    isSameMap(new Map(one.mapping), new Map(other.mapping)) &&
    (one.rules === null || isSameMap(modesOf(one), modesOf(other)))
  );
}

function isSameMap<Value>(one: ReadonlyMap<string, Value>, other: ReadonlyMap<string, Value>): boolean {
  return one.size === other.size && [...one].every(([key, value]) => other.get(key) === value);
}

/** The canonical paths that a mapping leads to. A key with layers (several paths that are merged) gives all of them. */
export function mappedPaths(mapping: readonly Leaf[]): string[] {
  return [...shownKeys({ mapping }).values()].flatMap(targetsOf).map(canonicalPath);
}

/** The keys of a mapping that are not hidden, with their values. A key is hidden while there are keys below it. */
function shownKeys({ mapping }: Pick<Grant, 'mapping'>): Map<string, string> {
  const keys = new Map(mapping);
  for (const [key] of mapping) for (let up = parentOf(key); up !== null; up = parentOf(up)) keys.delete(up);
  return keys;
}

/**
 * The access mode by path. If a path has two rules, the last one applies. A grant without rules allows the targets of
 * its mapping. A target with a segment `*` is left out, because as a rule it would be a wildcard and allow more.
 */
function modesOf({ mapping, rules }: Grant): Map<string, AccessRule['mode']> {
  if (rules !== null) return new Map(rules.map(({ path, mode }) => [path, mode]));
  const targets = mappedPaths(mapping).filter((path) => !segmentsOf(path).includes('*'));
  return new Map(targets.map((path) => [path, ALLOW]));
}
