import { type Version, version as versionOf } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import type { Requester } from '../../core/http/api-request.ts';
import { Budget } from '../../core/http/budget.ts';
import { type Checked, ok, refuse, STOPPING } from '../../core/http/problem.ts';
import { STALE } from '../../core/http/stale.ts';
import type { Freshness } from '../../core/read/freshness.ts';
import { scheduler } from '../../core/scheduler.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import type { Clock } from '../../core/wait/deadlines.ts';
import { HeldRequests } from '../../core/wait/held-requests.ts';
import { entriesAfter, type HistoryScope, isRepair } from './changes.ts';

/** Well below the port's limit on connections, so that other requests still get one. */
const MAX_WAITS = 512;
/** The work in one turn, in comparisons of a change with a scope. Beyond it, each request reads for itself, in steps. */
const MAX_COMPARISONS = 20_000;
const COMPARISONS_PER_READ = 50;

interface WaitRequest {
  readonly scope: HistoryScope;
  readonly from: Version;
  readonly timeoutMs: number;
  readonly requester: Requester;
}

interface Wait {
  readonly scope: HistoryScope;
  /** Nothing in the scope has changed up to this version. */
  quietUpTo: Version;
}

/** Holds the long polls of `/v1/changes`. Each new version is read once for all of them, and only if there are any. */
export class HistoryWaits {
  readonly budget = new Budget({ things: 'long polls for changes', limit: MAX_WAITS });
  readonly #feed: ChangeFeed;
  readonly #freshness: Freshness;
  readonly #held: HeldRequests<Wait>;

  constructor({ feed, freshness, clock }: { feed: ChangeFeed; freshness: Freshness; clock: Clock }) {
    this.#feed = feed;
    this.#freshness = freshness;
    this.#held = new HeldRequests(this.budget, { feed, clock });
    feed.listen((changes) => {
      if (this.#held.size === 0) return;
      const isChecked =
        changes.every(({ type }) => type !== 'reset') && feed.read((view) => this.#check(view));
      if (!isChecked) for (const wait of this.#held.waits()) this.#held.end(wait);
    });
  }

  /**
   * Waits until a version after `from` may concern the scope, or the time is up. Resolves to a version up to which
   * none does.
   */
  async hold({ scope, from, timeoutMs, requester }: WaitRequest): Promise<Checked<Version>> {
    const wait: Wait = { scope, quietUpTo: from };
    const ended = this.#held.hold(wait, requester, timeoutMs);
    const stopWatching = this.#freshness.watchStaleness(() => this.#held.end(wait, STALE));
    if (this.#feed.publishedVersion > from) this.#held.end(wait);
    const outcome = await ended.finally(stopWatching);
    // One write may end all waits.
    await scheduler.wait('wakes');
    if (!this.#feed.isLive) return refuse(STOPPING);
    return typeof outcome === 'string' ? ok(wait.quietUpTo) : refuse(outcome);
  }

  /** Call it after the feed has stopped. */
  stop(): void {
    this.#held.stop();
  }

  /** Ends the waits that the new versions concern. Returns false if that is unknown, or too much work for one turn. */
  #check(view: StateView): boolean {
    const oldest = versionOf(Math.min(...this.#held.waits().map((wait) => wait.quietUpTo)));
    if (oldest < view.historyStart()) return false;
    let work = 0;
    for (const entry of entriesAfter(view, oldest)) {
      const { version, changes } = entry;
      work += COMPARISONS_PER_READ + (changes?.length ?? 0) * this.#held.size;
      if (changes === null || isRepair(entry) || work > MAX_COMPARISONS) return false;
      for (const wait of this.#held.waits()) {
        if (version <= wait.quietUpTo) continue;
        if (changes.some((change) => wait.scope.covers(change))) this.#held.end(wait);
        else wait.quietUpTo = version;
      }
    }
    return true;
  }
}
