import { existsSync, readSync } from 'node:fs';
import { dirname } from 'node:path';
import { refuseLocked } from '../files/database.ts';
import { withHandle } from '../files/durable-file.ts';
import { damagedError, namingFile, walCopyError } from '../files/store-error.ts';
import {
  FRAME_HEADER_BYTES,
  hasWalHeader,
  SALT_BYTES,
  WAL_HEADER_BYTES,
  WAL_SALT_OFFSET,
} from '../files/wal-files.ts';
import { marksIn, readMarkTable } from './sync-marks.ts';

// The format is described at https://www.sqlite.org/fileformat2.html#the_write_ahead_log.
const HEADER_CHECKSUM_OFFSET = 24;
const FRAME_SALT_OFFSET = 8;
const FRAME_CHECKSUM_OFFSET = 16;
/** log.db has always had SQLite's default page size. */
const PAGE_BYTES = 4096;
const FRAME_BYTES = FRAME_HEADER_BYTES + PAGE_BYTES;
const FRAMES_PER_READ = 64;

/**
 * Throws a StoreError if SQLite's recovery would discard frames that a sync mark proves to have been synced. An invalid
 * frame without such proof is a torn write. Also throws if the file is stale or lost. Changes no file, and returns
 * whether the main file has the in-use flag. Call it before SQLite opens the log, because SQLite silently stops at the
 * first invalid frame, and later overwrites or deletes the rest.
 */
export function checkWal(logFile: string, committedAtStop = 0): boolean {
  // If this process has the log open, reading the file would release its lock.
  refuseLocked(logFile);
  const wal = `${logFile}-wal`;
  const { isDamaged, isStale, isLost, isFlagged, intact, synced } = inspectWal(logFile, committedAtStop);
  if (!isDamaged && !isStale && !isLost) return isFlagged;
  // A node may have started meanwhile, and changed the file while it was read.
  refuseLocked(logFile);
  if (isStale || !isDamaged) throw walCopyError(wal, isStale ? 'stale' : 'lost');
  throw damagedError(
    wal,
    `${synced} frames were synced to this SQLite write-ahead log, but only the first ${intact} can be recovered, so this node may have lost acknowledged writes or a vote`,
    'do not delete the file. If the other voters have a quorum, replace this node. Otherwise, or on a single node, ' +
      `save the remaining data with metadctl backup FILE --from-data-dir ${dirname(logFile)}. ` +
      'Do that on every node, choose among those files with metadctl backup NEW_FILE --from-survivors FILE..., and restore the result. See "A damaged log" in docs/operations/incidents.md',
  );
}

/**
 * The commit index in the sync marks never decreases. So a WAL is stale if its marks have a lower index than the last
 * stop, or than the main file. This process must not have the log open.
 */
export function inspectWal(logFile: string, committedAtStop: number) {
  const wal = `${logFile}-wal`;
  const { committed: inMainFile = 0, isFlagged = false } = readMainFile(logFile) ?? {};
  const { intact, synced, committed } = countWalFrames(wal, Math.max(committedAtStop, inMainFile));
  const isDamaged = synced > intact;
  const isStale = committed > 0 && committed < Math.max(committedAtStop, isDamaged ? 0 : inMainFile);
  return { intact, synced, isDamaged, isStale, isFlagged, isLost: isFlagged && !hasWalHeader(logFile) };
}

/** Returns null if the table `sync_mark` is not among the first pages, as in a large log that was upgraded. */
function readMainFile(logFile: string): ReturnType<typeof readMarkTable> {
  const pages = Buffer.alloc(64 * PAGE_BYTES);
  if (!existsSync(logFile)) return null;
  namingFile(logFile, () => withHandle(logFile, 'r', (handle) => readSync(handle, pages)));
  for (let at = 0; at < pages.length; at += PAGE_BYTES) {
    const table = readMarkTable(pages.subarray(at, at + PAGE_BYTES));
    if (table !== null) return table;
  }
  return null;
}

