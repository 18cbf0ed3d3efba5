import { constants, fstatSync, openSync, writeSync } from 'node:fs';
import { LogQueue } from './log-queue.ts';
import { countDroppedLogLines } from './vitals.ts';

// The log thread. Only this thread waits for standard output. It doesn't use the thread pool, which fsync needs.

const STDOUT = 1;
const RETRY_MS = 10;
/**
 * Errors after which a write is retried: the reader is slow, or the disk is full. After any other error, such as a
 * closed pipe, the line is dropped.
 */
const TEMPORARY_ERRORS: ReadonlySet<unknown> = new Set(['EAGAIN', 'EINTR', 'ENOSPC', 'EDQUOT']);
/** Nothing notifies this cell, so `Atomics.wait` on it sleeps for the whole timeout. */
const NEVER_NOTIFIED = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));

/**
 * Returns a descriptor for standard output that does not block, if possible. A process can't exit while a thread is
 * blocked in a write. On Linux, a terminal or a pipe can be opened again as non-blocking, without an effect on other
 * processes that share it. Node.js itself makes a socket non-blocking.
 */
function openOutput(): number {
  try {
    if (fstatSync(STDOUT).isFile()) return STDOUT;
    return openSync(
      `/proc/self/fd/${STDOUT}`,
      constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY,
    );
  } catch {
    return STDOUT;
  }
}

/** One write per line keeps lines intact in a pipe that other processes write to as well. */
function writeLine(line: Buffer): void {
  for (let written = 0; written < line.length;) {
    try {
      written += writeSync(output, line, written);
      queue.isOutputWritable = true;
    } catch (error) {
      queue.isOutputWritable = false;
      if (!TEMPORARY_ERRORS.has((error as NodeJS.ErrnoException).code)) {
        countDroppedLogLines(1);
        return;
      }
      Atomics.wait(NEVER_NOTIFIED, 0, 0, RETRY_MS);
    }
  }
}

const queue = new LogQueue();
const output = openOutput();
for (;;) {
  const lines = queue.take();
  for (let start = 0; start < lines.length;) {
    const end = lines.indexOf('\n', start) + 1 || lines.length;
    writeLine(lines.subarray(start, end));
    queue.release(end - start);
    start = end;
  }
}
