import type { Version } from '@metad/kv-store';
import { BoundedCache } from '../bounded-cache.ts';

/** A range of versions, both ends included, in which a client had this entitlement. */
interface Period<Entitlement> {
  readonly entitlement: Entitlement;
  readonly from: Version;
  readonly until: Version;
}

const MAX_PERIODS_PER_CLIENT = 8;

/**
 * The recent entitlements (rules, mapping and boot files) of each client that are no longer valid. This history avoids
 * waking a client that reconnects with an old version if a rule change does not affect what the client sees.
 */
export class EntitlementHistory<Entitlement> {
  readonly #byClient: BoundedCache<readonly Period<Entitlement>[]>;

  constructor(options: { readonly maxCachedClients: number }) {
    this.#byClient = new BoundedCache({ maxWeight: options.maxCachedClients });
  }

  /** Periods of one client must be added in the order of their versions. */
  add(client: string, period: Period<Entitlement>): void {
    const earlier = this.#byClient.get(client) ?? [];
    const periods = [...earlier, period].slice(-MAX_PERIODS_PER_CLIENT);
    this.#byClient.set(client, periods, periods.length);
  }

  /** Forgets the clients whose periods all ended at versions that are no longer needed. */
  prune(isNeeded: (version: Version) => boolean): void {
    this.#byClient.deleteWhere((periods) => !periods.some(({ until }) => isNeeded(until)));
  }

  *entitlements(): Generator<Entitlement> {
    for (const periods of this.#byClient.values()) for (const { entitlement } of periods) yield entitlement;
  }

  at(client: string, version: Version): Entitlement | null {
    const periods = this.#byClient.get(client) ?? [];
    return periods.find(({ from, until }) => from <= version && version <= until)?.entitlement ?? null;
  }

  clear(): void {
    this.#byClient.clear();
  }
}
