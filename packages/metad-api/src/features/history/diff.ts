import { type Version, version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { badParameter, type Checked, ok, refuse } from '../../core/http/problem.ts';
import { cursorOf, nameIn } from '../../core/manage/base/common.ts';
import { type Document, record } from '../../core/render/document.ts';
import { compareUtf8, sorted } from '../../core/sort.ts';
import { StepMeter, type Steps } from '../../core/steps.ts';
import {
  ChangeList,
  costOf,
  erasedFrom,
  findSkipped,
  type HistoryScope,
  isSameDocument,
  lengthOf,
  PastValues,
  presentDocument,
  priorDocument,
  visitChangesAfter,
} from './changes.ts';

type Place = { readonly kind: string; readonly path: string };

export interface DiffQuery {
  readonly scope: HistoryScope;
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
export function* readDiff(view: StateView, query: DiffQuery): Steps<Checked<Document>> {
  const { scope, from } = query;
  const atFrom = new PastValues(from);
  const atTo = query.to === null ? null : new PastValues(query.to);
  const problem = yield* visitChangesAfter(view, from, (changedAt, change) => {
    if (!scope.covers(change) || (query.after !== null && byPath(change, query.after) <= 0)) return;
    atFrom.add(changedAt, change);
    atTo?.add(changedAt, change);
  });
  if (problem !== null) return refuse(problem);
  const to = query.to ?? view.version();
  const skipped = findSkipped(view, to);
  if (skipped !== null) return refuse(skipped);
  for (const prior of atFrom.all()) {
    const later = atTo?.get(prior.kind, prior.path);
    // The path did not change between the two versions, so its value does not matter.
    if (later?.changedAt === prior.changedAt) continue;
    if (prior.isErased) return refuse(erasedFrom(from, prior));
    if (later?.isErased) return refuse(erasedFrom(to, later));
  }
  const { listed, cutAfter } = yield* differences(view, { from: atFrom, to: atTo }, query.limit);
  const cursor = cutAfter && cursorOf(`${from} ${to} ${cutAfter.kind} ${cutAfter.path}`);
  return ok(record({ from, to, ...listed.fields('changes'), truncated: cursor !== null, cursor }));
}

function* differences(
  view: StateView,
  at: { readonly from: PastValues; readonly to: PastValues | null },
  limit: number,
): Steps<{ readonly listed: ChangeList; readonly cutAfter: Place | null }> {
  const meter = new StepMeter();
  const listed = new ChangeList();
  let characters = 0;
  let last: Place | null = null;
  for (const prior of yield* sorted([...at.from.all()], byPath)) {
    const { kind, path } = prior;
    const before = priorDocument(kind, prior.value);
    const later = at.to?.get(kind, path);
    const after = later === undefined ? presentDocument(view, prior) : priorDocument(kind, later.value);
    const length = lengthOf(before) + lengthOf(after);
    if (meter.shouldYieldAfter(costOf(prior), length)) yield;
    if (isSameDocument(before, after)) continue;
    if (listed.length >= limit || characters > MAX_LISTED_CHARACTERS) return { listed, cutAfter: last };
    characters += length;
    listed.add(prior, { before, after });
    last = prior;
  }
  return { listed, cutAfter: null };
}

function byPath(a: Place, b: Place): number {
  return compareUtf8(a.kind, b.kind) || compareUtf8(a.path, b.path);
}
