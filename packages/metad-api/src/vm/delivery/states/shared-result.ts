import type { Clock } from '../../../core/wait/deadlines.ts';

/**
 * A result stays fresh for this many times as long as it took to compute, up to `MAX_FRESH_MS`. So computing takes about
 * a tenth of the time.
 */
const FRESHNESS_FACTOR = 10;
const MAX_FRESH_MS = 30_000;
/** An older result is dropped, which also frees its memory. */
const MAX_AGE_MS = 60_000;
/** A caller waits this long for a new result before it takes the last one. */
const PATIENCE_MS = 50;

/** A costly result that all callers share for a while. It is computed only when a caller requests it. */
export class SharedResult<T> {
  readonly #make: () => Promise<T>;
  readonly #clock: Clock;
  #last: { readonly value: T; readonly freshUntil: number } | null = null;
  #running: Promise<T> | null = null;
  #stopExpiry: (() => void) | null = null;

  constructor(make: () => Promise<T>, clock: Clock) {
    this.#make = make;
    this.#clock = clock;
  }

  /** Returns the last result if it is still fresh. Otherwise waits for a new one. */
  async fresh(): Promise<T> {
    if (this.#last !== null && this.#clock.now() < this.#last.freshUntil) return this.#last.value;
    return this.renewed();
  }

  /** Waits for a new result. Calls that overlap share one. */
  renewed(): Promise<T> {
    this.#running ??= this.#renew().finally(() => {
      this.#running = null;
    });
    return this.#running;
  }

  /** Waits briefly for a fresh result, and then returns the last one. Returns null if there is none yet. */
  async atOnce(): Promise<T | null> {
    const late = Promise.withResolvers<null>();
    const timer = setTimeout(late.resolve, PATIENCE_MS, null);
    const value = await Promise.race([this.fresh(), late.promise]).finally(() => clearTimeout(timer));
    return value ?? this.#last?.value ?? null;
  }

  /** Like `atOnce`, but waits for the first result. */
  async any(): Promise<T> {
    return (await this.atOnce()) ?? this.fresh();
  }

  async #renew(): Promise<T> {
    const start = this.#clock.now();
    const value = await this.#make();
    const end = this.#clock.now();
    this.#last = { value, freshUntil: end + Math.min((end - start) * FRESHNESS_FACTOR, MAX_FRESH_MS) };
    this.#stopExpiry?.();
    this.#stopExpiry = this.#clock.every(MAX_AGE_MS, () => {
      this.#last = null;
      this.#stopExpiry?.();
    });
    return value;
  }
}
