import type { UnresponsiveNode } from '../../../client/vm/delivery.ts';
import type { RefusalCause } from '../../../client/vm/delivery-guests.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import {
  ANSWER_TOO_LONG,
  MALFORMED_ANSWER,
  type Members,
  memberIds,
  type PagedQuery,
  type PageResult,
  queryPages,
} from '../../peer-queries/paging.ts';
import { type GuestRow, readGuestPage } from './guest-page.ts';

/** These bound what an invited learner can make this node do and hold. */
const MAX_PAGES = 250;
const MAX_GUESTS = 500_000;

/** What has gone wrong for one address, according to all members. */
interface GuestProblems {
  refusedAt: number;
  cause: RefusalCause | null;
  /** When it last requested boot files that it does not have, and a value that its rules forbid. */
  emptyBootAt: number;
  forbiddenAt: number;
  /**
   * Whether the last thing that the guest told some member about a path is that it failed to apply the response. It may
   * have told another member of a success since.
   */
  mayHaveFailed: boolean;
}

/** The guests of all members, by address. Times are those of this node's clock; `-Infinity` means never. */
export class Guests {
  /** When each guest was last served. Every guest has an entry. */
  readonly servedAt = new Map<string, number>();
  /** Only guests with a problem have an entry. */
  readonly problems = new Map<string, GuestProblems>();
}

export interface ClusterGuests {
  /** The members that have not responded. */
  readonly unresponsive: readonly UnresponsiveNode[];
  readonly guests: Guests;
}

/**
 * The ages in a response count from some moment between these two times. They are integers, because V8 would allocate
 * an object for each guest's fractional time.
 */
interface Interval {
  readonly askedAt: number;
  readonly answeredAt: number;
}

/**
 * Queries all members for when they last served and refused each address. The members are compared address by address: a guest
 * that one node refuses may be served by the next, and the node that refuses it may never have served it.
 */
export async function queryGuests(members: Members, clock: Clock): Promise<ClusterGuests> {
  const guests = new Guests();
  const ids = memberIds(members);
  const paged: PagedQuery = {
    maxPages: MAX_PAGES,
    now: () => clock.now(),
    queryAt: (guestsFrom) => ({ kind: 'guests', guestsFrom }),
    takePage: (text, askedAt) =>
      takePage(text, guests, { askedAt: Math.floor(askedAt), answeredAt: Math.ceil(clock.now()) }),
  };
  const failures = await Promise.all(ids.map((node) => queryPages(members, node, paged)));
  const unresponsive = ids.flatMap((node, at) => {
    const reason = failures[at]?.reason;
    return reason ? { node, reason } : [];
  });
  return { guests, unresponsive };
}

/** Checks one page of a member, and merges it into `guests`. */
function takePage(text: string, guests: Guests, interval: Interval): PageResult {
  const page = readGuestPage(text);
  if (page === null) return MALFORMED_ANSWER;
  if (guests.servedAt.size >= MAX_GUESTS) return ANSWER_TOO_LONG;
  for (const guest of page.guests) merge(guests, guest, interval);
  return { next: page.next };
}

/**
 * Merges one member's row into all that is known of the guest. If the order of two events on different members is
 * uncertain, the guest is treated as served after its refusal: it may go on to the next node within a millisecond.
 */
function merge(
  guests: Guests,
  { client, servedAge, refusal, probe, hasFailed }: GuestRow,
  at: Interval,
): void {
  // An age counts from some time in the interval, and is rounded to 1 ms. So take the earliest possible time for the
  // refusal, and the latest for serving.
  const refusedAt = refusal === null ? Infinity : at.askedAt - refusal.age - 1;
  // On one node the order is certain: a listed refusal came after the guest was last served there.
  const servedAt = servedAge === null ? -Infinity : Math.min(at.answeredAt - servedAge + 1, refusedAt - 1);
  guests.servedAt.set(client, Math.max(guests.servedAt.get(client) ?? -Infinity, servedAt));
  if (refusal === null && probe === null && !hasFailed) return;
  const problems = guests.problems.getOrInsertComputed(client, () => ({
    refusedAt: -Infinity,
    cause: null,
    emptyBootAt: -Infinity,
    forbiddenAt: -Infinity,
    mayHaveFailed: false,
  }));
  if (hasFailed) problems.mayHaveFailed = true;
  if (probe !== null) {
    const field = probe.cause === 'noBootFiles' ? 'emptyBootAt' : 'forbiddenAt';
    problems[field] = Math.max(problems[field], at.askedAt - probe.age - 1);
  }
  if (refusal === null || refusedAt < problems.refusedAt) return;
  problems.refusedAt = refusedAt;
  problems.cause = refusal.cause;
}
