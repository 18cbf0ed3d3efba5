import { type AccessRule, type Change, type StateView, type Version, version } from '@metad/kv-store';
import { type Grant, networkNameOf } from '@metad/kv-store/internal';
import { BoundedCache } from '../bounded-cache.ts';
import { Access } from './access.ts';
import { type Boot, bootOf } from './boot-files.ts';
import { type Mapping, readMapping } from './mapping.ts';
import { ProfileHistory } from './profile-history.ts';
import { findRange, type StoredRange } from './ranges.ts';

/**
 * Everything that decides what a client (an address in a network) sees: its access rules, its mapping and its host's
 * boot files. Immutable. Clients with equal rules and mapping and no boot files share one profile.
 */
export interface ClientProfile {
  /** Identifies the profile in cache keys. No two profiles have the same id. */
  readonly id: number;
  /** Null for a client without rules and mapping, which sees no data. */
  readonly access: Access | null;
  readonly mapping: Mapping | null;
  /** False: the client has no rules, so it may read the targets of its mapping. */
  readonly hasRules: boolean;
  /** The address range, such as `10.0.8.0/24`, that gave the rules and the mapping. */
  readonly range?: string;
  /** Set if the client's host has boot files. */
  readonly boot?: Boot;
}

/** Whether the client has neither rules nor a mapping of its own, so that a range may apply. */
export function followsRanges({ access, range }: ClientProfile): boolean {
  return access === null || range !== undefined;
}

/** The profile of a client that can't be identified, or that has no rules and no mapping. */
export const NO_PROFILE: ClientProfile = { id: 0, access: null, mapping: null, hasRules: false };

interface CachedProfile {
  readonly profile: ClientProfile;
  readonly readAt: Version;
  /** The period of its network in which the profile was read. Null for a client to which no range can apply. */
  readonly ranges: RangePeriod | null;
}

/**
 * The versions between two changes of a network or its ranges. Ending the period invalidates, in one step, the profiles
 * of all clients that depend on the network's ranges.
 */
interface RangePeriod {
  /** Its last version; infinite while it lasts. */
  until: number;
}

/** The version of the state for which a profile is needed, and the newest version up to which all changes are known. */
interface VersionBounds {
  readonly version: Version;
  readonly changesKnownTo: Version;
}

/** A profile with this many rules and mapping keys weighs as much as one client in the cache. */
const SIZE_PER_CLIENT = 6;
/** Heavier profiles are always cached, because they cost too much to compile for one read. */
const MAX_UNSHARED_WEIGHT = 4;
/**
 * The number of short-lived profiles. It is enough to keep a profile from a new connection to its first read, or
 * between two reads in a row.
 */
const MAX_SHORT_LIVED = 256;
/**
 * Connections and reads below `/self` may fill this fraction of the cache. The rest is for long polls, streams and
 * other paths.
 */
const SELF_READS_FRACTION = 1 / 8;
/** From this fill on, the cache counts as full: new entries would soon evict others. */
const FULL_FRACTION = 0.95;

/** Limits `#periods`, as a request may name any network. Beyond this number, the cache is cleared. */
const MAX_NETWORKS = 100_000;

/**
 * Reads, compiles and caches the profiles of clients. A profile comes from the client's own mapping and rules. A client
 * without these and without a host gets those of the longest range that contains its address.
 *
 * A cached profile is valid for the version at which it was read, and for later versions up to `changesKnownTo`. This
 * relies on a call of `follow` for every change. Each change names the clients or networks that it concerns, so a write
 * invalidates nothing of other clients.
 */
export class ClientProfiles {
  readonly #byClient: BoundedCache<CachedProfile>;
  /** Equal profiles are one object. The key is their content. */
  readonly #byContent: BoundedCache<ClientProfile>;
  /** Equal rule lists are one `Access`, even for clients with different mappings. `scopeKey` relies on this. */
  readonly #byRules: BoundedCache<Access>;
  /** Profiles that `forSelf` keeps only for the next few requests. They are not shared between clients. */
  readonly #shortLived = new BoundedCache<CachedProfile>({ maxWeight: MAX_SHORT_LIVED });
  readonly #history: ProfileHistory<ClientProfile>;
  /** The current period of each network. */
  readonly #periods = new Map<string, RangePeriod>();
  readonly #maxWeight: number;
  #lastId = NO_PROFILE.id;

