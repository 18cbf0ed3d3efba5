import { isAtOrBelow, ROOT } from '@metad/kv-store/internal';
import { Access } from './access.ts';
import { bootAt, isSourcePath, seedPath } from './cloud-init.ts';
import { type Entitlement, followsRanges, sharedSourceOf } from './entitlements.ts';
import { type MappedSource, resolvePath, SELF } from './mapping.ts';

/**
 * Decides which changes of the data can change what one client sees at one path. Long polls, streams and the response
 * cache use it. It must agree with `metadata-read.ts`, which does the read.
 *
 * It is a class because most waiting clients have a scope of their own, and closures would double the size of each scope.
 */
export class QueryScope {
  /** Only changes at or below these paths matter. */
  readonly interests: readonly string[];
  readonly #access: Access;
  readonly #sources: readonly MappedSource[];
  /** With a mapping, the root shows the resolved mapping at `/self` instead of data with that name. */
  readonly #isMappedRoot: boolean;

  constructor(access: Access, sources: readonly MappedSource[], isMappedRoot: boolean) {
    this.#access = access;
    this.#sources = sources;
    this.#isMappedRoot = isMappedRoot;
    // Watch the entire layers, because a leaf outside the requested path can turn a branch above that path into a list.
    const readPaths = isMappedRoot ? [ROOT] : sources.flatMap(({ targets }) => targets);
    this.interests = [...new Set(readPaths.flatMap((source) => access.searchPaths(source)))];
  }

  /** Whether `shows` is true for every leaf at or below the interests. */
  get showsAll(): boolean {
    if (this.#isMappedRoot || this.#sources.some(isLayered)) return false;
    return this.interests.every((path) => this.#access.allowsAllBelow(path));
  }

  /** The parts of the response that are merged from layers: several targets of one mapping key, of which later ones win. */
  get layered(): readonly MappedSource[] {
    return this.#sources.filter(isLayered);
  }

  /** Whether the response would show this leaf of this tenant, apart from the parts that are merged from layers. */
  shows(leaf: string, tenant?: string): boolean {
    let isRead = this.#isMappedRoot && !isAtOrBelow(leaf, SELF);
    for (const source of this.#sources) isRead ||= !isLayered(source) && isIn(leaf, source);
    return isRead && this.#access.allows(leaf) && this.#access.admits(leaf, tenant);
  }

  /** Whether the leaf is readable and in a layer. Then the other layers decide whether its change is visible. */
  merges(leaf: string, tenant?: string): boolean {
    return (
      this.#sources.some((source) => isLayered(source) && isIn(leaf, source)) &&
      this.#access.allows(leaf) &&
      this.#access.admits(leaf, tenant)
    );
  }
}

const NOTHING = new QueryScope(Access.ofRules([]), [], false);

/** Returns the scope of a client's request for a canonical path. */
export function scopeOf(entitlement: Entitlement, path: string): QueryScope {
  const { access, mapping } = entitlement;
  if (access === null || bootAt(entitlement, path) !== null) return NOTHING;
  const isMappedRoot = path === ROOT && mapping !== null;
  return new QueryScope(access, sourcesOf(entitlement, isMappedRoot ? SELF : path), isMappedRoot);
}

function isLayered({ targets }: MappedSource): boolean {
  return targets.length > 1;
}

function isIn(leaf: string, { targets }: MappedSource): boolean {
  for (const target of targets) if (isAtOrBelow(leaf, target)) return true;
  return false;
}

/**
 * Returns a key that is equal only for equal scopes at one path, so that clients with different entitlements can share
 * a scope. If the client sees all data at one data path, the key is that path. Otherwise the key is the client's rules,
 * or the id of its entitlement if the mapping also affects the scope.
 */
export function scopeKey(entitlement: Entitlement, path: string): object | Entitlement['id'] {
  const shared = sharedPath(entitlement, path);
  if (shared !== null) return shared;
  if (bootAt(entitlement, path) !== null) return NOTHING;
  const isMapped =
    isAtOrBelow(seedPath(entitlement, path), SELF) || (path === ROOT && entitlement.mapping !== null);
  return isMapped ? entitlement.id : (entitlement.access ?? NOTHING);
}

/** The parts of the data tree from which the response is built. */
export function sourcesOf(entitlement: Entitlement, path: string): readonly MappedSource[] {
  const seed = seedPath(entitlement, path);
  // A path of cloud-init shows either ordinary data or a file generated from `/self/cloud-init` (the seed). Any write
  // can create or remove the seed, so both are sources.
  if (seed !== path) return [{ targets: [path], below: ROOT }, ...sourcesOf(entitlement, seed)];
  const mapped = resolvePath(entitlement.mapping, path);
  switch (mapped.type) {
    case 'key':
      return [mapped];
    case 'group':
      return mapped.keys.map(({ targets }) => ({ targets, below: ROOT }));
    case 'unmapped':
      return [];
  }
}

/**
 * Whether a change of this type can change what the client sees at `path`. The type `network` also stands for the boot
 * files that come with a derived key: see `sharedSourceOf`.
 */
export function dependsOn(
  change: 'rules' | 'mapping' | 'owner' | 'network',
  entitlement: Entitlement,
  path: string,
): boolean {
  if (change === 'rules' || followsRanges(entitlement)) return true;
  if (change === 'network') return entitlement.derived !== undefined && isSourcePath(path);
  if (isSourcePath(path)) return true;
  // A client without rules may read the targets of its mapping, so its mapping matters at every path.
  return change === 'mapping' && (!entitlement.hasRules || path === ROOT || isAtOrBelow(path, SELF));
}

/** Like `sharedSourceOf`, for the response at one path. */
export function sharedSourceAt(client: string, entitlement: Entitlement, path: string): string | null {
  return dependsOn('network', entitlement, path) ? sharedSourceOf(client, entitlement) : null;
}

/** The part of the mapping that a path at or below `/self` refers to, as text. Empty for all other paths. */
export function mappingPart(entitlement: Entitlement, requested: string): string {
  const path = seedPath(entitlement, requested);
  if (!isAtOrBelow(path, SELF)) return '';
  return JSON.stringify(resolvePath(entitlement.mapping, path));
}

/**
 * Returns the source of a response that consists of exactly one unmodified source. Returns null if the response
 * combines several mapping keys, is not mapped, or is a file for cloud-init.
 */
export function onlySourceOf(entitlement: Entitlement, path: string): MappedSource | null {
  // The root also shows `/self`.
  if (path === ROOT || seedPath(entitlement, path) !== path || bootAt(entitlement, path) !== null)
    return null;
  const mapped = resolvePath(entitlement.mapping, path);
  return mapped.type === 'key' ? mapped : null;
}

/**
 * The data path that the client sees completely when it requests `path`. Null if the response merges or hides
 * something.
 */
function sharedPath(entitlement: Entitlement, path: string): string | null {
  const [target, layer] = onlySourceOf(entitlement, path)?.targets ?? [];
  return target !== undefined && layer === undefined && entitlement.access?.allowsAllBelow(target)
    ? target
    : null;
}
