import { setTimeout as sleep } from 'node:timers/promises';

/**
 * Minimum time between two read barriers. A barrier costs the cluster as much as signing an identity token. So under
 * load many requests share a barrier, and wait this long at most.
 */
const SPACING_MS = 10;

/**
 * Wraps `passBarrier`, so that calls share read barriers. The barriers begin at least `spacingMs` apart. Each caller
 * gets the outcome of a barrier that began after its call.
 */
export function spacedBarriers<Outcome>(
  passBarrier: () => Promise<Outcome>,
  spacingMs = SPACING_MS,
): () => Promise<Outcome> {
  let begunAt = Number.NEGATIVE_INFINITY;
  let next: Promise<Outcome> | null = null;
  const begin = (): Promise<Outcome> => {
    next = null;
    begunAt = performance.now();
    return passBarrier();
  };
  return () => {
    if (next !== null) return next;
    const waitMs = begunAt + spacingMs - performance.now();
    if (waitMs <= 0) return begin();
    next = sleep(waitMs).then(begin);
    return next;
  };
}
