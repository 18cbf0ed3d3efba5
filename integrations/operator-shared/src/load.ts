import type { ClusterStatus } from '@metad/metad-api/client';

// The rule of docs/operations/sizing.md for adding a learner.

const BUSY_CPU_PERCENT = 50;
/** With fewer reads per second and fewer waiting clients, the CPU time goes to work that a learner cannot take over. */
const MIN_GUESTS = 100;

type Reporter = { readonly status: ClusterStatus | null };

/** Whether a learner would relieve this member. */
export function isBusy({ status }: Reporter): boolean {
  if (!status?.load) return false;
  const { cpu_percent, reads_per_second, waiters, max_waiters } = status.load;
  const servesGuests = Math.max(reads_per_second, waiters) >= MIN_GUESTS;
  return waiters > max_waiters / 2 || (servesGuests && cpu_percent > BUSY_CPU_PERCENT);
}

/** Formats a member's CPU use, reads per second and waiting clients. Release 0.11.0 reports none of them. */
export function formatLoad({ status }: Reporter): [string, string, string] | null {
  const load = status?.load;
  return load ? [`${load.cpu_percent}%`, String(load.reads_per_second), String(load.waiters)] : null;
}
