import type { Operations } from '@metad/kv-store';
import { isUndo, type Preview, parentOf, ROOT } from '@metad/kv-store/internal';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { LeafReader } from '../../../core/view/leaf-reader.ts';
import { MAX_CHANGED_NAMES } from '../readers/changed-leaves.ts';
import type { Scan } from '../scan/scans.ts';

/**
 * Returns the paths at which guests would find another value after a previewed write. A value is hidden while there are
 * values below it, as `/a` is while `/a/b` exists. So a write can hide or uncover a value above its paths, and a change
 * of a hidden value shows nowhere.
 */
export function* findShownChanges(scan: Scan, preview: Preview, operations: Operations): Steps<string[]> {
  const { view, meter } = scan;
  const written = new Map(
    preview.changes.flatMap(({ kind, path, after }) => (kind === 'data' ? [[path, after]] : [])),
  );
  const unlistedPaths = preview.isTruncated ? yield* leavesOfOperations(scan, operations) : [];
  const ancestors = yield* branchesAbove(scan, [...written.keys(), ...unlistedPaths]);
  if (preview.isTruncated) {
    // Not all changes are known, so count each path that the write may change, and each value above one.
    const paths = [...written.keys(), ...unlistedPaths];
    for (const branch of ancestors) {
      if (view.value('data', branch) !== undefined) paths.push(branch);
      if (meter.shouldYieldAfter(QUERY_COST)) yield;
    }
    return paths;
  }
  const ancestorsOfNewValues = yield* branchesAbove(
    scan,
    [...written.keys()].filter((path) => written.get(path) !== null),
  );
  const paths: string[] = [];
  for (const path of new Set([...written.keys(), ...ancestors])) {
    const before = view.value('data', path) ?? null;
    const after = written.has(path) ? (written.get(path) ?? null) : before;
    const wasShown = before !== null && !(yield* hasRowBelow(scan, path, () => true));
    const isShown =
      after !== null &&
      !ancestorsOfNewValues.has(path) &&
      !(yield* hasRowBelow(scan, path, (row) => !written.has(row)));
    if ((wasShown ? before : null) !== (isShown ? after : null)) paths.push(path);
    if (meter.shouldYieldAfter(QUERY_COST, before?.length ?? 0)) yield;
  }
  return paths;
}

function* branchesAbove({ meter }: Scan, paths: Iterable<string>): Steps<Set<string>> {
  const branches = new Set<string>();
  for (const path of paths) {
    for (let up = parentOf(path); up !== null && up !== ROOT && !branches.has(up); up = parentOf(up))
      branches.add(up);
    if (meter.shouldYieldAfter(1)) yield;
  }
  return branches;
}

/** Whether the present data have a row below `path` for which `counts` returns true. Hidden values are rows too. */
function* hasRowBelow({ view, meter }: Scan, path: string, counts: (row: string) => boolean): Steps<boolean> {
  for (let after = `${path}/`; ;) {
    const [row = '', value = ''] = view.values('data', { after, limit: 1 })[0] ?? [];
    if (meter.shouldYieldAfter(QUERY_COST, value.length)) yield;
    if (!row.startsWith(`${path}/`)) return false;
    if (counts(row)) return true;
    after = row;
  }
}

/**
 * Returns the paths that a write sets or restores, and those of the values in the branches that it clears. They stand in for its
 * changes if it has more than a preview lists.
 */
function* leavesOfOperations({ view, meter }: Scan, operations: Operations): Steps<string[]> {
  const paths: string[] = [];
  const until = (path: string): boolean => paths.push(path) >= MAX_CHANGED_NAMES;
  const reader = new LeafReader(view, { maxLeaves: 0, maxBytes: 0 });
  if (isUndo(operations)) {
    for (const [, path] of view.kept().names(operations[0].version, [['data', ROOT]])) {
      if (until(path)) break;
      if (meter.shouldYieldAfter(QUERY_COST)) yield;
    }
    return paths;
  }
  for (const operation of operations) {
    if (!('tree' in operation) || operation.tree !== 'data') continue;
    if ('leaves' in operation) for (const [path] of operation.leaves) paths.push(path);
    const cleared =
      operation.type === 'delete' ? operation.paths : 'path' in operation ? [operation.path] : [];
    for (const path of cleared) yield* reader.read({ tree: 'data', path, as: null, takes: null, until });
  }
  return paths;
}
