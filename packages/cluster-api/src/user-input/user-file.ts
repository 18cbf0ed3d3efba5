import { isUtf8 } from 'node:buffer';
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { reasonOf } from '../process/reason.ts';
import { FileError } from './file-error.ts';

// Reads files that a user names on the command line, with a size limit and with errors that say how to correct the
// file.

const MIB = 1024 * 1024;
/** Default size limit of a file. It equals the highest `max_body_size` that a node allows. */
export const MAX_FILE_BYTES = 64 * MIB;
const PIPE_BYTES = 64 * 1024;
const STDIN = 0;

/** Names a file in messages. */
export function nameOfFile(file: string): string {
  return file === '-' ? 'standard input' : file;
}

/** Reads a file, a pipe, or standard input for `-`. Stops at the limit, so an endless input fails quickly. */
export function readUserBytes(file: string, maxBytes = MAX_FILE_BYTES): Buffer {
  let bytes: Buffer | null;
  let handle = STDIN;
  try {
    if (file !== '-') handle = openSync(file, 'r');
    bytes = readUpTo(handle, maxBytes);
  } catch (error) {
    throw new FileError(`cannot read ${nameOfFile(file)}: ${reasonOf(error)}`);
  } finally {
    if (handle !== STDIN) closeSync(handle);
  }
  if (bytes !== null) return bytes;
  throw new FileError(`${nameOfFile(file)} is larger than ${maxBytes / MIB} MiB`);
}

/** Reads to the end of the input. Returns null if it has more than `maxBytes`. */
function readUpTo(handle: number, maxBytes: number): Buffer | null {
  const { size } = fstatSync(handle);
  if (size > maxBytes) return null;
  // A pipe has the size 0. For a file, the extra byte lets the last read find the end without growing the buffer.
  let buffer = Buffer.allocUnsafe(size === 0 ? PIPE_BYTES : size + 1);
  for (let length = 0; length <= maxBytes;) {
    if (length === buffer.length) buffer = Buffer.concat([buffer], 2 * length);
    const read = readSync(handle, buffer, length, buffer.length - length, null);
    if (read === 0) return buffer.subarray(0, length);
    length += read;
  }
  return null;
}

/** Reads UTF-8 text. The result has no byte order mark. */
export function readUserText(file: string, maxBytes = MAX_FILE_BYTES): string {
  const bytes = readUserBytes(file, maxBytes);
  if (isUtf8(bytes) && !bytes.includes(0)) return new TextDecoder().decode(bytes);
  throw new FileError(
    `${nameOfFile(file)} is not UTF-8 text; save it as UTF-8, or a spreadsheet as "CSV UTF-8". Encode binary content with base64`,
  );
}