  constructor(options: { readonly maxCachedClients: number }) {
    this.#byClient = new BoundedCache({ maxWeight: options.maxCachedClients });
    this.#byContent = new BoundedCache({ maxWeight: options.maxCachedClients });
    this.#byRules = new BoundedCache({ maxWeight: options.maxCachedClients });
    this.#history = new ProfileHistory(options);
    this.#maxWeight = Math.floor(options.maxCachedClients / 8);
  }

  /** The cached profile; null when it is missing or may be out of date. */
  known(client: string, at: VersionBounds): ClientProfile | null {
    return validProfile(this.#byClient.get(client), at);
  }

  /** The profile at an earlier version; null when it is unknown. */
  earlier(client: string, version: Version): ClientProfile | null {
    return this.#history.at(client, version);
  }

  /**
   * Returns a profile for a connection, or for a read below `/self`, whose answer is then cached. In a large fleet,
   * caching each such profile would cost a third of that read, and evict the profiles of waiting clients. So once the
   * cache is well filled, the result is a short-lived profile, which is not shared and lacks `boot`.
   */
  forSelf(view: StateView, client: string, at: VersionBounds): ClientProfile {
    const known = this.knownForSelf(client, at);
    if (known !== null) return known;
    if (this.#byClient.fill < FULL_FRACTION && this.#byContent.fill < SELF_READS_FRACTION)
      return this.load(view, client, at);
    const { rules, mapping } = readOwnGrant(view, client);
    if (mapping === null || this.#weightOf(rules, mapping) > MAX_UNSHARED_WEIGHT)
      return this.load(view, client, at);
    this.#lastId += 1;
    const profile = compileProfile(this.#lastId, rules ?? null, mapping);
    this.#shortLived.set(client, { profile, readAt: at.version, ranges: null });
    return profile;
  }

  /** Like `known`, but also finds what `forSelf` has recently returned. */
  knownForSelf(client: string, at: VersionBounds): ClientProfile | null {
    return validProfile(this.#shortLived.get(client), at) ?? this.known(client, at);
  }

  /** Reads the profile from the view and caches it. */
  load(view: StateView, client: string, at: VersionBounds): ClientProfile {
    this.#addToHistory(client, at.changesKnownTo);
    this.#shortLived.delete(client);
    const { rules, mapping } = readOwnGrant(view, client);
    const registry = view.registry();
    const owner = registry.binding(client)?.host;
    const isUnregistered = rules === undefined && mapping === null && owner === undefined;
    // Only a client without rules, mapping and host gets the grant (the mapping and the rules) of a range.
    const profile = isUnregistered
      ? this.#ofRange(findRange(registry, client))
      : this.#sharedProfile(
          rules ?? null,
          mapping,
          owner === undefined ? null : bootOf(registry, owner, client),
        );
    const ranges = isUnregistered ? this.#periodOf(networkNameOf(client)) : null;
    this.#byClient.set(
      client,
      { profile, readAt: at.version, ranges },
      ranges ? 1 : this.#weightOf(rules, mapping),
    );
    return profile;
  }

  /** Must be called for each published change. */
  follow(change: Change): void {
    if (change.type === 'reset') this.#clear();
    else if (change.type === 'network')
      for (const name of change.hosts) this.#endPeriod(name, change.version);
    else if (change.type !== 'data') for (const client of change.hosts) this.#forget(client, change.version);
  }

  /**
   * Returns the weight of a profile in the cache, where a large profile counts as several clients. The weight is
   * capped, so even the largest profile is cached: it costs most to compile.
   */
  #weightOf(rules: Grant['rules'] | undefined, mapping: Mapping | null): number {
    const size = (rules?.length ?? 0) + (mapping?.length ?? 0);
    return Math.max(1, Math.min(Math.round(size / SIZE_PER_CLIENT), this.#maxWeight));
  }

  #periodOf(network: string): RangePeriod {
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
    // A profile that was read at this version or later already includes the change.
    if (cached === undefined || cached.readAt >= changed) return;
    this.#addToHistory(client, version(changed - 1));
    this.#byClient.delete(client);
  }

  #clear(): void {
    this.#periods.clear();
    this.#byClient.clear();
    this.#shortLived.clear();
    this.#history.clear();
  }

  /** Keeps the cached profile of a client before it is replaced. The client has not changed up to `until`. */
  #addToHistory(client: string, until: Version): void {
    const cached = this.#byClient.get(client);
    if (cached === undefined) return;
    const { profile, readAt: from } = cached;
    this.#history.add(client, { profile, from, until: version(validTo(cached, until)) });
  }

  #sharedProfile(rules: Grant['rules'], mapping: Mapping | null, boot: Boot | null): ClientProfile {
    if (rules === null && mapping === null && boot === null) return NO_PROFILE;
    const content = JSON.stringify([rules, mapping, boot]);
    return this.#byContent.get(content) ?? this.#create(content, rules, { mapping, ...(boot && { boot }) });
  }

