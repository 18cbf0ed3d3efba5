import { BoundedCache } from '../../core/bounded-cache.ts';
import type { Clock } from '../../core/wait/deadlines.ts';

const MAX_TRACKED_HOSTS = 10_000;

/** A rate limit per host, like a token bucket: `burst` attempts at once, and then one per interval. */
export class RateLimiter {
  readonly #clock: Clock;
  readonly #burst: number;
  readonly #intervalMs: number;
  /** For each host, the time at which its token bucket is full again. */
  readonly #refilledAt = new BoundedCache<number>({ maxWeight: MAX_TRACKED_HOSTS });

  constructor(clock: Clock, { burst, intervalMs }: { readonly burst: number; readonly intervalMs: number }) {
    this.#clock = clock;
    this.#burst = burst;
    this.#intervalMs = intervalMs;
  }

  /** Returns whether the host may make an attempt now. Only an allowed attempt is counted. */
  allows(host: string): boolean {
    const now = this.#clock.now();
    const refilledAt = Math.max(this.#refilledAt.get(host) ?? now, now) + this.#intervalMs;
    if (refilledAt - now > this.#burst * this.#intervalMs) return false;
    this.#refilledAt.set(host, refilledAt);
    return true;
  }
}
