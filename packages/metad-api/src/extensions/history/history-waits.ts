import { type Version, version as versionOf } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { Budget, type BudgetAccount } from '../../core/http/budget.ts';
import { type Checked, CLIENT_GONE, ok, refuse, unavailable } from '../../core/http/problem.ts';
import { STALE } from '../../core/http/stale.ts';
import type { Freshness } from '../../core/read/freshness.ts';
import { scheduler } from '../../core/scheduler.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import { type Clock, Deadlines, type Timed } from '../../core/wait/deadlines.ts';
import { entriesAfter, type HistoryScope, isRepair } from './changes.ts';

/** Well below the port's limit on connections, so that other requests still get one. */
const MAX_WAITS = 512;
/** The work in one turn, in comparisons of a change with a scope. Beyond it, each request reads for itself, in steps. */
const MAX_COMPARISONS = 20_000;
const COMPARISONS_PER_READ = 50;
const STOPPING = unavailable('this node is stopping');

interface WaitRequest {
  readonly scope: HistoryScope;
  readonly from: Version;
  readonly timeoutMs: number;
  readonly claimant: BudgetAccount;
  readonly signal: AbortSignal;
}

interface Wait extends Timed {
  readonly scope: HistoryScope;
  /** Nothing in the scope has changed up to this version. */
  quietUpTo: Version;
  readonly settle: (outcome: Checked<Version>) => void;
}

/** Holds the long polls of `/v1/changes`. Each new version is read once for all of them, and only if there are any. */
export class HistoryWaits {
  readonly budget = new Budget({ things: 'long polls for changes', limit: MAX_WAITS });
  readonly #feed: ChangeFeed;
  readonly #freshness: Freshness;
  readonly #waits = new Set<Wait>();
  readonly #deadlines: Deadlines<Wait>;

  constructor({ feed, freshness, clock }: { feed: ChangeFeed; freshness: Freshness; clock: Clock }) {
    this.#feed = feed;
    this.#freshness = freshness;
    this.#deadlines = new Deadlines(clock, (wait) => this.#end(wait));
    feed.listen((changes) => {
      if (this.#waits.size === 0) return;
      const isChecked =
        changes.every(({ type }) => type !== 'reset') && feed.read((view) => this.#check(view));
      if (!isChecked) for (const wait of this.#waits) this.#end(wait);
    });
  }

  /**
   * Waits until a version after `from` may concern the scope, or the time is up. Resolves to a version up to which
   * none does.
   */
  async hold({ scope, from, timeoutMs, claimant, signal }: WaitRequest): Promise<Checked<Version>> {
    if (!this.#feed.isLive) return refuse(STOPPING);
    if (signal.aborted) return refuse(CLIENT_GONE);
    const share = this.budget.take(claimant);
    if (share.type === 'problem') return share;
    const { promise, resolve: settle } = Promise.withResolvers<Checked<Version>>();
    const wait: Wait = { scope, quietUpTo: from, settle, deadlineSlot: null };
    this.#waits.add(wait);
    this.#deadlines.add(wait, timeoutMs);
    const abort = () => this.#end(wait, refuse(CLIENT_GONE));
    signal.addEventListener('abort', abort);
    const stopWatching = this.#freshness.watchStaleness(() => this.#end(wait, refuse(STALE)));
    if (this.#feed.publishedVersion > from) this.#end(wait);
    const outcome = await promise;
    stopWatching();
    signal.removeEventListener('abort', abort);
    this.budget.giveBack(share.value);
    // One write may end all waits.
    await scheduler.wait('wakes');
    return this.#feed.isLive ? outcome : refuse(STOPPING);
  }

  /** Call it after the feed has stopped. */
  stop(): void {
    for (const wait of this.#waits) this.#end(wait);
  }

  /** Ends the waits that the new versions concern. Returns false if that is unknown, or too much work for one turn. */
  #check(view: StateView): boolean {
    const oldest = versionOf(Math.min(...[...this.#waits].map((wait) => wait.quietUpTo)));
    if (oldest < view.historyStart()) return false;
    let work = 0;
    for (const entry of entriesAfter(view, oldest)) {
      const { version, changes } = entry;
      work += COMPARISONS_PER_READ + (changes?.length ?? 0) * this.#waits.size;
      if (changes === null || isRepair(entry) || work > MAX_COMPARISONS) return false;
      for (const wait of this.#waits) {
        if (version <= wait.quietUpTo) continue;
        if (changes.some((change) => wait.scope.covers(change))) this.#end(wait);
        else wait.quietUpTo = version;
      }
    }
    return true;
  }

  #end(wait: Wait, outcome = ok(wait.quietUpTo)): void {
    this.#waits.delete(wait);
    this.#deadlines.delete(wait);
    wait.settle(outcome);
  }
}
