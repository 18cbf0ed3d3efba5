import { isAtOrBelow, parentOf, ROOT } from '@metad/kv-store';
import type { BatchCondition, HiddenValues } from '@metad/metad-api/client';
import { type Difference, dataDifference } from '../../shared/differences.ts';
import { branchesAbove } from '../../shared/files/tree.ts';
import { findUncovered, type Uncovered } from '../../shared/hidden-values.ts';
import { deletionOf, mergeOf } from '../../shared/values.ts';
import { matcherOf } from '../data/selection.ts';
import type { DesiredState } from '../desired-state/desired-state.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import type { ActualState } from './actual-state.ts';
import { checkExcludedItems } from './excluded-items.ts';
import { ONE_PART, PHASE, type Step, unchanged } from './steps.ts';

// Plans the changes of the data tree for `metadctl apply`. The changes are grouped by their anchor: a branch above
// them, such as /nodes/web-1. Each group becomes one or more steps, whose condition is that the anchor is unchanged.
//
// A hidden value is a value at a path that also has values below it. Reads show only the branch, and the value
// reappears when the branch becomes empty. So a plan that empties a branch also deletes its hidden values.

/** The changes at and below one path, such as the data of one host. */
interface ChangeGroup {
  /** Removals that `--prune` asks for. No new value takes their place, so they can be written first. */
  readonly pruned: Difference[];
  /** Removals of values that are in the way of new ones, and of the items that a list in the files no longer has. */
  readonly replaced: Difference[];
  readonly written: Difference[];
  /** The paths of the existing values that are not removed. */
  readonly kept: string[];
}

const MAX_STEP_DELETIONS = 500;

/** The changes of the whole tree, with the hidden values that its removals would uncover. */
interface AllChanges extends ChangeGroup {
  readonly uncovered: Uncovered;
}

/**
 * Compares the desired data with the actual data. Returns a function that divides the changes into steps, by anchor. An
 * anchor has `depth` segments, if the data and the branches that were read allow that.
 */
export async function planData(
  desired: DesiredState,
  actual: ActualState,
  prune: readonly string[],
  { client, signal, warn }: ManageSession,
): Promise<(depth: number) => Map<string, Step[]>> {
  checkExcludedItems(desired, actual.values).forEach(warn);
  const changes = compare(desired, actual, prune);
  for (const { place } of changes.pruned) desired.expectRead(`/data${place}`, place);
  const { values, branches, lists } = desired.data;
  const isStated = (path: string) =>
    path === ROOT ? values.size + lists.size > 0 : values.has(path) || branches.has(path) || lists.has(path);
  for (const path of prune)
    if (!isStated(path) && changes.pruned.some(({ place }) => isAtOrBelow(place, path)))
      warn(`the files have no data at ${path}, so --prune removes all values there`);
  const differences = [...changes.pruned, ...changes.replaced, ...changes.written];
  const uncovered = await findUncovered(client, { ...actual, roots: [...actual.roots] }, differences, {
    signal,
  });
  uncovered.warnings.forEach(warn);
  return (depth) => divide({ ...changes, uncovered }, desired, actual, depth);
}

/**
 * Sorts the values into the four kinds of a `ChangeGroup`. An existing value that the files don't state is:
 * - replaced, if the files have a branch at its path, or a list at or above it;
 * - pruned, if it is at or below a path of `--prune` (but replaced, if the files have a value above it);
 * - an error in any other case where the files have a value above it, because it would hide that value;
 * - kept otherwise.
 *
 * Lists and `--prune` remove no excluded value.
 */
function compare(desired: DesiredState, actual: ActualState, prune: readonly string[]): ChangeGroup {
  const { values, lists, branches } = desired.data;
  const all: ChangeGroup = { pruned: [], replaced: [], written: [], kept: [] };
  for (const [path, to] of values) {
    const from = actual.values.get(path) ?? null;
    if (from !== to && from !== desired.untrimmed.get(path))
      all.written.push(dataDifference(path, { from, to }));
  }
  const isExcluded = matcherOf(desired.exclude);
  for (const [path, from] of actual.values) {
    const { value, list } = values.has(path) ? NOTHING_ABOVE : findAbove(path, desired);
    const isRemovable = !values.has(path) && !isExcluded(path);
    const isPruned = isRemovable && prune.some((root) => isAtOrBelow(path, root));
    const isReplaced =
      branches.has(path) || (isRemovable && (list || lists.has(path))) || (isPruned && value !== null);
    if (isReplaced || isPruned)
      all[isReplaced ? 'replaced' : 'pruned'].push(dataDifference(path, { from, to: null }));
    else if (value !== null) throw branchInTheWay(desired, value, isRemovable);
    else all.kept.push(path);
  }
  return all;
}

