import { crc32 } from 'node:zlib';
import { type LogIndex, logIndex } from '@metad/raft-core';
import type Database from 'better-sqlite3';
import { SALT_BYTES } from '../files/wal-files.ts';

/*
 * A sync mark records how many frames of the write-ahead log (WAL) a completed sync has covered, and the commit index.
 * Later transactions store the mark in a row, so it reaches the disk in a later frame without a sync of its own. A mark
 * is true from the moment it is created, so the order in which unsynced pages reach the disk does not matter.
 *
 * A mark begins with the WAL's salt, a random value that SQLite replaces whenever it restarts the WAL. `checkWal` finds
 * marks by searching for the salt. Clients cannot imitate a mark in a value, because they never see the salt.
 * A mark never spans two pages: it is the last column of its row, and SQLite nearly fills a row's last overflow page.
 *
 * The mark in the table `sync_mark` can be followed by one byte, the in-use flag. A running node sets the flag just before
 * each checkpoint, and clears it just after. So the main file has the flag, and the WAL overrides it. Any program that
 * closes the database, even an earlier release, copies the cleared flag into the main file before it deletes the WAL.
 * A main file with the flag and without a WAL has therefore lost its WAL.
 */

const FRAMES_OFFSET = SALT_BYTES;
const COMMITTED_OFFSET = FRAMES_OFFSET + 4;
const CHECKSUM_OFFSET = COMMITTED_OFFSET + 8;
const MARK_BYTES = CHECKSUM_OFFSET + 4;
const IN_USE_FLAG = Buffer.of(1);
/** The bytes before the mark in the cell of the table `sync_mark`: its size, the row id and the record header. */
const CELL_HEADER_BYTES = 5;

interface WalPosition {
  readonly salt: Buffer;
  readonly frames: number;
}

/** Creates the sync marks of an open log. */
export class SyncMarks {
  /** The part of the WAL that the last successful sync is known to have covered. */
  synced: WalPosition = { salt: Buffer.alloc(SALT_BYTES), frames: 0 };
  readonly #newest: Database.Statement<[], unknown>;
  readonly #savedBytes: Database.Statement<[], unknown>;
  readonly #save: Database.Statement<[mark: Buffer]>;
  readonly #readEnd: () => WalPosition;
  #endOfAppend: WalPosition | null = null;

  constructor(db: Database.Database, readEnd: () => WalPosition) {
    this.#readEnd = readEnd;
    const ofLastEntry = 'SELECT sync_mark FROM entry ORDER BY idx DESC LIMIT 1';
    this.#newest = db.prepare(`SELECT mark FROM sync_mark UNION ALL SELECT (${ofLastEntry})`).pluck();
    this.#savedBytes = db.prepare('SELECT length(mark) FROM sync_mark').pluck();
    this.#save = db.prepare('INSERT OR REPLACE INTO sync_mark VALUES (1, ?)');
  }

  /** Whether the newest row of the table has the in-use flag. */
  get isFlagged(): boolean {
    return this.#savedBytes.get() === MARK_BYTES + IN_USE_FLAG.length;
  }

  save(mark: Buffer, isFlagged = false): void {
    this.#save.run(isFlagged ? Buffer.concat([mark, IN_USE_FLAG]) : mark);
  }

  /** Returns the number of frames in the WAL, and remembers its end, so that the next sync needs no query. */
  noteAppend(): number {
    this.#endOfAppend = this.#readEnd();
    return this.#endOfAppend.frames;
  }

  /** Returns a position that a sync covers if it begins now. The position includes all appended batches. */
  takeEnd(): WalPosition {
    const end = this.#endOfAppend ?? this.#readEnd();
    this.#endOfAppend = null;
    return end;
  }

  create(committed: LogIndex): Buffer {
    const mark = Buffer.allocUnsafe(MARK_BYTES);
    this.synced.salt.copy(mark);
    mark.writeUInt32BE(this.synced.frames, FRAMES_OFFSET);
    mark.writeDoubleBE(committed, COMMITTED_OFFSET);
    mark.writeUInt32BE(crc32(mark.subarray(0, CHECKSUM_OFFSET)), CHECKSUM_OFFSET);
    return mark;
  }

  /** Returns the highest stored commit index, or `minimum`. Ignores a damaged mark, because a lower index is safe. */
  readCommitted(minimum: LogIndex): LogIndex {
    const marks = this.#newest.all().filter(startsWithMark);
    return logIndex(Math.max(minimum, ...marks.map((mark) => mark.readDoubleBE(COMMITTED_OFFSET))));
  }
}

/** The highest number of synced frames and the highest commit index in this page's marks for this salt; 0 without one. */
export function marksIn(page: Buffer, salt: Buffer): { readonly frames: number; readonly committed: number } {
  let [frames, committed] = [0, 0];
  for (let at = page.indexOf(salt); at !== -1; at = page.indexOf(salt, at + 1)) {
    if (!startsWithMark(page.subarray(at))) continue;
    frames = Math.max(frames, page.readUInt32BE(at + FRAMES_OFFSET));
    committed = Math.max(committed, page.readDoubleBE(at + COMMITTED_OFFSET));
  }
  return { frames, committed };
}

/**
 * Reads this page if it belongs to the table `sync_mark`; otherwise returns null. That page is a table leaf with one
 * cell, which is too short to be a log entry with a client's bytes.
 */
export function readMarkTable(
  page: Buffer,
): { readonly committed: number; readonly isFlagged: boolean } | null {
  const mark = page.subarray(page.readUInt16BE(5) + CELL_HEADER_BYTES);
  const isTable =
    page[0] === 0x0d && page.readUInt16BE(3) === 1 && mark.length <= MARK_BYTES + IN_USE_FLAG.length;
  return isTable && startsWithMark(mark)
    ? { committed: mark.readDoubleBE(COMMITTED_OFFSET), isFlagged: mark.length > MARK_BYTES }
    : null;
}

function startsWithMark(bytes: unknown): bytes is Buffer {
  if (!Buffer.isBuffer(bytes) || bytes.length < MARK_BYTES) return false;
  return crc32(bytes.subarray(0, CHECKSUM_OFFSET)) === bytes.readUInt32BE(CHECKSUM_OFFSET);
}
