import type { ApiRequest } from '../../../core/http/api-request.ts';
import { Budget } from '../../../core/http/budget.ts';
import { type Checked, CLIENT_GONE, refuse, STOPPING } from '../../../core/http/problem.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import { type Clock, Deadlines, type Timed } from '../../../core/wait/deadlines.ts';

/** One client may use half of this: see `Budget`. */
const MAX_WAITS = 1024;
/** The number of waiting requests that are checked at once. The other scans of the node keep the remaining capacity. */
const LANES = 2;

interface Pause extends Timed {
  readonly end: () => void;
}

/**
 * Holds the requests that wait for a rollout. A guest's progress is in the request log of any member, and changes no
 * state, so each request repeats its check. The checks take turns, and a request pauses for as long as its last check
 * has run. More requests therefore make each one slower, but not the node busier.
 */
export class RolloutWaits {
  readonly budget = new Budget({ things: 'requests that wait for a rollout', limit: MAX_WAITS });
  readonly #feed: ChangeFeed;
  readonly #clock: Clock;
  readonly #pauses: Deadlines<Pause>;
  readonly #lanes: Promise<unknown>[] = Array.from({ length: LANES }, () => Promise.resolve());

  constructor({ feed, clock }: { readonly feed: ChangeFeed; readonly clock: Clock }) {
    this.#feed = feed;
    this.#clock = clock;
    this.#pauses = new Deadlines(clock, ({ end }) => end());
  }

  /** Repeats `check` until it fails, its result `isFinal`, or the time is up. Returns the last result. */
  async hold<T>(
    http: Pick<ApiRequest, 'claimant' | 'onGone' | 'onDone'>,
    timeoutMs: number,
    {
      check,
      isFinal,
    }: { readonly check: () => Promise<Checked<T>>; readonly isFinal: (result: T) => boolean },
  ): Promise<Checked<T>> {
    const share = this.budget.take(http.claimant);
    if (share.type === 'problem') return share;
    const endsAt = this.#clock.now() + timeoutMs;
    let [isGone, checkMs] = [false, 0];
    const end = (): void => {
      isGone = true;
    };
    const stopListening = http.onGone(end);
    // The middleware responds to a request whose credential is revoked.
    http.onDone(end);
    const checkInTurn = async (last: Checked<T> | null): Promise<Checked<T>> => {
      const start = this.#clock.now();
      if (isGone || !this.#feed.isLive) return refuse(isGone ? CLIENT_GONE : STOPPING);
      if (last !== null && start >= endsAt) return last;
      const result = await check();
      checkMs = this.#clock.now() - start;
      return result;
    };
    try {
      for (let last: Checked<T> | null = null; ;) {
        last = await this.#inTurn(checkInTurn.bind(null, last));
        const leftMs = endsAt - this.#clock.now();
        if (last.type === 'problem' || isFinal(last.value) || leftMs <= 0) return last;
        await new Promise<void>((end) =>
          this.#pauses.add({ end, deadlineSlot: null }, Math.min(checkMs + 1, leftMs)),
        );
      }
    } finally {
      stopListening();
      this.budget.giveBack(share.value);
    }
  }

  #inTurn<T>(task: () => Promise<T>): Promise<T> {
    const result = Promise.resolve(this.#lanes.shift()).then(task);
    this.#lanes.push(Promise.allSettled([result]));
    return result;
  }
}
