import { joinPath, listMayReplace, ROOT, segmentsOf } from '@metad/kv-store/internal';
import type { BatchOperation } from '@metad/metad-api/client';
import { type Difference, dataDifference } from '../../../operator-shared/src/differences.ts';
import type { Leaves } from '../../../operator-shared/src/files/leaves.ts';
import { branchesAbove, type Parsed } from '../../../operator-shared/src/files/tree.ts';
import { findAtOrAbove, findUncovered } from '../../../operator-shared/src/hidden-values.ts';
import type { Values } from '../../../operator-shared/src/values.ts';
import {
  deletionOf,
  differencesOf,
  documentOf,
  mergeOf,
  type PathChange,
  targetOf,
  valuesAt,
} from '../../../operator-shared/src/values.ts';
import { type CommandError, conflict } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import type { PlannedWrite } from '../framework/write.ts';
import { type Content, valueAbove } from './selection.ts';

// Plans the writes of `put`, `delete` and `edit`. shared/hidden-values.ts explains the hidden values that they also
// delete.

/** Maximum number of operations in a batch. */
const MAX_OPERATIONS = 1000;

/**
 * Merges a document into the values `before`, as a PUT does: its lists replace the old ones. Throws a CommandError if a
 * value or a list is written to a branch that it may not replace.
 */
export function merge(before: Values, { values, lists, branches: written }: Leaves): Values {
  const kept = new Map(before);
  const oldNames = new Map<string, Set<string>>();
  for (const path of lists.size === 0 ? [] : before.keys()) {
    const list = [...branchesAbove([path]), path].filter((one) => lists.has(one)).sort()[0];
    if (list === undefined) continue;
    const name = segmentsOf(path)[segmentsOf(list).length];
    if (name !== undefined) oldNames.getOrInsertComputed(list, () => new Set<string>()).add(name);
    kept.delete(path);
  }
  const isWritten = (path: string) => values.has(path) || written.has(path);
  for (const [list, names] of oldNames)
    if (!listMayReplace(names, (name) => isWritten(joinPath(list, `/${name}`))))
      throw inTheWay(list, 'a list');
  const branches = branchesAbove(kept.keys());
  const hidden = [...values.keys()].find((path) => branches.has(path));
  if (hidden !== undefined) throw inTheWay(hidden, 'a value');
  return new Map([...kept, ...values]);
}

function inTheWay(path: string, what: string): CommandError {
  return conflict(
    `${path} has values below it, so it can't have ${what} itself; add --replace to remove them`,
  );
}

/** Plans a write for a credential that may not read, so the old values are unknown. */
export function planBlindWrite(path: string, document: Parsed): PlannedWrite {
  const differences = [...valuesAt(path, document)].map(([leaf, to]) =>
    dataDifference(leaf, { from: undefined, to }),
  );
  return { differences, batch: { do: [{ put: targetOf('/v1/data', path), value: document.tree }] } };
}

type Session = Pick<ManageSession, 'client' | 'signal'>;

/**
 * Plans one batch for all changes. `content` is the data that were read at a path which contains all changes.
 *
 * The batch also deletes the values that it would hide ("cover") or uncover. Adding /a/b deletes an existing value at
 * /a. Removing the last value below /a deletes a hidden value at /a.
 *
 * A batch that removes something fails if the content has changed since it was read. With `requiresUnchanged`, a batch
 * that only adds or changes values fails then, too. With `isMerge`, the removed values are deleted one by one.
 */
export async function planChanges(
  changes: readonly PathChange[],
  content: Content,
  session: Session,
  { requiresUnchanged = false, isMerge = false } = {},
): Promise<PlannedWrite> {
  const { client, signal } = session;
  const { path, values, leased, version } = content;
  const requested = changes.flatMap(differencesOf);
  const covered = await findCovered(requested, content, session);
  const uncovered = await findUncovered(client, { roots: [path], values, version }, requested, { signal });
  const differences = [...uncovered.differences, ...covered.differences, ...requested];
  // A merge can't remove values. So if any value is removed, each changed path is replaced whole, unless that would make
  // the value of a lease permanent.
  const merges = isMerge || changes.some(({ after }) => [...after.keys()].some((leaf) => leased.has(leaf)));
  const removed = requested.filter(({ to }) => to === null);
  const replaced = removed.length > 0 && !merges ? changes : [];
  const replacedPaths = new Set(replaced.map((change) => change.path));
  const deleted = [
    ...uncovered.branches,
    ...[...covered.differences, ...(merges ? removed : [])].map(({ place }) => place),
  ].filter((branch) => findAtOrAbove(branch, replacedPaths) === null);
  const written = replaced.length > 0 ? [] : requested.filter(({ to }) => to !== null);
  const operations = [
    ...deleted.map(deletionOf),
    ...replaced.map(replacementOf),
    ...(written.length > 0 ? [mergeOf(path, written)] : []),
  ];
  const combined = () => {
    const added = replaced
      .flatMap(({ after }) => differencesOf({ path, before: new Map(), after }))
      .concat(written);
    return [
      ...deletionsOf([...deleted, ...replacedPaths], path),
      ...(added.length > 0 ? [mergeOf(path, added)] : []),
    ];
  };
  const needsCondition = (requiresUnchanged || deleted.length + replaced.length > 0) && values.size > 0;
  return {
    differences,
    warnings: uncovered.warnings,
    batch: {
      if: [...(needsCondition ? [{ path, version }] : []), ...covered.conditions, ...uncovered.conditions],
      do: operations.length <= MAX_OPERATIONS ? operations : combined(),
    },
  };
}

/** Finds the existing values that new values would cover, that is, hide: /a if /a/b is added. */
async function findCovered(
  changes: readonly Difference[],
  { path, values }: Content,
  { client, signal }: Session,
) {
  // If the path has no content, a value at one of its ancestors may be in the way. That value needs its own condition.
  const existing = values.size > 0 ? values : await valueAbove(client, path, signal);
  const { version } = client;
  const removed = new Set(changes.filter(({ to }) => to === null).map(({ place }) => place));
  const added = changes.filter(({ from }) => from === null).map(({ place }) => place);
  const covered = [...branchesAbove(added)].filter((above) => existing.has(above) && !removed.has(above));
  return {
    differences: covered.map((above) => dataDifference(above, { from: existing.get(above), to: null })),
    conditions: values.size > 0 ? [] : covered.map((above) => ({ path: above, version })),
  };
}

/** Deletes any number of paths, with one operation for all that are below `parent`. */
function deletionsOf(paths: readonly string[], parent: string): BatchOperation[] {
  const prefix = parent === ROOT ? ROOT : `${parent}/`;
  // A blank name in `subs` is ignored.
  const isSub = (path: string) => path.startsWith(prefix) && path.slice(prefix.length).trim() !== '';
  const subs = paths.filter(isSub).map((path) => path.slice(prefix.length));
  const others = paths.filter((path) => !isSub(path)).map(deletionOf);
  return [...others, { delete: targetOf('/v1/data', parent), subs }];
}

function replacementOf({ path, after }: Omit<PathChange, 'before'>): BatchOperation {
  return after.size === 0
    ? deletionOf(path)
    : { post: targetOf('/v1/data', path), value: documentOf(path, after) };
}
