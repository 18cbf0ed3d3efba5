import { reasonOf, withoutSecrets } from '@metad/cluster-api/internal';
import { FileError } from '@metad/cluster-api/internal/file-error';
import { StoreError } from '@metad/kv-store';
import { type Command, CommanderError } from 'commander';
import { CommandError, EXIT, SilentExit } from './framework/command-error.ts';
import type { ProgramOptions } from './framework/manage-command.ts';
import { asDeclared } from './framework/option-spelling.ts';
import { withoutControls } from './framework/output.ts';
import { buildProgram } from './program.ts';

/** The common options, which may also come before the command. */
const COMMON_OPTION = /^(?:--insecure|(-o|--(?:context|endpoints|token[_-]file|ca|cert|key|output))(=.*)?)$/s;

/** Runs one `metadctl` command, and returns its exit code: see {@link EXIT}. Prints expected errors, and throws others. */
export async function runCommandLine(typed: readonly string[], options: ProgramOptions): Promise<number> {
  let signal: AbortSignal | undefined;
  const interruption = (): AbortSignal => {
    signal ??= options.interruption();
    return signal;
  };
  try {
    const [leading, args] = splitLeadingOptions(typed);
    const program = buildProgram({ ...options, interruption }, args[0]);
    const { command, depth } = findCommand(program, args);
    // At the end of the line, the leading options could become the value of another option. Without a command nothing
    // runs, and the error should be about that.
    const words = depth === 0 ? args : args.toSpliced(depth, 0, ...leading);
    const end = words.includes('--') ? words.indexOf('--') : words.length;
    const declared = words.map((word, at) => (at < end ? asDeclared(command, word) : word));
    await program.parseAsync(declared, { from: 'user' });
    return EXIT.done;
  } catch (error) {
    return report(error, signal?.aborted === true);
  }
}

/** Returns the arguments in two parts: the common options before the command, and the rest. */
function splitLeadingOptions(args: readonly string[]): [readonly string[], readonly string[]] {
  let end = 0;
  for (;;) {
    const [word, name, value] = COMMON_OPTION.exec(args[end] ?? '') ?? [];
    if (word === undefined) return [args.slice(0, end), args.slice(end)];
    end += name !== undefined && value === undefined ? 2 : 1;
  }
}

/** Returns the command that the first words select, and the number of those words. */
function findCommand(
  parent: Command,
  args: readonly string[],
  depth = 0,
): { command: Command; depth: number } {
  const child = parent.commands.find((one) => one.name() === args[depth]);
  return child === undefined ? { command: parent, depth } : findCommand(child, args, depth + 1);
}

/** Prints an expected error and returns the exit code. Throws any other error. */
function report(error: unknown, isInterrupted: boolean): number {
  // Commander has already printed this error.
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.done : EXIT.usage;
  if (error instanceof SilentExit) return error.exitCode;
  if (isInterrupted) process.stderr.write('metadctl: interrupted\n');
  else if (error instanceof CommandError || error instanceof FileError || error instanceof StoreError) {
    process.stderr.write(`metadctl: ${withoutControls(withoutSecrets(reasonOf(error)))}\n`);
  } else throw error;
  return error instanceof CommandError ? error.exitCode : EXIT.failed;
}
