import { networkNameOf } from '@metad/kv-store/internal';
import type { GuestCounts, NetworkGuests, RefusalCause } from '../../client/delivery-guests.ts';
import { NETWORK_NAME } from '../../http/client-name.ts';
import { StepMeter, type Steps, stepwise } from '../../steps.ts';
import type { Clock } from '../../wait/deadlines.ts';
import { RECENT_MS } from '../request-log/refusal.ts';
import { type GuestRow, readGuestPage } from './guest-page.ts';
import {
  ANSWER_TOO_LONG,
  MALFORMED_ANSWER,
  type Members,
  memberIds,
  type PagedQuery,
  type PageResult,
  type QueryFailure,
  queryPages,
} from './paging.ts';
import { readRequestPage } from './request-page.ts';

/**
 * A network counts as locked out if at least `LOCKOUT_MIN_GUESTS` of its guests are refused, and these are either
 * `LOCKOUT_SHARE` of all its guests, or `LOCKOUT_CERTAIN_GUESTS`.
 */
const LOCKOUT_MIN_GUESTS = 3;
const LOCKOUT_SHARE = 0.1;
const LOCKOUT_CERTAIN_GUESTS = 100;

/** These bound what an invited learner (an untrusted read replica) can make this node do and hold. */
const MAX_PAGES = 250;
const MAX_GUESTS = 500_000;
const MAX_COUNTED_NETWORKS = 20_000;
const MAX_LISTED_NETWORKS = 1000;

const RELEASE_TOO_OLD: QueryFailure = { reason: 'its release does not count guests' };

/** What all members know of one address. Times are those of this node's clock; `-Infinity` means never. */
export interface GuestTimes {
  servedAt: number;
  refusedAt: number;
  cause: RefusalCause | null;
  /**
   * Whether the last thing that the guest told some member about a path is that it failed to apply the answer. It may
   * have told another member of a success since.
   */
  mayHaveFailed: boolean;
}

/** The guests of all members, by address. */
export interface ClusterGuests {
  /** The members that have not answered. */
  readonly unresponsive: GuestCounts['silent'];
  readonly guests: ReadonlyMap<string, Readonly<GuestTimes>>;
}

/** The ages in an answer count from some moment between these two times. */
interface Interval {
  readonly askedAt: number;
  readonly answeredAt: number;
}

/**
 * Counts the served and the refused guests of the cluster. The members are compared address by address: a guest that one node
 * refuses may be served by the next, and the node that refuses it may never have served it.
 */
export class GuestCounter {
  readonly #members: Members;
  readonly #clock: Clock;
  #running: Promise<ClusterGuests> | null = null;

  constructor(members: Members, clock: Clock) {
    this.#members = members;
    this.#clock = clock;
  }

  async count(): Promise<GuestCounts> {
    const { guests, unresponsive } = await this.query();
    const networks = await stepwise(countByNetwork(guests, this.#clock.now()));
    return {
      networks: networks.slice(0, MAX_LISTED_NETWORKS),
      truncated: networks.length > MAX_LISTED_NETWORKS,
      silent: unresponsive,
    };
  }

  /** Asks all members for their guests. Calls that overlap share one round of peer queries. */
  query(): Promise<ClusterGuests> {
    this.#running ??= this.#queryAll().finally(() => {
      this.#running = null;
    });
    return this.#running;
  }

