import type { Requester } from '../http/api-request.ts';
import type { Budget, Share } from '../http/budget.ts';
import { CLIENT_GONE, type Problem, STOPPING } from '../http/problem.ts';
import type { ChangeFeed } from './change-feed.ts';
import { type Clock, Deadlines, type Timed } from './deadlines.ts';

/** A problem means that the budget is exhausted, the client has disconnected, or the node is stopping. */
export type WaitOutcome = 'woken' | 'expired' | Problem;

interface Held<Wait> extends Timed {
  readonly wait: Wait;
  readonly share: Share;
  readonly settle: (outcome: WaitOutcome) => void;
}

/**
 * Holds requests within a budget, until the caller wakes them, their time is up, or their client disconnects. A `Wait`
 * describes what one request waits for.
 */
export class HeldRequests<Wait extends object> {
  readonly budget: Budget;
  readonly #feed: ChangeFeed;
  readonly #held = new Map<Wait, Held<Wait>>();
  readonly #deadlines: Deadlines<Held<Wait>>;

  constructor(budget: Budget, { feed, clock }: { readonly feed: ChangeFeed; readonly clock: Clock }) {
    this.budget = budget;
    this.#feed = feed;
    this.#deadlines = new Deadlines(clock, ({ wait }) => this.end(wait, 'expired'));
  }

  get size(): number {
    return this.#held.size;
  }

  /** The oldest wait comes first. */
  waits(): IteratorObject<Wait> {
    return this.#held.keys();
  }

  /** The request is held as soon as this returns, so the caller can check its condition afterward and miss no change. */
  async hold(wait: Wait, requester: Requester, timeoutMs: number): Promise<WaitOutcome> {
    if (!this.#feed.isLive) return STOPPING;
    const share = this.budget.take(requester.claimant);
    if (share.type === 'problem') return share.problem;
    const { promise, resolve: settle } = Promise.withResolvers<WaitOutcome>();
    const held: Held<Wait> = { wait, share: share.value, settle, deadlineSlot: null };
    this.#held.set(wait, held);
    this.#deadlines.add(held, timeoutMs);
    return promise.finally(requester.onGone(() => this.end(wait, CLIENT_GONE)));
  }

  /** Has no effect if the wait has already ended. */
  end(wait: Wait, outcome: WaitOutcome = 'woken'): void {
    const held = this.#held.get(wait);
    if (held === undefined) return;
    this.#held.delete(wait);
    this.#deadlines.delete(held);
    this.budget.giveBack(held.share);
    held.settle(outcome);
  }

  /** Call it after the feed has stopped. */
  stop(): void {
    for (const wait of this.waits()) this.end(wait, STOPPING);
  }
}