/** Groups the changes by anchor, and turns each group into steps. */
function divide(
  changes: AllChanges,
  { data: { values, lists } }: DesiredState,
  actual: ActualState,
  depth: number,
): Map<string, Step[]> {
  const { hidden, branches, conditions } = changes.uncovered;
  const emptied = new Set(branches);
  const isValueOrList = (path: string) =>
    values.has(path) || lists.has(path) || actual.values.has(path) || hidden.has(path);
  // The anchor is the highest ancestor that fits, or else the path itself. An ancestor fits if it is deleted as a whole
  // to remove hidden values. It also fits if it was read, and has `depth` segments or is a value or a list.
  const anchorOf = (path: string): string => {
    let wasAboveRead = actual.roots.has(ROOT);
    for (let end = path.indexOf('/', 1), names = 1; end > 0; end = path.indexOf('/', end + 1), names += 1) {
      const above = path.slice(0, end);
      wasAboveRead ||= actual.roots.has(above);
      if (emptied.has(above) || (wasAboveRead && (names >= depth || isValueOrList(above)))) return above;
    }
    return path;
  };
  const groups = new Map<string, ChangeGroup>();
  const groupOf = (path: string): ChangeGroup => {
    const anchor = anchorOf(path);
    const group = groups.get(anchor) ?? { pruned: [], replaced: [], written: [], kept: [] };
    groups.set(anchor, group);
    return group;
  };
  for (const kind of ['written', 'pruned', 'replaced'] as const)
    for (const difference of changes[kind]) groupOf(difference.place)[kind].push(difference);
  for (const path of groups.size === 0 ? [] : changes.kept) groups.get(anchorOf(path))?.kept.push(path);
  // Only the conditions that a value outside the read branches still exists are needed here. The steps have their own
  // conditions for the branches that they delete.
  const guards = conditions.filter((condition) => 'present' in condition);
  const hiddenNotRewritten = new Map([...hidden].filter(([path]) => !values.has(path)));
  return new Map(
    [...groups].map(([anchor, group]) => [
      anchor,
      stepsOf(anchor, group, { hidden: hiddenNotRewritten, guards }),
    ]),
  );
}

const NOTHING_ABOVE = { value: null, list: false };

/** Looks above a path in the desired data. Returns the path of a value there, and whether there is a list. */
function findAbove(
  path: string,
  { data }: DesiredState,
): { readonly value: string | null; readonly list: boolean } {
  let [value, list]: [string | null, boolean] = [null, false];
  for (let up = parentOf(path); up !== null; up = parentOf(up)) {
    if (data.values.has(up)) value = up;
    list ||= data.lists.has(up);
  }
  return { value, list };
}

function branchInTheWay({ locations }: DesiredState, path: string, isRemovable: boolean): CommandError {
  const advice = isRemovable
    ? `delete them, or use metadctl apply with --prune ${path}`
    : 'some of them are excluded';
  return new CommandError(
    locations.locate(path, `${path} has values below it, so it can't have a value itself; ${advice}`),
    EXIT.conflict,
  );
}

/** Returns the steps of one anchor in their order: prune, remove the replaced values, and write. */
function stepsOf(
  anchor: string,
  { pruned, replaced, written, kept }: ChangeGroup,
  { hidden, guards }: { readonly hidden: HiddenValues; readonly guards: readonly BatchCondition[] },
): Step[] {
  const steps: Step[] = [];
  const add = (phase: Step['phase'], anchorExists: boolean, { differences, operations }: StepContent) =>
    steps.push({
      phase,
      differences,
      operations,
      conditions: [unchanged('data', anchor, anchorExists), ...guards],
    });
  const afterPruning = [...kept, ...replaced.map(({ place }) => place)];
  for (const piece of deletions(anchor, pruned, afterPruning, hidden)) add(PHASE.removal, true, piece);
  const removals = deletions(anchor, replaced, kept, hidden);
  const merges = chunksOf(written).map((differences) => ({
    differences,
    operations: [mergeOf(anchor, differences)],
  }));
  // The last removal shares a step with the first write, so that no client sees a list half replaced.
  const [last, first] = [removals.pop(), merges.shift()];
  for (const piece of removals) add(PHASE.data, true, piece);
  if (last !== undefined || first !== undefined)
    add(PHASE.data, afterPruning.length > 0, {
      differences: [...(last?.differences ?? []), ...(first?.differences ?? [])],
      operations: [...(last?.operations ?? []), ...(first?.operations ?? [])],
    });
  for (const piece of merges) add(PHASE.data, true, piece);
  return steps;
}

type StepContent = Pick<Step, 'differences' | 'operations'>;

/** Deletes the highest branches in which nothing stays. That also removes the values that these branches hide. */
function deletions(
  anchor: string,
  removed: readonly Difference[],
  staying: readonly string[],
  hidden: HiddenValues,
): StepContent[] {
  if (removed.length === 0) return [];
  const needed = branchesAbove(staying);
  const topOf = ({ place }: Difference): string => {
    let top = place;
    while (top !== anchor && !needed.has(parentOf(top) ?? ROOT)) top = parentOf(top) ?? anchor;
    return top;
  };
  const tops = [...Map.groupBy(removed, topOf)];
  const pieces: StepContent[] = [];
  for (let at = 0; at < tops.length; at += MAX_STEP_DELETIONS) {
    const some = tops.slice(at, at + MAX_STEP_DELETIONS);
    const differences = some.flatMap(([top, shown]) => [...hiddenAbove(shown, top, hidden), ...shown]);
    pieces.push({ differences, operations: some.map(([top]) => deletionOf(top)) });
  }
  return pieces;
}

/** Returns the removals of the values that `removed` hides, at and below `top`. */
function hiddenAbove(removed: readonly Difference[], top: string, hidden: HiddenValues): Difference[] {
  return [...(hidden.size === 0 ? [] : branchesAbove(removed.map(({ place }) => place)))]
    .filter((path) => hidden.has(path) && isAtOrBelow(path, top))
    .map((path) => dataDifference(path, { from: hidden.get(path) ?? undefined, to: null }));
}

/** Splits new values into chunks that each fit one write of a plan. */
function chunksOf(written: readonly Difference[]): Difference[][] {
  const chunks: Difference[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const difference of written) {
    const size = Buffer.byteLength(difference.place) + Buffer.byteLength(JSON.stringify(difference.to));
    if (bytes + size > ONE_PART.bytes || chunks.at(-1)?.length === ONE_PART.values) {
      chunks.push([]);
      bytes = 0;
    }
    bytes += size;
    chunks.at(-1)?.push(difference);
  }
  return chunks;
}
