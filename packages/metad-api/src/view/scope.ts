import { isAtOrBelow, ROOT } from '@metad/kv-store';
import type { ClientProfile } from './client-profiles.ts';
import { isSourcePath, seedPath } from './cloud-init.ts';
import { belowSelf, findMapped, SELF } from './mapping.ts';

/** Decides which data changes can change what one client sees at one path. */
export interface QueryScope {
  /** Only changes at or below these paths matter. */
  readonly interests: readonly string[];
  /** Whether the answer can show the leaf at `path`, if it exists. */
  shows(path: string): boolean;
}

const NOTHING: QueryScope = { interests: [], shows: () => false };

/** `path` is the canonical path that the client requests. */
export function scopeOf(profile: ClientProfile, path: string): QueryScope {
  const { access } = profile;
  if (access === null) return NOTHING;
  const sources = dataPathsOf(profile, path);
  const interests = [...new Set(sources.flatMap((source) => access.searchPaths(source)))];
  // With a mapping, the root shows the resolved mapping at `/self` instead of data with that name.
  const targets =
    path === ROOT && profile.mapping !== null ? profile.mapping.map(({ target }) => target) : null;
  return {
    interests,
    shows: (leaf) =>
      access.allows(leaf) &&
      sources.some((source) => isAtOrBelow(leaf, source)) &&
      (targets === null || !isAtOrBelow(leaf, SELF) || targets.some((target) => isAtOrBelow(leaf, target))),
  };
}

/** Equal keys mean equal scopes at one path, so that clients with different profiles can share a scope. */
export function scopeKey(profile: ClientProfile, path: string): object | string {
  const shared = sharedPath(profile, path);
  if (shared !== null) return shared;
  const isMapped = isAtOrBelow(seedPath(profile, path), SELF) || (path === ROOT && profile.mapping !== null);
  return isMapped ? profile : (profile.access ?? NOTHING);
}

/** The paths of the data tree from which the answer is made. */
function dataPathsOf(profile: ClientProfile, path: string): readonly string[] {
  const seed = seedPath(profile, path);
  // Only the data tell whether there is a seed, and any write can change that.
  if (seed !== path) return [path, ...dataPathsOf(profile, seed)];
  if (!isAtOrBelow(path, SELF)) return [path];
  const mapped = findMapped(profile.mapping, belowSelf(path));
  switch (mapped.type) {
    case 'key':
      return [mapped.path];
    case 'group':
      return mapped.keys.map(({ target }) => target);
    case 'unmapped':
      return [];
  }
}

/** Whether a change of the client's mapping can change what it sees at `path`. */
export function dependsOnMapping(profile: ClientProfile, path: string): boolean {
  return !profile.hasRules || path === ROOT || isAtOrBelow(path, SELF) || isSourcePath(path);
}

/** The part of the mapping that a path at or below `/self` refers to, as text. Empty for all other paths. */
export function mappingPart(profile: ClientProfile, requested: string): string {
  const path = seedPath(profile, requested);
  if (!isAtOrBelow(path, SELF)) return '';
  return JSON.stringify(findMapped(profile.mapping, belowSelf(path)));
}

/**
 * Returns the data path that the client sees completely when it requests `path`. Returns null when the answer combines
 * several data paths or hides something. All clients with the same result get the same answer, whatever their rules are.
 * So the thousands of machines of one cluster share the answer for `/self/cluster`.
 */
export function sharedPath(profile: ClientProfile, path: string): string | null {
  const last = lastResults.get(profile);
  if (last?.path === path) return last.shared;
  const shared = findSharedPath(profile, path);
  lastResults.set(profile, { path, shared });
  return shared;
}

/** The last result for each profile. Clients request the same path again and again. */
const lastResults = new WeakMap<ClientProfile, { readonly path: string; readonly shared: string | null }>();

function findSharedPath(profile: ClientProfile, path: string): string | null {
  const { access, mapping } = profile;
  // The root also shows `/self`, which is different for each client. Files for cloud-init are not in the data tree.
  if (access === null || path === ROOT || seedPath(profile, path) !== path) return null;
  const mapped = isAtOrBelow(path, SELF) ? findMapped(mapping, belowSelf(path)) : null;
  if (mapped !== null && mapped.type !== 'key') return null;
  const dataPath = mapped === null ? path : mapped.path;
  return access.allowsAllBelow(dataPath) === true ? dataPath : null;
}
