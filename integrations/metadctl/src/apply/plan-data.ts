import { isAtOrBelow, parentOf, ROOT } from '@metad/kv-store/internal';
import type { BatchCondition, HiddenValues } from '@metad/metad-api/client';
import { type Difference, dataDifference } from '../../../operator-shared/src/differences.ts';
import { branchesAbove } from '../../../operator-shared/src/files/tree.ts';
import { findUncovered, type Uncovered } from '../../../operator-shared/src/hidden-values.ts';
import { deletionOf, mergeOf } from '../../../operator-shared/src/values.ts';
import { matcherOf } from '../data/selection.ts';
import type { DesiredState } from '../desired-state/desired-state.ts';
import { type CommandError, conflict } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import type { ActualState } from './actual-state.ts';
import { possiblyEnrolledOwner } from './enrolled-data.ts';
import { checkExcludedItems } from './excluded-items.ts';
import { findPresence } from './presence.ts';
import { PART_LIMITS, PHASE, type Step, unchanged } from './steps.ts';

// Plans the changes of the data tree for `metadctl apply`, in three stages:
// 1. `compare` sorts the values into those to write, to remove and to keep.
// 2. `stepsByAnchor` groups the changes by their anchor: a branch above them, such as /nodes/web-1.
// 3. `stepsOf` turns each group into steps. A step is a list of operations that are always written together, on the
//    condition that the anchor is unchanged. (steps.ts later packs the steps into parts, and each part is one write.)
//
// An example with `--prune /nodes`. All paths are below the anchor /nodes/web-1, and `dns` is a list:
//
//   path           cluster   files   kind
//   role           web       db      written
//   dns/0          a         a       kept
//   dns/1          b         -       replaced, because the files state a list as a whole
//   old/x, old/y   1, 2      -       pruned
//
// This gives two steps. The first deletes `old`, the highest branch in which nothing stays. The second deletes `dns/1`
// and writes `role`.
//
// A hidden value is a value at a path that also has values below it. Reads show only the branch, and the value
// reappears when the branch becomes empty. So a plan that empties a branch also deletes its hidden values.
//
// In this file, the `place` of a `Difference` is always the path of a value.

/** The changes at and below one path, such as the data of one host. */
interface ChangeGroup {
  /** Removals that `--prune` asks for. No new value depends on them, so they can be written first. */
  readonly pruned: Difference[];
  /** Removals of values that are in the way of new ones, and of the items that a list in the files no longer has. */
  readonly replaced: Difference[];
  /** Values that are new or changed. */
  readonly written: Difference[];
  /** The paths of the existing values that are not removed, including those that are overwritten. */
  readonly kept: string[];
}

interface Pruning {
  readonly prune: readonly string[];
  readonly spared: ReadonlySet<string>;
}

/** The maximum number of delete operations in one step. */
const MAX_STEP_DELETIONS = 500;

/** The changes of the whole tree, with the hidden values that its removals would uncover. */
interface AllChanges extends ChangeGroup {
  readonly uncovered: Uncovered;
}

/**
 * Compares the desired data with the actual data. Returns a function that divides the changes into steps, by anchor.
 * `depth` is the usual number of segments in an anchor: 2 for /nodes/web-1, 1 for /nodes. `stepsByAnchor` lists the
 * exceptions. `prune` has the paths of `--prune`.
 */
export async function planData(
  desired: DesiredState,
  actual: ActualState,
  { prune, spared }: Pruning,
  session: ManageSession,
): Promise<(depth: number) => Map<string, Step[]>> {
  const { client, signal, warn } = session;
  checkExcludedItems(desired, actual.values).forEach(warn);
  const presence = await findPresence(actual.values, session);
  const changes = compare(desired, actual, { prune, spared, presence });
  // A value must not be pruned only because the file that would state it is empty or was skipped.
  for (const { place: path } of changes.pruned) desired.expectSafeToPrune(`/data${path}`, path);
  const { values, branches, lists } = desired.data;
  const isInFiles = (path: string) =>
    path === ROOT ? values.size + lists.size > 0 : values.has(path) || branches.has(path) || lists.has(path);
  for (const path of prune)
    if (!isInFiles(path) && changes.pruned.some(({ place }) => isAtOrBelow(place, path)))
      warn(`the files have no data at ${path}, so --prune removes all values there`);
  const differences = [...changes.pruned, ...changes.replaced, ...changes.written];
  const uncovered = await findUncovered(client, { ...actual, roots: [...actual.roots] }, differences, {
    signal,
  });
  uncovered.warnings.forEach(warn);
  return (depth) => stepsByAnchor({ ...changes, uncovered }, desired, actual, depth);
}

/**
 * Sorts the values into the four kinds of a `ChangeGroup`. An existing value that the files don't state is:
 * - replaced, if the files have a branch at its path, or a list at or above it;
 * - pruned, if it is at or below a path of `--prune` (but replaced, if the files have a value above it);
 * - an error in any other case where the files have a value above it, because it would hide that value;
 * - kept otherwise.
 *
 * Lists and `--prune` remove no excluded value, no presence of a member, and none of the hosts in `spared`.
 */
