import { spawn } from 'node:child_process';

const EXIT_TIMEOUT_MS = 5_000;

/**
 * The source of a child process that kills this process after the timeout. It exits earlier if its standard input ends,
 * which happens when this process is gone.
 */
const WATCHDOG = `
  process.stdin.resume();
  setTimeout(() => process.kill(${process.pid}, 'SIGKILL'), ${EXIT_TIMEOUT_MS}).unref();
`;

/**
 * Ends the process with `code`, or by SIGKILL if that takes more than five seconds.
 *
 * `process.exit` waits for other threads. It can wait forever, with all
 * ports open: a thread of V8 may itself wait for the main thread (https://github.com/nodejs/node/issues/54918).
 */
export function exitNow(code: number): never {
  try {
    limitExitTime();
  } finally {
    process.exit(code);
  }
}

/** Starts a watchdog that kills this process if it still exists in five seconds. */
export function limitExitTime(): void {
  const env = { ...process.env, NODE_OPTIONS: '' };
  spawn(process.execPath, ['--eval', WATCHDOG], { env, stdio: ['pipe', 'ignore', 'ignore'] });
}
