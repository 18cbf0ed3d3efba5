import { type AccessRule, type Change, type Version, version } from '@metad/kv-store';
import { type Grant, networkNameOf, PROFILES, profilePathOf, type StateView } from '@metad/kv-store/internal';
import { BoundedCache } from '../bounded-cache.ts';
import { Access } from './access.ts';
import type { Boot, BootViews } from './boot-views.ts';
import { EntitlementHistory } from './entitlement-history.ts';
import { type Mapping, readMapping, withProfiles } from './mapping.ts';
import { findRange, type StoredRange } from './ranges.ts';

/**
 * Everything that decides what a client (an address in a network) sees: its access rules, its mapping and its host's
 * boot files. Immutable. Clients with equal rules and mapping and no boot files share one entitlement.
 */
export interface Entitlement {
  /** Identifies the entitlement in cache keys. No two entitlements have the same id. */
  readonly id: number;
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

type Profiles = Entitlement['profiles'];

interface CachedEntitlement {
  readonly entitlement: Entitlement;
  readonly readAt: Version;
  /** The period in which the entitlement was read. Null if it has no shared source: see `sharedSourceOf`. */
  readonly period: Period | null;
}

/** The rules and the mapping that are stored for a client. */
interface OwnGrant {
  readonly rules: readonly AccessRule[] | undefined;
  readonly mapping: Mapping | null;
}

/**
 * The versions between two changes of a network or its ranges, or of the boot files of profiles. Ending the period invalidates, in one step, the entitlements
 * of all clients that depend on them.
 */
interface Period {
  /** The last version of the period. It is infinite until the period ends. */
  until: number;
}

/** The version of the state for which an entitlement is needed, and the newest version up to which all changes are known. */
interface VersionBounds {
  readonly version: Version;
  readonly changesKnownTo: Version;
}

/** An entitlement with this many rules and mapping keys weighs as much as one client in the cache. */
const SIZE_PER_CLIENT = 6;
/** Heavier entitlements are always cached, because they cost too much to compile for one read. */
const MAX_UNSHARED_WEIGHT = 4;
/**
 * The number of short-lived entitlements. It is enough to keep an entitlement from a new connection to its first read, or
 * between two reads in a row.
 */
const MAX_SHORT_LIVED = 256;
/**
 * Connections and reads below `/self` may fill this fraction of the cache. The rest is for long polls, streams and
 * other paths.
 */
const SELF_READS_FRACTION = 1 / 8;
/** At or above this fill level, the cache is considered full, because new entries would soon evict others. */
const FULL_FRACTION = 0.95;

/** `sweep` visits every entry, so it runs only after this fraction of the cache's capacity was replaced. */
const SWEEP_FRACTION = 1 / 32;

/** Limits `#periods`, as a request may specify any network. Beyond this number, the cache is cleared. */
const MAX_NETWORKS = 100_000;

/**
 * Reads, compiles and caches the entitlements of clients. An entitlement comes from the client's own mapping and rules.
 * A client without these and without a host gets those of the longest range that contains its address.
 *
 * A cached entitlement is valid for the version at which it was read, and for later versions up to `changesKnownTo`.
 * This relies on a call of `follow` for every change. Each change lists the clients or networks that it affects, so a
 * write does not invalidate the entitlements of other clients.
 */
export class Entitlements {
  /** Null if this node serves no boot files. */
  readonly bootViews: BootViews | null;
  readonly #byClient: BoundedCache<CachedEntitlement>;
  /** Equal entitlements are one object. The key is their content. */
  readonly #byContent: BoundedCache<Entitlement>;
  /** Equal rule lists are one `Access`, even for clients with different mappings. `scopeKey` relies on this. */
  readonly #byRules: BoundedCache<Access>;
  /** Entitlements that `forSelf` keeps only for the next few requests. They are not shared between clients. */
  readonly #shortLived = new BoundedCache<CachedEntitlement & OwnGrant>({ maxWeight: MAX_SHORT_LIVED });
  readonly #history: EntitlementHistory<Entitlement>;
  /** The current period of each network, and of `PROFILES`. */
  readonly #periods = new Map<string, Period>();
  readonly #maxWeight: number;
  readonly #replacedPerSweep: number;
  #replacedSinceSweep = 0;
  #lastId = NO_ENTITLEMENT.id;
  /** Whether any host had a profile at the version that was read last. */
  #profileUse: { readonly at: Version; readonly isUsed: boolean } | null = null;

  constructor(options: { readonly maxCachedClients: number }, bootViews: BootViews | null) {
    this.bootViews = bootViews;
    this.#byClient = new BoundedCache({ maxWeight: options.maxCachedClients });
    this.#byContent = new BoundedCache({ maxWeight: options.maxCachedClients });
    this.#byRules = new BoundedCache({ maxWeight: options.maxCachedClients });
    this.#history = new EntitlementHistory(options);
    this.#maxWeight = Math.floor(options.maxCachedClients / 8);
    this.#replacedPerSweep = options.maxCachedClients * SWEEP_FRACTION;
  }