function compare(
  desired: DesiredState,
  actual: ActualState,
  { prune, spared, presence }: Pruning & { readonly presence: ReadonlySet<string> },
): ChangeGroup {
  const { values, lists, branches } = desired.data;
  const all: ChangeGroup = { pruned: [], replaced: [], written: [], kept: [] };
  for (const [path, to] of values) {
    // Only a write makes the value of a lease permanent.
    const from = actual.leased.has(path) ? null : (actual.values.get(path) ?? null);
    // The cells of a CSV table are trimmed. A stored value that equals the untrimmed cell needs no write either.
    if (from !== to && from !== desired.untrimmedCells.get(path))
      all.written.push(dataDifference(path, { from, to }));
  }
  const isExcluded = matcherOf(desired.exclude);
  for (const [path, from] of actual.values) {
    const { valuePath, hasList } = values.has(path) ? NOTHING_ABOVE : findAbove(path, desired);
    const isSpared = isExcluded(path) || spared.has(possiblyEnrolledOwner(path)) || presence.has(path);
    const isRemovable = !values.has(path) && !isSpared;
    const isPruned = isRemovable && prune.some((root) => isAtOrBelow(path, root));
    const isReplaced =
      branches.has(path) || (isRemovable && (hasList || lists.has(path))) || (isPruned && valuePath !== null);
    if (isReplaced || isPruned)
      all[isReplaced ? 'replaced' : 'pruned'].push(dataDifference(path, { from, to: null }));
    else if (valuePath !== null) throw branchInTheWay(desired, valuePath, isRemovable);
    else all.kept.push(path);
  }
  return all;
}

/**
 * Groups the changes by anchor, and turns each group into steps. The anchor of a path is its ancestor with `depth`
 * segments, with these exceptions:
 * - A higher ancestor is the anchor if it is a value or a list, or if it is deleted whole to remove hidden values. Its
 *   changes depend on each other, and must stay in one group.
 * - If only a deeper branch was read from the cluster, that branch is the anchor, because the plan knows nothing of the
 *   data around it.
 * - If no ancestor qualifies, the path is its own anchor.
 */
function stepsByAnchor(
  changes: AllChanges,
  { data: { values, lists } }: DesiredState,
  actual: ActualState,
  depth: number,
): Map<string, Step[]> {
  const { hidden, branches, conditions } = changes.uncovered;
  const deletedWhole = new Set(branches);
  const isValueOrList = (path: string) =>
    values.has(path) || lists.has(path) || actual.values.has(path) || hidden.has(path);
  // Visits the ancestors from the top down. `actual.roots` has the branches that were read, with all below them.
  const anchorOf = (path: string): string => {
    let isInReadBranch = actual.roots.has(ROOT);
    for (
      let end = path.indexOf('/', 1), segments = 1;
      end > 0;
      end = path.indexOf('/', end + 1), segments += 1
    ) {
      const ancestor = path.slice(0, end);
      isInReadBranch ||= actual.roots.has(ancestor);
      if (deletedWhole.has(ancestor) || (isInReadBranch && (segments >= depth || isValueOrList(ancestor))))
        return ancestor;
    }
    return path;
  };
  const groups = new Map<string, ChangeGroup>();
  const groupOf = (path: string): ChangeGroup => {
    const anchor = anchorOf(path);
    return groups.getOrInsertComputed(anchor, () => ({ pruned: [], replaced: [], written: [], kept: [] }));
  };
  for (const kind of ['written', 'pruned', 'replaced'] as const)
    for (const difference of changes[kind]) groupOf(difference.place)[kind].push(difference);
  for (const path of groups.size === 0 ? [] : changes.kept) groups.get(anchorOf(path))?.kept.push(path);
  // `findUncovered` gives two kinds of conditions. "This path is still present" names data that were not read, and that
  // keep a hidden value hidden; every step gets these. "This deleted branch is unchanged" can be dropped, because the
  // condition on the anchor covers that branch.
  const presenceConditions = conditions.filter((condition) => 'present' in condition);
  const hiddenNotRewritten = new Map([...hidden].filter(([path]) => !values.has(path)));
  return new Map(
    [...groups].map(([anchor, group]) => [
      anchor,
      stepsOf(anchor, group, { hidden: hiddenNotRewritten, presenceConditions }),
    ]),
  );
}

const NOTHING_ABOVE = { valuePath: null, hasList: false };

/** Returns the highest ancestor of a path at which the files have a value, and whether they have a list at any. */
function findAbove(
  path: string,
  { data }: DesiredState,
): { readonly valuePath: string | null; readonly hasList: boolean } {
  let [valuePath, hasList]: [string | null, boolean] = [null, false];
  for (let up = parentOf(path); up !== null; up = parentOf(up)) {
    if (data.values.has(up)) valuePath = up;
    hasList ||= data.lists.has(up);
  }
  return { valuePath, hasList };
}

