import type Database from 'better-sqlite3';
import {
  addChecksumColumns,
  type ChecksummedTable,
  checksummedTables,
  hasChecksums,
  nextToMigrate,
} from './checksum-columns.ts';
import { checksumOf, createView, defineFunctions, permanentTables } from './row-checksums.ts';
import { SECOND_INDEXES } from './second-indexes.ts';

/** A step of the migration ends after this many rows or bytes, which is a few milliseconds of work. */
const STEP = { rows: 1000, bytes: 1024 * 1024 };

/** The value of `state.checksum_next` that makes the migration begin at the first table. */
const FIRST_ROW = '[""]';

function createTriggers(db: Database.Database, { name, key, columns }: ChecksummedTable): void {
  const of = (row: 'OLD' | 'NEW', names: readonly string[]) => names.map((column) => `${row}.${column}`);
  // An update verifies the old row, because the new checksum would otherwise hide damage in the unchanged columns.
  // A RowInserter replaces all columns, and sets the checksum itself.
  db.exec(`
    CREATE TEMP TRIGGER IF NOT EXISTS ${name}_update AFTER UPDATE OF ${columns} ON main.${name}
      WHEN NEW.checksum IS OLD.checksum BEGIN
        SELECT verify_row(OLD.checksum, ${of('OLD', columns)});
        UPDATE main.${name} SET checksum = replace_checksum(checksum, ${columns}) WHERE (${key}) = (${of('NEW', key)});
      END;
    CREATE TEMP TRIGGER IF NOT EXISTS ${name}_delete AFTER DELETE ON main.${name}
      BEGIN SELECT remove_checksum(OLD.checksum); END`);
}

const writers = new WeakMap<Database.Database, ChecksumWriter>();

/** Returns null while the state has no checksums. */
export function checksumWriterOf(db: Database.Database): ChecksumWriter | null {
  const writer = writers.get(db);
  return writer?.isEnabled ? writer : null;
}

/** Verifies and updates the checksums on a connection that writes to the state, and adds them to an older state. */
export class ChecksumWriter {
  readonly #db: Database.Database;
  /** Null while the state has no checksums. */
  #addToTotal: Database.Statement<[change: number]> | null = null;
  /** The change of the total in this transaction. It is saved once, which is faster than an update for each row. */
  #change = 0;

  constructor(db: Database.Database) {
    this.#db = db;
    defineFunctions(db);
    db.function('remove_checksum', (checksum) => {
      this.#change -= Number(checksum);
      return 0;
    });
    db.function('replace_checksum', { varargs: true }, (before, ...columns) => {
      this.#change -= Number(before);
      return this.count(checksumOf(columns));
    });
    writers.set(db, this);
    this.reload();
  }

  /** Whether the state has the columns for checksums. */
  get isEnabled(): boolean {
    return this.#addToTotal !== null;
  }

