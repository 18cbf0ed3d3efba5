import { accessSync, constants, lstatSync, readlinkSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { assert } from '@metad/raft-core';
import Database from 'better-sqlite3';
import { closing } from './closing.ts';
import { createPrivately } from './durable-file.ts';
import { type Pragma, setPragmas } from './pragmas.ts';
import { findSchemaDamage, type Schema } from './schema.ts';
import { damagedError, namingFile, REBUILD_ADVICE, StoreError } from './store-error.ts';

/** Whether SQLite accepts the names of `uriOf`. */
export const HAS_URIS = enableUris();

/**
 * better-sqlite3 reads the variable once, when the process opens its first database. So this has no effect if the
 * program has already used better-sqlite3, or in a worker thread, whose `process.env` is only a copy.
 */
function enableUris(): boolean {
  const { SQLITE_USE_URI } = process.env;
  Object.assign(process.env, { SQLITE_USE_URI: SQLITE_USE_URI ?? '1' });
  try {
    // Without URIs, this is the name of a file that does not exist.
    new Database('file:probe?mode=memory', { fileMustExist: true }).close();
    return true;
  } catch {
    return false;
  } finally {
    if (SQLITE_USE_URI === undefined) Reflect.deleteProperty(process.env, 'SQLITE_USE_URI');
  }
}

export interface FileFormat extends Schema {
  /** The name of this kind of file in error messages, with its article. */
  readonly title: string;
  /** SQLite's `application_id`: identifies the kind of file. */
  readonly applicationId: number;
  /**
   * SQLite's `user_version`. The number of the file format: increase it when `ddl` or the meaning of a column changes.
   */
  readonly version: number;
  /** What the operator can do about a damaged file. */
  readonly advice: string;
  /** The SQL that upgrades each older format to the next format, keyed by the number of the older format. */
  readonly upgrades: { readonly [version: number]: string };
  /** Whether the file's indexes are small enough to be checked against their tables at every start. */
  readonly hasSmallIndexes?: boolean;
}

export interface ConnectionOptions {
  /** Maximum wait for another connection's lock (0 = don't wait). */
  readonly busyTimeoutMs: number;
  /** Executed in this order when the file is opened. */
  readonly pragmas: readonly Pragma[];
}

/** Larger files are not checked when they are opened, because that would delay the start. */
const maxQuickCheckBytes = 64 * 1024 * 1024;

/** Opens a database for writing, and creates it if it does not exist. Throws a StoreError that names the file. */
export function openForWriting(
  file: string,
  format: FileFormat,
  options: ConnectionOptions,
): Database.Database {
  return namingFile(file, () => {
    refuseLink(file);
    createPrivately(file);
    return connect(file, {}, options, (db) => {
      db.transaction(() => createOrCheck(db, file, format)).immediate();
      checkWritable(db, file, format);
      quickCheck(db, file, format);
      return db;
    });
  });
}

/** Opens an existing database read-only. Reader and writer never block each other. */
export function openForReading(
  file: string,
  format: FileFormat,
  options: ConnectionOptions,
): Database.Database {
  const check = (db: Database.Database) => {
    checkFormat(db, file, format);
    return db;
  };
  return namingFile(
    file,
    () => connect(file, { readonly: true, fileMustExist: true }, options, check),
    format.advice,
  );
}

/** Opens another writing connection to a database that this process has open, and passes it to `use`. */
export function openAgain<T>(file: string, options: ConnectionOptions, use: (db: Database.Database) => T): T {
  return namingFile(file, () => connect(file, { fileMustExist: true }, options, use));
}

/** Opens a connection and passes it to `use`. The connection stays open unless that throws. */
function connect<T>(
  file: string,
  mode: Database.Options,
  options: ConnectionOptions,
  use: (db: Database.Database) => T,
): T {
  const db = new Database(file, { ...mode, timeout: options.busyTimeoutMs });
  try {
    setPragmas(db, ...options.pragmas);
    return use(db);
  } catch (error) {
    db.close();
    throw error;
  }
}

/** The name by which SQLite opens `file` with an option. See https://www.sqlite.org/uri.html. */
export function uriOf(file: string, option: 'immutable=1' | 'vfs=unix-excl'): string {
  return `${pathToFileURL(file).href}?${option}`;
}

/**
 * Calls `open`, whose connections to `file` then keep the index of the write-ahead log in memory. The usual index file
 * needs new disk blocks at every start, because SQLite truncates it. In return, other processes cannot read the
 * database until this process has closed all its connections. Throws a StoreError.
 */
export function withIndexInMemory<T>(file: string, open: () => T): T {
  let first: Database.Database | undefined;
  let reader: Database.Database | undefined;
  try {
    namingFile(file, () => {
      // The first connection decides for all connections of the process.
      first = new Database(uriOf(file, 'vfs=unix-excl'), { fileMustExist: true, timeout: 0 });
      first.pragma('user_version', { simple: true });
      // If `open` refuses the files, a read-only connection must be the last to close, because it runs no checkpoint.
      reader = new Database(file, { readonly: true });
      reader.pragma('user_version', { simple: true });
    });
    return open();
  } finally {
    first?.close();
    reader?.close();
  }
}

/**
 * Throws a StoreError if a database is a symbolic link. SQLite would keep the write-ahead log beside the link's target,
 * so the file that this package syncs and checks would not be the one in use.
 */
export function refuseLink(file: string): void {
  if (!namingFile(file, () => lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink())) return;
  const target = readlinkSync(file);
  throw new StoreError(
    'io',
    `${file} is a symbolic link, so writes to it would not be synced. Replace the link with ${target}. If ${target}-wal exists, it has the newest writes, so also move that file to ${file}-wal. To use another disk, link or mount the whole directory`,
  );
}

/** Throws a StoreError `locked` if another connection has an exclusive lock on the database. Changes no file. */
export function refuseLocked(file: string): void {
  try {
    namingFile(file, () => {
      using db = closing(new Database(file, { readonly: true, timeout: 0 }));
      // A read-only connection cannot get an exclusive lock, so it fails before it touches the write-ahead log.
      setPragmas(db, 'locking_mode = EXCLUSIVE');
      db.pragma('user_version', { simple: true });
    });
  } catch (error) {
    if (error instanceof StoreError && error.code === 'locked') throw error;
  }
}

/** Limits the pages that a connection keeps in memory. If `bytes` is undefined, the limit is unchanged. */
export function limitCache(db: Database.Database, bytes: number | undefined): void {
  if (bytes !== undefined) setPragmas(db, `cache_size = -${Math.ceil(bytes / 1024)}`);
}

function createOrCheck(db: Database.Database, file: string, format: FileFormat): void {
  const tables = db.prepare<[], number>('SELECT count(*) FROM sqlite_schema').pluck().get();
  if (tables !== 0) {
    checkFormat(db, file, format);
    upgrade(db, format);
    checkSchema(file, db, format);
  } else {
    db.exec(format.ddl);
    setPragmas(db, `application_id = ${format.applicationId}`, `user_version = ${format.version}`);
  }
  const table = db.prepare<[string], 1>('SELECT 1 FROM sqlite_schema WHERE name = ?');
  for (const [name, sql] of Object.entries(format.additions)) if (table.get(name) === undefined) db.exec(sql);
}

/** Runs in the transaction that opens the file, so a crash leaves the old format or the new one. */
function upgrade(db: Database.Database, format: FileFormat): void {
  const found = Number(db.pragma('user_version', { simple: true }));
  if (found === format.version) return;
  for (let version = found; version < format.version; version++) {
    const step = format.upgrades[version];
    assert(step !== undefined, () => `no upgrade of ${format.title} from format ${version}`);
    db.exec(step);
  }
  setPragmas(db, `user_version = ${format.version}`);
}

function checkFormat(db: Database.Database, file: string, format: FileFormat): void {
  if (db.pragma('application_id', { simple: true }) !== format.applicationId) {
    throw new StoreError('damaged', `${file} is not ${format.title}; ${format.advice}`);
  }
  const found = Number(db.pragma('user_version', { simple: true }));
  if (found > format.version) {
    throw new StoreError(
      'newerFormat',
      `${file} has format ${found}, but this release reads formats up to ${format.version}: run a newer release, or the development build that wrote it`,
    );
  }
  if (found < 1) throw new StoreError('damaged', `${file} has the invalid format ${found}; ${format.advice}`);
}

/** One wrong bit in the header makes SQLite open a file read-only, without an error until the first write. */
function checkWritable(db: Database.Database, file: string, format: FileFormat): void {
  db.exec('BEGIN');
  try {
    setPragmas(db, `user_version = ${format.version}`);
  } catch (error) {
    if (!(error instanceof Database.SqliteError) || error.code !== 'SQLITE_READONLY') throw error;
    accessSync(file, constants.W_OK);
    throw new StoreError(
      'damaged',
      `${file} is damaged: its SQLite header marks it as read-only; ${format.advice}`,
    );
  } finally {
    if (db.inTransaction) db.exec('ROLLBACK');
  }
}

function quickCheck(db: Database.Database, file: string, format: FileFormat): void {
  const pages = Number(db.pragma('page_count', { simple: true }));
  const pageBytes = Number(db.pragma('page_size', { simple: true }));
  if (pages * pageBytes > maxQuickCheckBytes) return;
  const damage = findPageDamage(db, format.hasSmallIndexes ? 'integrity_check' : 'quick_check');
  if (damage !== null) throw damagedError(file, damage, format.advice);
}

/** Throws a StoreError unless the schema contains the expected definitions. */
export function checkSchema(file: string, db: Database.Database, format: FileFormat): void {
  const damage = findSchemaDamage(db, format);
  if (damage !== null) throw damagedError(file, damage, format.advice);
}

/** Reads a whole database. Throws a StoreError if SQLite finds a damaged page, row or index. */
export function checkPages(file: string, db: Database.Database, advice = REBUILD_ADVICE): void {
  const damage = namingFile(file, () => findPageDamage(db), advice);
  if (damage !== null) throw damagedError(file, damage, advice);
}

/** Returns SQLite's first finding, or null. The finding mentions pages, rows by number, tables and columns, but no values. */
export function findPageDamage(db: Database.Database, check = 'integrity_check'): string | null {
  const finding = String(db.pragma(`${check}(1)`, { simple: true }));
  if (finding === 'ok') return null;
  const text = finding.replace(/^\*\*\*.*\n/, '').replaceAll(/[^ -~]/g, '?');
  return `SQLite's integrity check failed: ${text.slice(0, 200)}`;
}
