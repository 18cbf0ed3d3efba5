import type { HistoryChange, HistoryEntry, Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { advised, type Checked, ok, type Refused, refuse } from '../../core/http/problem.ts';
import { type Document, record } from '../../core/render/document.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../core/steps.ts';
import {
  ChangeList,
  charactersIn,
  costOf,
  entriesAfter,
  isRepair,
  isSameDocument,
  keyOf,
  lengthOf,
  presentDocument,
  priorDocument,
} from './changes.ts';
import type { HistoryIndexes } from './history-index.ts';
import type { HistoryRecords } from './history-records.ts';
import type { RequestedScope } from './history-scope.ts';
import { mayConcern } from './unlisted-versions.ts';

export interface ChangeQuery {
  readonly scope: RequestedScope;
  readonly records: HistoryRecords;
  readonly from: Version;
  /** Maximum number of versions. */
  readonly limit: number;
}

/** It has every change of its scope up to the version `next`. */
type Page<Item> = { readonly changes: Item[]; next: Version };

interface Edit {
  readonly version: Version;
  readonly change: HistoryChange;
  /** The history stores only old values. So the result of a change is the old value of the path's next change. */
  successor: HistoryChange | 'none' | 'removed' | 'unknown';
}

type ListedVersion = Omit<HistoryEntry, 'changes'> & { readonly edits: readonly Edit[] };

/** A page ends after the version with which it exceeds this length. A version is never split. */
const MAX_PAGE_CHARACTERS = 1024 * 1024;
/** The history limits only the old values of a version. This limit includes the new ones. */
const MAX_VERSION_CHARACTERS = 8 * 1024 * 1024;
/** The mark with which the history records that a change removed the value: see `PriorValue` in kv-store. */
const REMOVED = 1;

/**
 * Reads the versions after `from`, oldest first. A page ends before a version that can't be listed, and the next page
 * is refused.
 */
export function* readChangePage(
  view: StateView,
  query: ChangeQuery,
  indexes: HistoryIndexes,
): Steps<Checked<Page<Document>>> {
  const { from } = query;
  if (from > view.version())
    return mustListAgain(
      `version ${from} is higher than the current version ${view.version()}: either the number is wrong, or the cluster was restored or replaced`,
    );
  // The history of a restored cluster does not have the versions that were lost, so it can't say how they were reverted.
  if (view.skippedVersions().has(from))
    return mustListAgain(`the cluster was restored, reverted or replaced since version ${from}`);
  if (from < view.historyStart()) return mustListAgain(`version ${from} is no longer kept`);
  const found = yield* collect(view, query, indexes);
  if (found.type === 'problem') return found;
  const page: Page<Document> = { changes: [], next: from };
  const meter = new StepMeter();
  let characters = 0;
  for (const listed of found.value.changes) {
    const { version, time, author, isUndoable: undo } = listed;
    const shown = characters > MAX_PAGE_CHARACTERS ? null : yield* show(view, listed, query.records, meter);
    if (shown === null) return page.next === from ? tooLargeToList(version) : ok(page);
    const head = { version, time: new Date(time).toISOString(), author, undo };
    if (shown.list.length > 0) page.changes.push(record({ ...head, ...shown.list.fields('changed') }));
    page.next = version;
    characters += shown.characters;
  }
  return ok({ ...page, next: found.value.next });
}

/** Finds the versions of a page, and the successor of each of their changes. */
function* collect(
  view: StateView,
  { scope, from, limit }: ChangeQuery,
  indexes: HistoryIndexes,
): Steps<Checked<Page<ListedVersion>>> {
  const page: Page<ListedVersion> = { changes: [], next: from };
  /** The last change of each path in the page, until its successor is known. */
  const newest = new Map<string, Edit>();
  const meter = new StepMeter();
  for (const entry of entriesAfter(view, from)) {
    if (yield* hidesChanges(view, entry, scope, meter)) {
      for (const edit of newest.values()) edit.successor = 'unknown';
      if (page.changes.length > 0) return ok(page);
      // The damaged node may have sent wrong changes, or versions that the cluster has used for others.
      return isRepair(entry)
        ? mustListAgain('a damaged node was repaired, so changes that were listed earlier may be wrong')
        : tooLargeToList(entry.version);
    }
    const edits: Edit[] = [];
    for (const change of entry.changes ?? []) {
      if (meter.shouldYieldAfter(1, charactersIn(change))) yield;
      if (!scope.covers(change)) continue;
      const key = keyOf(change.kind, change.path);
      const previous = newest.get(key);
      if (previous !== undefined) previous.successor = change;
      const edit: Edit = { version: entry.version, change, successor: 'none' };
      newest.set(key, edit);
      edits.push(edit);
    }
    if (edits.length > 0) page.changes.push({ ...entry, edits });
    page.next = entry.version;
    if (page.changes.length === limit) {
      yield* dropKnownResults(view, page, newest, meter);
      if (newest.size > 0) yield* findSuccessors(view, { scope, from: page.next }, newest, indexes);
      return ok(page);
    }
    if (meter.shouldYieldAfter(2 * QUERY_COST)) yield;
  }
  // The last versions may have changed only leases, and so have no entry.
  return ok({ ...page, next: view.version() });
}

/** Whether a version may have changed the scope in a way that the history does not list. */
function* hidesChanges(
  view: StateView,
  entry: HistoryEntry,
  scope: RequestedScope,
  meter: StepMeter,
): Steps<boolean> {
  return isRepair(entry) || (entry.changes === null && (yield* mayConcern(view, entry, scope, meter)));
}

/** Finds the successors in the versions after `from`. */
function* findSuccessors(
  view: StateView,
  { scope, from }: Pick<ChangeQuery, 'scope' | 'from'>,
  edits: ReadonlyMap<string, Edit>,
  indexes: HistoryIndexes,
): Steps<void> {
  const meter = new StepMeter();
  const open = [...edits.values()];
  const index = yield* indexes.after(view, from, (found) => {
    open.length = 1 + open.findLastIndex(({ change }) => found.next(change, from, found.to) === undefined);
    return open.length === 0;
  });
  let gap: Version | undefined;
  for (const { version } of index.gaps) {
    if (version <= from || version > view.version() || gap !== undefined) continue;
    for (const entry of view.history({ before: version, limit: 1 }))
      if (yield* hidesChanges(view, entry, scope, meter)) gap = version;
  }
  for (const edit of edits.values()) {
    edit.successor =
      index.next(edit.change, from, gap ?? view.version()) ?? (gap === undefined ? 'none' : 'unknown');
    if (meter.shouldYieldAfter(1)) yield;
  }
}

/**
 * Ends the search for the successors of removals, and of changes whose result is still stored. These results are
 * known even if a later version does not list its changes.
 */
function* dropKnownResults(
  view: StateView,
  page: Page<ListedVersion>,
  newest: Map<string, Edit>,
  meter: StepMeter,
): Steps<void> {
  for (const { version } of page.changes) {
    for (const [kind, path, before, mark] of view.versions().listed(version) ?? []) {
      const key = keyOf(kind, path);
      const edit = newest.get(key);
      if (meter.shouldYieldAfter(edit ? costOf(edit.change) : 1, before?.length)) yield;
      if (edit?.version !== version) continue;
      const isStored = view.lastWriteOf(kind, path) === version;
      if (!isStored && mark !== REMOVED) continue;
      edit.successor = isStored ? 'none' : 'removed';
      newest.delete(key);
    }
  }
}

/** Returns null if the values are too large. */
function* show(
  view: StateView,
  { edits }: ListedVersion,
  records: HistoryRecords,
  meter: StepMeter,
): Steps<{ readonly list: ChangeList; readonly characters: number } | null> {
  const list = new ChangeList();
  let characters = 0;
  for (const edit of edits) {
    const { change } = edit;
    const [before, after] = [
      priorDocument(change.kind, change.before, records),
      resultOf(view, edit, records),
    ];
    if (change.isErased) list.addErased(change, after);
    else if (after === undefined || !isSameDocument(before, after)) list.add(change, { before, after });
    const length = change.path.length + lengthOf(before) + lengthOf(after ?? null);
    characters += length;
    if (characters > MAX_VERSION_CHARACTERS) return null;
    if (meter.shouldYieldAfter(costOf(change), length)) yield;
  }
  return { list, characters };
}

function resultOf(
  view: StateView,
  { change, successor }: Edit,
  records: HistoryRecords,
): Document | undefined {
  if (successor === 'none') return presentDocument(view, change, records);
  if (successor === 'removed') return null;
  return successor === 'unknown' || successor.isErased
    ? undefined
    : priorDocument(change.kind, successor.before, records);
}

function tooLargeToList(version: Version): Refused {
  return mustListAgain(`the changes of version ${version} are too large to list, or were not kept`);
}

function mustListAgain(message: string): Refused {
  const advice =
    'omit "from" to get the current version, read the data again, and follow the changes from that version';
  return refuse(advised({ reason: 'noLongerKept', message } as const, advice, 'listAnew'));
}
