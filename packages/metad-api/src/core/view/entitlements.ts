import { hash } from 'node:crypto';
import { type Grant, networkNameOf, type StateView } from '@metad/kv-store/internal';
import { BoundedCache } from '../bounded-cache.ts';
import { Access } from './access.ts';
import type { Boot, BootViews } from './boot-views.ts';
import { type Fence, FencedAccess } from './fence.ts';
import { type DerivedKey, type Mapping, readMapping, withDerivedKey } from './mapping.ts';
import type { Owner } from './owners.ts';

/** Everything that decides what a client sees: its access rules, its mapping and its host's boot files. Immutable. */
export interface Entitlement {
  /** Equal ids mean equal content. `EntitlementReader` uses a digest, so an id outlasts any cache. */
  readonly id: number | string;
  /** Null for a client without rules and mapping, which sees no data. */
  readonly access: Access | null;
  /** Includes the key `derived`. */
  readonly mapping: Mapping | null;
  /** False: the client has no rules, so it may read the targets of its mapping. */
  readonly hasRules: boolean;
  /** The address range, such as `10.0.8.0/24`, that provided the rules and the mapping. */
  readonly range?: string;
  /** Set if the client's host has boot files. */
  readonly boot?: Boot;
  readonly derived?: DerivedKey;
}

/** What a client's host adds to its entitlement. */
export type HostGrant = Pick<Entitlement, 'boot' | 'derived'>;

/** Adds to what a client's own mapping and rules show. Implemented by `vm/grants`. */
export interface GrantSources {
  readonly bootViews: BootViews;
  /** Returns null if the client has no host. */
  ofHost(view: StateView, client: string): HostGrant | null;
  /** Like `ofHost`, but faster. */
  derivedKeyOf(view: StateView, client: string): DerivedKey | undefined;
  /** Whether any client may have a derived key. */
  hasDerivedKeys(view: StateView): boolean;
  /**
   * Returns the fence of a client or a range with this grant. Null if the grant can lead to no other tenant. Call it only
   * if `view.hasTenants()`. `owner` saves a query.
   */
  fenceOf(
    view: StateView,
    client: string,
    grant: OwnGrant,
    derived?: DerivedKey,
    owner?: Owner | null,
  ): Fence | null;
  /** Returns the range that applies to a client without a host, a mapping and rules. */
  findRange(view: StateView, client: string): StoredRange | null;
}

/** An address range whose unregistered clients share one mapping and its rules. */
export interface StoredRange {
  /** Such as `10.0.8.0/24`, or `10.0.8.0/24@red` in the network `red`. */
  readonly name: string;
  /** The mapping and the rules: a `Grant`, as JSON. */
  readonly grant: string;
}

/** Whether the client has neither rules nor a mapping of its own, so that a range may apply. */
export function followsRanges({ access, range }: Entitlement): boolean {
  return access === null || range !== undefined;
}

/**
 * Some changes affect many clients, and don't list them. They have the type `network`, and list a shared source
 * instead: a network whose settings or ranges have changed, or the branch of the derived keys, if boot files that
 * come with their targets have changed. Returns the source on which this entitlement depends; null for none.
 */
export function sharedSourceOf(client: string, entitlement: Entitlement): string | null {
  if (followsRanges(entitlement)) return networkNameOf(client);
  return entitlement.derived?.branch ?? null;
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
  readonly #sources: GrantSources | null;
  readonly #recent = new BoundedCache<Entitlement>({ maxWeight: MAX_RECENT });
  /** Clients with equal rules and different mappings share an `Access`, and so a scope: see `scopeKey`. */
  readonly #recentRules = new BoundedCache<Access>({ maxWeight: MAX_RECENT });

  constructor(sources: GrantSources | null) {
    this.#sources = sources;
  }

  read(view: StateView, client: string, own = readOwnGrant(view, client)): Entitlement {
    const ofHost = this.#sources?.ofHost(view, client) ?? null;
    if (own.rules || own.mapping || ofHost?.boot || ofHost?.derived) {
      const parts = ofHost ?? {};
      const fence = view.hasTenants() ? this.#sources?.fenceOf(view, client, own, ofHost?.derived) : null;
      const id = digestOf(JSON.stringify([own, parts]) + (fence?.key ?? ''));
      return this.#recent.get(id) ?? this.#compile(id, own, parts, fence);
    }
    const range = ofHost === null ? this.#sources?.findRange(view, client) : null;
    if (!range) return NO_ENTITLEMENT;
    const fence = view.hasTenants()
      ? this.#sources?.fenceOf(view, range.name, parseGrant(range.grant))
      : null;
    const id = digestOf(range.name + range.grant + (fence?.key ?? ''));
    return this.#recent.get(id) ?? this.#compile(id, parseGrant(range.grant), { range: range.name }, fence);
  }

  #compile(
    id: string,
    grant: OwnGrant,
    parts: Pick<Entitlement, 'range' | 'boot' | 'derived'>,
    fence?: Fence | null,
  ): Entitlement {
    const accessOf: typeof Access.ofRules = (rules, fallbackPaths) => {
      const key = JSON.stringify([rules, fallbackPaths]);
      const access = this.#recentRules.get(key) ?? Access.ofRules(rules, fallbackPaths);
      this.#recentRules.set(key, access, weightOf({ rules, mapping: null }, MAX_RECENT));
      return access;
    };
    const entitlement = fenced(
      { ...compileEntitlement(id, grant, parts.derived, accessOf), ...parts },
      fence,
    );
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

export function fenced(entitlement: Entitlement, fence: Fence | null | undefined): Entitlement {
  const { access } = entitlement;
  return fence && access ? { ...entitlement, access: new FencedAccess(access, fence) } : entitlement;
}

/** Compiles an entitlement without boot files and without a fence. */
export function compileEntitlement(
  id: Entitlement['id'],
  { rules, mapping: own }: OwnGrant,
  derived?: DerivedKey,
  accessOf = Access.ofRules,
): Entitlement {
  const mapping = withDerivedKey(own, derived);
  const access = rules
    ? accessOf(rules, derived?.targets)
    : mapping && Access.ofTargets(mapping.flatMap(({ targets }) => targets));
  return { id, access, mapping, hasRules: rules !== null, ...(derived && { derived }) };
}
