import type { StateView, Version } from '@metad/kv-store';
import { type Checked, ok, refuse } from '../../http/problem.ts';
import { type Document, record } from '../../render/document.ts';
import { compareUtf8, sorted } from '../../sort.ts';
import { StepMeter, type Steps } from '../../steps.ts';
import {
  ChangeList,
  costOf,
  erasedFrom,
  type HistoryScope,
  isSameDocument,
  lengthOf,
  PastValues,
  type PriorValue,
  presentDocument,
  priorDocument,
  visitChangesAfter,
} from './changes.ts';

export interface DiffQuery {
  readonly scope: HistoryScope;
  readonly from: Version;
  /** Must not be older than `from`. Null for the current version. */
  readonly to: Version | null;
  /** Maximum number of listed paths. */
  readonly limit: number;
}

/** The list ends after the path with which it exceeds this length. */
const MAX_LISTED_CHARACTERS = 4 * 1024 * 1024;

/** Lists the paths that differ between two versions. Changes in between that were undone are not listed. */
export function* readDiff(view: StateView, query: DiffQuery): Steps<Checked<Document>> {
  const { scope, from } = query;
  const atFrom = new PastValues(from);
  const atTo = query.to === null ? null : new PastValues(query.to);
  const problem = yield* visitChangesAfter(view, from, (changedAt, change) => {
    if (!scope.covers(change)) return;
    atFrom.add(changedAt, change);
    atTo?.add(changedAt, change);
  });
  if (problem !== null) return refuse(problem);
  const to = query.to ?? view.version();
  for (const prior of atFrom.all()) {
    const later = atTo?.get(prior.kind, prior.path);
    // The path did not change between the two versions, so its value does not matter.
    if (later?.changedAt === prior.changedAt) continue;
    if (prior.isErased) return refuse(erasedFrom(from, prior));
    if (later?.isErased) return refuse(erasedFrom(to, later));
  }
  const { listed, truncated } = yield* differences(view, { from: atFrom, to: atTo }, query.limit);
  return ok(record({ from, to, ...listed.fields('changes'), truncated }));
}

function* differences(
  view: StateView,
  at: { readonly from: PastValues; readonly to: PastValues | null },
  limit: number,
): Steps<{ readonly listed: ChangeList; readonly truncated: boolean }> {
  const meter = new StepMeter();
  const listed = new ChangeList();
  let characters = 0;
  for (const prior of yield* sorted([...at.from.all()], byPath)) {
    const { kind, path } = prior;
    const before = priorDocument(kind, prior.value);
    const later = at.to?.get(kind, path);
    const after = later === undefined ? presentDocument(view, prior) : priorDocument(kind, later.value);
    const length = lengthOf(before) + lengthOf(after);
    if (meter.shouldYieldAfter(costOf(prior), length)) yield;
    if (isSameDocument(before, after)) continue;
    if (listed.length >= limit || characters > MAX_LISTED_CHARACTERS) return { listed, truncated: true };
    characters += length;
    listed.add(prior, { before, after });
  }
  return { listed, truncated: false };
}

function byPath(a: PriorValue, b: PriorValue): number {
  return compareUtf8(a.kind, b.kind) || compareUtf8(a.path, b.path);
}
