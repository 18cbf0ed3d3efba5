import type { Operations } from '@metad/kv-store';
import { type Grant, type StateView, segmentsOf } from '@metad/kv-store/internal';
import {
  type AccessChange,
  PROFILES,
  profilePathOf,
  type RecordPage,
  type RegistryView,
} from '@metad/kv-store/internal/vm';
import { quote } from '../../core/render/quote.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../core/steps.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import { grantChangesIn } from './gained-access.ts';
import { ANY, accessOf, allowedPaths } from './host-visibility.ts';
import { JoinedWarnings } from './warning-texts.ts';

const NAMES_PER_STEP = 128;
const FEW_CHANGES = 16;
const MAX_WARNINGS = 5;

/** The tenant that a write gives to a profile, by the profile's name. */
export type NewTenants = ReadonlyMap<string, string>;

/** Returns the profiles whose tenant the operations set to a new value. `view` is the state before the write. */
export function findNewTenants(view: StateView, operations: Operations): NewTenants {
  const profiles = operations.filter((one) => one.type === 'putProfile');
  return new Map(
    profiles.flatMap(({ name, tenant }) =>
      tenant === undefined || tenant === view.registry().profile(name)?.tenant ? [] : [[name, tenant]],
    ),
  );
}

/**
 * Finds the warnings of one write or undo that makes a machine read a foreign profile. A profile that belongs to a tenant
 * is foreign to the machines of other tenants, and to those without one.
 */
export class ForeignProfiles {
  readonly #feed: ChangeFeed;
  readonly #newTenants: NewTenants;
  readonly #meter = new StepMeter();
  /** The tenants of the profiles that were looked up so far. */
  readonly #owners: Map<string, string>;
  readonly #warnings = new JoinedWarnings();
  #profilesWithTenants: string[] | undefined;

  constructor(feed: ChangeFeed, newTenants: NewTenants) {
    this.#feed = feed;
    this.#newTenants = newTenants;
    this.#owners = new Map(newTenants);
  }

  *describe(changes: readonly AccessChange[]): Steps<string[]> {
    const hasProfiles = () =>
      this.#feed.read((view) => view.registry().names('profile', { limit: 1 }).length);
    // For a small write, that query would cost more than it saves.
    if (changes.length > FEW_CHANGES && this.#newTenants.size === 0 && !hasProfiles()) return [];
    for (const change of changes) {
      if (this.#warnings.size >= MAX_WARNINGS) break;
      if (change.type === 'host') this.#checkList(change);
      yield* this.#checkGrants(change);
      if (this.#meter.shouldYieldAfter(QUERY_COST)) yield;
    }
    const changedHosts = new Set(changes.flatMap((one) => (one.type === 'host' ? one.name : [])));
    for (const [profile, owner] of this.#newTenants)
      if (owner !== '' && this.#warnings.size < MAX_WARNINGS) yield* this.#checkUsers(profile, changedHosts);
    return [...this.#warnings].slice(0, MAX_WARNINGS);
  }

  /**
   * Warns of each foreign profile in the list of a changed host. Skips a profile that the host already had, unless the
   * tenant of the host or of the profile has changed.
   */
  #checkList({ name, before, after }: Extract<AccessChange, { type: 'host' }>): void {
    if (after === null) return;
    for (const profile of after.profiles ?? []) {
      const isKept =
        before?.tenant === after.tenant &&
        before.profiles?.includes(profile) &&
        !this.#newTenants.has(profile);
      if (!isKept && this.#isForeign(profile, after.tenant)) this.#warn(profile, name, after.tenant);
    }
  }

  /** Checks the mappings and rules that newly show the data of a profile. */
  *#checkGrants(change: AccessChange): Steps<void> {
    for (const { name, host, tenant, before, after } of grantChangesIn(change)) {
      const named = profilesNamedBy(after);
      if (named.length === 0) continue;
      const [was, is] = [before && accessOf(before), accessOf(after)];
      for (const profile of named.includes(ANY) ? yield* this.#readProfilesWithTenants() : named) {
        if (this.#meter.shouldYieldAfter(QUERY_COST)) yield;
        const path = profilePathOf(profile);
        if (
          this.#isForeign(profile, tenant) &&
          is.searchPaths(path).length > 0 &&
          !was?.searchPaths(path).length
        )
          return this.#warn(profile, host ?? name, tenant);
      }
    }
  }

  /**
   * Warns if a profile gets another tenant, and is then foreign to a host that has it. Skips the hosts in `changed`,
   * which `#checkList` has checked.
   */
  *#checkUsers(profile: string, changed: ReadonlySet<string>): Steps<void> {
    for (const page of this.#pagesOf((registry, range) => registry.hostsBy('user', profile, range))) {
      for (const name of page.filter((one) => !changed.has(one))) {
        const host = this.#feed.read((view) => view.registry().host(name));
        if (host && this.#isForeign(profile, host.tenant)) return this.#warn(profile, name, host.tenant);
      }
      yield;
    }
  }

  *#readProfilesWithTenants(): Steps<string[]> {
    if (this.#profilesWithTenants !== undefined) return this.#profilesWithTenants;
    const all = [...this.#newTenants.keys()];
    for (const page of this.#pagesOf((registry, range) => registry.names('profile', range))) {
      all.push(...page.filter((profile) => this.#isForeign(profile, '')));
      yield;
    }
    this.#profilesWithTenants = all;
    return all;
  }

  *#pagesOf(list: (registry: RegistryView, range: RecordPage) => string[]): Generator<string[]> {
    for (let after: string | undefined = ''; after !== undefined;) {
      const page: string[] = this.#feed.read((view) =>
        list(view.registry(), { after, limit: NAMES_PER_STEP }),
      );
      yield page;
      after = page[NAMES_PER_STEP - 1];
    }
  }

  #isForeign(profile: string, tenant: string): boolean {
    const owner = this.#owners.getOrInsertComputed(profile, () =>
      this.#feed.read((view) => view.registry().profile(profile)?.tenant ?? ''),
    );
    return owner !== '' && owner !== tenant;
  }

  #warn(profile: string, reader: string, tenant: string): void {
    const its = tenant === '' ? 'has no tenant' : `has the tenant ${quote(tenant)}`;
    const facts = `${its}, but reads ${this.#describeProfile(profile)}`;
    this.#warnings.add({ text: `${quote(reader)} ${facts}`, name: reader, facts });
  }

  #describeProfile(profile: string): string {
    return `the profile ${quote(profile)} of the tenant ${quote(this.#owners.get(profile) ?? '')}`;
  }
}

/** The profiles in whose data a grant allows a path. `ANY` stands for all. */
function profilesNamedBy(grant: Grant): string[] {
  return allowedPaths(grant).flatMap((path) => {
    const [top = ANY, name = ANY] = segmentsOf(path);
    return top === ANY || `/${top}` === PROFILES ? name : [];
  });
}
