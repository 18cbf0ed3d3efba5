import type { Clock } from '../wait/deadlines.ts';

/** The work pauses for at most this time while requests keep arriving. */
const MAX_PAUSE_MS = 20;
/** Together, their attempts take a few times as long as a step. */
const REQUESTS_PER_TURN = 4;

/**
 * Runs the costly work of reads in turns of the event loop in which no request has arrived.
 *
 * Node.js accepts only one connection in each turn. So the turns must be short during a burst of clients, or a boot
 * file would wait for seconds in the kernel's queue of connections.
 */
export class SpareTurns {
  readonly #clock: Clock;
  /** Runs one step of a long read. Returns whether there is more to do. */
  readonly #step: () => boolean;
  /** The newest request is served first, so that the requests after a burst don't wait for it. */
  readonly #waiting: (() => void)[] = [];
  #hasArrival = false;
  #isTurnDue = false;
  #lastWorkAt = 0;

  constructor(clock: Clock, step: () => boolean) {
    this.#clock = clock;
    this.#step = step;
  }

  get hasWaitingRequests(): boolean {
    return this.#waiting.length > 0;
  }

  /** Resolves when a request that has just arrived may use a turn. */
  wait(): Promise<void> {
    this.#hasArrival = true;
    this.resume();
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Must be called when there are new steps to run. */
  resume(): void {
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    setImmediate(() => this.#turn());
  }

  #turn(): void {
    const isPaused = this.#hasArrival && this.#clock.now() - this.#lastWorkAt < MAX_PAUSE_MS;
    this.#hasArrival = false;
    this.#isTurnDue = false;
    if (isPaused || this.#work()) this.resume();
  }

  /** Returns whether there is more to do. */
  #work(): boolean {
    const hasSteps = this.#step();
    for (const resolve of this.#waiting.splice(-REQUESTS_PER_TURN).reverse()) resolve();
    this.#lastWorkAt = this.#clock.now();
    return hasSteps || this.hasWaitingRequests;
  }
}
