import type { WaitEnd, Waiter } from './waiter.ts';

/**
 * Maximum number of waiters that are notified in one turn of the event loop. Each of them reads and renders a response.
 */
const MAX_PER_TURN = 64;

type Ended = readonly [waiter: Waiter, end: WaitEnd];

/**
 * Notifies the listeners of finished waits, a limited number in each turn of the event loop. The waits of one gateway
 * are notified together, so that their responses share network packets, as do their next requests.
 */
export class Notifications {
  /** The notifications of the current round, in reverse order: the next one is at the end. */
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
