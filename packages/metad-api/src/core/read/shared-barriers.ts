import type { Clock } from '../wait/deadlines.ts';
import type { Freshness } from './freshness.ts';
import { spacedBarriers } from './spaced-barriers.ts';
import { BARRIER_PATIENCE_MS, type Staleness } from './staleness.ts';

const CHECK_INTERVAL_MS = 100;
const FAILED = Promise.resolve(false);

/**
 * A barrier costs the cluster as much as several boot files. So the pause between two grows from 10 to 50 ms once a node
 * gets more than 200 of these requests a second. A single boot stays quick, and a storm stays cheap.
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
 * The read barriers of requests that have not asked for one, such as those of a boot. Any guest can cause them, so they
 * are shared and spaced. Guests must be served in an outage too, so nobody waits long for them.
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
    const begunAt = clock.now();
    const { promise, resolve, reject } = Promise.withResolvers<boolean>();
    // Without a quorum, all nodes become stale together. So a proxy that asks them in turn does not wait anew at each.
    const stopTimer = clock.every(CHECK_INTERVAL_MS, () => {
      // After a pause of this thread, timers run before messages. The barrier may have passed meanwhile.
      if (staleness.isStale || clock.now() - begunAt >= BARRIER_PATIENCE_MS) setImmediate(resolve, false);
    });
    freshness.passBarrier().then((problem) => resolve(problem === null), reject);
    const hasPassed = await promise.finally(stopTimer);
    if (!hasPassed) staleness.noteFailure(begunAt);
    return hasPassed;
  }
}
