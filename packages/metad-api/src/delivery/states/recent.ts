import type { Clock } from '../../wait/deadlines.ts';

/** A result is made again once it is this many times as old as it took to make. So that takes a tenth of the time at most. */
const REST_FACTOR = 10;
const MAX_REST_MS = 30_000;
/** An older result is dropped, which also frees its memory. */
const MAX_AGE_MS = 60_000;
/** A caller waits this long for a new result before it takes the last one. */
const PATIENCE_MS = 50;

/** A costly result that all callers share. It is made only while somebody asks for it. */
export class Recent<T> {
  readonly #make: () => Promise<T>;
  readonly #clock: Clock;
  #last: { readonly value: T; readonly freshUntil: number } | null = null;
  #running: Promise<T> | null = null;
  #stopExpiry: (() => void) | null = null;

  constructor(make: () => Promise<T>, clock: Clock) {
    this.#make = make;
    this.#clock = clock;
  }

  /** Waits for a new result if the last one is due. */
  async fresh(): Promise<T> {
    if (this.#last !== null && this.#clock.now() < this.#last.freshUntil) return this.#last.value;
    this.#running ??= this.#renew().finally(() => {
      this.#running = null;
    });
    return this.#running;
  }

  /** The best result that can be had at once. Null if there is none yet. */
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
    this.#last = { value, freshUntil: end + Math.min((end - start) * REST_FACTOR, MAX_REST_MS) };
    this.#stopExpiry?.();
    this.#stopExpiry = this.#clock.every(MAX_AGE_MS, () => {
      this.#last = null;
      this.#stopExpiry?.();
    });
    return value;
  }
}
