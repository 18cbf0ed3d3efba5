import { crc32 } from 'node:zlib';
import type Database from 'better-sqlite3';
import { setPragmas } from '../../files/pragmas.ts';
import { damagedError } from '../../files/store-error.ts';
import {
  addChecksumColumns,
  type ChecksummedTable,
  checksummedTables,
  checksumsQuery,
  hasChecksums,
} from './checksum-columns.ts';

/*
 * From `ROW_CHECKSUMS_LEVEL` on, each row of the state has a checksum of its key and its content. The sum of all
 * checksums, `state.checksum_total`, reveals lost rows.
 *
 * No query has to handle checksums. On a node's connections, a temporary view shadows each table and verifies every row
 * that is read, and temporary triggers update the checksums. Neither is stored in the file, so other SQLite clients see
 * plain tables. Writes must specify `main.TABLE`, and a read from `main.TABLE` is not verified.
 *
 * Each node computes its own checksums, and they are not part of the hash that the nodes compare. A row that was already
 * wrong when it got its checksum is therefore still found by the next consistency check.
 */

/** A step of the migration ends after this many rows or bytes, which is a few milliseconds of work. */
const STEP = { rows: 1000, bytes: 1024 * 1024 };

/** The value of `state.checksum_next` that makes the migration begin at the first table. */
const FIRST_ROW = '[""]';

/** This is part of the file format. JSON also covers the types: one flipped bit can turn a TEXT into a BLOB. */
function checksumOf(columns: readonly unknown[]): number {
  return crc32(JSON.stringify(columns)) | 0;
}

function defineFunctions(db: Database.Database): void {
  db.function('row_checksum', { varargs: true }, (...columns) => checksumOf(columns));
  db.function('verify_row', { varargs: true }, (checksum, ...columns) => {
    // The checksum is NULL until the migration reaches the row.
    if (checksum === null || checksum === checksumOf(columns)) return 1;
    throw damagedError(db.name, 'a row does not match its checksum');
  });
}

function createView(db: Database.Database, { name, key, columns }: ChecksummedTable): void {
  // With plain columns, SQLite would optimize a condition such as `hidden = 0` by passing 0 to `verify_row` for every
  // row. COLLATE prevents that. A key of one column is safe without it, and must stay plain for the index of a LEFT
  // JOIN. The `*` adds the remaining columns.
  const opaque = columns
    .slice(key.length === 1 ? 1 : 0)
    .map((column) => `${column} COLLATE BINARY AS ${column}`);
  db.exec(`CREATE TEMP VIEW IF NOT EXISTS ${name} AS
    SELECT ${opaque}, * FROM main.${name} WHERE verify_row(checksum, ${columns})`);
}

function createTriggers(db: Database.Database, { name, key, columns }: ChecksummedTable): void {
  const of = (row: 'OLD' | 'NEW', names: readonly string[]) => names.map((column) => `${row}.${column}`);
  const save = `UPDATE main.${name} SET checksum = replace_checksum(checksum, ${columns})
    WHERE (${key}) = (${of('NEW', key)})`;
  // An update verifies the old row, because the new checksum would otherwise hide damage in the unchanged columns.
  db.exec(`
    CREATE TEMP TRIGGER IF NOT EXISTS ${name}_insert AFTER INSERT ON main.${name} BEGIN ${save}; END;
    CREATE TEMP TRIGGER IF NOT EXISTS ${name}_update AFTER UPDATE OF ${columns} ON main.${name}
      BEGIN SELECT verify_row(OLD.checksum, ${of('OLD', columns)}); ${save}; END;
    CREATE TEMP TRIGGER IF NOT EXISTS ${name}_delete AFTER DELETE ON main.${name}
      BEGIN SELECT remove_checksum(OLD.checksum); END`);
}

/** The tables that get a view and triggers. The rows of an aside table never change, and are served only after an undo. */
function permanentTables(db: Database.Database): ChecksummedTable[] {
  return checksummedTables(db).filter(({ isAside }) => !isAside);
}

/**
 * Returns a function to call before each read transaction. As soon as the state has checksums, the function makes the
 * connection verify them. A read of a damaged row then throws a StoreError `damaged`.
 */
