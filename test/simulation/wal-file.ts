import { closeSync, existsSync, openSync, readFileSync, readSync } from 'node:fs';

/** A position in a write-ahead log. SQLite changes the salt whenever it restarts the log. */
export interface WalPosition {
  readonly salt: string;
  readonly frames: number;
}

/** The part of a write-ahead log that SQLite uses after a crash. */
export interface Wal extends WalPosition {
  readonly frameBytes: number;
}

export const WAL_HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;
/** Means that checksums use little-endian words, as on all platforms of Node.js. */
const MAGIC = 0x377f0682;

/**
 * Reads a write-ahead log up to its last complete transaction. Later frames are incomplete or from before a
 * restart of the log. Returns null if there is no log. See "WAL-mode File Format" in SQLite's documentation.
 */
export function readWal(file: string): Wal | null {
  if (!existsSync(file)) return null;
  const handle = openSync(file, 'r');
  try {
    const header = new DataView(new ArrayBuffer(WAL_HEADER_BYTES));
    if (readSync(handle, header) < WAL_HEADER_BYTES) return null;
    if (header.getUint32(0) !== MAGIC) throw new Error(`${file} is not a little-endian write-ahead log`);
    const frameBytes = FRAME_HEADER_BYTES + header.getUint32(8);
    return { salt: saltAt(header, 16), frames: countFrames(handle, header, frameBytes), frameBytes };
  } finally {
    closeSync(handle);
  }
}

/**
 * Counts the frames of complete transactions. The last frame of each contains the size of the database. Reads them one by one,
 * because most of a file is only reserved.
 */
function countFrames(handle: number, header: DataView, frameBytes: number): number {
  const salt = saltAt(header, 16);
  const view = new DataView(new ArrayBuffer(frameBytes));
  const words = new Int32Array(view.buffer);
  let committed = 0;
  let sum = checksum(new Int32Array(header.buffer), { from: 0, to: 24 }, [0, 0]);
  for (let frame = 1; readSync(handle, view) === frameBytes; frame += 1) {
    sum = checksum(words, { from: 0, to: 8 }, sum);
    sum = checksum(words, { from: FRAME_HEADER_BYTES, to: frameBytes }, sum);
    const isWhole = view.getInt32(16) === sum[0] && view.getInt32(20) === sum[1];
    if (!isWhole || saltAt(view, 8) !== salt) return committed;
    if (view.getUint32(4) !== 0) committed = frame;
  }
  return committed;
}

function saltAt(view: DataView, at: number): string {
  return `${view.getUint32(at)}.${view.getUint32(at + 4)}`;
}

type Checksum = readonly [number, number];

function checksum(
  words: Int32Array,
  { from, to }: { readonly from: number; readonly to: number },
  before: Checksum,
): Checksum {
  let [one, two] = before;
  for (let at = from / 4; at < to / 4; at += 2) {
    one = (one + (words[at] ?? 0) + two) | 0;
    two = (two + (words[at + 1] ?? 0) + one) | 0;
  }
  return [one, two];
}

/**
 * Returns how much of the log is already in the main file, according to SQLite's index file. Null if there is
 * no index file.
 */
export function readBackfilled(indexFile: string): WalPosition | null {
  if (!existsSync(indexFile)) return null;
  const bytes = readFileSync(indexFile);
  if (bytes.length < INDEX_BACKFILLED + 4) return null;
  const index = new DataView(bytes.buffer, bytes.byteOffset);
  return { salt: saltAt(index, INDEX_SALT), frames: index.getUint32(INDEX_BACKFILLED, true) };
}

const INDEX_SALT = 32;
/** The offset of `nBackfill`, after two copies of the 48-byte header. */
const INDEX_BACKFILLED = 96;
