import { type AccessRule, type Change, type StateView, type Version, version } from '@metad/kv-store';
import { type Grant, networkNameOf } from '@metad/kv-store/internal';
import { BoundedCache } from '../bounded-cache.ts';
import { Access } from './access.ts';
import { type Boot, bootOf } from './boot-files.ts';
import { type Mapping, readMapping } from './mapping.ts';
import { findRange, type StoredRange } from './ranges.ts';

/** Everything that decides what a client sees. Immutable. Clients with equal rules and mapping and no boot files share one. */
export interface ClientProfile {
  /** Different for different profiles. */
  readonly id: number;
  /** Null for a client without rules and mapping, which sees no data. */
  readonly access: Access | null;
  readonly mapping: Mapping | null;
  /** False: the client has no rules, so it may read the targets of its mapping. */
  readonly hasRules: boolean;
  /** The range that gave the rules and the mapping. */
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
  /** Null for a client to which no range can apply. */
  readonly ranges: RangePeriod | null;
}

/** The time between two changes of a network. Ending it invalidates all profiles that were read in it, at once. */
interface RangePeriod {
  /** Its last version; infinite while it lasts. */
  until: number;
}

/** The version of the state for which a profile is needed, and the newest version up to which all changes are known. */
interface At {
  readonly version: Version;
  readonly changesKnownTo: Version;
}

/** The rules and mapping keys of a profile that counts as one client. */
const SIZE_PER_CLIENT = 6;
/** Larger profiles cost too much to compile for one read. */
const MAX_UNSHARED_WEIGHT = 4;

/** A request may name any network. Beyond this number, the cache starts again. */
const MAX_NETWORKS = 100_000;

/**
 * A cache of compiled profiles.
 *
 * A cached profile is valid for the version at which it was read, and for later versions up to `changesKnownTo`: the owner
 * calls `follow` for every change.
 */
export class ClientProfiles {
  readonly #byHost: BoundedCache<CachedProfile>;
  /** Equal profiles are one object. The key is their content. */
  readonly #byContent: BoundedCache<ClientProfile>;
  /** Equal rule lists are one `Access`, even for clients with different mappings. `scopeKey` relies on this. */
  readonly #byRules: BoundedCache<Access>;
  readonly #history: ProfileHistory;
  /** The current period of each network. */
  readonly #periods = new Map<string, RangePeriod>();
  readonly #maxWeight: number;
  #lastId = NO_PROFILE.id;

  constructor(options: { readonly maxCachedClients: number }) {
    this.#byHost = new BoundedCache({ maxWeight: options.maxCachedClients });
    this.#byContent = new BoundedCache({ maxWeight: options.maxCachedClients });
    this.#byRules = new BoundedCache({ maxWeight: options.maxCachedClients });
    this.#history = new ProfileHistory(options);
    this.#maxWeight = Math.floor(options.maxCachedClients / 8);
  }

  /** The cached profile; null when it is missing or may be out of date. */
  known(host: string, at: At): ClientProfile | null {
    const cached = this.#byHost.get(host);
    if (cached === undefined) return null;
    return at.version <= validTo(cached, at.changesKnownTo) ? cached.profile : null;
  }

  /** The profile at an earlier version; null when it is unknown. */
  earlier(host: string, version: Version): ClientProfile | null {
    return this.#history.at(host, version);
  }

