import { createHash, type Hash, hash } from 'node:crypto';
import Database from 'better-sqlite3';
import { findChecksumFaults } from '../apply/checksums/checksum-faults.ts';
import {
  checksumOfPosition,
  decodePosition,
  type PositionRow,
  READ_POSITION,
} from '../apply/tables/position.ts';
import { STATE_FORMAT } from '../apply/tables/state-schema.ts';
import { closing } from '../files/closing.ts';
import { findPageDamage } from '../files/database.ts';
import { setPragmas } from '../files/pragmas.ts';
import { findSchemaDamage } from '../files/schema.ts';
import { namingFile } from '../files/store-error.ts';
import { type ComparedTable, comparedTables } from './compared-tables.ts';

export type RowHash =
  /** `hash` is a SHA-256 in hex. It is equal on all healthy nodes at one index of the log. */
  | { readonly type: 'hashed'; readonly hash: string }
  /**
   * The file is corrupt. `reason` quotes no stored value. With `hasAllRows`, the only damage is in rows that fail their
   * own checksums. Otherwise rows may be lost, or hidden from lookups.
   */
  | { readonly type: 'damaged'; readonly reason: string; readonly hasAllRows?: true };

// Nodes of two releases compare their hashes, so these two numbers must not change. Together they limit the memory that
// a chunk needs.

/** SQLite joins the values of this many rows, because a call from JavaScript for each row would cost more than hashing. */
const CHUNK_ROWS = 1000;
/** A longer value is replaced by its own hash. */
const MAX_JOINED_BYTES = 1024;

/** The errors that damaged bytes can cause. A flipped bit in the schema gives a plain SQLITE_ERROR. */
const CONTENT_ERROR = /^SQLITE_(CORRUPT|NOTADB|ERROR|TOOBIG|MISMATCH)/;

const CACHE_KIB = 8 * 1024;

/**
 * Checks the pages, indexes and checksums of a state, and hashes its rows. The node may continue writing once `onPinned` is
 * called. Blocks the thread. Throws a StoreError if the file can't be read for a reason other than its content.
 */
export function hashState(file: string, onPinned: () => void = () => undefined): RowHash {
  return namingFile(file, () => {
    // A new connection has no cached pages, so it reads what the file has now.
    using db = closing(new Database(file, { readonly: true, fileMustExist: true, timeout: 5000 }));
    try {
      setPragmas(db, `cache_size = -${CACHE_KIB}`);
      // The first read determines the rows that the transaction sees.
      db.exec('BEGIN; SELECT 1 FROM sqlite_schema LIMIT 1');
      onPinned();
      const reason = findDamage(db);
      return reason === null ? (checkRows(db) ?? hashRows(db)) : { type: 'damaged', reason };
    } catch (error) {
      if (!(error instanceof Database.SqliteError && CONTENT_ERROR.test(error.code))) throw error;
      // The message may quote bytes of the file.
      return { type: 'damaged', reason: `SQLite cannot read its tables (${error.code})` };
    }
  });
}

/** A damaged index hides rows from lookups, even if a scan finds them all. So the hash alone is not enough. */
function findDamage(db: Database.Database): string | null {
  const header = (name: string) => db.pragma(name, { simple: true });
  if (
    header('application_id') !== STATE_FORMAT.applicationId ||
    header('user_version') !== STATE_FORMAT.version
  )
    return 'its SQLite header does not identify it as a metad state database';
  return findSchemaDamage(db, STATE_FORMAT) ?? findPageDamage(db);
}

function checkRows(db: Database.Database): RowHash | null {
  const faults = [...findChecksumFaults(db)];
  if (faults[0] === undefined) return null;
  const hasAllRows = faults.every(({ key }) => key !== undefined);
  return { type: 'damaged', reason: faults[0].reason, ...(hasAllRows && { hasAllRows }) };
}

function hashRows(db: Database.Database): RowHash {
  const position = readPositionChecksum(db);
  if (position === null)
    return { type: 'damaged', reason: 'its record of the last applied log entry is missing or invalid' };
  const sum = createHash('sha256').update(position);
  db.function('sha256', { deterministic: true }, (bytes: Buffer<ArrayBuffer>) => {
    const digest = hash('sha256', bytes);
    free(bytes);
    return digest;
  });
  for (const [name, table] of comparedTables(db)) {
    sum.update(`table ${name}\n`);
    hashTable(db, name, table, sum);
  }
  return { type: 'hashed', hash: sum.digest('hex') };
}

function readPositionChecksum(db: Database.Database): string | null {
  const row = db.prepare<[], PositionRow>(READ_POSITION).raw().get();
  try {
    return row === undefined ? null : checksumOfPosition(decodePosition(row));
  } catch {
    return null;
  }
}

/**
 * Hashes the rows in the order of their keys. Each chunk gives a list for each column, and for texts also a list of
 * their lengths. Texts stay bytes, also in keys: decoding would make all invalid UTF-8 look the same.
 */
function hashTable(db: Database.Database, name: string, { key, columns }: ComparedTable, sum: Hash): void {
  const lists = Object.entries(columns).flatMap(([column, type]) =>
    type === 'integer'
      ? [`group_concat(${column})`]
      : [
          `group_concat(coalesce(octet_length(${column}), -1))`,
          `group_concat(iif(octet_length(${column}) > ${MAX_JOINED_BYTES}, sha256(CAST(${column} AS BLOB)), ${column}), '')`,
        ],
  );
  const isText = (column: string) => columns[column] === 'bytes';
  const keyAsBytes = key.map((column) => (isText(column) ? `CAST(${column} AS BLOB)` : column));
  // This turns bytes into a text. With a CAST, SQLite would search by the first column of the key only.
  const parameters = key.map((column) => (isText(column) ? "? || ''" : '?'));
  const prepare = (condition: string) => {
    const rows = `FROM ${name} ${condition} ORDER BY ${key}`;
    const chunk = `SELECT ${Object.keys(columns)} ${rows} LIMIT ${CHUNK_ROWS}`;
    return {
      lists: db
        .prepare<unknown[], (Buffer<ArrayBuffer> | null)[]>(
          `SELECT ${lists.map((list) => `CAST(${list} AS BLOB)`)} FROM (${chunk})`,
        )
        .raw(),
      lastKey: db
        .prepare<unknown[], unknown[]>(`SELECT ${keyAsBytes} ${rows} LIMIT 1 OFFSET ${CHUNK_ROWS - 1}`)
        .raw()
        .safeIntegers(),
    };
  };
  const [first, next] = [prepare(''), prepare(`WHERE (${key}) > (${parameters})`)];
  for (let after: unknown[] | undefined = []; after !== undefined;) {
    const statements: typeof first = after.length === 0 ? first : next;
    for (const list of statements.lists.get(...after) ?? []) {
      sum.update(`${list?.length ?? 0}\n`).update(list ?? '');
      if (list !== null) free(list);
    }
    after = statements.lastKey.get(...after);
  }
}

/** Frees a value from SQLite at once. The garbage collector would let more than 100 MiB of them pile up. */
function free({ buffer }: Buffer<ArrayBuffer>): void {
  buffer.transfer(0);
}
