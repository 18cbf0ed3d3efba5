import { exitNow, reasonOf } from '@metad/cluster-api/internal';
import { runCommandLine } from './command-line.ts';
import { EXIT } from './framework/command-error.ts';
import { isIgnored, noteInheritedDescriptors } from './processes/inheritance.ts';

/** The process of `metadctl`: its output, its signals and its exit code. */
async function main(args: readonly string[]): Promise<void> {
  noteInheritedDescriptors();
  let isOutputClosed = false;
  process.stdout.on('error', (error) => {
    isOutputClosed = true;
    onOutputError(error);
  });
  process.exitCode = await runCommandLine(args, {
    print: (text) => process.stdout.write(`${text}\n`),
    isOutputClosed: () => isOutputClosed,
    interruption: abortOnSignal,
  });
}

/** The reader of the output may close it early, as `head` does. The command continues. */
function onOutputError(error: NodeJS.ErrnoException): void {
  if (error.code === 'EPIPE') return;
  process.stderr.write(`metadctl: cannot write the output: ${reasonOf(error)}\n`);
  exitNow(EXIT.failed);
}

/**
 * Returns an AbortSignal for SIGINT, SIGTERM and SIGHUP. After this call, the first signal of each kind does not end
 * the process: it aborts the command, which can clean up. A signal that the caller ignores has no effect.
 */
function abortOnSignal(): AbortSignal {
  const interrupt = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    if (isIgnored(name)) process.on(name, () => undefined);
    else process.once(name, () => interrupt.abort());
  }
  return interrupt.signal;
}

await main(process.argv.slice(2));
