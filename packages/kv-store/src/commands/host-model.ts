// What a host is called, what it sees at first, and what a new address gets. The state machine, the manage API, metadctl and
// the console all take these rules from here, so this module must also run in a browser.

import { canonicalPath, parentOf, segmentsOf } from './path.ts';
import {
  dataPathOf,
  type Grant,
  hasLayers,
  MAX_HOST_ADDRESSES,
  type NetworkGrant,
  networkNameOf,
  targetsOf,
} from './registry.ts';
import type { AccessRule, Leaf } from './state-content.ts';

export { dataPathOf, type Grant, hasLayers, MAX_HOST_ADDRESSES, networkNameOf, targetsOf };

/** A name must not be an IP address either. */
export const HOST_NAME = /^(?=.*\w)[\w.-]{1,253}$/;

export const BOOT_FILES = [
  'user-data',
  'vendor-data',
  'meta-data',
  'network-config',
  'network_data.json',
] as const;

export const NO_GRANT: Grant = { mapping: [], rules: null };

/** The host that a target of the key `node` names; null if it names none. */
export function hostNamedBy(target: string): string | null {
  return /^\/nodes\/(?!\.\.?$)([^/]+)$/.exec(target)?.[1] ?? null;
}

/** The host whose data a grant shows as `/self/node`; null for none. */
export function hostClaimedBy({ mapping }: Pick<Grant, 'mapping'>): string | null {
  return hostNamedBy(mapping.find(([key]) => key === '/node')?.[1] ?? '');
}

/** A new host of the API and of `metadctl apply`. It has no rules, so each later key of its mapping shows. */
export function unruledGrant(name: string): Grant {
  return { mapping: [['/node', dataPathOf(name)]], rules: null };
}

/** A new host of `metadctl host add` and of the console. A later key shows only with a rule, which these tools add. */
export function ruledGrant(name: string): Grant {
  return { ...unruledGrant(name), rules: [{ path: dataPathOf(name), mode: 1 }] };
}

/** All grants of a host. There is at least one. */
export interface HostGrants {
  readonly addresses: readonly (readonly [address: string, grant: Grant])[];
  /** See HostRecord for these two. */
  readonly parked: Grant | null;
  readonly next: readonly NetworkGrant[];
}

/**
 * The grant of a new address. It shows no more than any present or released address in its network. In a network without
 * those, it shows no more than any address.
 */
export function nextGrant({ addresses, parked, next }: HostGrants, network: string): Grant {
  const all = [...addresses.map(([address, grant]) => [networkNameOf(address), grant] as const), ...next];
  const own = all.filter(([one]) => one === network);
  if (own.length > 0) return narrowest(own.map(([, grant]) => grant));
  return narrowest([...(parked === null ? [] : [parked]), ...all.map(([, grant]) => grant)]);
}

/**
 * A grant that shows nothing that one of these hides: it has their common keys, their common allowing rules, and all
 * forbidding ones. The strength of a rule depends only on its path. So an allowing rule that wins here wins in each of them.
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
    if (lists.some((modes) => modes.get(path) === 0)) rules.push({ path, mode: 0 });
    else if (lists.every((modes) => modes.has(path))) rules.push({ path, mode: 1 });
  }
  return { mapping, rules };
}

/** Ignores the order of keys and rules, which has no effect. */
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

/** The canonical paths that a mapping leads to. */
export function mappedPaths(mapping: readonly Leaf[]): string[] {
  return [...shownKeys({ mapping }).values()].flatMap(targetsOf).map(canonicalPath);
}

/** A key is hidden while there are keys below it. */
function shownKeys({ mapping }: Pick<Grant, 'mapping'>): Map<string, string> {
  const keys = new Map(mapping);
  for (const [key] of mapping) for (let up = parentOf(key); up !== null; up = parentOf(up)) keys.delete(up);
  return keys;
}

/** Of two rules for a path, the last one counts. A target with a name `*` has no rule that allows it alone. */
function modesOf({ mapping, rules }: Grant): Map<string, AccessRule['mode']> {
  if (rules !== null) return new Map(rules.map(({ path, mode }) => [path, mode]));
  const targets = mappedPaths(mapping).filter((path) => !segmentsOf(path).includes('*'));
  return new Map(targets.map((path) => [path, 1]));
}
