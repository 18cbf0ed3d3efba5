import type { Change } from '@metad/kv-store';
import type { Requester } from '../../core/http/api-request.ts';
import { Budget } from '../../core/http/budget.ts';
import type { Problem } from '../../core/http/problem.ts';
import { leaseHeld } from '../../core/manage/write/conflicts.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import type { Clock } from '../../core/wait/deadlines.ts';
import { HeldRequests } from '../../core/wait/held-requests.ts';

/** Well below the port's limit on connections, so that renewals still get one. */
const MAX_WAITS = 512;

interface Wait {
  readonly name: string;
}

/** Holds the requests that wait until a lease is free. */
export class LeaseWaits {
  readonly budget = new Budget({ things: 'requests that wait for a lease', limit: MAX_WAITS });
  readonly #feed: ChangeFeed;
  readonly #held: HeldRequests<Wait>;

  constructor({ feed, clock }: { readonly feed: ChangeFeed; readonly clock: Clock }) {
    this.#feed = feed;
    this.#held = new HeldRequests(this.budget, { feed, clock });
    feed.listen((changes) => {
      if (this.#held.size > 0 && changes.some(mayEndLease)) this.#wake(this.#held.waits());
    });
  }

  /** Resolves to null as soon as the lease is free in this node's state, or will probably be free for the next write. */
  async untilFree(name: string, timeoutMs: number, requester: Requester): Promise<Problem | null> {
    const wait: Wait = { name };
    const ended = this.#held.hold(wait, requester, timeoutMs);
    if (this.#feed.isLive) this.#wake([wait]);
    const outcome = await ended;
    if (outcome === 'woken') return null;
    return outcome === 'expired' ? leaseHeld(name) : outcome;
  }

  /**
   * Call it after proposing a release. The oldest waiting request then proposes its acquisition right behind the release,
   * so that one commit covers both. If the release is refused, that request waits again.
   */
  expectRelease(name: string): void {
    const oldest = this.#held.waits().find((wait) => wait.name === name);
    if (oldest !== undefined) this.#held.end(oldest);
  }

  /** Call it after the feed has stopped. */
  stop(): void {
    this.#held.stop();
  }

  #wake(waits: Iterable<Wait>): void {
    this.#feed.read((view) => {
      for (const wait of waits) if (view.leases().find(wait.name) === undefined) this.#held.end(wait);
    });
  }
}

function mayEndLease({ type }: Change): boolean {
  return type === 'lease' || type === 'reset';
}
