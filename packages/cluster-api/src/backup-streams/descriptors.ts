import fs, { constants, createReadStream, createWriteStream, fstatSync, openSync, statSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import { setTimeout } from 'node:timers/promises';

// Opens the files, pipes and standard streams that backups are read from and written to. Pipes are opened without
// blocking, and used as sockets. A blocked call of node:fs can't be aborted, so the process would ignore SIGTERM until
// the other end of the pipe acts.

const STANDARD_STREAMS = ['/dev/stdin', '/dev/stdout', '/dev/stderr'];
const READER_POLL_MS = 50;

/**
 * Returns the descriptor that a path such as /dev/stdout stands for, or null for any other path. Callers use the
 * descriptor instead of the path, because a socket or another user's pipe can't be opened again.
 */
function inheritedDescriptor(path: string): number | null {
  if (STANDARD_STREAMS.includes(path)) return STANDARD_STREAMS.indexOf(path);
  const [, digits] = /^\/(?:dev|proc\/self)\/fd\/(\d{1,9})$/.exec(path) ?? [];
  return digits === undefined ? null : Number(digits);
}

/** Whether the path is `-`, an inherited descriptor, a FIFO or a character device. Throws errors of the file system. */
export function isStream(path: string): boolean {
  if (path === '-' || inheritedDescriptor(path) !== null) return true;
  const stats = statSync(path, { throwIfNoEntry: false });
  return stats !== undefined && (stats.isFIFO() || stats.isCharacterDevice());
}

export function openInput(path: string): number {
  if (path === '-') return 0;
  return inheritedDescriptor(path) ?? openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
}

/** Opens an existing stream for writing, and never creates a file. Waits until a FIFO has a reader. */
export async function openOutput(path: string, signal: AbortSignal): Promise<number> {
  if (path === '-') return 1;
  for (;;) {
    try {
      return inheritedDescriptor(path) ?? openSync(path, constants.O_WRONLY | constants.O_NONBLOCK);
    } catch (error) {
      const hasNoReader = error instanceof Error && 'code' in error && error.code === 'ENXIO';
      if (!hasNoReader || !statSync(path).isFIFO()) throw error;
    }
    await setTimeout(READER_POLL_MS, undefined, { signal });
  }
}

export function readerOf(fd: number): Readable {
  if (isPipe(fd)) return new Socket({ fd, readable: true, writable: false });
  return createReadStream('', { fd, ...keepStandardStreamOpen(fd) });
}

/** Returns a stream that writes to the descriptor. A regular file is synced at the end. */
export function writerOf(fd: number): Writable {
  if (isPipe(fd)) return new Socket({ fd, readable: false, writable: true });
  return createWriteStream('', { fd, flush: fstatSync(fd).isFile(), ...keepStandardStreamOpen(fd) });
}

/**
 * Returns stream options that leave a standard stream open. Otherwise the next file that is opened would get its
 * descriptor.
 */
function keepStandardStreamOpen(fd: number) {
  return fd < STANDARD_STREAMS.length
    ? { fs: { ...fs, close: (_: number, done: () => void) => done() } }
    : {};
}

function isPipe(fd: number): boolean {
  const stats = fstatSync(fd);
  return stats.isFIFO() || stats.isSocket();
}
