import { claimedVersion } from '../../client/claim.ts';
import type { SilentNode } from '../../client/delivery.ts';
import type { HostStanding, StateFilter } from '../../client/delivery-states.ts';
import { nextTurn, StepMeter, type Steps, stepwise } from '../../steps.ts';
import type { Clock } from '../../wait/deadlines.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import type { DeliveryTracker } from '../peer-queries/delivery-tracker.ts';
import type { ClusterGuests } from '../peer-queries/guest-counter.ts';
import { MAX_CLIENTS_PER_QUERY } from '../peer-queries/peer-query.ts';
import { RECENT_MS } from '../request-log/refusal.ts';

type Failure = NonNullable<HostStanding['failure']>;

/** The status of a host. Unlike in `HostStanding`, its time is a number: most hosts of a scan never need the text. */
export interface HostStatus extends Omit<HostStanding, 'asked'> {
  /** When the host was last served or refused, by the node's `Clock`. `-Infinity` if no member knows of a request. */
  readonly askedAt: number;
}

/**
 * What all members knew of the guests at one moment. It gives each host its *state*, for `/v1/states` and the host
 * list:
 * - `refused`: one of its addresses was refused after it was last served.
 * - `served`: otherwise, if it has asked within `RECENT_MS`.
 * - `silent`: it has not asked within `RECENT_MS`.
 *
 * In any state, a host can also have a *failure*: its guest claims that it could not apply a version. No index has the
 * states, because each request would pay for keeping it.
 */
export class GuestStates {
  /** ISO 8601: when the members were asked. */
  readonly queriedAt = new Date().toISOString();
  /** The members that have not answered. */
  unresponsive: readonly SilentNode[] = [];
  #guests: ClusterGuests['guests'] = new Map();
  readonly #refused: string[] = [];
  readonly #failures = new Map<string, Failure>();
  readonly #now: number;
  /** Add this to a time of the `Clock` to get milliseconds since 1970. */
  readonly #offset: number;

  private constructor(clock: Clock) {
    this.#now = clock.now();
    this.#offset = Date.now() - this.#now;
  }

  /** Asks all members for their guests, and then for the requests of the guests that may have failed. */
  static async query(deliveryTracker: DeliveryTracker, clock: Clock): Promise<GuestStates> {
    const states = new GuestStates(clock);
    const { guests, unresponsive } = await deliveryTracker.queryGuests();
    states.#guests = guests;
    const possiblyFailed = await stepwise(states.#findRefusedAndFailed());
    const clusterRequests = deliveryTracker.clusterRequests();
    for (let at = 0; at < possiblyFailed.length; at += MAX_CLIENTS_PER_QUERY) {
      const seen = await clusterRequests.ofClients(possiblyFailed.slice(at, at + MAX_CLIENTS_PER_QUERY));
      await nextTurn();
      for (const [client, { requests }] of seen) {
        const failure = findFailure(requests);
        if (failure !== null) states.#failures.set(client, failure);
      }
    }
    states.unresponsive = [
      ...new Map(
        [...unresponsive, ...clusterRequests.unresponsiveNodes()].map((one) => [one.node, one]),
      ).values(),
    ];
    return states;
  }

  /** Notes the refused addresses. Returns the addresses for which some member has the claim of a failure. */
  *#findRefusedAndFailed(): Steps<string[]> {
    const [meter, possiblyFailed] = [new StepMeter(), [] as string[]];
    for (const [client, { servedAt, refusedAt, mayHaveFailed }] of this.#guests) {
      if (refusedAt > servedAt) this.#refused.push(client);
      if (mayHaveFailed) possiblyFailed.push(client);
      if (meter.shouldYieldAfter(0.1)) yield;
    }
    return possiblyFailed;
  }

  /**
   * Narrows the search for the hosts in a state: returns a list of addresses that has at least one address of each such
   * host. Null if there is no such list, as for `silent`, or if it exceeds `limit`.
   */
  addressesOf(state: StateFilter | undefined, limit: number): readonly string[] | null {
    if (state === 'refused') return this.#refused.length > limit ? null : this.#refused;
    if (state === 'failed') return this.#failures.size > limit ? null : [...this.#failures.keys()];
    return state === 'served' && this.#guests.size <= limit ? [...this.#guests.keys()] : null;
  }

  /** The addresses that were served, and are now refused. */
  *lockedOutAddresses(): Iterable<string> {
    for (const address of this.#refused) if (this.#guests.get(address)?.servedAt !== -Infinity) yield address;
  }

  /**
   * Returns the status of the host with these addresses. A host that was refused and never served is `refused` here,
   * because it is not silent. The counts of `GuestCounter`, for `metadctl check health`, leave such a host out.
   */
  statusOf(addresses: readonly string[]): HostStatus {
    let [cause, failure, askedAt]: [HostStatus['cause'], Failure | null, number] = [null, null, -Infinity];
    for (const address of addresses) {
      const guest = this.#guests.get(address);
      if (guest === undefined) continue;
      if (guest.refusedAt > guest.servedAt) cause ??= guest.cause;
      failure ??= this.#failures.get(address) ?? null;
      askedAt = Math.max(askedAt, guest.servedAt, guest.refusedAt);
    }
    const state = cause !== null ? 'refused' : this.#now - askedAt < RECENT_MS ? 'served' : 'silent';
    return { state, cause, failure, askedAt };
  }

  /** Converts a status to the form that the API returns. */
  formatStatus({ askedAt, ...rest }: HostStatus): HostStanding {
    const asked = askedAt === -Infinity ? null : new Date(Math.max(0, askedAt + this.#offset)).toISOString();
    return { ...rest, asked };
  }
}

/**
 * Finds a failure that still counts among the claims of one address. A failure ends with a later claim for its path, at
 * any node. It also ends when the guest has gone on with claims for other paths only, as after the removal of a
 * template.
 */
function findFailure(requests: readonly SeenRequest[]): Failure | null {
  const claimed = requests
    .flatMap(({ path, time, open, claims }) => (claims === null ? [] : { path, time, open, claims }))
    .sort(
      (a, b) =>
        b.claims.time - a.claims.time || claimedVersion(b.claims.latest) - claimedVersion(a.claims.latest),
    );
  const newest = claimed[0]?.claims.time ?? 0;
  for (const [path, [last]] of Map.groupBy(claimed, (one) => one.path)) {
    if (last === undefined || !('failed' in last.claims.latest)) continue;
    const { failed: version, step } = last.claims.latest;
    if (last.open > 0 || newest - last.time < RECENT_MS) return { version, step, path };
  }
  return null;
}
