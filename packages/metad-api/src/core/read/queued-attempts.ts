import { neverGone, type Requester } from '../http/api-request.ts';
import { Budget } from '../http/budget.ts';
import { scheduler } from '../scheduler.ts';
import { HeldRequests } from '../wait/held-requests.ts';
import type { Patience, ReadParts } from './long-read.ts';

/** The queue holds this many plain reads, in addition to one read for each long poll and stream. */
const MAX_PLAIN_READS = 16_384;

/**
 * The reads of guests that wait for their first attempt while large reads are queued. The newest runs first, so that a
 * later read need not wait for a burst. The older ones therefore expire where they stand.
 */
export class QueuedAttempts {
  readonly #held: HeldRequests<object>;
  /** Oldest first. It also has reads that have left the queue. */
  #stack: object[] = [];

  constructor(parts: ReadParts, maxWaiters: number) {
    const limit = MAX_PLAIN_READS + maxWaiters;
    this.#held = new HeldRequests(new Budget({ things: 'queued reads', limit }), parts);
  }

  /** Resolves to true when it is the read's turn, and to false if the read is refused. */
  async wait(requester: Requester, { deadline, isWait }: Patience, now: number): Promise<boolean> {
    if (this.#stack.length === 0) scheduler.add('attempts', this.#wakeNewest);
    if (this.#stack.length > 2 * this.#held.size) this.#stack = [...this.#held.waits()];
    const read = {};
    this.#stack.push(read);
    // A plain read expires soon, and its client may have closed only its own half of the connection.
    const outcome = await this.#held.hold(read, isWait ? requester : neverGone(requester), deadline - now);
    return outcome === 'woken';
  }

  readonly #wakeNewest = (): void => {
    const newest = this.#stack.pop();
    if (this.#stack.length > 0) scheduler.add('attempts', this.#wakeNewest);
    if (newest !== undefined) this.#held.end(newest);
  };
}
