import type { ChangeKind } from '../../commands/command.ts';

// The format of the column `history.changes`: a JSON list of what one version replaced. PriorValues writes it.

/**
 * The value of a path, the rules of a client, or a record before a change; null if there were none. The fourth item is
 * 1 if the change removed the value, and `ERASED` if the value is no longer known.
 */
export type PriorValue = readonly [
  kind: ChangeKind,
  name: string,
  before: string | null,
  removed?: 1 | typeof ERASED,
];

export const ERASED = 2;

/** A change without its old value. `name` is a path, a client, or the name of a record. */
export type ChangedName = readonly [kind: ChangeKind, name: string];

/** Reads the column `changes`; null if it has only names. */
export function decodeValues(text: string): readonly PriorValue[] | null {
  const list: readonly PriorValue[] | readonly ChangedName[] = JSON.parse(text);
  return hasValues(list) ? list : null;
}

/**
 * Whether the history is enough to undo these changes. Returns false if anything was removed, because a removal can be
 * undone only while KeptValues has its old values.
 */
export function areUndoable(values: readonly PriorValue[]): boolean {
  return values.every(([, , , removed]) => removed === undefined);
}

export function decodeNames(text: string): readonly (ChangedName | PriorValue)[] {
  return JSON.parse(text);
}

/** Either all items have a value or none has. */
function hasValues(list: readonly PriorValue[] | readonly ChangedName[]): list is readonly PriorValue[] {
  return list[0]?.length !== 2;
}
