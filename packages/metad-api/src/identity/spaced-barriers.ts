import { setTimeout as sleep } from 'node:timers/promises';

/** A read barrier costs the cluster as much as a signature. So under load many tokens share one, and wait this long at most. */
const SPACING_MS = 10;

/** Returns a function like `pass`, whose barriers begin at least `SPACING_MS` apart, and always after the call. */
export function spacedBarriers<Outcome>(pass: () => Promise<Outcome>): () => Promise<Outcome> {
  let begunAt = Number.NEGATIVE_INFINITY;
  let next: Promise<Outcome> | null = null;
  const begin = (): Promise<Outcome> => {
    next = null;
    begunAt = performance.now();
    return pass();
  };
  return () => {
    if (next !== null) return next;
    const waitMs = begunAt + SPACING_MS - performance.now();
    if (waitMs <= 0) return begin();
    next = sleep(waitMs).then(begin);
    return next;
  };
}
