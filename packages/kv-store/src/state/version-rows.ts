import type Database from 'better-sqlite3';
import { asideTables } from '../apply/history/aside-tables.ts';
import { decodeNames, decodeValues, type PriorValue } from '../apply/history/history-changes.ts';
import { IS_UNDOABLE } from '../apply/history/kept-values.ts';
import type { ChangeKind } from '../commands/command.ts';
import type { TreeName } from '../commands/state-content.ts';
import type { Version } from '../commands/version.ts';

type KeptValue = readonly [kind: ChangeKind, name: string, before: string | null];

/** Reads what is stored about single versions. Must run inside a transaction. */
export class VersionRows {
  readonly #db: Database.Database;
  readonly #statements: ReturnType<typeof prepareStatements>;

  constructor(db: Database.Database) {
    this.#db = db;
    this.#statements = prepareStatements(db);
  }

  /** The last version that has written a value or a client's rules. Undefined if there is no such row. */
  lastWriteOf(kind: TreeName | 'rules', name: string): Version | undefined {
    return this.#statements.lastWrite[kind].get(name);
  }

  /** The author of a version; undefined if the history does not have the version. */
  author(version: Version): string | undefined {
    return this.#statements.author.get(version);
  }

  /** The next version in the history. A restore skips many numbers. */
  after(version: Version): Version | null {
    return this.#statements.after.get(version) ?? null;
  }

  /** The old values that the history lists for a version; null if it has only their names, or nothing. */
  listed(version: Version): readonly PriorValue[] | null {
    const text = this.#statements.changes.get(version);
    return text == null ? null : decodeValues(text);
  }

  /** The names that the history lists for a version; null if there were too many to record. */
  names(version: Version): ReturnType<typeof decodeNames> | null {
    const text = this.#statements.changes.get(version);
    return text == null ? null : decodeNames(text);
  }

  /**
   * A page of the kept old values of one kind. Values of the data are replaced by ''. Null if the table `kept` does not
   * have all of the version's old values.
   */
  keptPage(version: Version, kind: ChangeKind, page: { readonly after: string; readonly limit: number }) {
    if (this.#statements.isUndoable.get(version) !== 1 || this.hasTables(version)) return null;
    return this.#statements.keptPage.all(version, kind, page.after, page.limit);
  }

  /** Whether the version was a very large deletion, whose old values are in aside tables. */
  hasTables(version: Version): boolean {
    return asideTables(this.#db, version).length > 0;
  }
}

function prepareStatements(db: Database.Database) {
  const versionIn = (table: string, key: string) =>
    db.prepare<[name: string], Version>(`SELECT version FROM ${table} WHERE ${key} = ?`).pluck();
  return {
    lastWrite: {
      data: versionIn('data', 'path'),
      mapping: versionIn('mapping', 'path'),
      rules: versionIn('rules', 'host'),
    },
    author: db.prepare<[version: number], string>('SELECT author FROM history WHERE version = ?').pluck(),
    after: db
      .prepare<[version: number], Version | null>('SELECT min(version) FROM history WHERE version > ?')
      .pluck(),
    changes: db
      .prepare<[version: number], string | null>('SELECT changes FROM history WHERE version = ?')
      .pluck(),
    isUndoable: db
      .prepare<[version: number], 0 | 1>(`SELECT ${IS_UNDOABLE} FROM undo WHERE version = ?`)
      .pluck(),
    keptPage: db
      .prepare<[version: number, kind: string, after: string, limit: number], KeptValue>(
        `SELECT kind, name, iif(kind = 'data' AND before IS NOT NULL, '', before) FROM kept
         WHERE version = ? AND kind = ? AND name > ? ORDER BY name LIMIT CAST(? AS INTEGER)`,
      )
      .raw(),
  };
}
