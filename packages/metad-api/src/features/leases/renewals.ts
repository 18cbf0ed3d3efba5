import { setTimeout as sleep } from 'node:timers/promises';
import { writeOf } from '@metad/kv-store';
import type { LeaseId } from '@metad/kv-store/internal';
import type { Problem } from '../../core/http/problem.ts';
import type { ManageParts } from '../../core/manage/base/common.ts';
import { leaseLost } from '../../core/manage/write/conflicts.ts';
import { problemOf } from '../../core/manage/write/write-problems.ts';

/** A log entry costs as much as dozens of renewals, and a holder renews long before its lease ends. */
const GATHER_MS = 20;
/** Keeps an entry short enough for the consensus thread. */
const MAX_BATCH = 250;

/** Resolves to null if the lease lasts for its whole duration from the time of the call. */
export type Renew = (id: LeaseId) => Promise<Problem | null>;

/** Returns a function that renews leases in batches. A batch does not wait for earlier ones, so none pile up in an outage. */
export function batchRenewals({ replica, feed }: ManageParts): Renew {
  let open: { readonly leases: LeaseId[]; readonly problems: Promise<(Problem | null)[]> } | null = null;
  const replicate = async (leases: readonly LeaseId[]) => {
    await sleep(GATHER_MS);
    if (open?.leases === leases) open = null;
    const outcome = await replica.propose(writeOf([{ type: 'renewLeases', leases }]));
    if (outcome.type !== 'applied') return leases.map(() => problemOf(outcome, { operations: [] }, false));
    // A lease that has ended never returns. So a lease that is held now was also held when the entry was applied.
    return feed.read((view) => {
      const { clock } = view.leases();
      return leases.map((id) => (view.leases().held(id, clock) ? null : leaseLost(id.name)));
    });
  };
  return async (id) => {
    if (open === null || open.leases.length >= MAX_BATCH) {
      const leases: LeaseId[] = [];
      open = { leases, problems: replicate(leases) };
    }
    const at = open.leases.push(id) - 1;
    return (await open.problems)[at] as Problem | null;
  };
}