  /** Whether some rows are still waiting for `migrate`. */
  get isMigrating(): boolean {
    return this.isEnabled && nextToMigrate(this.#db) !== null;
  }

  /** Call it after a rollback, or after another connection has written. */
  reload(): void {
    const db = this.#db;
    this.#addToTotal = null;
    if (!hasChecksums(db)) return;
    for (const table of permanentTables(db)) {
      createView(db, table);
      // See `prepareSavePosition`.
      if (table.name !== 'state') createTriggers(db, table);
    }
    this.#addToTotal = db.prepare('UPDATE main.state SET checksum_total = checksum_total + ?');
  }

  /** Runs `write` and updates the total. All writes that are committed must run like this, inside their transaction. */
  track<T>(write: () => T): T {
    this.#change = 0;
    const result = write();
    if (this.#change !== 0) this.#addToTotal?.run(this.#change);
    return result;
  }

  /** Returns the change of the total so far, for a caller that saves it in its own update of the table `state`. */
  takeChange(): number {
    const change = this.#change;
    this.#change = 0;
    return change;
  }

  /** Adds the checksum of a new row to the total, and returns that checksum. */
  count(checksum: number): number {
    this.#change += checksum;
    return checksum;
  }

  /** Adds the columns, and runs the first step of the migration. */
  enable(): void {
    addChecksumColumns(this.#db);
    this.#db.prepare('UPDATE main.state SET checksum_next = ?').run(FIRST_ROW);
    this.reload();
    this.migrate();
  }

  /** Computes the checksums of the next rows, in the order of the tables' names and the rows' keys. */
  migrate(): void {
    const db = this.#db;
    const save = db.prepare<[next: string | null]>('UPDATE main.state SET checksum_next = ?');
    const [lastTable, ...lastKey]: [string, ...unknown[]] = JSON.parse(nextToMigrate(db) ?? FIRST_ROW);
    const left = { ...STEP };
    for (const { name, key, columns } of checksummedTables(db).filter(({ name }) => name >= lastTable)) {
      const parameters = key.map(() => '?');
      const after = name === lastTable ? lastKey : [];
      const rows = db.prepare<unknown[], [bytes: number, ...key: unknown[]]>(
        `SELECT ${columns.map((column) => `ifnull(octet_length(${column}), 0)`).join(' + ')}, ${key} FROM main.${name}
         ${after.length > 0 ? `WHERE (${key}) > (${parameters})` : ''} ORDER BY ${key} LIMIT ${left.rows}`,
      );
      const update = db.prepare(`UPDATE main.${name} SET checksum = replace_checksum(NULL, ${columns})
        WHERE (${key}) = (${parameters}) AND checksum IS NULL`);
      for (const [bytes, ...found] of rows.raw().all(...after)) {
        update.run(...found);
        left.rows -= 1;
        left.bytes -= bytes;
        if (left.rows > 0 && left.bytes > 0) continue;
        save.run(JSON.stringify([name, ...found]));
        return;
      }
    }
    save.run(null);
  }
}

/**
 * Runs `action` without the view and the triggers of a table. The action may move rows together with their checksums,
 * and must call `subtractChecksums` for the rows that it removes. If it throws, the transaction must be rolled back.
 */
export function withPlainTable<T>(db: Database.Database, name: string, action: () => T): T {
  const table = hasChecksums(db) ? checksummedTables(db).find((one) => one.name === name) : undefined;
  if (table === undefined) return action();
  db.exec(`DROP VIEW temp.${name}`);
  for (const event of ['update', 'delete']) db.exec(`DROP TRIGGER temp.${name}_${event}`);
  const result = withoutIndexedViews(db, action);
  createView(db, table);
  createTriggers(db, table);
  // Rows without a checksum may have moved into a table that the migration has already passed.
  db.prepare('UPDATE main.state SET checksum_next = ? WHERE checksum_next IS NOT NULL').run(FIRST_ROW);
  return result;
}

/** To vacuum, or to rename any table, SQLite looks up the table of each second index. It fails if it finds a view instead. */
export function withoutIndexedViews<T>(db: Database.Database, action: () => T): T {
  const indexed = ['rules', ...Object.keys(SECOND_INDEXES)];
  const tables = hasChecksums(db) ? permanentTables(db).filter(({ name }) => indexed.includes(name)) : [];
  for (const { name } of tables) db.exec(`DROP VIEW temp.${name}`);
  try {
    return action();
  } finally {
    for (const table of tables) createView(db, table);
  }
}

/** Call it before rows are removed from a table that has no triggers. `rows` is the SQL that follows `FROM`. */
export function subtractChecksums(db: Database.Database, rows: string, ...parameters: string[]): void {
  if (!hasChecksums(db)) return;
  const sum = `SELECT ifnull(sum(checksum), 0) FROM ${rows}`;
  db.prepare(`UPDATE main.state SET checksum_total = checksum_total - (${sum})`).run(...parameters);
}
