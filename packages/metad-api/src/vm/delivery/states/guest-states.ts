import type { UnresponsiveNode } from '../../../client/vm/delivery.ts';
import type { HostStanding, StateFilter } from '../../../client/vm/delivery-states.ts';
import { stepwise } from '../../../core/scheduler.ts';
import { StepMeter, type Steps } from '../../../core/steps.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import { RECENT_MS } from '../../request-log/refusal.ts';
import { Guests } from '../peer-queries/cluster-guests.ts';
import type { DeliveryTracker } from '../peer-queries/delivery-tracker.ts';
import { type Failure, queryFailures } from './failures.ts';

export interface StateParts {
  readonly feed: Pick<ChangeFeed, 'read'>;
  readonly deliveryTracker: DeliveryTracker;
  readonly clock: Clock;
}

/** The status of a host. Unlike in `HostStanding`, its time is a number: most hosts of a scan never need the text. */
export interface HostStatus extends Omit<HostStanding, 'asked'> {
  /** When the host was last served or refused, by the node's `Clock`. `-Infinity` if no member knows of a request. */
  readonly askedAt: number;
}

/**
 * What all members knew of the guests at one moment. `statusOf` is the only function that gives a guest its *state*. The
 * host list uses it, and so do the counts behind `/v1/states`, `/v1/guests`, the metrics and `metadctl check health`.
 * - `refused`: one of its addresses was refused after it was last served, or it has only requested missing boot files
 *   and forbidden values.
 * - `served`: otherwise, if it has sent a request within `RECENT_MS`.
 * - `silent`: it has not sent a request within `RECENT_MS`.
 *
 * In any state, a host can also have a *failure*: its guest claims that it could not apply a version. No index has the
 * states, because each request would pay for keeping it.
 */
export class GuestStates {
  /** ISO 8601: when the members were queried. */
  readonly queriedAt = new Date().toISOString();
  /** The members that have not responded. */
  unresponsive: readonly UnresponsiveNode[] = [];
  #guests = new Guests();
  readonly #refused: string[] = [];
  #failures: ReadonlyMap<string, Failure> = new Map();
  readonly #now: number;
  /** Add this to a time of the `Clock` to get milliseconds since 1970. */
  readonly #offset: number;

  private constructor(clock: Clock) {
    this.#now = clock.now();
    this.#offset = Date.now() - this.#now;
  }

  /** Queries all members for their guests, and then for the requests of the guests that may have failed. */
  static async query({ feed, deliveryTracker, clock }: StateParts): Promise<GuestStates> {
    const states = new GuestStates(clock);
    const { guests, unresponsive } = await deliveryTracker.queryGuests();
    states.#guests = guests;
    const possiblyFailed = await stepwise(states.#findRefusedAndFailed());
    const clusterRequests = deliveryTracker.clusterRequests();
    states.#failures = await queryFailures(possiblyFailed, feed, clusterRequests);
    states.unresponsive = [
      ...new Map(
        [...unresponsive, ...clusterRequests.unresponsiveNodes()].map((one) => [one.node, one]),
      ).values(),
    ];
    return states;
  }

  /** Notes the addresses that may be refused. Returns the addresses for which some member has the claim of a failure. */
  *#findRefusedAndFailed(): Steps<string[]> {
    const [meter, possiblyFailed] = [new StepMeter(), [] as string[]];
    for (const [client, { mayHaveFailed }] of this.#guests.problems) {
      if (this.statusOf([client]).state === 'refused') this.#refused.push(client);
      if (mayHaveFailed) possiblyFailed.push(client);
      if (meter.shouldYieldAfter(0.25)) yield;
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
    return state === 'served' && this.#guests.servedAt.size <= limit ? [...this.addresses()] : null;
  }

  /** All addresses that some member has served or refused. */
  addresses(): Iterable<string> {
    return this.#guests.servedAt.keys();
  }

  /** Returns the status of a guest: a host with these addresses, or one address without a host. */
  statusOf(addresses: readonly string[]): HostStatus {
    let [cause, failure]: [HostStatus['cause'], Failure | null] = [null, null];
    let [servedAt, refusedAt, emptyBootAt, forbiddenAt] = [-Infinity, -Infinity, -Infinity, -Infinity];
    for (const address of addresses) {
      const addressServedAt = this.#guests.servedAt.get(address) ?? -Infinity;
      servedAt = Math.max(servedAt, addressServedAt);
      failure ??= this.#failures.get(address) ?? null;
      const problems = this.#guests.problems.get(address);
      if (problems === undefined) continue;
      if (problems.refusedAt > Math.max(addressServedAt, refusedAt)) ({ cause, refusedAt } = problems);
      emptyBootAt = Math.max(emptyBootAt, problems.emptyBootAt);
      forbiddenAt = Math.max(forbiddenAt, problems.forbiddenAt);
    }
    // A request for missing boot files is treated as a refusal, with two exceptions. A guest that was served at any address
    // within `RECENT_MS` before it, or since, has only probed for them. And the cause `noAccess` stays, because boot
    // files would not give the guest access.
    if (emptyBootAt > Math.max(servedAt + RECENT_MS, refusedAt) && cause !== 'noAccess')
      [cause, refusedAt] = ['noBootFiles', emptyBootAt];
    // The first exception also applies to a request for a forbidden value.
    if (cause === null && forbiddenAt > servedAt + RECENT_MS) [cause, refusedAt] = ['noAccess', forbiddenAt];
    const askedAt = Math.max(servedAt, refusedAt);
    const state = cause !== null ? 'refused' : this.#now - askedAt < RECENT_MS ? 'served' : 'silent';
    return { state, cause, failure, askedAt };
  }

  /** Converts a status to the form that the API returns. */
  formatStatus({ askedAt, ...rest }: HostStatus): HostStanding {
    const asked = askedAt === -Infinity ? null : new Date(Math.max(0, askedAt + this.#offset)).toISOString();
    return { ...rest, asked };
  }
}
