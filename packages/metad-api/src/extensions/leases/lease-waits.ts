import type { Change } from '@metad/kv-store';
import type { Requester } from '../../core/http/api-request.ts';
import { Budget } from '../../core/http/budget.ts';
import { CLIENT_GONE, type Problem, unavailable } from '../../core/http/problem.ts';
import { leaseHeld } from '../../core/manage/write/conflicts.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import { type Clock, Deadlines, type Timed } from '../../core/wait/deadlines.ts';

/** Well below the port's limit on connections, so that renewals still get one. */
const MAX_WAITS = 512;
const STOPPING = unavailable('this node is stopping');

interface Wait extends Timed {
  readonly name: string;
  readonly settle: (problem: Problem | null) => void;
}

/** Holds the requests that wait until a lease is free. */
export class LeaseWaits {
  readonly budget = new Budget({ things: 'requests that wait for a lease', limit: MAX_WAITS });
  readonly #feed: ChangeFeed;
  readonly #waits = new Set<Wait>();
  readonly #deadlines: Deadlines<Wait>;

  constructor({ feed, clock }: { readonly feed: ChangeFeed; readonly clock: Clock }) {
    this.#feed = feed;
    this.#deadlines = new Deadlines(clock, (wait) => wait.settle(leaseHeld(wait.name)));
    feed.listen((changes) => {
      if (this.#waits.size > 0 && changes.some(mayEndLease)) this.#wake(this.#waits);
    });
  }

  /** Resolves to null as soon as the lease is free in this node's state, or will probably be free for the next write. */
  async untilFree(name: string, timeoutMs: number, requester: Requester): Promise<Problem | null> {
    if (!this.#feed.isLive) return STOPPING;
    const share = this.budget.take(requester.claimant);
    if (share.type === 'problem') return share.problem;
    const { promise, resolve: settle } = Promise.withResolvers<Problem | null>();
    const wait: Wait = { name, settle, deadlineSlot: null };
    this.#waits.add(wait);
    this.#deadlines.add(wait, timeoutMs);
    const stopWatching = requester.onGone(() => settle(CLIENT_GONE));
    try {
      this.#wake([wait]);
      return await promise;
    } finally {
      stopWatching();
      this.#waits.delete(wait);
      this.#deadlines.delete(wait);
      this.budget.giveBack(share.value);
    }
  }

  /**
   * Call it after proposing a release. The oldest waiting request then proposes its acquisition right behind the release,
   * so that one commit covers both. If the release is refused, that request waits again.
   */
  expectRelease(name: string): void {
    const oldest = [...this.#waits].find((wait) => wait.name === name);
    oldest?.settle(null);
  }

  /** Call it after the feed has stopped. */
  stop(): void {
    for (const { settle } of this.#waits) settle(STOPPING);
  }

  #wake(waits: Iterable<Wait>): void {
    this.#feed.read((view) => {
      for (const { name, settle } of waits) if (view.leases().find(name) === undefined) settle(null);
    });
  }
}

/** Leases are stored as settings, whose change lists no paths. */
function mayEndLease(change: Change): boolean {
  return change.type === 'reset' || (change.type === 'data' && change.paths.length === 0);
}
