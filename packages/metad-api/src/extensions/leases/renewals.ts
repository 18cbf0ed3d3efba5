import { writeOf } from '@metad/kv-store';
import type { LeaseId, StoredLease } from '@metad/kv-store/internal';
import type { Problem } from '../../core/http/problem.ts';
import type { ManageParts } from '../../core/manage/base/common.ts';
import { leaseLost } from '../../core/manage/write/conflicts.ts';
import { problemOf } from '../../core/manage/write/write-problems.ts';

/** A log entry costs as much as dozens of renewals, and a holder renews long before its lease ends. */
const GATHER_MS = 20;
/** A batch of only patient renewals stays open for this long, unless no renewal arrives for `GATHER_MS`. */
const MAX_GATHER_MS = 100;
const LONG_LEASE_MS = 10_000;
const MAX_KNOWN_LEASES = 100_000;
/** Keeps an entry short enough for the consensus thread. */
const MAX_BATCH = 250;

/** Resolves to the lease if it lasts for its whole duration from the time of the call. */
export type Renew = (id: LeaseId) => Promise<StoredLease | Problem>;

/**
 * The long leases that have over half of their duration left. Renewals of other leases must not wait long, because their
 * holder may be falling behind with too few connections. Reading each lease in advance instead would need a transaction.
 */
class PatientLeases {
  /** By token. */
  readonly #halfOverAt = new Map<number, number>();

  noteRenewal({ token, ttlMs }: StoredLease, now: number): void {
    if (this.#halfOverAt.size >= MAX_KNOWN_LEASES) this.#halfOverAt.clear();
    if (ttlMs >= LONG_LEASE_MS) this.#halfOverAt.set(token, now + ttlMs / 2);
  }

  has({ token }: LeaseId, now: number): boolean {
    return now < (this.#halfOverAt.get(token) ?? 0);
  }
}

/** Returns a function that renews leases in batches. A batch does not wait for earlier ones, so none pile up in an outage. */
export function batchRenewals({ replica, feed, clock }: ManageParts): Renew {
  const patient = new PatientLeases();
  const replicate = async (leases: readonly LeaseId[]) => {
    const outcome = await replica.propose(writeOf([{ type: 'renewLeases', leases }]));
    if (outcome.type !== 'applied') return leases.map(() => problemOf(outcome, { operations: [] }, false));
    // A lease that has ended never returns. So a lease that is held now was also held when the entry was applied.
    return feed.read((view) => {
      const leaseClock = view.leases().clock;
      return leases.map((id) => {
        const lease = view.leases().held(id, leaseClock);
        if (lease === undefined) return leaseLost(id.name);
        patient.noteRenewal(lease, clock.now());
        return lease;
      });
    });
  };
  let leases: LeaseId[] = [];
  let results = Promise.withResolvers<(StoredLease | Problem)[]>();
  let timer: NodeJS.Timeout | undefined;
  let mayGrowUntil = 0;
  const close = (): void => {
    clearTimeout(timer);
    results.resolve(replicate(leases));
    [leases, results] = [[], Promise.withResolvers()];
  };
  return async (id) => {
    const [at, { promise }, now] = [leases.push(id) - 1, results, clock.now()];
    if (at === 0) [timer, mayGrowUntil] = [setTimeout(close, GATHER_MS), now + MAX_GATHER_MS - GATHER_MS];
    if (!patient.has(id, now)) mayGrowUntil = 0;
    if (leases.length === MAX_BATCH) close();
    else if (now < mayGrowUntil) timer?.refresh();
    return (await promise)[at] as StoredLease | Problem;
  };
}
