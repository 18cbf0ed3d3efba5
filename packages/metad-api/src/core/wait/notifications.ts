import type { WaitEnd, Waiter } from './waiter.ts';

/** Maximum number of waiters that are notified in one turn of the event loop. Each of them reads and renders an answer. */
const MAX_PER_TURN = 64;

type Ended = readonly [waiter: Waiter, end: WaitEnd];

/**
 * Notifies the listeners of waits that have ended, some in each turn. Those of one gateway go together, so that their
 * answers share packets, and so do their next requests.
 */
export class Notifications {
  /** The round in progress, from the last to the next. */
  #round: Ended[] = [];
  /** The next round. */
  #pending: Ended[] = [];
  #isRunning = false;

  add(waiter: Waiter, end: WaitEnd): void {
    this.#pending.push([waiter, end]);
    if (this.#isRunning) return;
    this.#isRunning = true;
    queueMicrotask(() => this.#runTurn());
  }

  #runTurn(): void {
    if (this.#round.length === 0) {
      this.#round = [...Map.groupBy(this.#pending, ([{ gatewayKey }]) => gatewayKey).values()]
        .flat()
        .reverse();
      this.#pending = [];
    }
    for (const [waiter, end] of this.#round.splice(-MAX_PER_TURN).reverse()) waiter.notify(end);
    this.#isRunning = this.#round.length + this.#pending.length > 0;
    if (this.#isRunning) setImmediate(() => this.#runTurn());
  }
}
