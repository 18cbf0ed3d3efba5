import { claimedVersion } from '../../client/claim.ts';
import type { SilentNode } from '../../client/delivery.ts';
import type { HostStanding, StateFilter } from '../../client/delivery-states.ts';
import { nextTurn, StepMeter, type Steps, stepwise } from '../../steps.ts';
import type { Clock } from '../../wait/deadlines.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import type { Guests } from '../peer-queries/guest-counter.ts';
import type { Observations } from '../peer-queries/observations.ts';
import { MAX_SURVEYED_CLIENTS } from '../peer-queries/peer-query.ts';
import { RECENT_MS } from '../request-log/refusal.ts';

type Failure = NonNullable<HostStanding['failure']>;

/** A standing whose time is not yet a text, which most hosts of a scan never need. */
export interface Verdict extends Omit<HostStanding, 'asked'> {
  /** By the node's `Clock`. */
  readonly askedAt: number;
}

/** What all members knew of the guests at one moment. */
export class GuestStates {
  /** ISO 8601. */
  readonly surveyed = new Date().toISOString();
  silent: readonly SilentNode[] = [];
  #guests: Guests['guests'] = new Map();
  readonly #refused: string[] = [];
  readonly #failures = new Map<string, Failure>();
  readonly #now: number;
  /** Makes a time of the `Clock` one since 1970. */
  readonly #offset: number;

  private constructor(clock: Clock) {
    this.#now = clock.now();
    this.#offset = Date.now() - this.#now;
  }

  static async survey(observations: Observations, clock: Clock): Promise<GuestStates> {
    const states = new GuestStates(clock);
    const { guests, silent } = await observations.surveyGuests();
    states.#guests = guests;
    const suspects = await stepwise(states.#sift());
    const gathering = observations.gathering();
    for (let at = 0; at < suspects.length; at += MAX_SURVEYED_CLIENTS) {
      const seen = await gathering.ofClients(suspects.slice(at, at + MAX_SURVEYED_CLIENTS));
      await nextTurn();
      for (const [client, { requests }] of seen) {
        const failure = findFailure(requests);
        if (failure !== null) states.#failures.set(client, failure);
      }
    }
    states.silent = [
      ...new Map([...silent, ...gathering.unresponsiveNodes()].map((one) => [one.node, one])).values(),
    ];
    return states;
  }

  /** Notes the refused addresses, and returns those whose claims need a closer look. */
  *#sift(): Steps<string[]> {
    const [meter, suspects] = [new StepMeter(), [] as string[]];
    for (const [client, { servedAt, refusedAt, mayHaveFailed }] of this.#guests) {
      if (refusedAt > servedAt) this.#refused.push(client);
      if (mayHaveFailed) suspects.push(client);
      if (meter.isFullWith(0.1, 0)) yield;
    }
    return suspects;
  }

  /** Every host in this state has one of these addresses. Null if they are not known, or more than `limit`. */
  addressesOf(state: StateFilter | undefined, limit: number): readonly string[] | null {
    if (state === 'refused') return this.#refused.length > limit ? null : this.#refused;
    if (state === 'failed') return this.#failures.size > limit ? null : [...this.#failures.keys()];
    return state === 'served' && this.#guests.size <= limit ? [...this.#guests.keys()] : null;
  }

  /** The addresses that were served, and are now refused. */
  *lost(): Iterable<string> {
    for (const address of this.#refused) if (this.#guests.get(address)?.servedAt !== -Infinity) yield address;
  }

  /** Unlike the count for `check health`, this calls a host refused that was never served: it is not silent. */
  judge(addresses: readonly string[]): Verdict {
    let [cause, failure, askedAt]: [Verdict['cause'], Failure | null, number] = [null, null, -Infinity];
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

  standingOf({ askedAt, ...rest }: Verdict): HostStanding {
    const asked = askedAt === -Infinity ? null : new Date(Math.max(0, askedAt + this.#offset)).toISOString();
    return { ...rest, asked };
  }
}

/**
 * A failure stands until a later claim for its path, at any node. It also ends when the guest has gone on with claims for other paths
 * only, as after the removal of a template.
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
