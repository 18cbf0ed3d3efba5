import type { RawValue } from '../user-input/values.ts';
import { SETTING_NAMES } from './settings.ts';

export interface GivenValue {
  readonly value: RawValue;
  /** Where the value was given, for messages: `--id`, `METAD_ID` or `metad.yaml:3`. */
  readonly origin: string;
}

/** The settings from the flags, the environment or the file. */
export interface SettingsSource {
  /** By name of the setting. The values are not parsed yet. */
  readonly given: ReadonlyMap<string, GivenValue>;
  /** Errors in the source itself, such as unknown names. */
  readonly errors: readonly string[];
  /** Warnings for the log. They do not keep the node from starting. */
  readonly warnings: readonly string[];
}

/** Returns the name of a setting that may be written with hyphens, or null when there is no such setting. */
export function settingNamed(written: string): string | null {
  const name = written.replaceAll('-', '_');
  return SETTING_NAMES.includes(name) ? name : null;
}

/** Returns the end of an error about an unknown name: `; did you mean …?`, or nothing when no known name is similar. */
export function didYouMean(
  written: string,
  known: readonly string[],
  spell: (name: string) => string,
): string {
  const name = suggestionFor(written.toLowerCase().replaceAll('-', '_'), known);
  return name === null ? '' : `; did you mean ${spell(name)}?`;
}

/** Returns the most similar known name, or null when none is similar. */
export function suggestionFor(word: string, known: readonly string[]): string | null {
  const maxDistance = Math.min(3, Math.max(1, Math.floor(word.length / 3)));
  let best: string | null = null;
  let bestDistance = maxDistance + 1;
  for (const name of known) {
    const distance = editDistance(word, name);
    if (distance < bestDistance) [best, bestDistance] = [name, distance];
  }
  return best;
}

/**
 * Counts the letters to insert, delete, replace or swap with their neighbor (optimal string alignment distance).
 *
 * The usual libraries, such as `leven`, count a swap as two edits. A node would then take `METAD_FUOND` for an unrelated
 * variable, and start without that setting.
 */
export function editDistance(a: string, b: string): number {
  let beforeLast: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, column) => column);
  for (let row = 1; row <= a.length; row++) {
    const current = [row];
    for (let column = 1; column <= b.length; column++) {
      const same = a[row - 1] === b[column - 1];
      const replaced = at(last, column - 1) + (same ? 0 : 1);
      const swapped =
        row > 1 && column > 1 && a[row - 1] === b[column - 2] && a[row - 2] === b[column - 1]
          ? at(beforeLast, column - 2) + 1
          : Number.POSITIVE_INFINITY;
      current.push(Math.min(replaced, swapped, at(last, column) + 1, at(current, column - 1) + 1));
    }
    [beforeLast, last] = [last, current];
  }
  return at(last, b.length);
}

function at(row: readonly number[], column: number): number {
  return row[column] ?? Number.POSITIVE_INFINITY;
}
