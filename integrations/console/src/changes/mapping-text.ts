import type { Grant } from '../../../operator-shared/src/grant.ts';
import { type MappingKeyEdit, parseKey } from '../../../operator-shared/src/grant-edit.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { findLengthError, MAX_LIST_CHARACTERS } from '../parts/limits.ts';

// A mapping is edited as lines of KEY=PATH. Only the lines that differ are applied, so that other keys keep a
// colleague's changes.

export const MAPPING_HINT =
  'One KEY=PATH on each line. KEY=/A,/B merges several paths, and later paths override earlier ones.';

/** Formats a mapping as the text that the user edits. */
export function mappingText({ mapping }: Pick<Grant, 'mapping'>): string {
  return [...mapping].map(([key, target]) => `${printable(`${key.slice(1)}=${target}`)}\n`).join('');
}

function linesIn(text: string): string[] {
  return text.split('\n').flatMap((line) => line.trim() || []);
}

/** Applies the lines that the user has added to the text `from`, or removed from it, to the text `to`. */
export function rebasedLines(edited: string, { from, to }: Readonly<Record<'from' | 'to', string>>): string {
  if (from === to) return edited;
  const keyOf = (line: string) => parseKey(line)?.[0];
  const [base, mine] = [linesIn(from), linesIn(edited)];
  const added = mine.filter((line) => !base.includes(line));
  const editedKeys = new Set([...added, ...base.filter((line) => !mine.includes(line))].map(keyOf));
  const lines = [...linesIn(to).filter((line) => !editedKeys.has(keyOf(line))), ...added];
  return lines.map((line) => `${line}\n`).join('');
}

/** Returns the keys that differ between a mapping and its edited text. `fault` is set if the text is invalid. */
export function changedKeys(
  mapping: Grant['mapping'],
  text: string,
): { readonly keys: readonly MappingKeyEdit[]; readonly fault: string | null } {
  const lengthError = findLengthError(text, MAX_LIST_CHARACTERS);
  if (lengthError !== null) return { keys: [], fault: lengthError };
  const keysByOldLine = new Map(
    [...mapping].map((key) => [mappingText({ mapping: new Map([key]) }).trim(), key[0]]),
  );
  // A stored name may end in a space, so only new lines lose the spaces around their separators.
  const trimmed = (line: string) => line.replace(/\s*=\s*/, '=').replace(/\s*,\s*(?=\/)/g, ',');
  const lines = [...new Set(linesIn(text).map((line) => (keysByOldLine.has(line) ? line : trimmed(line))))];
  const added = lines.filter((line) => !keysByOldLine.has(line));
  const invalid = added.find((line) => parseKey(line) === null);
  if (invalid !== undefined)
    return {
      keys: [],
      fault: `“${printable(invalid.slice(0, 100))}” is not KEY=PATH, such as role=/roles/web.`,
    };
  const names = lines.map((line) => keysByOldLine.get(line) ?? parseKey(line)?.[0]);
  const repeatedKey = names.find((name, i) => names.indexOf(name) < i);
  if (repeatedKey !== undefined)
    return {
      keys: [],
      fault: `${printable(repeatedKey.slice(1, 100))} appears on two lines. To merge several paths into one key, write KEY=/A,/B.`,
    };
  const removed = [...mapping.keys()]
    .filter((key) => !names.includes(key))
    .map((key): MappingKeyEdit => [key, null]);
  return { keys: [...removed, ...added.map(parseKey).filter((key) => key !== null)], fault: null };
}

/** Describes each key that a colleague has changed in another way since the user began. */
export function conflictsOfKeys(
  keys: readonly MappingKeyEdit[],
  { base, present }: Readonly<Record<'base' | 'present', Grant['mapping']>>,
): string[] {
  return keys
    .filter(
      ([key, mine]) =>
        ![base.get(key), mine].some((target) => String(target ?? '') === String(present.get(key) ?? '')),
    )
    .map(
      ([key]) => `Somebody else has changed the key ${key.slice(1)} meanwhile. Your change replaces theirs.`,
    );
}
