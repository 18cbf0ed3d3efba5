import type Database from 'better-sqlite3';
import { isAtOrBelow, parentOf, ROOT, rangeBelow } from '../../commands/path.ts';
import type { Version } from '../../commands/version.ts';
import { asideTables } from '../history/aside-tables.ts';
import { type ChangedName, decodeNames } from '../history/history-changes.ts';
import type { LargeLimits } from '../tables/large-edits.ts';

/** SQLite skips this many rows, and the checks of an undo read this many, in the time that it takes to write one. */
const SKIPPED_PER_ROW = 100;
const READ_PER_ROW = 4;
/** Reading this much of the history or of the values takes about as long as writing one row. */
const READ_BYTES_PER_ROW = 1000;
/** A record has index rows, and may bring the rows of its addresses with it. */
const ROWS_PER_RECORD = 5;

/** Whether a mapping, rules, a range or a host may have been set after `:version`. It verifies and returns no row. */
export const HAS_NEW_ACCESS = `SELECT EXISTS (SELECT 1 FROM main.mapping WHERE version > :version)
  OR EXISTS (SELECT 1 FROM main.rules WHERE version > :version)
  OR EXISTS (SELECT 1 FROM main.registry WHERE kind IN ('host', 'range') AND version > :version)`;

/** Estimates the work of an undo for `CommandSize`: what it restores, and what `UndoConflicts` reads. */
export class UndoSize {
  readonly #db: Database.Database;
  readonly #limits: LargeLimits;
  readonly #statements: ReturnType<typeof prepareStatements>;

  constructor(db: Database.Database, limits: LargeLimits) {
    this.#db = db;
    this.#limits = limits;
    this.#statements = prepareStatements(db);
  }

  rowsOf(version: Version): number {
    const { keptBytes, kept, changes, bytesAfter, accessRows, hasNewAccess, area } = this.#statements;
    const { rows: maxRows, bytes: maxBytes } = this.#limits;
    const bytes = keptBytes.get(version);
    if ((bytes ?? 0) > maxBytes || asideTables(this.#db, version).length > 0) return Infinity;
    const names =
      bytes === undefined ? decodeNames(changes.get(version) ?? '[]') : kept.all(version, maxRows + 1);
    const paths = names.flatMap(([kind, name]) => (kind === 'data' ? name : []));
    let rows = paths.length + ROWS_PER_RECORD * (names.length - paths.length);
    rows += (bytesAfter.get(version) ?? 0) / READ_BYTES_PER_ROW;
    const access = accessRows.get({ limit: maxRows * SKIPPED_PER_ROW }) ?? 0;
    if (paths.length < names.length) rows += access;
    else rows += access / (hasNewAccess.get({ version }) ? READ_PER_ROW : SKIPPED_PER_ROW);
    if (paths.length > 0 && rows <= maxRows) {
      const { from, to } = rangeBelow(paths.reduce(commonAncestor));
      const [read = 0, readBytes = 0] = area.get(from, to, maxRows * READ_PER_ROW) ?? [];
      rows += read / READ_PER_ROW + readBytes / READ_BYTES_PER_ROW;
    }
    return Math.ceil(rows);
  }
}

export function commonAncestor(one: string, other: string): string {
  let path = one;
  while (!isAtOrBelow(other, path)) path = parentOf(path) ?? ROOT;
  return path;
}

function prepareStatements(db: Database.Database) {
  const count = (rows: string) =>
    `(SELECT count(*) FROM (SELECT 1 FROM ${rows} LIMIT CAST(:limit AS INTEGER)))`;
  return {
    keptBytes: db.prepare<[version: number], number>('SELECT bytes FROM main.undo WHERE version = ?').pluck(),
    kept: db
      .prepare<[version: number, limit: number], ChangedName>(
        'SELECT kind, name FROM kept WHERE version = ? LIMIT CAST(? AS INTEGER)',
      )
      .raw(),
    changes: db
      .prepare<[version: number], string | null>('SELECT changes FROM history WHERE version = ?')
      .pluck(),
    bytesAfter: db
      .prepare<[version: number], number>('SELECT total(bytes) FROM main.history WHERE version > ?')
      .pluck(),
    accessRows: db
      .prepare<{ limit: number }, number>(
        `SELECT ${count('main.mapping')} + ${count('main.rules')} + ${count("main.registry WHERE kind IN ('host', 'range')")}`,
      )
      .pluck(),
    hasNewAccess: db.prepare<{ version: number }, 0 | 1>(HAS_NEW_ACCESS).pluck(),
    area: db
      .prepare<[from: string, to: string, limit: number], [rows: number, bytes: number]>(
        `SELECT count(*), total(bytes) FROM (
           SELECT octet_length(value) AS bytes FROM main.data WHERE path >= ? AND path < ? LIMIT CAST(? AS INTEGER))`,
      )
      .raw(),
  };
}