  async #queryAll(): Promise<ClusterGuests> {
    const guests = new Map<string, GuestTimes>();
    const ids = memberIds(this.#members);
    const paged: PagedQuery = {
      maxPages: MAX_PAGES,
      now: () => this.#clock.now(),
      queryAt: (guestsFrom) => ({ kind: 'guests', guestsFrom }),
      takePage: (text, askedAt) => takePage(text, guests, { askedAt, answeredAt: this.#clock.now() }),
    };
    const failures = await Promise.all(ids.map((node) => queryPages(this.#members, node, paged)));
    const unresponsive = ids.flatMap((node, at) => {
      const reason = failures[at]?.reason;
      return reason ? { node, reason } : [];
    });
    return { guests, unresponsive };
  }
}

/** Checks one page of a member, and merges it into `guests`. */
function takePage(text: string, guests: Map<string, GuestTimes>, interval: Interval): PageResult {
  const page = readGuestPage(text);
  // Release 0.4.0 answers with an empty page of requests: see `fieldsForOlderReleases` in peer-query.ts.
  if (page === null) return readRequestPage(text) ? RELEASE_TOO_OLD : MALFORMED_ANSWER;
  if (guests.size >= MAX_GUESTS) return ANSWER_TOO_LONG;
  for (const guest of page.guests) merge(guests, guest, interval);
  return { next: page.next };
}

/**
 * Merges one member's row into all that is known of the guest. If the order of two events on different members is
 * uncertain, the guest counts as served after its refusal: it may go on to the next node within a millisecond.
 */
function merge(
  guests: Map<string, GuestTimes>,
  [client, servedAge, refusal, hasFailed]: GuestRow,
  at: Interval,
): void {
  const guest = guests.get(client) ?? {
    servedAt: -Infinity,
    refusedAt: -Infinity,
    cause: null,
    mayHaveFailed: false,
  };
  guests.set(client, guest);
  if (hasFailed) guest.mayHaveFailed = true;
  // An age counts from some time in the interval, and is rounded to 1 ms. So take the earliest possible time for the
  // refusal, and the latest for serving.
  const refusedAt = refusal === null ? Infinity : at.askedAt - refusal[1] - 1;
  // On one node the order is certain: a listed refusal came after the guest was last served there.
  if (servedAge !== null)
    guest.servedAt = Math.max(guest.servedAt, Math.min(at.answeredAt - servedAge + 1, refusedAt - 1));
  if (refusal === null || refusedAt < guest.refusedAt) return;
  guest.refusedAt = refusedAt;
  guest.cause = refusal[0];
}

/** Counts the guests of each network. A guest counts as refused only if it was served before. */
function* countByNetwork(guests: ReadonlyMap<string, GuestTimes>, now: number): Steps<NetworkGuests[]> {
  const meter = new StepMeter();
  const tallies = new Map<string, Map<RefusalCause | 'served', number>>();
  for (const [client, { servedAt, refusedAt, cause }] of guests) {
    if (meter.shouldYieldAfter(0.25)) yield;
    const isRefused = refusedAt > servedAt && servedAt > -Infinity;
    const state = isRefused ? cause : now - servedAt < RECENT_MS ? 'served' : null;
    if (state === null) continue;
    const network = networkNameOf(client);
    if (!tallies.has(network) && tallies.size < MAX_COUNTED_NETWORKS && NETWORK_NAME.test(network))
      tallies.set(network, new Map());
    const tally = tallies.get(network);
    tally?.set(state, (tally.get(state) ?? 0) + 1);
  }
  const networks: NetworkGuests[] = [];
  for (const [network, tally] of tallies) {
    if (meter.shouldYieldAfter(1)) yield;
    networks.push(describe(network, tally));
  }
  return networks.sort(
    (a, b) =>
      Number(b.lockedOut) - Number(a.lockedOut) ||
      b.refused - a.refused ||
      b.served - a.served ||
      (a.network < b.network ? -1 : 1),
  );
}

function describe(network: string, tally: ReadonlyMap<RefusalCause | 'served', number>): NetworkGuests {
  const causes = [...tally]
    .flatMap(([cause, count]) => (cause === 'served' ? [] : { cause, count }))
    .sort((a, b) => b.count - a.count || (a.cause < b.cause ? -1 : 1));
  const served = tally.get('served') ?? 0;
  const refused = causes.reduce((sum, { count }) => sum + count, 0);
  const lockedOut =
    refused >= LOCKOUT_MIN_GUESTS &&
    refused >= Math.min(LOCKOUT_CERTAIN_GUESTS, LOCKOUT_SHARE * (served + refused));
  return { network, served, refused, causes, lockedOut };
}
