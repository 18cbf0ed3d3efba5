import { scheduler } from '../scheduler.ts';
import type { Watch } from './watch.ts';

/** On a quiet node, this many watches of a change need not wait for the end of the turn. */
const MAX_AT_ONCE = 4;

/**
 * Notifies the listeners of finished waits, each in a task of the scheduler. On a busy node, a listener is therefore
 * notified late, and skips the versions in between. The waits of one gateway are notified together, so that their
 * responses share network packets, as do their next requests.
 */
export class Notifications {
  readonly #notify: (watch: Watch) => void;
  /** The notifications of the current round, in reverse order: the next one is at the end. */
  #round: Watch[] = [];
  readonly #nextRound: Watch[] = [];

  constructor(notify: (watch: Watch) => void) {
    this.#notify = notify;
  }

  add(watch: Watch): void {
    this.#nextRound.push(watch);
    const isAtOnce = this.#nextRound.length <= MAX_AT_ONCE && !scheduler.hasTasks('wakes');
    if (isAtOnce && scheduler.hasTimeFor('wakes')) queueMicrotask(this.#notifyNext);
    else scheduler.add('wakes', this.#notifyNext);
  }

  readonly #notifyNext = (): void => {
    if (this.#round.length === 0) {
      const byGateway = Map.groupBy(this.#nextRound.splice(0), ({ gatewayKey }) => gatewayKey);
      this.#round = [...byGateway.values()].flat().reverse();
    }
    const next = this.#round.pop();
    if (next !== undefined) this.#notify(next);
  };
}
