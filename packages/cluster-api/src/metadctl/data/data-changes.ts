import { parentOf } from '@metad/kv-store';
import type { BatchOperation } from '@metad/metad-api/client';
import type { Difference } from '../../operator/differences.ts';
import type { Leaves } from '../../operator/files/leaves.ts';
import { branchesAbove } from '../../operator/files/tree.ts';
import type { Values } from '../../operator/values.ts';
import { differencesOf, documentOf, mergeOf, type PlaceChange, targetOf } from '../../operator/values.ts';
import { CommandError, EXIT } from '../command/command-error.ts';
import type { PlannedWrite } from '../command/write.ts';
import type { Content } from './selection.ts';

/** Maximum number of operations in a batch. */
const MAX_OPERATIONS = 1000;

/** Warns of each list whose old items stay behind the new ones. */
export function describeTails({ lists, values, branches }: Leaves, before: Values): string[] {
  const tails = new Set<string>();
  for (const path of lists.size === 0 ? [] : before.keys()) {
    for (let item = path, up = parentOf(item); up !== null; item = up, up = parentOf(up))
      if (lists.has(up) && !values.has(item) && !branches.has(item)) tails.add(up);
  }
  return [...tails].map(
    (list) =>
      `${list} keeps items that the new list lacks; to remove them, put the list at ${list} with --replace`,
  );
}

/** Adds values to others. Throws a CommandError if one of them would be hidden. */
export function merge(before: Values, added: Values): Values {
  if (before.size === 0) return added;
  const branches = branchesAbove(before.keys());
  const hidden = [...added.keys()].find((path) => branches.has(path));
  if (hidden === undefined) return new Map([...before, ...added]);
  throw new CommandError(
    `${hidden} has values below it, so it can't have a value itself; add --replace to remove them`,
    EXIT.conflict,
  );
}

/** The earlier values above new ones. They are kept, but can't be read while there are values below them. */
export function hiddenBy(differences: readonly Difference[], earlier: Values): Difference[] {
  const removed = new Set(differences.filter(({ to }) => to === null).map(({ place }) => place));
  const added = differences.filter(({ from, to }) => from === null && to !== null);
  return [...branchesAbove(added.map(({ place }) => place))].flatMap((place) => {
    const from = earlier.get(place);
    return from === undefined || removed.has(place) ? [] : [{ place, from, to: null }];
  });
}

/** Plans a write for a credential that may not read, so the old values are unknown. */
export function planUnread(path: string, values: Values): PlannedWrite {
  const differences = [...values].map(([place, to]) => ({ place, from: undefined, to }));
  return { differences, batch: { do: [mergeOf(path, differences)] } };
}

/**
 * Plans one write for all changes. A write that removes something fails if the content has changed since it was read.
 * Other writes do so only if they are `exact`.
 */
export function planChanges(
  changes: readonly PlaceChange[],
  content: Content,
  { isExact = false }: { readonly isExact?: boolean } = {},
): PlannedWrite {
  const differences = changes.flatMap(differencesOf);
  const removes = differences.some(({ to }) => to === null);
  const { path, version } = content;
  const condition = { path, version };
  return {
    differences,
    batch: {
      if: (isExact || removes) && content.values.size > 0 ? [condition] : [],
      do: removes ? rewrite(changes, content) : [mergeOf(path, differences)],
    },
  };
}

function rewrite(changes: readonly PlaceChange[], { path, values }: Content): BatchOperation[] {
  if (changes.length <= MAX_OPERATIONS)
    return changes.map((change) => replacementOf(change.path, change.after));
  const after = new Map(values);
  for (const change of changes) {
    for (const place of change.before.keys()) after.delete(place);
    for (const [place, value] of change.after) after.set(place, value);
  }
  return [replacementOf(path, after)];
}

function replacementOf(path: string, after: Values): BatchOperation {
  const target = targetOf('/v1/data', path);
  return after.size === 0 ? { delete: target } : { post: target, value: documentOf(path, after) };
}
