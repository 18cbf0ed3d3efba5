import type { Leaf, Version } from '@metad/kv-store';
import { isAtOrBelow, parentOf, ROOT, type StateView } from '@metad/kv-store/internal';
import { type Checked, ok, type Problem, refuse, tooLarge } from '../../core/http/problem.ts';
import { compareUtf8, sorted } from '../../core/sort.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../core/steps.ts';
import { type Branch, describeLimits, LeafReader, type ReadLimits } from '../../core/view/leaf-reader.ts';
import { type ChangedPath, erasedFrom } from './changes.ts';
import type { DatedChange, HistoryIndexes } from './history-index.ts';

/**
 * Reads the leaves at or below a path at an earlier version. Their paths are relative to it. The current leaves must not
 * exceed the limits either, as the read starts from them and reverts the changes since.
 */
export function* readPastTree(
  view: StateView,
  at: Branch & { readonly version: Version },
  limits: ReadLimits,
  indexes: HistoryIndexes,
): Steps<Checked<readonly Leaf[]>> {
  const { tree, path, takes, version } = at;
  const covers = (change: ChangedPath): boolean =>
    change.kind === tree && isAtOrBelow(change.path, path) && takes?.(change.path) !== false;
  const index = yield* indexes.complete(view, version, {
    covers,
    branches: tree === 'data' ? [path] : [],
    prefixes: tree === 'data' ? [] : [[tree, path]],
  });
  if (index.type === 'problem') return index;
  const meter = new StepMeter();
  const past = new Map<string, DatedChange>();
  for (const change of yield* index.value.allNext(version, view.version())) {
    if (meter.shouldYieldAfter(0.25)) yield;
    if (!covers(change)) continue;
    if (change.isErased) return refuse(erasedFrom(version, change));
    past.set(change.path, change);
  }
  const reader = new LeafReader(view, limits);
  const present = yield* reader.read({ tree, path, as: null, takes });
  if (reader.isOverLimit) return refuse(moreThan(limits));
  const leaves = yield* shownLeaves(yield* pastValues(view, at, { present, past }), path, limits);
  return leaves === null ? refuse(moreThan(limits)) : ok(leaves);
}

/**
 * Returns the past values at or below a path: the visible ones, and the hidden ones that may have been visible then.
 * `present` are all current leaves, and `past` contains every change since the requested version.
 */
function* pastValues(
  view: StateView,
  at: Branch,
  { present, past }: { readonly present: readonly Leaf[]; readonly past: ReadonlyMap<string, DatedChange> },
): Steps<ReadonlyMap<string, string>> {
  const meter = new StepMeter();
  const values = new Map<string, string>();
  for (const [path, value] of present) {
    values.set(path, value);
    if (meter.shouldYieldAfter(1)) yield;
  }
  // If a leaf did not exist yet, a value above it may have been visible. Such a value is not in `present`, so read it.
  const visited = new Set<string>();
  for (const { path, before: value } of past.values()) {
    if (value !== null) values.set(path, value);
    else values.delete(path);
    if (meter.shouldYieldAfter(1)) yield;
    for (const above of pathsAbove(path, at.path)) {
      if (visited.has(above)) break;
      visited.add(above);
      const unchangedValue = past.has(above) ? undefined : view.value(at.tree, above);
      if (unchangedValue !== undefined) values.set(above, unchangedValue);
      if (meter.shouldYieldAfter(QUERY_COST, unchangedValue?.length ?? 0)) yield;
    }
  }
  return values;
}

/** Returns the visible values as leaves: sorted, with paths relative to `path`. Null if they exceed the limits. */
function* shownLeaves(
  values: ReadonlyMap<string, string>,
  path: string,
  limits: ReadLimits,
): Steps<readonly Leaf[] | null> {
  const meter = new StepMeter();
  const hidden = new Set<string>();
  for (const leaf of values.keys()) {
    for (const above of pathsAbove(leaf, path)) {
      if (hidden.has(above)) break;
      hidden.add(above);
    }
    if (meter.shouldYieldAfter(1)) yield;
  }
  const start = path === ROOT ? 0 : path.length;
  const leaves: Leaf[] = [];
  let bytes = 0;
  for (const [leaf, value] of values) {
    if (!hidden.has(leaf)) {
      if (leaves.length >= limits.maxLeaves || bytes >= limits.maxBytes) return null;
      leaves.push([leaf.slice(start), value]);
      bytes += value.length;
    }
    if (meter.shouldYieldAfter(1)) yield;
  }
  return yield* sorted(leaves, ([a], [b]) => compareUtf8(a, b));
}

function moreThan(limits: ReadLimits): Problem {
  return tooLarge(
    `the response exceeds ${describeLimits(limits)}; read the paths below this one in separate requests`,
  );
}

function* pathsAbove(path: string, top: string): Generator<string> {
  for (let above = path === top ? null : parentOf(path); above !== null; above = parentOf(above)) {
    yield above;
    if (above === top) return;
  }
}
