import {
  hasLayers,
  targetsOf as layersOf,
  type Grant as StoredGrant,
} from '@metad/kv-store/internal/portable';
import { nextGrant } from '@metad/kv-store/internal/vm/host-model';
import type { AccessRule, Grant as GrantDocument, ManagedHost, Mapping } from '@metad/metad-api/client';
import { type Difference, differencesBetween } from './differences.ts';

// A grant has three forms: the API's nested `GrantDocument`, the `StoredGrant` of kv-store, and the flat `Grant` that
// the tools edit and compare. This file converts between them.

/** The data that a key leads to: one path, or several paths (layers) that are merged, of which later ones win. */
export type Target = string | readonly string[];

/** The mapping and the rules of an address or a range. */
export interface Grant {
  /** Targets by key: `/node` leads to `/nodes/web-1`. */
  readonly mapping: ReadonlyMap<string, Target>;
  /** Null: the client may read the targets of its mapping. An empty list allows nothing. */
  readonly rules: readonly AccessRule[] | null;
}

export const NO_GRANT: Grant = { mapping: new Map(), rules: null };

export function grantOf({ mapping, rules }: GrantDocument): Grant {
  return { mapping: new Map(keysOf(mapping, '')), rules };
}

function keysOf(part: Mapping[string], path: string): [key: string, target: Target][] {
  if (typeof part === 'string' || Array.isArray(part)) return [[path, part]];
  return Object.entries(part).flatMap(([name, child]) => keysOf(child, `${path}/${name}`));
}

/** Converts a grant of kv-store's host model. */
export function fromStored({ mapping, rules }: StoredGrant): Grant {
  const targetOf = (value: string): Target => (hasLayers(value) ? layersOf(value) : value);
  return { mapping: new Map(mapping.map(([key, value]) => [key, targetOf(value)])), rules };
}

function toStored(grant: Grant): StoredGrant {
  return { mapping: [...textsOf(grant)], rules: grant.rules };
}

/**
 * Returns the grant that a new address of the host would get in this network. It calls `nextGrant`, which the cluster
 * uses too.
 */
export function grantForNewAddress(
  host: {
    readonly addressGrants: readonly (Grant & { readonly address: string })[];
    readonly record: ManagedHost | null;
  },
  network: string,
): Grant {
  const { addressGrants, record } = host;
  const grants = {
    addresses: addressGrants.map((one) => [one.address, toStored(one)] as const),
    parked: addressGrants.length === 0 && record !== null ? toStored(grantOf(record)) : null,
    next: [...releasedGrantsOf(record)].map(([one, grant]) => [one, toStored(grant)] as const),
  };
  return fromStored(nextGrant(grants, network));
}

/**
 * Returns the grants of a host's released addresses, by network. The next address in such a network gets no more access
 * than the released one had. A grant that equals that of all the host's addresses is not listed.
 */
export function releasedGrantsOf(host: ManagedHost | null): Map<string, Grant> {
  return new Map(Object.entries(host?.next ?? {}).map(([network, grant]) => [network, grantOf(grant)]));
}

/** The form in which the API takes a grant. */
export function grantDocument({ mapping, rules }: Grant) {
  return {
    mapping: nested([...mapping].map(([key, target]) => [key.split('/').slice(1), target])),
    rules: rules?.map(({ path, mode }) => ({ path, mode })) ?? null,
  };
}

function nested(keys: readonly (readonly [names: readonly string[], target: Target])[]): Mapping {
  const groups = [...Map.groupBy(keys, ([[first]]) => first)].map(([name, group]) => {
    const leaf = group.find(([names]) => names.length === 1);
    return [name, leaf?.[1] ?? nested(group.map(([names, target]) => [names.slice(1), target]))];
  });
  return Object.fromEntries(groups);
}

export function isEmpty({ mapping, rules }: Grant): boolean {
  return mapping.size === 0 && rules === null;
}

export function isSame(one: Grant, other: Grant): boolean {
  if (one.mapping.size !== other.mapping.size || !hasSameRules(one, other)) return false;
  for (const [key, target] of one.mapping) {
    const found = other.mapping.get(key);
    if (found === undefined || textOf(found) !== textOf(target)) return false;
  }
  return true;
}

function hasSameRules(one: Grant, other: Grant): boolean {
  return one.rules === other.rules || JSON.stringify(one.rules) === JSON.stringify(other.rules);
}

/** All paths that the mapping leads to, each once. */
export function targetsOf({ mapping }: Pick<Grant, 'mapping'>): string[] {
  return [...new Set([...mapping.values()].flat())];
}

/** Compares two grants. `owner` is the address, host or range that has the grant, for the labels. */
export function grantDifferences(owner: string, before: Grant, after: Grant): Difference[] {
  if (isSame(before, after)) return [];
  const mappingDifferences = differencesBetween(textsOf(before), textsOf(after), (key) => ({
    kind: 'mapping',
    place: `mapping of ${owner}${key}`,
  }));
  const rules: Difference = { kind: 'rule', place: `rules of ${owner}`, from: before.rules, to: after.rules };
  return hasSameRules(before, after) ? mappingDifferences : [...mappingDifferences, rules];
}

function textsOf({ mapping }: Grant): Map<string, string> {
  return new Map([...mapping].map(([key, target]) => [key, textOf(target)]));
}

/** Formats a target. Layers are written as a JSON list, as in the history. */
function textOf(target: Target): string {
  return typeof target === 'string' ? target : JSON.stringify(target);
}
