import {
  type AttemptResult,
  classifyState,
  done,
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

/** A state from a response to `patch=true`. Its value may share branches with the previous copy. */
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
  const value = isWhole
    ? whole
    : old !== null && base === old.cursor && isTree(patch) && merged(old.value, patch);
  if (!isMetadataValue(value))
    return unusable(
      isWhole ? 'sent a body that is not a tree of strings' : 'sent a patch that does not fit its base',
    );
  const copy = typeof cursor === 'string' && isTree(value) ? { cursor, value } : null;
  return done({ state: { ...result.value, value }, copy, isWhole });
}

/** Applies a JSON Merge Patch (RFC 7396) without modifying the target. Names are sorted, as in a node's response. */
function merged(target: unknown, patch: unknown): unknown {
  if (!isTree(patch)) return patch;
  const fields = new Map<string, unknown>(isTree(target) ? Object.entries(target) : []);
  for (const [name, edit] of Object.entries<unknown>(patch)) {
    if (edit === null) fields.delete(name);
    else fields.set(name, merged(fields.get(name), edit));
  }
  // Unlike an assignment, `fromEntries` treats `__proto__` as an ordinary name.
  return Object.fromEntries([...fields].sort(([a], [b]) => (a < b ? -1 : 1)));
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
    const [old, present] = [new Map(Object.entries(before)), new Map(Object.entries(after))];
    for (const name of new Set([...old.keys(), ...present.keys()]))
      yield* differences(old.get(name), present.get(name), `${path}/${name}`);
    return;
  }
  // On the manage port, the layers of a mapping key are an array.
  const areLists = Array.isArray(before) && Array.isArray(after);
  if (!areLists || JSON.stringify(before) !== JSON.stringify(after)) yield path || '/';
}

function isTree(value: unknown): value is MetadataTree {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
