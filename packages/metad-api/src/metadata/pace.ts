import { BoundedCache } from '../bounded-cache.ts';
import type { Clock } from '../wait/deadlines.ts';

const MAX_PACED_HOSTS = 10_000;

/** Lets each host do something `burst` times at once, and then once per interval. */
export class Pace {
  readonly #clock: Clock;
  readonly #burst: number;
  readonly #intervalMs: number;
  /** By host, the time at which it has its whole burst again. */
  readonly #restedAt = new BoundedCache<number>({ maxWeight: MAX_PACED_HOSTS });

  constructor(clock: Clock, { burst, intervalMs }: { readonly burst: number; readonly intervalMs: number }) {
    this.#clock = clock;
    this.#burst = burst;
    this.#intervalMs = intervalMs;
  }

  /** Counts the attempt if it is allowed. */
  allows(host: string): boolean {
    const now = this.#clock.now();
    const restedAt = Math.max(this.#restedAt.get(host) ?? now, now) + this.#intervalMs;
    if (restedAt - now > this.#burst * this.#intervalMs) return false;
    this.#restedAt.set(host, restedAt);
    return true;
  }
}
