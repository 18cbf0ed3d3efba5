import { existsSync, fstatSync, fsyncSync, ftruncateSync, openSync, readSync, writeSync } from 'node:fs';
import { assert } from '@metad/raft-core';
import type Database from 'better-sqlite3';
import type { WalRow } from './checkpoint.ts';
import { withHandle } from './durable-file.ts';
import { isSystemError, namingFile, unlessFull } from './store-error.ts';

/*
 * Operations on the side files of a database, FILE-wal and FILE-shm, that SQLite does not offer.
 */

export const WAL_HEADER_BYTES = 32;
export const WAL_SALT_OFFSET = 16;
export const SALT_BYTES = 8;
export const FRAME_HEADER_BYTES = 24;
const CHUNK_BYTES = 1024 * 1024;

/**
 * Writes the used part of a write-ahead log over itself, so that the next sync puts all of it on disk. This is needed
 * because Linux marks a cached page as clean even if writing it to the disk has failed. Only the process that had the
 * file open gets the error: for the next process every sync succeeds, whatever is on the disk. `db` has `file` open,
 * and no thread may write to it meanwhile.
 */
export function rewriteWal(file: string, db: Database.Database): void {
  const bytes = usedWalBytes(db);
  if (bytes === 0) return;
  const wal = `${file}-wal`;
  namingFile(wal, () => withHandle(wal, 'r+', (handle) => rewrite(handle, bytes)));
}

/**
 * The length of the used part of a write-ahead log. The rest of the file has stale frames from before SQLite last reset
 * the log, or is preallocated space.
 */
export function usedWalBytes(db: Database.Database): number {
  const [row] = db.prepare<[], WalRow>('PRAGMA wal_checkpoint(NOOP)').raw().all();
  const pages = row?.[1] ?? 0;
  const pageBytes = Number(db.pragma('page_size', { simple: true }));
  return pages > 0 ? WAL_HEADER_BYTES + pages * (FRAME_HEADER_BYTES + pageBytes) : 0;
}

function rewrite(handle: number, bytes: number): void {
  const chunk = Buffer.allocUnsafe(Math.min(bytes, CHUNK_BYTES));
  for (let at = 0; at < bytes;) {
    const read = readSync(handle, chunk, 0, Math.min(chunk.length, bytes - at), at);
    assert(read > 0, 'the write-ahead log is shorter than SQLite reports');
    for (let done = 0; done < read;) done += writeSync(handle, chunk, done, read - done, at + done);
    at += read;
  }
}

/** Whether SQLite has begun to use the write-ahead log of a database. Until then, the file is missing or has only zeros. */
export function hasWalHeader(database: string): boolean {
  const wal = `${database}-wal`;
  if (!existsSync(wal)) return false;
  const header = Buffer.alloc(WAL_HEADER_BYTES);
  namingFile(wal, () => withHandle(wal, 'r', (handle) => readSync(handle, header)));
  return header.some((byte) => byte !== 0);
}

const ZEROS = Buffer.alloc(CHUNK_BYTES);

/** The disk space that a write-ahead log keeps, even on a full disk. It must be enough for a start and for deletions. */
export const MIN_WAL_BYTES = 2 * 1024 * 1024;

/** Durably overwrites a write-ahead log that is no longer in use with zeros, and shortens it to `MIN_WAL_BYTES`. */
export function blankWal(file: string): void {
  withHandle(file, 'r+', (handle) => {
    const bytes = Math.min(fstatSync(handle).size, MIN_WAL_BYTES);
    ftruncateSync(handle, bytes);
    // A copy-on-write file system needs free space even to overwrite a file.
    if (!writeZeros(handle, 0, bytes)) ftruncateSync(handle, 0);
    fsyncSync(handle);
  });
}

/**
 * Makes a file at least this long by appending zeros. A sync of overwritten bytes costs half as much as a sync that
 * makes the file longer, because the file system has no metadata to write. Returns false, and leaves the file
 * unchanged, if the disk has no space.
 */
export function reserveFile(file: string, bytes: number): boolean {
  return namingFile(file, () =>
    withHandle(file, 'r+', (handle) => {
      const { size } = fstatSync(handle);
      if (size >= bytes) return true;
      const hasSpace = writeZeros(handle, size, bytes);
      if (!hasSpace) ftruncateSync(handle, size);
      return hasSpace;
    }),
  );
}

function writeZeros(handle: number, from: number, to: number): boolean {
  try {
    for (let at = from; at < to;) at += writeSync(handle, ZEROS, 0, Math.min(ZEROS.length, to - at), at);
    return true;
  } catch (error) {
    // The disk is full, or a quota or the maximum file size is reached.
    if (isSystemError(error) && ['ENOSPC', 'EDQUOT', 'EFBIG'].includes(error.code ?? '')) return false;
    throw error;
  }
}

/** 32 index blocks of 32 KiB. Each covers 4096 frames, so together they cover more than our write-ahead logs ever hold. */
const INDEX_BYTES = 32 * 32 * 1024;
/** The header of the index is never overwritten: SQLite has already written it, and readers change it at any time. */
const INDEX_HEADER_BYTES = 1024;

/**
 * Allocates the disk space that the index of a write-ahead log (FILE-shm) may need. SQLite maps this file into memory,
 * but allocates only a part of each memory page. On a file system with smaller blocks, the next access on a full disk
 * would terminate the process with SIGBUS. Only the writer of the database may call this, and only between two writes.
 *
 * Returns a file handle. Close it after the database: closing it releases this process's locks on the index. Returns null
 * if there is no index file: see `withIndexInMemory`.
 */
export function reserveWalIndex(database: string): number | null {
  const file = `${database}-shm`;
  if (!existsSync(file)) return null;
  return namingFile(file, () => {
    const handle = openSync(file, 'r+');
    const { size } = fstatSync(handle);
    const bytes = Buffer.alloc(Math.max(INDEX_BYTES, size) - INDEX_HEADER_BYTES);
    readSync(handle, bytes, 0, Math.max(size - INDEX_HEADER_BYTES, 0), INDEX_HEADER_BYTES);
    unlessFull(
      () => namingFile(file, () => writeSync(handle, bytes, 0, bytes.length, INDEX_HEADER_BYTES)),
      0,
    );
    return handle;
  });
}
