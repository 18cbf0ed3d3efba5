import { startWorker } from '@metad/kv-store/internal';
import type { DestinationStream, Logger } from 'pino';
import { limitExitTime } from './exit.ts';
import { LogQueue } from './log-queue.ts';
import { countDroppedLogLines, droppedLogLines } from './vitals.ts';

// A slow reader of the log must not delay heartbeats or requests. So all threads add their lines to a bounded queue in
// shared memory (log-queue.ts), and only the log thread (log-worker.ts) waits for standard output.

/** How long an exit waits for the reader of the log. */
const FLUSH_TIMEOUT_MS = 3_000;
const REPORT_INTERVAL_MS = 1_000;

const queue = new LogQueue();

/** Returns standard output as a stream that never blocks. It drops and counts lines while the queue is full. */
export function logStream(): DestinationStream {
  startLogThread();
  return {
    write(line) {
      if (!queue.maybeAdd(line)) countDroppedLogLines(1);
    },
  };
}

/** Starts the log thread, unless it already runs. The log thread ends with the calling thread. */
export function startLogThread(): void {
  if (!queue.maybeBecomeWriter()) return;
  startWorker(import.meta.url, 'log-worker', {}).unref();
  process.once('exit', () => {
    if (!queue.waitUntilWritten(FLUSH_TIMEOUT_MS)) limitExitTime();
  });
}

/**
 * Logs how many lines were dropped, once standard output accepts lines again. The log level does not hide this warning.
 */
export function reportDroppedLines(logger: Logger): void {
  const unfiltered = logger.child({}, { level: 'warn' });
  let reported = 0;
  const report = (): void => {
    const dropped = droppedLogLines() - reported;
    if (dropped === 0 || !queue.isOutputWritable) return;
    reported += dropped;
    unfiltered.warn(
      { dropped, total: reported },
      `dropped ${dropped} log lines: standard output did not accept them`,
    );
  };
  setInterval(report, REPORT_INTERVAL_MS).unref();
  process.prependOnceListener('exit', report);
}

/**
 * Redirects standard error to the log. Node.js prints the warnings of all threads through this stream of the main
 * thread, and a write to a terminal or a file would block that thread.
 */
export function logStandardError(logger: Logger): void {
  const unfiltered = logger.child({ stream: 'stderr' }, { level: 'warn' });
  process.stderr._write = (chunk: string | Buffer, _encoding, done) => {
    unfiltered.warn(String(chunk).trimEnd());
    done();
  };
}