export function prepareVerifiedReads(db: Database.Database): () => void {
  const findsChecksums = db.prepare(checksumsQuery('main'));
  let isVerifying = false;
  defineFunctions(db);
  return () => {
    if (isVerifying || findsChecksums.get() === undefined) return;
    for (const table of permanentTables(db)) createView(db, table);
    isVerifying = true;
  };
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
    });
    db.function('replace_checksum', { varargs: true }, (before, ...columns) => {
      const checksum = checksumOf(columns);
      this.#change += checksum - Number(before);
      return checksum;
    });
    // Without this, `INSERT OR REPLACE` would run no trigger for the row that it deletes.
    setPragmas(db, 'recursive_triggers = ON');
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
      createTriggers(db, table);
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

  /** Adds the columns, for which SQLite reads the whole file, and runs the first step of the migration. */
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

function nextToMigrate(db: Database.Database, schema = 'main'): string | null {
  return db.prepare<[], string | null>(`SELECT checksum_next FROM ${schema}.state`).pluck().get() ?? null;
}

/**
 * Runs `action` without the view and the triggers of a table. The action may move rows together with their checksums,
 * and must call `subtractChecksums` for the rows that it removes. If it throws, the transaction must be rolled back.
 */
export function withPlainTable<T>(db: Database.Database, name: string, action: () => T): T {
  const table = hasChecksums(db) ? checksummedTables(db).find((one) => one.name === name) : undefined;
  if (table === undefined) return action();
  db.exec(`DROP VIEW temp.${name}`);
  for (const event of ['insert', 'update', 'delete']) db.exec(`DROP TRIGGER temp.${name}_${event}`);
  const result = action();
  createView(db, table);
  createTriggers(db, table);
  // Rows without a checksum may have moved into a table that the migration has already passed.
  db.prepare('UPDATE main.state SET checksum_next = ? WHERE checksum_next IS NOT NULL').run(FIRST_ROW);
  return result;
}

/** Call it before rows are removed from a table that has no triggers. `rows` is the SQL that follows `FROM`. */
export function subtractChecksums(db: Database.Database, rows: string, ...parameters: string[]): void {
  if (!hasChecksums(db)) return;
  const sum = `SELECT ifnull(sum(checksum), 0) FROM ${rows}`;
  db.prepare(`UPDATE main.state SET checksum_total = checksum_total - (${sum})`).run(...parameters);
}

export interface ChecksumFault {
  /** Quotes nothing from the file. */
  readonly reason: string;
  /** The key of the damaged row. */
  readonly key?: readonly unknown[];
}

/** Reads all rows of the attached database `schema`, and yields the damage that the checksums reveal. */
export function* findChecksumFaults(db: Database.Database, schema = 'main'): Generator<ChecksumFault> {
  if (!hasChecksums(db, schema)) return;
  defineFunctions(db);
  const differs = nextToMigrate(db, schema) === null ? 'IS NOT' : '<>';
  for (const { name, key, columns } of checksummedTables(db, schema)) {
    const damaged = `SELECT ${key} FROM ${schema}.${name} WHERE checksum ${differs} row_checksum(${columns})`;
    for (const found of db.prepare<[], unknown[]>(damaged).raw().iterate())
      yield { reason: `a row of the table ${name} does not match its checksum`, key: found };
  }
  if (db.prepare(`SELECT checksum_total FROM ${schema}.state`).pluck().get() !== sumOfChecksums(db, schema))
    yield { reason: 'the sum of its checksums is wrong, so rows may be missing' };
}

/** Describes the first of `findChecksumFaults`; null if there is none. */
export function findChecksumDamage(db: Database.Database, schema = 'main'): string | null {
  const [fault] = findChecksumFaults(db, schema);
  return fault?.reason ?? null;
}

function sumOfChecksums(db: Database.Database, schema: string): number {
  const sumOf = (name: string) => db.prepare(`SELECT sum(checksum) FROM ${schema}.${name}`).pluck().get();
  return checksummedTables(db, schema).reduce((sum, { name }) => sum + Number(sumOf(name)), 0);
}

/** Declares the current rows of a salvaged state to be correct. The connection must not have a ChecksumWriter. */
export function resetChecksums(db: Database.Database): void {
  if (!hasChecksums(db)) return;
  defineFunctions(db);
  for (const { name, columns } of checksummedTables(db))
    db.exec(`UPDATE main.${name} SET checksum = row_checksum(${columns})`);
  db.prepare('UPDATE main.state SET checksum_total = ?, checksum_next = NULL').run(
    sumOfChecksums(db, 'main'),
  );
}