function branchInTheWay({ locations }: DesiredState, path: string, isRemovable: boolean): CommandError {
  const advice = isRemovable
    ? `delete them, or use metadctl apply with --prune ${path}`
    : '--prune cannot remove them, because some are excluded, show the presence of a group, or belong to an enrolled (automatically registered) host';
  return conflict(
    locations.locate(path, `${path} has values below it, so it can't have a value itself; ${advice}`),
  );
}

/**
 * Returns the steps of one anchor in their order: prune, remove the replaced values, and write. The condition of each
 * step describes the anchor as the earlier steps leave it, so it requires an absent anchor if pruning leaves nothing.
 */
function stepsOf(
  anchor: string,
  { pruned, replaced, written, kept }: ChangeGroup,
  {
    hidden,
    presenceConditions,
  }: { readonly hidden: HiddenValues; readonly presenceConditions: readonly BatchCondition[] },
): Step[] {
  const steps: Step[] = [];
  const add = (phase: Step['phase'], anchorExists: boolean, { differences, operations }: StepContent) =>
    steps.push({
      phase,
      differences,
      operations,
      conditions: [unchanged('data', anchor, anchorExists), ...presenceConditions],
    });
  const afterPruning = [...kept, ...replaced.map(({ place }) => place)];
  for (const content of deletionSteps(anchor, pruned, afterPruning, hidden))
    add(PHASE.removal, true, content);
  const removals = deletionSteps(anchor, replaced, kept, hidden);
  const merges = splitBySize(written).map((differences) => ({
    differences,
    operations: [mergeOf(anchor, differences)],
  }));
  // The last removal shares a step with the first write, so that no client sees a list half replaced.
  const [lastRemoval, firstMerge] = [removals.pop(), merges.shift()];
  for (const content of removals) add(PHASE.data, true, content);
  if (lastRemoval !== undefined || firstMerge !== undefined)
    add(PHASE.data, afterPruning.length > 0, {
      differences: [...(lastRemoval?.differences ?? []), ...(firstMerge?.differences ?? [])],
      operations: [...(lastRemoval?.operations ?? []), ...(firstMerge?.operations ?? [])],
    });
  for (const content of merges) add(PHASE.data, true, content);
  return steps;
}

type StepContent = Pick<Step, 'differences' | 'operations'>;

/**
 * Returns the contents of the steps that remove these values. They delete the highest branches in which nothing stays,
 * up to the anchor. That also removes the values that these branches hide.
 */
function deletionSteps(
  anchor: string,
  removed: readonly Difference[],
  staying: readonly string[],
  hidden: HiddenValues,
): StepContent[] {
  if (removed.length === 0) return [];
  const stayingBranches = branchesAbove(staying);
  const highestEmptiedAt = ({ place: path }: Difference): string => {
    let top = path;
    while (top !== anchor && !stayingBranches.has(parentOf(top) ?? ROOT)) top = parentOf(top) ?? anchor;
    return top;
  };
  const removalsByBranch = [...Map.groupBy(removed, highestEmptiedAt)];
  const contents: StepContent[] = [];
  for (let at = 0; at < removalsByBranch.length; at += MAX_STEP_DELETIONS) {
    const some = removalsByBranch.slice(at, at + MAX_STEP_DELETIONS);
    const differences = some.flatMap(([branch, removals]) => [
      ...hiddenAbove(removals, branch, hidden),
      ...removals,
    ]);
    contents.push({ differences, operations: some.map(([branch]) => deletionOf(branch)) });
  }
  return contents;
}

/** Returns the removals of the values that `removed` hides, at and below `top`. */
function hiddenAbove(removed: readonly Difference[], top: string, hidden: HiddenValues): Difference[] {
  return [...(hidden.size === 0 ? [] : branchesAbove(removed.map(({ place }) => place)))]
    .filter((path) => hidden.has(path) && isAtOrBelow(path, top))
    .map((path) => dataDifference(path, { from: hidden.get(path) ?? undefined, to: null }));
}

/** Splits new values into one list for each step, so that no step exceeds the size limits of a write. */
function splitBySize(written: readonly Difference[]): Difference[][] {
  const perStep: Difference[][] = [];
  // Starts above the limit, so that the first value opens the first list.
  let bytes = Number.POSITIVE_INFINITY;
  for (const difference of written) {
    const size = Buffer.byteLength(difference.place) + Buffer.byteLength(JSON.stringify(difference.to));
    if (bytes + size > PART_LIMITS.bytes || perStep.at(-1)?.length === PART_LIMITS.values) {
      perStep.push([]);
      bytes = 0;
    }
    bytes += size;
    perStep.at(-1)?.push(difference);
  }
  return perStep;
}
