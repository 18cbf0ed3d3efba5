import { hash } from 'node:crypto';
import type { AccessRule } from '@metad/kv-store';
import { type Grant, networkNameOf, type StateView } from '@metad/kv-store/internal';
import { PROFILES, profilePathOf } from '@metad/kv-store/internal/vm';
import { BoundedCache } from '../bounded-cache.ts';
import { Access } from './access.ts';
import type { Boot, BootViews } from './boot-views.ts';
import { type Mapping, readMapping, withProfiles } from './mapping.ts';
import { findRange } from './ranges.ts';

/** Everything that decides what a client sees: its access rules, its mapping and its host's boot files. Immutable. */
export interface Entitlement {
  /** Equal ids mean equal content. `EntitlementReader` uses a digest, so an id outlasts any cache. */
  readonly id: number | string;
  /** Null for a client without rules and mapping, which sees no data. */
  readonly access: Access | null;
  /** For a host with profiles, this includes the key `/profile`: see `withProfiles`. */
  readonly mapping: Mapping | null;
  /** False: the client has no rules, so it may read the targets of its mapping. */
  readonly hasRules: boolean;
  /** The address range, such as `10.0.8.0/24`, that provided the rules and the mapping. */
  readonly range?: string;
  /** Set if the client's host has boot files. */
  readonly boot?: Boot;
  /** Set if the client's host has profiles. */
  readonly profiles?: readonly string[];
}

/** Whether the client has neither rules nor a mapping of its own, so that a range may apply. */
export function followsRanges({ access, range }: Entitlement): boolean {
  return access === null || range !== undefined;
}

/**
 * Some changes affect many clients, and don't list them. They have the type `network`, and list a shared source
 * instead: a network whose settings or ranges have changed, or `PROFILES` if the boot files of any profile have
 * changed. Returns the source on which this entitlement depends; null for none.
 */
export function sharedSourceOf(client: string, entitlement: Entitlement): string | null {
  if (followsRanges(entitlement)) return networkNameOf(client);
  return entitlement.profiles === undefined ? null : PROFILES;
}

/** The entitlement of a client that can't be identified, or that has no rules and no mapping. */
export const NO_ENTITLEMENT: Entitlement = { id: 0, access: null, mapping: null, hasRules: false };

export interface OwnGrant {
  readonly rules: Grant['rules'];
  readonly mapping: Mapping | null;
}

export function readOwnGrant(view: StateView, client: string): OwnGrant {
  const clientPath = `/${client}`;
  const mapping = readMapping(clientPath, view.leaves('mapping', clientPath));
  return { rules: view.rules(client) ?? null, mapping };
}

/** The number of rules and mapping keys that weigh as much as one client in a cache. */
const SIZE_PER_CLIENT = 6;

/** Returns the weight in a cache of this capacity. Even the largest grant fits, because it costs most to compile. */
export function weightOf({ rules, mapping }: OwnGrant, capacity: number): number {
  const size = (rules?.length ?? 0) + (mapping?.length ?? 0);
  return Math.max(1, Math.min(Math.round(size / SIZE_PER_CLIENT), Math.floor(capacity / 8)));
}

/** The weight of the recent entitlements and rule lists that later clients can share. */
const MAX_RECENT = 512;

/**
 * Reads and compiles entitlements. An entitlement comes from the client's own mapping and rules. A client without these
 * and without a host gets those of the longest range that contains its address.
 */
export class EntitlementReader {
  readonly #bootViews: BootViews | null;
  readonly #recent = new BoundedCache<Entitlement>({ maxWeight: MAX_RECENT });
  /** Clients with equal rules and different mappings share an `Access`, and so a scope: see `scopeKey`. */
  readonly #recentRules = new BoundedCache<Access>({ maxWeight: MAX_RECENT });

  constructor(bootViews: BootViews | null) {
    this.#bootViews = bootViews;
  }

  read(view: StateView, client: string, own = readOwnGrant(view, client)): Entitlement {
    const registry = view.registry();
    const name = registry.binding(client)?.host;
    const host = name === undefined ? undefined : registry.host(name);
    const boot = name && host && this.#bootViews?.bootOf(registry, { name, host }, client);
    const profiles = host?.profiles;
    if (own.rules || own.mapping || boot || profiles) {
      const parts = { ...(boot && { boot }), ...(profiles && { profiles }) };
      const id = digestOf(JSON.stringify([own, parts]));
      return this.#recent.get(id) ?? this.#compile(id, own, parts);
    }
    const range = name === undefined ? findRange(registry, client) : null;
    if (range === null) return NO_ENTITLEMENT;
    const id = digestOf(range.name + range.grant);
    return this.#recent.get(id) ?? this.#compile(id, parseGrant(range.grant), { range: range.name });
  }

  #compile(
    id: string,
    grant: OwnGrant,
    parts: Pick<Entitlement, 'range' | 'boot' | 'profiles'>,
  ): Entitlement {
    const accessOf: typeof accessByRules = (rules, profiles) => {
      const key = JSON.stringify([rules, profiles]);
      const access = this.#recentRules.get(key) ?? accessByRules(rules, profiles);
      this.#recentRules.set(key, access, weightOf({ rules, mapping: null }, MAX_RECENT));
      return access;
    };
    const entitlement = { ...compileEntitlement(id, grant, parts.profiles, accessOf), ...parts };
    this.#recent.set(id, entitlement, weightOf(grant, MAX_RECENT));
    return entitlement;
  }
}

function digestOf(content: string): string {
  return hash('sha256', content, 'base64url');
}

function parseGrant(text: string): OwnGrant {
  const { rules, mapping }: Grant = JSON.parse(text);
  return { rules, mapping: readMapping('', mapping) };
}

/** Compiles an entitlement without boot files. */
export function compileEntitlement(
  id: Entitlement['id'],
  { rules, mapping: own }: OwnGrant,
  profiles?: readonly string[],
  accessOf = accessByRules,
): Entitlement {
  const mapping = withProfiles(own, profiles);
  const access = rules
    ? accessOf(rules, profiles)
    : mapping && Access.ofTargets(mapping.flatMap(({ targets }) => targets));
  return { id, access, mapping, hasRules: rules !== null, ...(profiles && { profiles }) };
}

function accessByRules(rules: readonly AccessRule[], profiles: readonly string[] | undefined): Access {
  return Access.ofRules(rules, profiles?.map(profilePathOf));
}