  /** The cached entitlement; null when it is missing or may be out of date. */
  known(client: string, at: VersionBounds): Entitlement | null {
    return validEntitlement(this.#byClient.get(client), at);
  }

  /** The entitlement at an earlier version; null when it is unknown. */
  earlier(client: string, version: Version): Entitlement | null {
    return this.#history.at(client, version);
  }

  /**
   * Returns an entitlement for a connection, or for a read below `/self`, whose response is then cached. In a large
   * fleet, caching each such entitlement would cost a third of that read, and evict the entitlements of waiting
   * clients. So once the cache is well filled, the result is a short-lived entitlement, which is not shared and does
   * not include `boot`. A heavy entitlement, or one without a mapping of its own, is always cached.
   */
  forSelf(view: StateView, client: string, at: VersionBounds): Entitlement {
    const known = this.knownForSelf(client, at);
    if (known !== null) return known;
    if (this.#byClient.fill < FULL_FRACTION && this.#byContent.fill < SELF_READS_FRACTION)
      return this.load(view, client, at);
    const { rules, mapping } = readOwnGrant(view, client);
    if (mapping === null || this.#weightOf(rules, mapping) > MAX_UNSHARED_WEIGHT)
      return this.load(view, client, at);
    this.#lastId += 1;
    const entitlement = compileEntitlement(
      this.#lastId,
      rules ?? null,
      mapping,
      this.#profilesOf(view, client, at.version),
    );
    this.#shortLived.set(client, { entitlement, readAt: at.version, period: null, rules, mapping });
    return entitlement;
  }

  /**
   * Looking up a client's host takes a twelfth of the time of a first read, so the lookup is skipped while no host has
   * a profile.
   */
  #profilesOf(view: StateView, client: string, at: Version): Profiles {
    if (this.#profileUse?.at !== at)
      this.#profileUse = { at, isUsed: view.registry().names('user', { limit: 1 }).length > 0 };
    return this.#profileUse.isUsed ? view.registry().profilesOf(client) : undefined;
  }

  /** Like `known`, but also finds what `forSelf` has recently returned. */
  knownForSelf(client: string, at: VersionBounds): Entitlement | null {
    return validEntitlement(this.#shortLived.get(client), at) ?? this.known(client, at);
  }

  /** Reads the entitlement from the view and caches it. */
  load(view: StateView, client: string, at: VersionBounds): Entitlement {
    this.#addToHistory(client, at.changesKnownTo);
    // The rules and the mapping were often just read when the guest connected. Reuse them when the guest then requests
    // a boot file, which needs the complete entitlement.
    const recent = this.#shortLived.get(client);
    const { rules, mapping } = recent && validEntitlement(recent, at) ? recent : readOwnGrant(view, client);
    this.#shortLived.delete(client);
    const registry = view.registry();
    const owner = registry.binding(client)?.host;
    const host = owner === undefined ? undefined : registry.host(owner);
    const isUnregistered = rules === undefined && mapping === null && owner === undefined;
    const boot =
      owner === undefined || host === undefined
        ? null
        : (this.bootViews?.bootOf(registry, { name: owner, host }, client) ?? null);
    // Only a client without rules, mapping and host gets the grant (the mapping and the rules) of a range.
    const entitlement = isUnregistered
      ? this.#ofRange(findRange(registry, client))
      : this.#sharedEntitlement(rules ?? null, mapping, boot, host?.profiles);
    const source = isUnregistered ? networkNameOf(client) : host?.profiles && PROFILES;
    this.#byClient.set(
      client,
      { entitlement, readAt: at.version, period: source === undefined ? null : this.#periodOf(source) },
      isUnregistered ? 1 : this.#weightOf(rules, mapping),
    );
    return entitlement;
  }

  /** Must be called for each published change. */
  follow(change: Change): void {
    if (change.type === 'reset') this.#clear();
    else if (change.type === 'network')
      for (const name of change.hosts) this.#endPeriod(name, change.version);
    else if (change.type !== 'data') for (const client of change.hosts) this.#forget(client, change.version);
  }

  /**
   * Releases the entitlements that no client has anymore, such as those of removed hosts. `isNeeded` tells whether
   * `earlier` may still be called for a version.
   */
  sweep(isNeeded: (version: Version) => boolean): void {
    if (this.#replacedSinceSweep < this.#replacedPerSweep) return;
    this.#replacedSinceSweep = 0;
    this.#history.prune(isNeeded);
    const used = new Set(this.#history.entitlements());
    for (const { entitlement } of this.#byClient.values()) used.add(entitlement);
    const usedRules = new Set([...used].map(({ access }) => access));
    this.#byContent.deleteWhere((entitlement) => !used.has(entitlement));
    this.#byRules.deleteWhere((access) => !usedRules.has(access));
  }

  /**
   * Returns the weight of an entitlement in the cache, where a large entitlement counts as several clients. The weight is
   * capped, so even the largest entitlement is cached: it costs most to compile.
   */
  #weightOf(rules: Grant['rules'] | undefined, mapping: Mapping | null): number {
    const size = (rules?.length ?? 0) + (mapping?.length ?? 0);
    return Math.max(1, Math.min(Math.round(size / SIZE_PER_CLIENT), this.#maxWeight));
  }

  #periodOf(network: string): Period {
    if (this.#periods.size > MAX_NETWORKS) this.#clear();
    const period = this.#periods.get(network) ?? { until: Number.POSITIVE_INFINITY };
    this.#periods.set(network, period);
    return period;
  }

  #endPeriod(network: string, changed: Version): void {
    const period = this.#periods.get(network);
    if (period !== undefined) period.until = changed - 1;
    this.#periods.delete(network);
  }

  #forget(client: string, changed: Version): void {
    this.#shortLived.delete(client);
    const cached = this.#byClient.get(client);
    // An entitlement that was read at this version or later already includes the change.
    if (cached === undefined || cached.readAt >= changed) return;
    this.#addToHistory(client, version(changed - 1));
    this.#replacedSinceSweep += 1;
    this.#byClient.delete(client);
  }

  #clear(): void {
    this.#profileUse = null;
    this.#periods.clear();
    this.#byClient.clear();
    this.#shortLived.clear();
    this.#history.clear();
  }

  /** Keeps the cached entitlement of a client before it is replaced. The client has not changed up to `until`. */
  #addToHistory(client: string, until: Version): void {
    const cached = this.#byClient.get(client);
    if (cached === undefined) return;
    const { entitlement, readAt: from } = cached;
    this.#history.add(client, { entitlement, from, until: version(validTo(cached, until)) });
  }

  #sharedEntitlement(
    rules: Grant['rules'],
    own: Mapping | null,
    boot: Boot | null,
    profiles: Profiles,
  ): Entitlement {
    const mapping = withProfiles(own, profiles);
    if (rules === null && mapping === null && boot === null) return NO_ENTITLEMENT;
    const content = JSON.stringify([rules, own, boot, profiles]);
    const parts = { mapping, ...(boot && { boot }), ...(profiles && { profiles }) };
    return this.#byContent.get(content) ?? this.#create(content, rules, parts);
  }

  #ofRange(range: StoredRange | null): Entitlement {
    if (range === null) return NO_ENTITLEMENT;
    const content = range.name + range.grant;
    const shared = this.#byContent.get(content);
    if (shared !== undefined) return shared;
    const { rules, mapping }: Grant = JSON.parse(range.grant);
    return this.#create(content, rules, { mapping: readMapping('', mapping), range: range.name });
  }

  #create(
    content: string,
    rules: Grant['rules'],
    parts: Pick<Entitlement, 'mapping' | 'range' | 'boot' | 'profiles'>,
  ): Entitlement {
    const { mapping, profiles } = parts;
    const access = rules ? this.#accessOf(rules, profiles) : mapping && accessToTargets(mapping);
    this.#lastId += 1;
    const entitlement: Entitlement = { id: this.#lastId, access, ...parts, hasRules: rules !== null };
    this.#byContent.set(content, entitlement, this.#weightOf(rules, mapping));
    return entitlement;
  }

  #accessOf(rules: readonly AccessRule[], profiles: Profiles): Access {
    const content = JSON.stringify([rules, profiles]);
    const access = this.#byRules.get(content) ?? Access.ofRules(rules, profiles?.map(profilePathOf));
    this.#byRules.set(content, access, this.#weightOf(rules, null));
    return access;
  }
}

function readOwnGrant(view: StateView, client: string): OwnGrant {
  const clientPath = `/${client}`;
  return { rules: view.rules(client), mapping: readMapping(clientPath, view.leaves('mapping', clientPath)) };
}

/** Compiles an entitlement without any cache, so that it shares nothing with other entitlements. */
export function compileEntitlement(
  id: number,
  rules: Grant['rules'],
  own: Mapping | null,
  profiles?: Profiles,
): Entitlement {
  const mapping = withProfiles(own, profiles);
  const access = rules
    ? Access.ofRules(rules, profiles?.map(profilePathOf))
    : mapping && accessToTargets(mapping);
  return { id, access, mapping, hasRules: rules !== null, ...(profiles && { profiles }) };
}

function accessToTargets(mapping: Mapping): Access {
  return Access.ofTargets(mapping.flatMap(({ targets }) => targets));
}

function validEntitlement(cached: CachedEntitlement | undefined, at: VersionBounds): Entitlement | null {
  return cached !== undefined && at.version <= validTo(cached, at.changesKnownTo) ? cached.entitlement : null;
}

/** The last version for which an entitlement is certainly valid, if its client has not changed up to `unchangedTo`. */
function validTo({ readAt, period }: CachedEntitlement, unchangedTo: Version): number {
  return Math.max(readAt, period === null ? unchangedTo : Math.min(unchangedTo, period.until));
}

/** The entitlement of `client` at the version of the view, from the cache if possible. */
export function entitlementAt(
  entitlements: Entitlements,
  client: string | null,
  at: VersionBounds & { readonly view: StateView },
): Entitlement {
  if (client === null) return NO_ENTITLEMENT;
  return entitlements.known(client, at) ?? entitlements.load(at.view, client, at);
}
