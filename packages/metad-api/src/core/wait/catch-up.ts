import type { Version } from '@metad/kv-store';
import type { Requester } from '../http/api-request.ts';
import type { Budget } from '../http/budget.ts';
import { STOPPING } from '../http/problem.ts';
import type { ChangeFeed } from './change-feed.ts';
import type { Clock } from './deadlines.ts';
import { HeldRequests } from './held-requests.ts';

/**
 * `behind`: the version was not reached in time, too many requests are already waiting, or the client has disconnected.
 */
type CatchUpOutcome = 'reached' | 'behind' | 'stopped';

/**
 * Lets requests wait, for a limited time, until this node reaches a version of the state that their client has seen
 * elsewhere, or that the feed has yet to publish.
 */
export class CatchUp {
  readonly #reachedVersion: () => Version;
  readonly #timeoutMs: number;
  readonly #held: HeldRequests<{ readonly version: Version }>;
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
    this.#reachedVersion = options.present;
    this.#timeoutMs = options.catchUpTimeoutMs;
    this.#held = new HeldRequests(options.budget, options);
    options.feed.listen(() => this.#release());
  }

  /** The number of waiting requests. */
  get count(): number {
    return this.#held.size;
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
    this.#lowestPending = Math.min(this.#lowestPending, version);
    return this.#held.hold({ version }, requester, Math.min(this.#timeoutMs, atMostMs)).then((outcome) => {
      if (outcome === 'woken') return 'reached';
      return outcome === STOPPING ? 'stopped' : 'behind';
    });
  }

  /** Ends all waiting requests with `stopped`. */
  stop(): void {
    this.#held.stop();
  }

  #release(): void {
    const version = this.#reachedVersion();
    if (version < this.#lowestPending) return;
    this.#lowestPending = Number.POSITIVE_INFINITY;
    for (const wait of this.#held.waits()) {
      if (wait.version <= version) this.#held.end(wait);
      else this.#lowestPending = Math.min(this.#lowestPending, wait.version);
    }
  }
}
