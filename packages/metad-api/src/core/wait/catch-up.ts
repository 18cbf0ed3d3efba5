import type { Version } from '@metad/kv-store';
import type { Requester } from '../http/api-request.ts';
import type { Budget } from '../http/budget.ts';
import type { ChangeFeed } from './change-feed.ts';
import { type Clock, Deadlines, type Timed } from './deadlines.ts';

interface Pending extends Timed {
  readonly version: Version;
  readonly settle: (outcome: CatchUpOutcome) => void;
}

/**
 * `behind`: the version was not reached in time, too many requests are already waiting, or the client has disconnected.
 */
type CatchUpOutcome = 'reached' | 'behind' | 'stopped';

/**
 * Lets requests wait, for a limited time, until this node reaches a version of the state that their client has seen
 * elsewhere, or that the feed has yet to publish.
 */
export class CatchUp {
  readonly #feed: ChangeFeed;
  readonly #reachedVersion: () => Version;
  readonly #timeoutMs: number;
  readonly #budget: Budget;
  readonly #pending = new Set<Pending>();
  readonly #deadlines: Deadlines<Pending>;
  /** A lower bound of all pending versions. Most batches are below it, so they need no search. */
  #lowestPending = Number.POSITIVE_INFINITY;

  constructor(options: {
    readonly feed: ChangeFeed;
    /** Returns the version that this node has reached. It is called again after each batch that the feed publishes. */
    readonly present: () => Version;
    readonly catchUpTimeoutMs: number;
    readonly budget: Budget;
    readonly clock: Clock;
  }) {
    this.#feed = options.feed;
    this.#reachedVersion = options.present;
    this.#timeoutMs = options.catchUpTimeoutMs;
    this.#budget = options.budget;
    this.#deadlines = new Deadlines(options.clock, (pending) => this.#settle(pending, 'behind'));
    options.feed.listen(() => this.#release());
  }

  /** The number of waiting requests. */
  get count(): number {
    return this.#budget.used;
  }

  /**
   * Waits until this node reaches `version`. The wait is limited to `atMostMs` or the configured timeout, whichever is
   * shorter.
   */
  reaches(
    version: Version,
    requester: Requester,
    atMostMs = Number.POSITIVE_INFINITY,
  ): CatchUpOutcome | Promise<CatchUpOutcome> {
    if (version <= this.#reachedVersion()) return 'reached';
    if (!this.#feed.isLive) return 'stopped';
    const share = this.#budget.take(requester.claimant);
    if (share.type === 'problem') return 'behind';
    return this.#wait(version, requester, atMostMs).finally(() => this.#budget.giveBack(share.value));
  }

  /** Ends all waiting requests with `stopped`. */
  stop(): void {
    for (const pending of [...this.#pending]) this.#settle(pending, 'stopped');
  }

  async #wait(version: Version, requester: Requester, atMostMs: number): Promise<CatchUpOutcome> {
    let stopWatchingClient = (): void => undefined;
    const outcome = await new Promise<CatchUpOutcome>((settle) => {
      const pending: Pending = { version, settle, deadlineSlot: null };
      this.#pending.add(pending);
      this.#lowestPending = Math.min(this.#lowestPending, version);
      this.#deadlines.add(pending, Math.min(this.#timeoutMs, atMostMs));
      stopWatchingClient = requester.onGone(() => this.#settle(pending, 'behind'));
    });
    stopWatchingClient();
    return outcome;
  }

  #release(): void {
    const version = this.#reachedVersion();
    if (version < this.#lowestPending) return;
    this.#lowestPending = Number.POSITIVE_INFINITY;
    for (const pending of this.#pending) {
      if (pending.version <= version) this.#settle(pending, 'reached');
      else this.#lowestPending = Math.min(this.#lowestPending, pending.version);
    }
  }

  #settle(pending: Pending, outcome: CatchUpOutcome): void {
    this.#pending.delete(pending);
    this.#deadlines.delete(pending);
    pending.settle(outcome);
  }
}
