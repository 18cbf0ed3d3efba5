import {
  closeSync,
  constants,
  fsyncSync,
  openSync,
  renameSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { reasonOf } from './reason.ts';

/** Writes or replaces a small file atomically. It is on disk when this returns. Only this user can read it. */
export function writeDurably(file: string, text: string): void {
  const part = `${file}.part`;
  synced(part, 'w', (handle) => writeSync(handle, text));
  renameSync(part, file);
  synced(dirname(file), 'r', () => undefined);
}

function synced(path: string, flags: 'r' | 'w', write: (handle: number) => void): void {
  const handle = openSync(path, flags, 0o600);
  try {
    write(handle);
    fsyncSync(handle);
  } finally {
    closeSync(handle);
  }
}

/** The message names the file and the reason. */
export class PidFileError extends Error {
  override readonly name = 'PidFileError';
}

/** Writes the process id to `file`, unless it is null. Returns a function that removes the file. */
export function writePidFile(file: string | null): () => void {
  if (file === null) return () => undefined;
  const { O_WRONLY, O_CREAT, O_TRUNC, O_NOFOLLOW, O_NONBLOCK } = constants;
  try {
    // Do not follow a link: in a directory like /tmp, another user could make root overwrite any file.
    // Do not wait for the reader of a FIFO.
    const handle = openSync(file, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_NONBLOCK, 0o644);
    writeFileSync(handle, `${process.pid}\n`);
    closeSync(handle);
  } catch (error) {
    throw new PidFileError(`cannot write pid_file ${file}: ${reasonOf(error)}`);
  }
  return () => rmSync(file, { force: true });
}
