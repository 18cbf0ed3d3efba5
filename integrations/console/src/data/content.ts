import { parentOf, ROOT } from '@metad/kv-store/internal/portable';
import type { BatchOperation, LeasedValue, MetadManageClient } from '@metad/metad-api/client';
import { formatYaml } from '../../../operator-shared/src/files/format-yaml.ts';
import { Leaves } from '../../../operator-shared/src/files/leaves.ts';
import { parseTree } from '../../../operator-shared/src/files/parse-tree.ts';
import { branchesAbove, treeOf } from '../../../operator-shared/src/files/tree.ts';
import {
  deletionOf,
  differencesOf,
  mergeOf,
  type PathChange,
  type Values,
  valuesAt,
} from '../../../operator-shared/src/values.ts';
import { mergeText } from '../changes/merge-text.ts';
import type { ReadOptions } from '../state/use-read.ts';

// The logic of the page Data, without components: it reads the values at a path, converts them to and from the editor's
// text, merges concurrent edits, and turns an edit into batch operations.

/** Larger branches are shown in part, and can't be edited as a whole. */
export const MAX_VALUES = 200;
export const MAX_CHARACTERS = 2 * 1024 * 1024;
/** A text area with many more lines blocks the page. */
const MAX_LINES = 20_000;

export interface Content {
  readonly path: string;
  readonly values: Values;
  /** False if the branch has more than `MAX_VALUES` values. Then `values` has only the first of them. */
  readonly isComplete: boolean;
  /** Whether the content is complete, and small enough for the editor. */
  readonly isEditable: boolean;
  /** The values that belong to a lease. A draft that the console of an earlier release has saved does not have them. */
  readonly leased?: readonly LeasedValue[];
  readonly version: number;
}

export async function readContent(
  client: MetadManageClient,
  path: string,
  options: Partial<ReadOptions>,
): Promise<Content> {
  const leasedPaths = new Set<string>();
  const { leaves, isComplete, version } = await client.data.firstLeaves(path, {
    ...options,
    pageSize: MAX_VALUES,
    onLeased: (leaf) => leasedPaths.add(leaf),
  });
  const leased: LeasedValue[] = [];
  if (leasedPaths.size > 0)
    for await (const value of client.leases.values(path, options)) {
      if (leased.push(value) === leasedPaths.size) break;
    }
  const characters = leaves.reduce((sum, [, value]) => sum + value.length, 0);
  const lines = leaves.reduce((sum, [, value]) => sum + value.split('\n', MAX_LINES + 1).length, 0);
  return {
    path,
    values: new Map(leaves),
    isComplete,
    isEditable: isComplete && characters <= MAX_CHARACTERS && lines <= MAX_LINES,
    leased,
    version,
  };
}

/**
 * Returns the path above a missing path that holds a value, or null. A write to the missing path would hide that value
 * from reads, because no read shows a value that has values below it.
 */
export async function findValueAbove(
  client: MetadManageClient,
  path: string,
  options: ReadOptions & { readonly mayRead: (path: string) => boolean },
): Promise<string | null> {
  for (let up = parentOf(path); up !== null && up !== ROOT && options.mayRead(up); up = parentOf(up)) {
    const [first] = (await client.data.firstLeaves(up, { ...options, pageSize: 1 })).leaves;
    if (first !== undefined) return first[0] === up ? up : null;
  }
  return null;
}

export const FORMATS = ['Value', 'YAML'] as const;

/** Content as the user edits it. */
export interface Source {
  readonly format: (typeof FORMATS)[number];
  readonly text: string;
}

/** The paths that are edited as YAML even while they are empty: the root, `/nodes` and `/nodes/HOST`. */
const USUAL_BRANCH = /^\/(?:nodes(?:\/[^/]+)?)?$/;

/** Returns the text for the editor: a single value as it is, and a branch as YAML. */
export function sourceOf(path: string, values: Values): Source {
  if (values.size === 0) return { format: USUAL_BRANCH.test(path) ? 'YAML' : 'Value', text: '' };
  const tree = treeOf(path, values);
  return typeof tree === 'string'
    ? { format: 'Value', text: tree }
    : { format: 'YAML', text: formatYaml(tree) };
}

/** Parses the editor's text into values. Throws a FileError that includes the line number. */
export function valuesIn(path: string, { format, text }: Source): Values {
  if (format === 'Value') return new Map([[path, text]]);
  const parsed = parseTree(text, 'line', { nameLine: (line) => `Line ${line}` });
  return parsed.form === 'empty' ? new Map() : valuesAt(path, parsed);
}

export interface Merged {
  readonly values: Values;
  /** The paths at which the user's change has replaced the colleague's. */
  readonly overridden: readonly string[];
}

/**
 * A three-way merge of values, and of the lines within each value. `mine` is the user's edit of `base`, and `theirs` is
 * the present content. If the result would have a value and a branch at one path, `mine` replaces all of `theirs`.
 */
export function mergeValues({
  base,
  mine,
  theirs,
}: Readonly<Record<'base' | 'mine' | 'theirs', Values>>): Merged {
  const merged = new Leaves();
  const paths = [...new Set([...base.keys(), ...mine.keys(), ...theirs.keys()])];
  const isTheirChange = (path: string) => ![base.get(path), mine.get(path)].includes(theirs.get(path));
  const overridden: string[] = [];
  for (const path of paths) {
    const [old, my, their] = [base.get(path), mine.get(path), theirs.get(path)];
    let value = my === old ? their : my;
    if (my !== old && isTheirChange(path)) {
      const existsInAllThree = old !== undefined && my !== undefined && their !== undefined;
      const lines = existsInAllThree ? mergeText({ base: old, mine: my, theirs: their }) : null;
      value = lines?.text ?? my;
      if (lines?.overwritesTheirLines ?? true) overridden.push(path);
    }
    if (value !== undefined && merged.set(path, value) !== null)
      return { values: mine, overridden: paths.filter(isTheirChange) };
  }
  return { values: merged.values, overridden };
}

/**
 * Returns the batch operations that write only the differences. A value is hidden from reads while there are values
 * below it (`/a` while `/a/b` exists). Replacing the whole path would also delete the hidden values of untouched
 * branches. An emptied branch is deleted as a whole, so that its hidden value does not come back.
 */
export function operationsOf(change: PathChange): BatchOperation[] {
  const differences = differencesOf(change);
  const staying = branchesAbove(change.after.keys());
  const highestEmptiedAt = (path: string): string => {
    const up = parentOf(path);
    return path === change.path || up === null || staying.has(up) ? path : highestEmptiedAt(up);
  };
  const removed = new Set(
    differences.filter(({ to }) => to === null).map(({ place }) => highestEmptiedAt(place)),
  );
  const written = differences.filter(({ to }) => to !== null);
  return [...[...removed].map(deletionOf), ...(written.length === 0 ? [] : [mergeOf(change.path, written)])];
}
