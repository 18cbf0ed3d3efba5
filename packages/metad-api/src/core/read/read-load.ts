import { BoundedCache } from '../bounded-cache.ts';

/** The weight of the newest read in the average duration. */
const SMOOTHING = 1 / 8;

/** The total length of the keys of unserved reads that are remembered. */
const MAX_UNSERVED_CHARACTERS = 2 * 1024 * 1024;

const MAX_RETRY_AFTER_SECONDS = 10;

/** Estimates how long a large read takes, and how many clients will come back for one. */
export class ReadLoad {
  /** The average time between the ends of two reads, while reads are running. */
  msPerRead = 0;
  /** The keys of the reads that were refused or abandoned. Refusing their retries must not cost another attempt. */
  readonly #unserved = new BoundedCache<true>({ maxWeight: MAX_UNSERVED_CHARACTERS });
  #lastEndAt = 0;
  #refusals = 0;

  isUnserved(key: string): boolean {
    return this.#unserved.get(key) === true;
  }

  noteOutcome(key: string, isServed: boolean): void {
    if (isServed) this.#unserved.delete(key);
    else this.#unserved.set(key, true, key.length + 1);
  }

  /** Must be called when the first read begins after a pause. */
  noteResumption(now: number): void {
    // By then all refused clients have come back, or have given up.
    if (now - this.#lastEndAt > 2 * MAX_RETRY_AFTER_SECONDS * 1000) this.#unserved.clear();
    this.#lastEndAt = now;
  }

  noteFinishedRead(now: number): void {
    const ms = now - this.#lastEndAt;
    this.msPerRead = this.msPerRead === 0 ? ms : this.msPerRead + SMOOTHING * (ms - this.msPerRead);
    this.#lastEndAt = now;
  }

  /** Spreads the retries over a time that grows with the overload, so that refusals leave time for reads. */
  nextRetryAfterSeconds(): number {
    const backlogSeconds = (this.#unserved.size * this.msPerRead) / 1000;
    this.#refusals += 1;
    return 1 + (this.#refusals % Math.min(1 + Math.floor(backlogSeconds / 4), MAX_RETRY_AFTER_SECONDS));
  }
}
