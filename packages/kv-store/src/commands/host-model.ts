// The rules for host names, for the first grant of a host, and for the grant of a new address. The state machine, the
// manage API, metadctl and the console all use this module, so it must also run in a browser.

import { canonicalPath, parentOf, segmentsOf } from './path.ts';
import {
  allNetworksOf,
  dataPathOf,
  type Grant,
  hasLayers,
  MAX_HOST_ADDRESSES,
  type NetworkGrant,
  networkNameOf,
  targetsOf,
} from './registry.ts';
import type { AccessRule, Leaf } from './state-content.ts';

export * from './mac-address.ts';
export * from './profile.ts';
export { allNetworksOf, dataPathOf, type Grant, hasLayers, MAX_HOST_ADDRESSES, networkNameOf, targetsOf };

/** The `mode` of a rule that allows reading. */
export const ALLOW = 1;
/** The `mode` of a rule that forbids reading. */
export const FORBID = 0;

/** The form of a host's name. A name must also not be an IP address, which this pattern does not check. */
export const HOST_NAME = /^(?=.*\w)[\w.-]{1,253}$/;

export const BOOT_FILES = [
  'user-data',
  'vendor-data',
  'meta-data',
  'network-config',
  'network_data.json',
] as const;

export const NO_GRANT: Grant = { mapping: [], rules: null };

/** Returns NAME for the mapping target `/nodes/NAME`; null for any other target. */
export function hostNamedBy(target: string): string | null {
  return /^\/nodes\/(?!\.\.?$)([^/]+)$/.exec(target)?.[1] ?? null;
}

/** The host whose data a grant shows as `/self/node`; null for none. */
export function hostShownBy({ mapping }: Pick<Grant, 'mapping'>): string | null {
  return hostNamedBy(mapping.find(([key]) => key === '/node')?.[1] ?? '');
}

/** The first grant of a host. It has no rules, so the host can read exactly what its mapping leads to. */
export function defaultGrant(name: string): Grant {
  return { mapping: [['/node', dataPathOf(name)]], rules: null };
}

/** All grants of a host. There is at least one. */
export interface HostGrants {
  readonly addresses: readonly (readonly [address: string, grant: Grant])[];
  /** The grant that the host keeps for its next address while it has no address; otherwise null. */
  readonly parked: Grant | null;
  /** For each network, the grant of the addresses that the host has released there. */
  readonly next: readonly NetworkGrant[];
}

/**
 * Returns the grant for a new address of a host. It shows no more than any current or released address of the host in
 * that network. If the host has none there, it shows no more than any of the host's grants.
 */
export function nextGrant({ addresses, parked, next }: HostGrants, network: string): Grant {
  const all = [...addresses.map(([address, grant]) => [networkNameOf(address), grant] as const), ...next];
  const inNetwork = all.filter(([one]) => one === network);
  if (inNetwork.length > 0) return narrowest(inNetwork.map(([, grant]) => grant));
  return narrowest([...(parked === null ? [] : [parked]), ...all.map(([, grant]) => grant)]);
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
