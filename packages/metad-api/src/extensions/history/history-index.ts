import { type HistoryChange, type Version, version } from '@metad/kv-store';
import { ERASED_SETTING, type StateView } from '@metad/kv-store/internal';
import { type Checked, ok, refuse } from '../../core/http/problem.ts';
import { compareUtf8, firstIndexWhere, sorted } from '../../core/sort.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../core/steps.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import {
  type ChangedPath,
  charactersIn,
  entriesAfter,
  isRepair,
  keyOf,
  noLongerKept,
  tooLargeToKeep,
} from './changes.ts';
import { findSkipped } from './skipped-version.ts';
import { type ConcernedScope, mayConcern, unlistedAt } from './unlisted-versions.ts';

/** An index is as large as the history that it covers, so it is kept only while a client is reading pages. */
const MAX_IDLE_MS = 10_000;

export interface DatedChange extends HistoryChange {
  readonly changedAt: Version;
}

/**
 * The changes after a version, by path. The history stores only old values, so a page needs the next change of each of its
 * paths. Without the index, each page would read all later versions. Reads at different versions share one index, so
 * each query specifies its last version.
 */
export class HistoryIndex {
  readonly from: Version;
  /** The versions that do not list their changes, and repairs. Oldest first. */
  readonly gaps: { readonly version: Version; readonly isRepair: boolean }[] = [];
  readonly erased: DatedChange[] = [];
  #to: Version;
  /** The changes of each path, oldest first. */
  readonly #byPath = new Map<string, DatedChange[]>();
  #lastSorted: { readonly key: string; readonly changes: readonly DatedChange[] } | null = null;

  constructor(from: Version) {
    this.from = this.#to = from;
  }

  get to(): Version {
    return this.#to;
  }

  *extend(view: StateView, isEnough: (index: HistoryIndex) => boolean): Steps<void> {
    const meter = new StepMeter();
    while (!isEnough(this)) {
      // Another read may have extended the index during a pause.
      const [entry] = entriesAfter(view, this.#to);
      if (entry === undefined) return;
      this.#to = entry.version;
      if (entry.changes === null || isRepair(entry))
        this.gaps.push({ version: this.#to, isRepair: isRepair(entry) });
      let characters = 0;
      for (const change of entry.changes ?? []) {
        const dated = { ...change, changedAt: entry.version };
        const key = keyOf(change.kind, change.path);
        this.#byPath.getOrInsert(key, []).push(dated);
        if (change.isErased) this.erased.push(dated);
        characters += charactersIn(change);
      }
      if (meter.shouldYieldAfter(2 * QUERY_COST + (entry.changes?.length ?? 0), characters)) yield;
    }
  }

  /** The first change of a path after `since`, up to `until`. It has the value that the path had at `since`. */
  next({ kind, path }: ChangedPath, since: number, until: number): DatedChange | undefined {
    return firstBetween(this.#byPath.get(keyOf(kind, path)) ?? [], since, until);
  }

  unlistedBetween(since: Version, until: Version): Version[] {
    return this.gaps.flatMap(({ version, isRepair }) =>
      !isRepair && version > since && version <= until ? version : [],
    );
  }

  /** The result of `next` for each path that has one, sorted by `byPath`. */
  *allNext(since: Version, until: Version): Steps<readonly DatedChange[]> {
    const key = `${since} ${until}`;
    if (this.#lastSorted?.key === key) return this.#lastSorted.changes;
    const meter = new StepMeter();
    const found: DatedChange[] = [];
    for (const ofPath of this.#byPath.values()) {
      const change = firstBetween(ofPath, since, until);
      if (change !== undefined) found.push(change);
      if (meter.shouldYieldAfter(0.25)) yield;
    }
    const changes = yield* sorted(found, byPath);
    this.#lastSorted = { key, changes };
    return changes;
  }
}

export type Place = { readonly kind: string; readonly path: string };

export function byPath(a: Place, b: Place): number {
  return compareUtf8(a.kind, b.kind) || compareUtf8(a.path, b.path);
}

function firstBetween(
  changes: readonly DatedChange[],
  since: number,
  until: number,
): DatedChange | undefined {
  const first = changes[firstIndexWhere(changes, ({ changedAt }) => changedAt > since)];
  return first !== undefined && first.changedAt <= until ? first : undefined;
}

/** Shares one `HistoryIndex` between the requests of a node. */
export class HistoryIndexes {
  #current: { readonly index: HistoryIndex; readonly erasedAt: unknown; readonly createdAt: Version } | null =
    null;
  readonly #idle = setTimeout(() => this.#drop(), MAX_IDLE_MS).unref();

  constructor(feed: ChangeFeed) {
    // A repair can replace the history.
    feed.onReset(() => this.#drop());
  }

  /** Returns an index with the changes after `since`: all that the view has, or as many as `isEnough` needs. */
  *after(view: StateView, since: Version, isEnough = (_: HistoryIndex) => false): Steps<HistoryIndex> {
    const [present, start, erasedAt] = [view.version(), view.historyStart(), view.setting(ERASED_SETTING)];
    if (since >= present) return new HistoryIndex(present);
    let current = this.#current;
    // An index is replaced once the history has none of its first entries, which limits it to twice the history.
    if (
      current === null ||
      current.erasedAt !== erasedAt ||
      Math.min(current.index.to, current.createdAt) < start
    )
      current = { index: new HistoryIndex(version(Math.max(start, since))), erasedAt, createdAt: present };
    // Pages that go back in time double the index, so that they read each version only a few times.
    else if (current.index.from > Math.max(start, since))
      current = {
        index: new HistoryIndex(version(Math.max(start, 2 * since - present))),
        erasedAt,
        createdAt: present,
      };
    this.#current = current;
    this.#idle.refresh();
    yield* current.index.extend(view, isEnough);
    return current.index;
  }

  /** Like `after`, but refuses if the scope's state at `since` cannot be reconstructed. */
  *complete(view: StateView, since: Version, scope: ConcernedScope): Steps<Checked<HistoryIndex>> {
    if (view.historyStart() > since) return refuse(noLongerKept(since, view.historyStart()));
    const skipped = findSkipped(view, since);
    if (skipped !== null) return refuse(skipped);
    const index = yield* this.after(view, since);
    const meter = new StepMeter();
    for (const gap of index.unlistedBetween(since, view.version()).toReversed()) {
      if (yield* mayConcern(view, unlistedAt(view, gap), scope, meter))
        return refuse(tooLargeToKeep(gap, since));
      if (meter.shouldYieldAfter(4 * QUERY_COST)) yield;
    }
    return ok(index);
  }

  #drop(): void {
    this.#current = null;
  }
}
