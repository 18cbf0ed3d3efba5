import { scheduler } from '../scheduler.ts';
import type { WaitEnd, Waiter } from './waiter.ts';

type Ended = readonly [waiter: Pick<Waiter, 'gatewayKey' | 'notify'>, end: WaitEnd];

/** On a quiet node, this many waiters of a change need not wait for the end of the turn. */
const MAX_AT_ONCE = 4;

/**
 * Notifies the listeners of finished waits, each in a task of the scheduler. On a busy node, a waiter is therefore
 * notified late, and skips the versions in between. The waits of one gateway are notified together, so that their
 * responses share network packets, as do their next requests.
 */
export class Notifications {
  /** The notifications of the current round, in reverse order: the next one is at the end. */
  #round: Ended[] = [];
  readonly #nextRound: Ended[] = [];

  add(waiter: Ended[0], end: WaitEnd): void {
    this.#nextRound.push([waiter, end]);
    const isAtOnce = this.#nextRound.length <= MAX_AT_ONCE && !scheduler.hasTasks('wakes');
    if (isAtOnce && scheduler.hasTimeFor('wakes')) queueMicrotask(this.#notifyNext);
    else scheduler.add('wakes', this.#notifyNext);
  }

  readonly #notifyNext = (): void => {
    if (this.#round.length === 0) {
      const byGateway = Map.groupBy(this.#nextRound.splice(0), ([{ gatewayKey }]) => gatewayKey);
      this.#round = [...byGateway.values()].flat().reverse();
    }
    const next = this.#round.pop();
    next?.[0].notify(next[1]);
  };
}
