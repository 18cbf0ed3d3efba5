import { fork } from 'node:child_process';
import { extname } from 'node:path';
import type { ConfigOutcome } from '../../config/load-config.ts';
import { PACKAGE_VERSION } from '../../process/program.ts';
import type { ReaderAnswer } from './config-reader.ts';

const READER = new URL(`config-reader${extname(import.meta.url)}`, import.meta.url);
const TIMEOUT_SECONDS = 10;
const TIMED_OUT = `the configuration files were not read within ${TIMEOUT_SECONDS} s; look for a hung mount or a FIFO, then send SIGHUP`;

/**
 * Runs `loadConfig` in a child process. A read from a hung mount or a FIFO may never return, and a process can be
 * killed then. A blocked thread can't be killed, and would keep the node from exiting.
 */
export async function readConfig(args: readonly string[], signal: AbortSignal): Promise<ConfigOutcome> {
  const { promise, resolve, reject } = Promise.withResolvers<ReaderAnswer>();
  const child = fork(READER, {
    execArgv: [],
    serialization: 'advanced',
    stdio: ['inherit', 'ignore', 'ignore', 'ipc'],
    signal,
  });
  child.once('spawn', () => child.send(args));
  child.once('message', resolve);
  child.on('error', reject);
  child.once('exit', (code, killedBy) =>
    reject(new Error(`the process that reads the configuration files exited with ${killedBy ?? code}`)),
  );
  const timer = setTimeout(() => reject(new Error(TIMED_OUT)), TIMEOUT_SECONDS * 1000);
  try {
    const { version, outcome } = await promise;
    if (version === PACKAGE_VERSION) return outcome;
    throw new Error(
      `metad ${version} is installed, but this node is still running ${PACKAGE_VERSION}; restart the node`,
    );
  } finally {
    clearTimeout(timer);
    child.kill('SIGKILL');
  }
}
