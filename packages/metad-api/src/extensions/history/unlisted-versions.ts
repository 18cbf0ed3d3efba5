import type { HistoryEntry } from '@metad/kv-store';
import { isAtOrBelow, type StateView } from '@metad/kv-store/internal';
import { QUERY_COST, type StepMeter, type Steps } from '../../core/steps.ts';
import { type ChangedPath, keyOf } from './changes.ts';
import type { RequestedScope } from './history-scope.ts';

// Tells what a version without old values in the history may have changed. The evidence is its names, else the values
// for its undo, else its recorded branch. Without any, it may have changed everything.

export type Unlisted = Pick<HistoryEntry, 'version' | 'isUndoable'>;
export type ConcernedScope = Pick<RequestedScope, 'covers' | 'branches' | 'prefixes'>;

export function* mayConcern(
  view: StateView,
  { version, isUndoable }: Unlisted,
  scope: ConcernedScope,
  meter: StepMeter,
): Steps<boolean> {
  const [names, kept] = [view.versions().names(version), view.kept()];
  if (names === null && !isUndoable) {
    const branch = view.branchOfLarge(version);
    return (
      branch === undefined ||
      scope.branches.some((one) => isAtOrBelow(one, branch) || isAtOrBelow(branch, one))
    );
  }
  if (names === null && scope.branches.some((path) => kept.hasAt(version, 'data', path))) return true;
  for (const [kind, path] of names ?? kept.names(version, scope.prefixes)) {
    if (scope.covers({ kind, path, before: null })) return true;
    if (meter.shouldYieldAfter(QUERY_COST)) yield;
  }
  return false;
}

export type ChangeTest = (change: ChangedPath) => boolean;

/** Like `mayConcern`, for many single paths. */
export function changeTestOf(view: StateView, { version, isUndoable }: Unlisted): ChangeTest {
  const names = view.versions().names(version);
  if (names !== null) {
    const keys = new Set(names.map(([kind, path]) => keyOf(kind, path)));
    return ({ kind, path }) => keys.has(keyOf(kind, path));
  }
  if (isUndoable)
    return ({ kind, path }) =>
      view
        .kept()
        .names(version, [[kind, path]])
        .next().value?.[1] === path;
  const branch = view.branchOfLarge(version);
  return ({ kind, path }) => branch === undefined || (kind === 'data' && isAtOrBelow(path, branch));
}

/** Reads the entry again, because a version can lose its values for an undo at any time. */
export function unlistedAt(view: StateView, version: Unlisted['version']): Unlisted {
  return { version, isUndoable: view.history({ before: version, limit: 1 })[0]?.isUndoable ?? false };
}
