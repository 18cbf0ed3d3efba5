import type { ChangeKind } from '../commands/command.ts';

// The format of the column `history.changes`: a JSON list of what one version replaced. PriorValues writes it.

/**
 * The value of a path, or the rules of a host, before a change; null if there were none. The fourth item is 1 if the
 * change removed it, and `ERASED` if the value is no longer known.
 */
export type PriorValue = readonly [
  kind: ChangeKind,
  name: string,
  before: string | null,
  removed?: 1 | typeof ERASED,
];

export const ERASED = 2;

/** `name` is a path or a host. */
export type ChangedName = readonly [kind: ChangeKind, name: string];

/** Reads the column `changes`; null if it has only names. */
export function decodeValues(text: string): readonly PriorValue[] | null {
  const list: readonly PriorValue[] | readonly ChangedName[] = JSON.parse(text);
  return hasValues(list) ? list : null;
}

/** Whether the history is enough to undo them. Removed values can be undone only with KeptValues, and expire there. */
export function areUndoable(values: readonly PriorValue[]): boolean {
  return values.every(([, , , removed]) => removed === undefined);
}

/** Reads the names in the column `changes`. */
export function decodeNames(text: string): readonly (ChangedName | PriorValue)[] {
  return JSON.parse(text);
}

/** Either all items have a value or none has. */
function hasValues(list: readonly PriorValue[] | readonly ChangedName[]): list is readonly PriorValue[] {
  return list[0]?.length !== 2;
}
