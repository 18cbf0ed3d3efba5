import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { reasonOf } from '@metad/cluster-api/internal';
import { CommandError } from '../framework/command-error.ts';

/** The end of a long output has the error. */
const MAX_OUTPUT_CHARS = 4_000;

/** `su` leaves these out of the PATH. */
const ADMIN_PATH = '/usr/sbin:/sbin';

export interface Ended {
  /** Null if a signal terminated the program. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunOptions {
  readonly signal: AbortSignal;
  /** Secrets go here, because every user of a machine can read a command line. */
  readonly input?: string | Buffer | Readable | undefined;
  /** How many characters of the standard output to keep. */
  readonly maxOutput?: number;
  /** Called with the standard output so far, whenever the program has written something. */
  readonly onOutput?: (stdout: string) => void;
}

/** Runs a program without a shell. Throws a CommandError only if it can't be started, or its input can't be read. */
export async function run(
  program: string,
  args: readonly string[],
  { signal, input, onOutput, maxOutput = MAX_OUTPUT_CHARS }: RunOptions,
): Promise<Ended> {
  const child = spawn(program, args, {
    signal,
    env: { ...process.env, PATH: `${process.env.PATH}:${ADMIN_PATH}` },
  });
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name].setEncoding('utf8').on('data', (text: string) => {
      output[name] = (output[name] + text).slice(name === 'stdout' ? -maxOutput : -MAX_OUTPUT_CHARS);
      onOutput?.(output.stdout);
    });
  // A program that fails may not read its input. Its exit code tells more than the broken pipe.
  child.stdin.on('error', () => child.stdin.destroy());
  if (input instanceof Readable) input.on('error', () => child.stdin.end()).pipe(child.stdin);
  else child.stdin.end(input);
  try {
    await once(child, 'close');
    if (input instanceof Readable && input.errored) throw input.errored;
  } catch (error) {
    throw new CommandError(`cannot run ${program}: ${reasonOf(error)}`);
  }
  return { code: child.exitCode, stdout: output.stdout.trim(), stderr: output.stderr.trim() };
}

/** Like `run`, but returns the output, and throws a CommandError that begins with `failure` if the program fails. */
export async function runOrFail(
  [program, ...args]: readonly [string, ...string[]],
  { failure, ...options }: RunOptions & { readonly failure: string },
): Promise<string> {
  const ended = await run(program, args, options).catch((error: unknown) => {
    throw new CommandError(`${failure}: ${reasonOf(error)}`);
  });
  if (ended.code !== 0) throw new CommandError(`${failure}: ${reasonIn(ended)}`);
  return ended.stdout;
}

export function reasonIn({ code, stdout, stderr }: Ended): string {
  return (stderr || stdout).replaceAll('\r', '') || (code === null ? 'it was killed' : `exit code ${code}`);
}
