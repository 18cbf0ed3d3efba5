import type Database from 'better-sqlite3';
import { StoreError } from './store-error.ts';

/** A setting of SQLite, such as `journal_mode = WAL`. */
export type Pragma = `${string} = ${string}`;

/** SQLite accepts these words as values of a pragma, but reports them as these numbers. */
const NUMBERS: { readonly [word: string]: number } = { OFF: 0, RESET: 0, ON: 1, NORMAL: 1, MEMORY: 2 };

/**
 * The pragmas for a file that is removed after a crash, and synced by its writer. `journal_mode = OFF` would have no
 * effect, because better-sqlite3 runs SQLite in defensive mode.
 */
export const SCRATCH_PRAGMAS: readonly Pragma[] = ['journal_mode = MEMORY', 'synchronous = OFF'];

/**
 * Sets the pragmas in this order, and reads each one back: SQLite ignores an unknown name or an impossible value
 * without an error. Throws a StoreError.
 */
export function setPragmas(db: Database.Database, ...pragmas: readonly Pragma[]): void {
  for (const pragma of pragmas) {
    const [name = '', value = ''] = pragma.split(' = ');
    db.pragma(pragma);
    const found = db.pragma(name, { simple: true });
    const wanted = typeof found === 'number' ? (NUMBERS[value] ?? Number(value)) : value.toLowerCase();
    if (found !== wanted)
      throw new StoreError(
        'io',
        `${db.name}: SQLite ignored "PRAGMA ${pragma}", and reports ${found ?? 'no such setting'}; use a local file system and the SQLite library that comes with this metad release`,
      );
  }
}
