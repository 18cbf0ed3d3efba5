import { StoreError } from '@metad/kv-store';
import { CommanderError } from 'commander';
import { FileError } from '../../common/files/file-error.ts';
import { withoutSecrets } from '../../common/process/hidden-secrets.ts';
import { reasonOf } from '../../common/process/reason.ts';
import { CommandError, EXIT } from './framework/command-error.ts';
import type { ProgramOptions } from './framework/manage-command.ts';
import { asDeclared } from './framework/option-spelling.ts';
import { withoutControls } from './framework/output.ts';
import { findCommand, splitLeadingOptions, withOptions, withOwnNames, withOwnVerb } from './habits.ts';
import { buildProgram } from './program.ts';

/** Runs one `metadctl` command, and returns its exit code: see {@link EXIT}. Prints expected errors, and throws others. */
export async function runCommandLine(typed: readonly string[], options: ProgramOptions): Promise<number> {
  let signal: AbortSignal | undefined;
  const interruption = (): AbortSignal => {
    signal ??= options.interruption();
    return signal;
  };
  try {
    const [leading, rest] = splitLeadingOptions(typed);
    const args = withOwnNames(rest);
    const program = buildProgram({ ...options, interruption }, args[0]);
    const end = args.indexOf('--');
    const beforeSeparator = end === -1 ? args : args.slice(0, end);
    const understood = withOptions(program, withOwnVerb(program, beforeSeparator), leading);
    const { command } = findCommand(program, understood);
    const words = understood.map((word) => asDeclared(command, word));
    await program.parseAsync([...words, ...args.slice(beforeSeparator.length)], { from: 'user' });
    return EXIT.done;
  } catch (error) {
    return report(error, signal?.aborted === true);
  }
}

/** Prints an expected error and returns the exit code. Throws any other error. */
function report(error: unknown, isInterrupted: boolean): number {
  // Commander has already printed this error.
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.done : EXIT.usage;
  if (isInterrupted) process.stderr.write('metadctl: interrupted\n');
  else if (error instanceof CommandError || error instanceof FileError || error instanceof StoreError) {
    process.stderr.write(`metadctl: ${withoutControls(withoutSecrets(reasonOf(error)))}\n`);
  } else throw error;
  return error instanceof CommandError ? error.exitCode : EXIT.failed;
}
