import {
  type AttemptResult,
  classifyState,
  done,
  isMetadataPatch,
  isMetadataValue,
  type MetadataState,
  type MetadataTree,
  type MetadataValue,
  unusable,
} from './answer.ts';
import type { NodeAnswer } from './exchange.ts';

/** A branch that a watch has, and the cursor with which it requests the changes since. */
export interface Copy {
  readonly cursor: string;
  readonly value: MetadataTree;
}

/** A state from a response to `patch=true`. Its value is frozen, and shares its unchanged branches with the previous copy. */
export interface Patched {
  readonly state: MetadataState;
  readonly copy: Copy | null;
  readonly isWhole: boolean;
}

/** Like `classifyState`, for an envelope with a value or a patch. A patch that does not fit the copy fails the attempt. */
export function classifyPatched(
  answer: NodeAnswer,
  minVersion: number,
  old: Copy | null,
): AttemptResult<Patched> {
  const result = classifyState(answer, minVersion, isTree);
  if (result.type !== 'done') return result;
  if (!result.value.found) return done({ state: result.value, copy: null, isWhole: true });
  const { cursor, base, patch, value: whole }: Readonly<Record<string, unknown>> = Object(result.value.value);
  const isWhole = patch === undefined;
  const fits = old !== null && base === old.cursor && isTree(patch) && isMetadataPatch(patch);
  const value = isWhole ? isMetadataValue(whole) && frozen(whole) : fits && merged(old.value, patch);
  if (value === false)
    return unusable(
      isWhole ? 'sent a body that is not a tree of strings' : 'sent a patch that does not fit its base',
    );
  const copy = typeof cursor === 'string' && isTree(value) ? { cursor, value } : null;
  return done({ state: { ...result.value, value }, copy, isWhole });
}

function frozen(value: MetadataValue): MetadataValue {
  if (isTree(value)) for (const child of Object.values(Object.freeze(value))) frozen(child);
  return value;
}

/**
 * Applies a JSON Merge Patch (RFC 7396), and copies only the branches that it changes. Returns the target itself if nothing
 * changes. Names are sorted, as in a node's response.
 */
function merged(target: MetadataValue | undefined, patch: MetadataValue): MetadataValue {
  if (!isTree(patch)) return patch;
  const old = isTree(target) ? target : {};
  const edits = new Map<string, MetadataValue | undefined>();
  for (const [name, edit] of Object.entries<MetadataValue | null>(patch)) {
    const value = edit === null ? undefined : merged(childOf(old, name), edit);
    if (value !== childOf(old, name)) edits.set(name, value);
  }
  if (edits.size === 0) return Object.freeze(old);
  const added = [...edits.keys()].filter((name) => !Object.hasOwn(old, name));
  const names = added.length === 0 ? Object.keys(old) : [...Object.keys(old), ...added].sort();
  // Without a prototype, `__proto__` is an ordinary name.
  const result: Record<string, MetadataValue | undefined> = Object.create(null);
  for (const name of names) result[name] = old[name];
  for (const [name, value] of edits) {
    if (value === undefined) delete result[name];
    else result[name] = value;
  }
  return Object.freeze(Object.setPrototypeOf(result, Object.prototype));
}

function childOf(tree: MetadataTree, name: string): MetadataValue | undefined {
  return Object.hasOwn(tree, name) ? tree[name] : undefined;
}

/**
 * Returns the paths that differ between two values of a watch, such as `/hosts/i-7/ip`, relative to the watched path. A branch
 * that was added or removed is listed once, without the paths below it. Pass `undefined` for a missing value.
 */
export function changedPaths(before: MetadataValue | undefined, after: MetadataValue | undefined): string[] {
  return [...differences(before, after, '')].sort();
}

function* differences(before: unknown, after: unknown, path: string): Generator<string> {
  if (before === after) return;
  if (isTree(before) && isTree(after)) {
    for (const name of Object.keys(after))
      if (childOf(before, name) !== after[name])
        yield* differences(childOf(before, name), after[name], `${path}/${name}`);
    for (const name of Object.keys(before)) if (!Object.hasOwn(after, name)) yield `${path}/${name}`;
    return;
  }
  // On the manage port, the layers of a mapping key are an array.
  const areLists = Array.isArray(before) && Array.isArray(after);
  if (!areLists || JSON.stringify(before) !== JSON.stringify(after)) yield path || '/';
}

function isTree(value: unknown): value is MetadataTree {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
