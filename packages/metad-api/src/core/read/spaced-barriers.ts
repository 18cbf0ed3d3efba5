import { setTimeout as sleep } from 'node:timers/promises';

/**
 * Minimum time between two read barriers. A barrier costs the cluster as much as signing an identity token. So under
 * load many requests share a barrier, and wait this long at most.
 */
const SPACING_MS = 10;

/**
 * Wraps `passBarrier`, so that calls share read barriers. Each caller gets the outcome of a barrier that began after
 * its call. `spacingAfter` returns the delay before the next barrier, given the number of callers that shared the
 * previous barrier.
 */
export function spacedBarriers<Outcome>(
  passBarrier: () => Promise<Outcome>,
  spacingAfter: (callers: number) => number = () => SPACING_MS,
): () => Promise<Outcome> {
  let dueAt = Number.NEGATIVE_INFINITY;
  let callers = 0;
  let next: Promise<Outcome> | null = null;
  const begin = (): Promise<Outcome> => {
    next = null;
    dueAt = performance.now() + spacingAfter(callers);
    callers = 0;
    return passBarrier();
  };
  return () => {
    callers += 1;
    if (next !== null) return next;
    const waitMs = dueAt - performance.now();
    if (waitMs <= 0) return begin();
    next = sleep(waitMs).then(begin);
    return next;
  };
}