  #ofRange(range: StoredRange | null): ClientProfile {
    if (range === null) return NO_PROFILE;
    const content = range.name + range.grant;
    const shared = this.#byContent.get(content);
    if (shared !== undefined) return shared;
    const { rules, mapping }: Grant = JSON.parse(range.grant);
    return this.#create(content, rules, { mapping: readMapping('', mapping), range: range.name });
  }

  #create(
    content: string,
    rules: Grant['rules'],
    parts: Pick<ClientProfile, 'mapping' | 'range' | 'boot'>,
  ): ClientProfile {
    const { mapping } = parts;
    const access = rules ? this.#accessOf(rules) : mapping && accessToTargets(mapping);
    this.#lastId += 1;
    const profile: ClientProfile = { id: this.#lastId, access, ...parts, hasRules: rules !== null };
    this.#byContent.set(content, profile, this.#weightOf(rules, mapping));
    return profile;
  }

  #accessOf(rules: readonly AccessRule[]): Access {
    const content = JSON.stringify(rules);
    const access = this.#byRules.get(content) ?? Access.ofRules(rules);
    this.#byRules.set(content, access, this.#weightOf(rules, null));
    return access;
  }
}

function readOwnGrant(
  view: StateView,
  client: string,
): { rules: readonly AccessRule[] | undefined; mapping: Mapping | null } {
  const clientPath = `/${client}`;
  return { rules: view.rules(client), mapping: readMapping(clientPath, view.leaves('mapping', clientPath)) };
}

/** Compiles a profile without any cache, so that it shares nothing with other profiles. */
export function compileProfile(id: number, rules: Grant['rules'], mapping: Mapping | null): ClientProfile {
  const access = rules ? Access.ofRules(rules) : mapping && accessToTargets(mapping);
  return { id, access, mapping, hasRules: rules !== null };
}

function accessToTargets(mapping: Mapping): Access {
  return Access.ofTargets(mapping.flatMap(({ targets }) => targets));
}

function validProfile(cached: CachedProfile | undefined, at: VersionBounds): ClientProfile | null {
  return cached !== undefined && at.version <= validTo(cached, at.changesKnownTo) ? cached.profile : null;
}

/** The last version for which a profile is certainly valid, if its client has not changed up to `unchangedTo`. */
function validTo({ readAt, ranges }: CachedProfile, unchangedTo: Version): number {
  return Math.max(readAt, ranges === null ? unchangedTo : Math.min(unchangedTo, ranges.until));
}

/** The profile of `host` at the version of the view, from the cache if possible. */
export function profileAt(
  profiles: ClientProfiles,
  client: string | null,
  at: VersionBounds & { readonly view: StateView },
): ClientProfile {
  if (client === null) return NO_PROFILE;
  return profiles.known(client, at) ?? profiles.load(at.view, client, at);
}
