import { crc32 } from 'node:zlib';
import type Database from 'better-sqlite3';
import { damagedError } from '../../files/store-error.ts';
import { type ChecksummedTable, checksummedTables, checksumsQuery } from './checksum-columns.ts';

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

/** This is part of the file format. JSON also covers the types: one flipped bit can turn a TEXT into a BLOB. */
export function checksumOf(columns: readonly unknown[]): number {
  return crc32(JSON.stringify(columns)) | 0;
}

export function defineFunctions(db: Database.Database): void {
  db.function('row_checksum', { varargs: true }, (...columns) => checksumOf(columns));
  db.function('verify_row', { varargs: true }, (checksum, ...columns) => {
    // The checksum is NULL until the migration reaches the row.
    if (checksum === null || checksum === checksumOf(columns)) return 1;
    throw damagedError(db.name, 'a row does not match its checksum');
  });
}

export function createView(db: Database.Database, { name, key, columns }: ChecksummedTable): void {
  // With plain columns, SQLite would optimize a condition such as `hidden = 0` by passing 0 to `verify_row` for every
  // row. COLLATE prevents that. A key of one column is safe without it, and must stay plain for the index of a LEFT
  // JOIN. The `*` adds the remaining columns.
  const opaque = columns
    .slice(key.length === 1 ? 1 : 0)
    .map((column) => `${column} COLLATE BINARY AS ${column}`);
  db.exec(`CREATE TEMP VIEW IF NOT EXISTS ${name} AS
    SELECT ${opaque}, * FROM main.${name} WHERE verify_row(checksum, ${columns})`);
}

/** The tables that get a view and triggers. The rows of an aside table never change, and are served only after an undo. */
export function permanentTables(db: Database.Database): ChecksummedTable[] {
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
