import type { Clock } from '../wait/deadlines.ts';
import type { Freshness } from './freshness.ts';
import { spacedBarriers } from './spaced-barriers.ts';
import { BARRIER_PATIENCE_MS, type Staleness } from './staleness.ts';

const CHECK_INTERVAL_MS = 100;
const FAILED = Promise.resolve(false);

/**
 * A barrier costs the cluster as much as serving several boot files. So the pause between two barriers grows from 10 to
 * 50 ms once a node gets more than 200 requests per second that need a barrier. A single boot stays quick, and a boot
 * storm stays cheap.
 */
function spacingAfter(callers: number): number {
  return Math.min(Math.max(5 * callers, 10), 50);
}

interface BarrierParts {
  readonly freshness: Freshness;
  readonly staleness: Staleness;
  readonly clock: Clock;
  readonly barrierSpacingMs?: number | undefined;
}

/**
 * Runs the read barriers that clients have not explicitly requested, such as those for boot files. Any guest can
 * trigger these barriers, so they are shared and rate-limited. Guests must also be served during an outage, so the wait
 * for a barrier is short.
 */
export class SharedBarriers {
  readonly #parts: BarrierParts;
  readonly #join: () => Promise<boolean>;

  constructor(parts: BarrierParts) {
    this.#parts = parts;
    this.#join = spacedBarriers(
      () => this.#begin(),
      (callers) => parts.barrierSpacingMs ?? spacingAfter(callers),
    );
  }

  /**
   * Resolves to true once this node shows everything that was committed before the call. Resolves to false after
   * `BARRIER_PATIENCE_MS`, and at once if this node is stale or its last barrier has failed.
   */
  pass(): Promise<boolean> {
    return this.isFailing ? FAILED : this.#join();
  }

  get isFailing(): boolean {
    const { staleness } = this.#parts;
    return staleness.isStale || staleness.hasLastBarrierFailed;
  }

  async #begin(): Promise<boolean> {
    const { freshness, staleness, clock } = this.#parts;
    const begunAt = staleness.now();
    const { promise, resolve, reject } = Promise.withResolvers<boolean>();
    // Without a quorum, all nodes become stale at the same time. Failing as soon as this node is stale means that a
    // proxy that tries the nodes in turn does not wait again at each node.
    const stopTimer = clock.every(CHECK_INTERVAL_MS, () => {
      // After a pause of this thread, timers run before messages. The barrier may have passed in the meantime.
      if (staleness.isStale || staleness.now() - begunAt >= BARRIER_PATIENCE_MS) setImmediate(resolve, false);
    });
    freshness.passBarrier().then((problem) => resolve(problem === null), reject);
    const hasPassed = await promise.finally(stopTimer);
    if (!hasPassed) staleness.noteFailure(begunAt);
    return hasPassed;
  }
}
