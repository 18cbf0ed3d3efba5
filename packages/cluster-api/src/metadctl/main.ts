import { StoreError } from '@metad/kv-store';
import { CommanderError } from 'commander';
import { exitNow } from '../base/process/exit.ts';
import { FileError } from '../base/process/file-error.ts';
import { reasonOf } from '../base/process/reason.ts';
import { CommandError, EXIT } from './command/command-error.ts';
import { withoutControls } from './command/output.ts';
import { buildProgram } from './program.ts';

/** The `metadctl` command. See {@link EXIT} for its exit codes. */
async function main(args: readonly string[]): Promise<void> {
  const interrupt = new AbortController();
  let signal: AbortSignal | undefined;
  let isOutputClosed = false;
  process.stdout.on('error', (error) => {
    isOutputClosed = true;
    onOutputError(error);
  });
  const program = buildProgram({
    print: (text) => process.stdout.write(`${text}\n`),
    isOutputClosed: () => isOutputClosed,
    interruption: () => {
      signal ??= onSignal(interrupt);
      return signal;
    },
  });
  try {
    const end = args.indexOf('--');
    const options = end === -1 ? args : args.slice(0, end);
    await program.parseAsync([...options.map(withUnderscores), ...args.slice(options.length)], {
      from: 'user',
    });
  } catch (error) {
    process.exitCode = report(error, interrupt.signal.aborted);
  }
}

/** The reader of the output may close it early, as `head` does. The command continues. */
function onOutputError(error: NodeJS.ErrnoException): void {
  if (error.code === 'EPIPE') return;
  process.stderr.write(`metadctl: cannot write the output: ${reasonOf(error)}\n`);
  exitNow(EXIT.failed);
}

/** From now on, a signal no longer ends the process: it aborts the command, which can clean up. */
function onSignal(interrupt: AbortController): AbortSignal {
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(name, () => interrupt.abort());
  return interrupt.signal;
}

/** Prints an expected error and returns the exit code. Throws any other error. */
function report(error: unknown, isInterrupted: boolean): number {
  // Commander has already printed this error.
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.done : EXIT.usage;
  if (isInterrupted) process.stderr.write('metadctl: interrupted\n');
  else if (error instanceof CommandError || error instanceof FileError || error instanceof StoreError) {
    process.stderr.write(`metadctl: ${withoutControls(reasonOf(error))}\n`);
  } else throw error;
  return error instanceof CommandError ? error.exitCode : EXIT.failed;
}

/** Replaces hyphens in flags, since they mean the same as underscores. */
function withUnderscores(word: string): string {
  const [, name, rest] = /^(--[a-z_-]+)(=.*)?$/s.exec(word) ?? [];
  if (name === undefined) return word;
  return `--${name.slice(2).replaceAll('-', '_')}${rest ?? ''}`;
}

await main(process.argv.slice(2));
