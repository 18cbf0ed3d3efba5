import { type Version, version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { badParameter, type Checked, ok, refuse } from '../../core/http/problem.ts';
import { cursorOf, nameIn } from '../../core/manage/base/common.ts';
import { type Document, record } from '../../core/render/document.ts';
import { firstIndexWhere } from '../../core/sort.ts';
import { StepMeter, type Steps } from '../../core/steps.ts';
import {
  ChangeList,
  costOf,
  erasedFrom,
  isSameDocument,
  lengthOf,
  presentDocument,
  priorDocument,
} from './changes.ts';
import { byPath, type HistoryIndexes, type Place } from './history-index.ts';
import type { HistoryRecords } from './history-records.ts';
import { findSkipped } from './skipped-version.ts';
import type { ConcernedScope } from './unlisted-versions.ts';

export interface DiffQuery {
  readonly scope: ConcernedScope;
  readonly records: HistoryRecords;
  readonly from: Version;
  /** Must not be older than `from`. Null for the current version. */
  readonly to: Version | null;
  /** The last path of the page before. Null for the first page. */
  readonly after: Place | null;
  /** Maximum number of listed paths. */
  readonly limit: number;
}

/** The list ends after the path with which it exceeds this length. */
const MAX_LISTED_CHARACTERS = 4 * 1024 * 1024;

/** A cursor holds both versions, so all pages compare the same two, whatever is written meanwhile. */
export function readDiffCursor(query: {
  readonly from: number;
  readonly to?: number | undefined;
  readonly cursor?: string | undefined;
}): Checked<Pick<DiffQuery, 'to' | 'after'>> {
  if (!query.cursor) return ok({ to: query.to === undefined ? null : version(query.to), after: null });
  const [, from, last, kind = '', path = ''] = /^(\d+) (\d+) (\w+) (.+)$/s.exec(nameIn(query.cursor)) ?? [];
  const to = Number(last);
  return Number(from) === query.from && Number.isSafeInteger(to) && to === (query.to ?? to)
    ? ok({ to: version(to), after: { kind, path } })
    : refuse(badParameter('cursor', 'expected a cursor from a diff of the same two versions'));
}

/** Lists the paths that differ between two versions. Changes in between that were undone are not listed. */
export function* readDiff(
  view: StateView,
  query: DiffQuery,
  indexes: HistoryIndexes,
): Steps<Checked<Document>> {
  const { scope, records, from, limit } = query;
  const [present, to] = [view.version(), query.to ?? view.version()];
  const found = yield* indexes.complete(view, from, scope);
  if (found.type === 'problem') return found;
  const skipped = findSkipped(view, to);
  if (skipped !== null) return refuse(skipped);
  const index = found.value;
  const meter = new StepMeter();
  const isAhead = (change: Place): boolean => query.after === null || byPath(change, query.after) > 0;
  for (const change of index.erased) {
    if (meter.shouldYieldAfter(1)) yield;
    // The value of a path that did not change between the two versions does not matter.
    const first = scope.covers(change) && isAhead(change) && index.next(change, from, to);
    if (first === change) return refuse(erasedFrom(from, change));
    if (first && index.next(change, to, present) === change) return refuse(erasedFrom(to, change));
  }
  const changes = yield* index.allNext(from, version(Math.min(to, present)));
  const listed = new ChangeList();
  let [characters, last] = [0, ''];
  let cursor: string | null = null;
  for (const change of changes.slice(firstIndexWhere(changes, isAhead))) {
    if (meter.shouldYieldAfter(1)) yield;
    if (!scope.covers(change)) continue;
    const later = index.next(change, to, present);
    const before = priorDocument(change.kind, change.before, records);
    const after =
      later === undefined
        ? presentDocument(view, change, records)
        : priorDocument(change.kind, later.before, records);
    const length = lengthOf(before) + lengthOf(after);
    if (meter.shouldYieldAfter(costOf(change), length)) yield;
    if (isSameDocument(before, after)) continue;
    if (listed.length >= limit || characters > MAX_LISTED_CHARACTERS) {
      cursor = cursorOf(`${from} ${to} ${last}`);
      break;
    }
    characters += length;
    listed.add(change, { before, after });
    last = `${change.kind} ${change.path}`;
  }
  return ok(record({ from, to, ...listed.fields('changes'), truncated: cursor !== null, cursor }));
}