  /**
   * Returns a profile for one read below `/self`, whose answer is then cached. In a fleet beyond the size of this cache, keeping
   * the profile would cost a third of that read, and evict those of waiting clients. So it may be unshared, and lack `boot`.
   */
  forSelf(view: StateView, host: string, at: At): ClientProfile {
    const known = this.known(host, at);
    if (known !== null || !this.#byHost.isFull) return known ?? this.load(view, host, at);
    const { rules, mapping } = readOwn(view, host);
    if (mapping === null || this.#weightOf(rules, mapping) > MAX_UNSHARED_WEIGHT)
      return this.load(view, host, at);
    this.#lastId += 1;
    const access = rules ? Access.ofRules(rules) : accessToTargets(mapping);
    return { id: this.#lastId, access, mapping, hasRules: rules !== undefined };
  }

  /** Reads the profile from the view and caches it. */
  load(view: StateView, host: string, at: At): ClientProfile {
    this.#remember(host, at.changesKnownTo);
    const { rules, mapping } = readOwn(view, host);
    const registry = view.registry();
    const owner = registry.binding(host)?.host;
    const isUnregistered = rules === undefined && mapping === null && owner === undefined;
    const profile = isUnregistered
      ? this.#ofRange(findRange(registry, host))
      : this.#shared(rules ?? null, mapping, owner === undefined ? null : bootOf(registry, owner, host));
    const ranges = isUnregistered ? this.#periodOf(networkNameOf(host)) : null;
    this.#byHost.set(
      host,
      { profile, readAt: at.version, ranges },
      ranges ? 1 : this.#weightOf(rules, mapping),
    );
    return profile;
  }

  /** Must be called for each delivered change. */
  follow(change: Change): void {
    if (change.type === 'reset') this.#clear();
    else if (change.type === 'network')
      for (const name of change.hosts) this.#endPeriod(name, change.version);
    else if (change.type !== 'data') for (const host of change.hosts) this.#forget(host, change.version);
  }

  /** A large profile counts as several clients. Even the largest is cached, because it costs most to compile. */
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

  #forget(host: string, changed: Version): void {
    const cached = this.#byHost.get(host);
    // A profile that was read at this version or later already includes the change.
    if (cached === undefined || cached.readAt >= changed) return;
    this.#remember(host, version(changed - 1));
    this.#byHost.delete(host);
  }

  #clear(): void {
    this.#periods.clear();
    this.#byHost.clear();
    this.#history.clear();
  }

  /** Adds the cached profile to the history before it is replaced. It was valid up to `until` at least. */
  #remember(host: string, until: Version): void {
    const cached = this.#byHost.get(host);
    if (cached === undefined) return;
    const { profile, readAt: from } = cached;
    this.#history.add(host, { profile, from, until: version(validTo(cached, until)) });
  }

  #shared(rules: Grant['rules'], mapping: Mapping | null, boot: Boot | null): ClientProfile {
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

function readOwn(
  view: StateView,
  host: string,
): { rules: readonly AccessRule[] | undefined; mapping: Mapping | null } {
  const hostPath = `/${host}`;
  return { rules: view.rules(host), mapping: readMapping(hostPath, view.leaves('mapping', hostPath)) };
}

function accessToTargets(mapping: Mapping): Access {
  return Access.ofTargets(mapping.flatMap(({ targets }) => targets));
}

/** The last version for which a profile is certainly valid, if its client has not changed up to `unchangedTo`. */
function validTo({ readAt, ranges }: CachedProfile, unchangedTo: Version): number {
  return Math.max(readAt, ranges === null ? unchangedTo : Math.min(unchangedTo, ranges.until));
}

/** The profile of `host` at the version of the view, from the cache if possible. */
export function profileAt(
  profiles: ClientProfiles,
  host: string | null,
  at: At & { readonly view: StateView },
): ClientProfile {
  if (host === null) return NO_PROFILE;
  return profiles.known(host, at) ?? profiles.load(at.view, host, at);
}

/** A range of versions, both ends included, in which a client had this profile. */
interface Period {
  readonly profile: ClientProfile;
  readonly from: Version;
  readonly until: Version;
}

const MAX_PERIODS_PER_CLIENT = 8;

/**
 * Recent profiles that are no longer valid. With them, a client that comes back with an old version is not told of a rule
 * change that makes no difference to it.
 */
class ProfileHistory {
  readonly #byHost: BoundedCache<readonly Period[]>;

  constructor(options: { readonly maxCachedClients: number }) {
    this.#byHost = new BoundedCache({ maxWeight: options.maxCachedClients });
  }

  /** Periods of one client must be added in the order of their versions. */
  add(host: string, period: Period): void {
    const earlier = this.#byHost.get(host) ?? [];
    this.#byHost.set(host, [...earlier, period].slice(-MAX_PERIODS_PER_CLIENT));
  }

  at(host: string, version: Version): ClientProfile | null {
    const periods = this.#byHost.get(host) ?? [];
    return periods.find(({ from, until }) => from <= version && version <= until)?.profile ?? null;
  }

  clear(): void {
    this.#byHost.clear();
  }
}
