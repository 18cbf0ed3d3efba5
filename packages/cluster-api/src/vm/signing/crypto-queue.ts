/**
 * The JWT library jose computes in libuv's pool of four threads, which also runs the log's fsync. With fewer jobs than
 * threads, no signature is ever queued there ahead of an fsync.
 */
const MAX_RUNNING = 3;
/** Maximum number of waiting jobs: less than a second of RS256 signatures. */
export const MAX_WAITING = 1024;

/** Runs cryptographic jobs in the order of their arrival, a few at a time. */
export class CryptoQueue {
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  get length(): number {
    return this.#waiting.length;
  }

  /**
   * Whether the queue is at its limit. `run` does not enforce it: a caller that can refuse its job must check this
   * first.
   */
  get isFull(): boolean {
    return this.#waiting.length >= MAX_WAITING;
  }

  async run<T>(job: () => Promise<T>): Promise<T> {
    if (this.#running < MAX_RUNNING) this.#running += 1;
    else await new Promise<void>((start) => this.#waiting.push(start));
    try {
      return await job();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running -= 1;
      else next();
    }
  }
}
