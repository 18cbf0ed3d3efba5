import { reasonOf } from '@metad/cluster-api/internal';
import { mayHaveApplied, withoutOperation } from '../../../operator-shared/src/error-texts.ts';
import { printable } from '../../../operator-shared/src/text.ts';

/** The exit codes of metadctl. */
export const EXIT = {
  done: 0,
  failed: 1,
  usage: 2,
  notFound: 3,
  conflict: 4,
  unavailable: 5,
  differs: 6,
} as const;

/** A command failed. The message is for the operator, who sees nothing else. */
export class CommandError extends Error {
  override readonly name = 'CommandError';
  readonly exitCode: number;

  constructor(message: string, exitCode: number = EXIT.failed) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** Ends metadctl with the exit status of the user's command, which has printed its own errors. */
export class SilentExit extends CommandError {
  constructor(exitCode: number) {
    super('', exitCode);
  }
}

/** The arguments are invalid, or do not fit together. */
export function usageError(message: string): CommandError {
  return new CommandError(message, EXIT.usage);
}

export function notFound(message: string): CommandError {
  return new CommandError(message, EXIT.notFound);
}

export function unavailable(message: string): CommandError {
  return new CommandError(message, EXIT.unavailable);
}

/** The command would replace or contradict something that exists. */
export function conflict(message: string): CommandError {
  return new CommandError(message, EXIT.conflict);
}

export function nothingAt(path: string): CommandError {
  return notFound(`there is nothing at ${path}`);
}

/** The HTTP status of a refused request. */
export function statusOf(error: unknown): unknown {
  return error instanceof Error && 'status' in error ? error.status : undefined;
}

/** Returns a handler for `catch` that turns a refusal with this HTTP status into `fallback`. */
export function onStatus<T>(status: number, fallback: T): (error: unknown) => T {
  return (error) => {
    if (statusOf(error) === status) return fallback;
    throw error;
  };
}

/** A handler for `catch` that gives a 409 the exit code of a conflict. */
export function rethrowConflict(error: unknown): never {
  rethrowUncertainRefusal(error);
  throw error instanceof Error && statusOf(error) === 409 ? conflict(printable(error.message)) : error;
}

/** Throws if the error refuses only the last attempt of a write, and an earlier attempt may have been applied. */
export function rethrowUncertainRefusal(error: unknown): void {
  if (!(error instanceof Error) || !mayHaveApplied(error) || Object(error).kind === 'unknownOutcome') return;
  throw unavailable(
    `${printable(withoutOperation(error))}; the outcome is unknown, because an earlier attempt got no response and may have been applied; check the result before you run the command again`,
  );
}

/** Runs a synchronous step, and turns its error into a CommandError that begins with `failure`. */
export function failingAs<T>(failure: string, step: () => T): T {
  try {
    return step();
  } catch (error) {
    throw new CommandError(`${failure}: ${reasonOf(error)}`);
  }
}
