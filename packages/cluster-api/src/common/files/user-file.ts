import { isUtf8 } from 'node:buffer';
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { reasonOf } from '../process/reason.ts';
import { FileError, lineAt } from './file-error.ts';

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
  for (let length = 0; length <= maxBytes; ) {
    if (length === buffer.length) buffer = Buffer.concat([buffer], 2 * length);
    const read = readSync(handle, buffer, length, buffer.length - length, null);
    if (read === 0) return buffer.subarray(0, length);
    length += read;
  }
  return null;
}

/** Reads UTF-8, or the UTF-16 that Windows writes. The result has no byte order mark. */
export function readUserText(file: string, maxBytes = MAX_FILE_BYTES): string {
  const bytes = readUserBytes(file, maxBytes);
  const name = nameOfFile(file);
  const encoding = encodingOf(bytes);
  if (encoding === 'utf-8' && isUtf8(bytes)) return bytes.toString().replace(/^\ufeff/, '');
  const text = new TextDecoder(encoding).decode(bytes);
  if (encoding !== 'utf-8' && !/[\0\ufffd]/.test(text)) return text;
  throw new FileError(describeUnreadable(bytes, text, name));
}

function describeUnreadable(bytes: Buffer, text: string, name: string): string {
  if (isWorkbook(bytes)) return `${name} is a workbook, not text; save its sheet as "CSV UTF-8"`;
  const location = `${name}:${lineAt(text, text.search(/[\0\ufffd]/))}: this is not UTF-8 text`;
  if (encodingOf(bytes) === 'utf-8' && !bytes.includes(0))
    return `${location}, but probably Windows-1252 or another code page; save the file as UTF-8, or in Excel as "CSV UTF-8"`;
  return `${location}; unpack the file or save it as UTF-8, or encode binary content with base64`;
}

/**
 * Whether the file is a spreadsheet. `.xlsx` and `.ods` are ZIP archives with typical names in them. `.xls` has its own
 * signature.
 */
function isWorkbook(bytes: Buffer): boolean {
  const signature = bytes.toString('hex', 0, 4);
  if (signature !== '504b0304') return signature === 'd0cf11e0';
  return bytes.includes('xl/workbook') || bytes.includes('opendocument.spreadsheet');
}

/** Without a byte order mark, the zero bytes of the first two characters show UTF-16. */
function encodingOf([a, b, c, d]: Buffer): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if ((a === 0xff && b === 0xfe) || (a && b === 0 && c && d === 0)) return 'utf-16le';
  return (a === 0xfe && b === 0xff) || (a === 0 && b && c === 0 && d) ? 'utf-16be' : 'utf-8';
}
