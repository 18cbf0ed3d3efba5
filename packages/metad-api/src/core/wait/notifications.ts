import type { Clock } from './deadlines.ts';
import type { WaitEnd, Waiter } from './waiter.ts';

/**
 * Each notified waiter reads and renders a response. So one turn of the event loop notifies at most this many waiters,
 * and stops after this time.
 */
const MAX_PER_TURN = 64;
const MAX_TURN_MS = 8;

/**
 * The number of waiters that one callback notifies. Streams read in microtasks, which run between callbacks, so only the
 * next callback can tell how much time they took.
 */
const BATCH = 4;

type Ended = readonly [waiter: Pick<Waiter, 'gatewayKey' | 'notify'>, end: WaitEnd];

/**
 * Notifies the listeners of finished waits, a limited number in each turn of the event loop. On a busy node, a waiter is
 * therefore notified late, and skips the versions in between. The waits of one gateway are notified together, so that
 * their responses share network packets, as do their next requests.
 */
export class Notifications {
  readonly #clock: Clock;
  /** The notifications of the current round, in reverse order: the next one is at the end. */
  #round: Ended[] = [];
  /** The next round. */
  #pending: Ended[] = [];
  #isBatchDue = false;
  #isTurnDue = false;
  /** The budget of the current turn; null until its first notification. */
  #turn: { readonly endsAt: number; left: number } | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(waiter: Ended[0], end: WaitEnd): void {
    this.#pending.push([waiter, end]);
    if (this.#isBatchDue) return;
    this.#isBatchDue = true;
    queueMicrotask(() => {
      this.#isBatchDue = false;
      this.#notifyBatch();
      this.#scheduleTurn();
    });
  }

  get #count(): number {
    return this.#round.length + this.#pending.length;
  }

  #scheduleTurn(): void {
    if (this.#isTurnDue || (this.#turn === null && this.#count === 0)) return;
    this.#isTurnDue = true;
    setImmediate(() => {
      this.#turn = null;
    });
    for (let left = Math.min(this.#count, MAX_PER_TURN); left > 0; left -= BATCH)
      setImmediate(() => this.#notifyBatch());
    setImmediate(() => {
      this.#isTurnDue = false;
      this.#scheduleTurn();
    });
  }

  #notifyBatch(): void {
    if (this.#count === 0) return;
    const now = this.#clock.now();
    this.#turn ??= { endsAt: now + MAX_TURN_MS, left: MAX_PER_TURN };
    if (this.#turn.left <= 0 || now >= this.#turn.endsAt) return;
    if (this.#round.length === 0) {
      this.#round = [...Map.groupBy(this.#pending, ([{ gatewayKey }]) => gatewayKey).values()]
        .flat()
        .reverse();
      this.#pending = [];
    }
    const batch = this.#round.splice(-BATCH).reverse();
    this.#turn.left -= batch.length;
    for (const [waiter, end] of batch) waiter.notify(end);
  }
}
