import type { Version } from '@metad/kv-store';
import { BoundedCache } from '../bounded-cache.ts';

/** A range of versions, both ends included, in which a client had this profile. */
interface Period<Profile> {
  readonly profile: Profile;
  readonly from: Version;
  readonly until: Version;
}

const MAX_PERIODS_PER_CLIENT = 8;

/**
 * Recent profiles that are no longer valid. With them, a client that comes back with an old version is not told of a rule
 * change that makes no difference to it.
 */
export class ProfileHistory<Profile> {
  readonly #byHost: BoundedCache<readonly Period<Profile>[]>;

  constructor(options: { readonly maxCachedClients: number }) {
    this.#byHost = new BoundedCache({ maxWeight: options.maxCachedClients });
  }

  /** Periods of one client must be added in the order of their versions. */
  add(host: string, period: Period<Profile>): void {
    const earlier = this.#byHost.get(host) ?? [];
    this.#byHost.set(host, [...earlier, period].slice(-MAX_PERIODS_PER_CLIENT));
  }

  at(host: string, version: Version): Profile | null {
    const periods = this.#byHost.get(host) ?? [];
    return periods.find(({ from, until }) => from <= version && version <= until)?.profile ?? null;
  }

  clear(): void {
    this.#byHost.clear();
  }
}