interface FrameCounts {
  readonly intact: number;
  readonly synced: number;
  /** The highest commit index that was found in the sync marks of intact frames; 0 if there is none. */
  readonly committed: number;
}

/**
 * The file is damaged if more frames were synced than are intact. A missing file has no frames. Intact frames are
 * searched for sync marks until one has the commit index `enough`.
 */
export function countWalFrames(wal: string, enough = 0): FrameCounts {
  if (!existsSync(wal)) return { intact: 0, synced: 0, committed: 0 };
  return namingFile(wal, () => withHandle(wal, 'r', (handle) => countFrames(handle, enough)));
}

/** Counts the frames before the first invalid frame, and searches the remaining frames for sync marks. */
function countFrames(handle: number, enough: number): FrameCounts {
  const header = Buffer.alloc(WAL_HEADER_BYTES);
  readSync(handle, header);
  const checksum = new WalChecksum();
  const isHeaderValid = checksum
    .add(header, 0, HEADER_CHECKSUM_OFFSET)
    .matches(header, HEADER_CHECKSUM_OFFSET);
  const headerSalt = header.readBigUInt64BE(WAL_SALT_OFFSET);
  // A header of zeros has a valid checksum.
  const isSaltKnown = isHeaderValid && headerSalt !== 0n;
  let isIntact = isSaltKnown;
  let [intact, synced, committed] = [0, 0, 0];
  for (const frame of readFrames(handle)) {
    const salt = frame.readBigUInt64BE(FRAME_SALT_OFFSET);
    // Other frames are reserved space, or were checkpointed before SQLite last restarted the file.
    const isCurrent = isSaltKnown ? salt === headerSalt : salt !== 0n;
    isIntact &&= isCurrent && checksum.addFrame(frame).matches(frame, FRAME_CHECKSUM_OFFSET);
    if (isIntact) intact += 1;
    if (!isCurrent || (isIntact && committed >= enough)) continue;
    const saltBytes = frame.subarray(FRAME_SALT_OFFSET, FRAME_SALT_OFFSET + SALT_BYTES);
    const marks = marksIn(frame.subarray(FRAME_HEADER_BYTES), saltBytes);
    // The write that restarts the file has a mark with the previous salt.
    if (isIntact && intact === 1)
      committed = readMarkTable(frame.subarray(FRAME_HEADER_BYTES))?.committed ?? 0;
    if (isIntact) committed = Math.max(committed, marks.committed);
    else synced = Math.max(synced, marks.frames);
  }
  return { intact, synced, committed };
}

/**
 * Yields the complete frames from the current position of the file on. The buffer is reused, so the caller must not
 * keep a frame.
 */
function* readFrames(handle: number): Generator<Buffer> {
  const chunk = Buffer.alloc(FRAMES_PER_READ * FRAME_BYTES);
  for (let bytes = chunk.length; bytes === chunk.length;) {
    bytes = readSync(handle, chunk);
    for (let at = 0; at + FRAME_BYTES <= bytes; at += FRAME_BYTES) yield chunk.subarray(at, at + FRAME_BYTES);
  }
}

/** SQLite's cumulative checksum. SQLite computes it in the byte order of the machine, and stores it as big-endian. */
class WalChecksum {
  #first = 0;
  #second = 0;

  add(bytes: Buffer, from: number, to: number): this {
    const words = new Int32Array(bytes.buffer, bytes.byteOffset + from, (to - from) / 4);
    let first = this.#first;
    let second = this.#second;
    for (let at = 0; at < words.length; at += 2) {
      first = (first + (words[at] ?? 0) + second) | 0;
      second = (second + (words[at + 1] ?? 0) + first) | 0;
    }
    this.#first = first;
    this.#second = second;
    return this;
  }

  addFrame(frame: Buffer): this {
    return this.add(frame, 0, FRAME_SALT_OFFSET).add(frame, FRAME_HEADER_BYTES, FRAME_BYTES);
  }

  matches(bytes: Buffer, at: number): boolean {
    return bytes.readInt32BE(at) === this.#first && bytes.readInt32BE(at + 4) === this.#second;
  }
}
