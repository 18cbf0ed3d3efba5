import { closeSync, openSync, readSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { addAbortSignal, type Readable } from 'node:stream';
import { isatty } from 'node:tty';
import { StoreError } from '@metad/kv-store';
import { reasonOf } from '../process/reason.ts';
import { unlessFailed } from '../process/unless-failed.ts';
import { isStream, openInput, readerOf } from './descriptors.ts';
import { withTemporaryCopy } from './temporary-copy.ts';
import { type Decrypt, findPacking, HEAD_BYTES, unpack } from './unpack.ts';

/** Where to read a backup from, for a restore or a verification. */
export interface BackupInput {
  /** A file or a pipe, plain or gzipped. `-` is standard input. */
  readonly path: string;
  /** Opens a backup that is not on this machine. Then `path` is only its name. */
  readonly open?: (() => Promise<Readable>) | undefined;
  /** Decrypts the backup. Without this function, an encrypted backup is refused. */
  readonly decrypt?: Decrypt | undefined;
  /** Refuses a backup that is not encrypted. */
  readonly mustBeEncrypted?: boolean;
  /** Directory for a temporary copy. Default: `TMPDIR`. */
  readonly parent?: string;
  /** Returns the signal that aborts the copy. It is called only if a copy is needed. */
  readonly interruption: () => AbortSignal;
}

export function inputName(path: string): string {
  return path === '-' ? 'standard input' : path;
}

/**
 * Calls `use` with the path of the backup as a plain file. A stream, or a compressed or encrypted backup, is first
 * unpacked to a temporary copy. `use` must still verify the content. Rejects with a StoreError, unless aborted.
 */
export async function withBackupFile<T>(input: BackupInput, use: (file: string) => T): Promise<T> {
  const { path, open, parent, interruption } = input;
  if (open === undefined && !input.mustBeEncrypted && !needsCopy(path)) return use(path);
  const signal = interruption();
  return withTemporaryCopy({ name: inputName(path), parent }, async (file) => {
    await copy(input, { file, signal });
    return use(file);
  });
}

function needsCopy(path: string): boolean {
  // The verification says why a file can't be read.
  return unlessFailed(() => isStream(path) || findPacking(readHead(path)) !== undefined) ?? false;
}

function readHead(path: string): Buffer {
  const head = Buffer.alloc(HEAD_BYTES);
  const fd = openSync(path, 'r');
  try {
    return head.subarray(0, readSync(fd, head));
  } finally {
    closeSync(fd);
  }
}

async function copy(
  { path, open, ...decryption }: BackupInput,
  { file, signal }: { readonly file: string; readonly signal: AbortSignal },
): Promise<void> {
  // The iteration over the input reports its errors, but starts only when the output file is open. Until then, the
  // empty listener keeps an error from ending the process.
  const input = addAbortSignal(signal, open ? await open() : openReader(path)).on('error', () => undefined);
  try {
    await writeFile(file, unpack(input, inputName(path), decryption), { flag: 'wx', mode: 0o600 });
  } catch (error) {
    if (error instanceof StoreError || signal.aborted) throw error;
    throw new StoreError('io', `cannot copy ${inputName(path)} to ${file}: ${reasonOf(error)}`);
  } finally {
    input.destroy();
  }
}

function openReader(path: string): Readable {
  try {
    const fd = openInput(path);
    if (!isatty(fd)) return readerOf(fd);
  } catch (error) {
    throw new StoreError('io', `cannot read ${inputName(path)}: ${reasonOf(error)}`);
  }
  throw new StoreError(
    'io',
    `${inputName(path)} is a terminal; pipe a backup into the command, or specify a file`,
  );
}
