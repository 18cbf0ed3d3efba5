import { parentOf, ROOT } from '@metad/kv-store/internal/path';
import type { BatchOperation, MetadManageClient } from '@metad/metad-api/client';
import { formatYaml } from '../../shared/files/format-yaml.ts';
import { Leaves } from '../../shared/files/leaves.ts';
import { parseTree } from '../../shared/files/parse-tree.ts';
import { branchesAbove, treeOf } from '../../shared/files/tree.ts';
import {
  deletionOf,
  differencesOf,
  mergeOf,
  type PlaceChange,
  type Values,
  valuesAt,
} from '../../shared/values.ts';
import { mergeText } from '../changes/merge-text.ts';
import type { ReadOptions } from '../state/use-read.ts';

/** Larger branches are shown in part, and can't be edited as a whole. */
export const MAX_VALUES = 200;
export const MAX_CHARACTERS = 2 * 1024 * 1024;
/** A text area with many more lines blocks the page. */
const MAX_LINES = 20_000;

/** The values at and below a path. */
export interface Content {
  readonly path: string;
  readonly values: Values;
  readonly isComplete: boolean;
  readonly isEditable: boolean;
  readonly version: number;
}

export async function readContent(
  client: MetadManageClient,
  path: string,
  options: ReadOptions,
): Promise<Content> {
  const { leaves, isComplete, version } = await client.data.firstLeaves(path, {
    ...options,
    pageSize: MAX_VALUES,
  });
  const characters = leaves.reduce((sum, [, value]) => sum + value.length, 0);
  const lines = leaves.reduce((sum, [, value]) => sum + value.split('\n', MAX_LINES + 1).length, 0);
  return {
    path,
    values: new Map(leaves),
    isComplete,
    isEditable: isComplete && characters <= MAX_CHARACTERS && lines <= MAX_LINES,
    version,
  };
}

/** The value above a missing path, which values at that path would hide. */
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

/** The root, and the data of hosts. */
const USUAL_BRANCH = /^\/(?:nodes(?:\/[^/]+)?)?$/;

export function sourceOf(path: string, values: Values): Source {
  if (values.size === 0) return { format: USUAL_BRANCH.test(path) ? 'YAML' : 'Value', text: '' };
  const tree = treeOf(path, values);
  return typeof tree === 'string'
    ? { format: 'Value', text: tree }
    : { format: 'YAML', text: formatYaml(tree) };
}

/** Throws a FileError with the line. */
export function valuesIn(path: string, { format, text }: Source): Values {
  if (format === 'Value') return new Map([[path, text]]);
  const parsed = parseTree(text, 'line', { nameLine: (line) => `Line ${line}` });
  return parsed.form === 'empty' ? new Map() : valuesAt(path, parsed);
}

export interface Merged {
  readonly values: Values;
  /** The paths at which my change has replaced theirs. */
  readonly overridden: readonly string[];
}

/** Applies my changes of `base` to theirs, line by line. If a value would collide with a branch, mine replace all of theirs. */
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
      const hasAll = old !== undefined && my !== undefined && their !== undefined;
      const lines = hasAll ? mergeText({ base: old, mine: my, theirs: their }) : null;
      value = lines?.text ?? my;
      if (lines?.overrides ?? true) overridden.push(path);
    }
    if (value !== undefined && merged.set(path, value) !== null)
      return { values: mine, overridden: paths.filter(isTheirChange) };
  }
  return { values: merged.values, overridden };
}

/**
 * Writes only the differences. Replacing the whole path would also delete the values that untouched branches hide. An emptied branch is
 * deleted as a whole, so that its hidden value does not come back.
 */
export function operationsOf(change: PlaceChange): BatchOperation[] {
  const differences = differencesOf(change);
  const staying = branchesAbove(change.after.keys());
  const topOf = (place: string): string => {
    const up = parentOf(place);
    return place === change.path || up === null || staying.has(up) ? place : topOf(up);
  };
  const removed = new Set(differences.filter(({ to }) => to === null).map(({ place }) => topOf(place)));
  const written = differences.filter(({ to }) => to !== null);
  return [...[...removed].map(deletionOf), ...(written.length === 0 ? [] : [mergeOf(change.path, written)])];
}
