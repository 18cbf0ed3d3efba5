import { vi } from 'vitest';
import { runCommandLine } from '../../integrations/metadctl/src/command-line.ts';
import { METADCTL, ScriptProcess, testEnvironment } from './script-process.ts';

export interface Ran {
  readonly code: number | null;
  /** Standard output and standard error together. */
  readonly output: string;
}

/** Runs a `metadctl` command and waits for its end. */
export function metadctl(...args: readonly string[]): Promise<Ran> {
  return metadctlWith({}, ...args);
}

let isRunningHere = false;

/**
 * Runs a `metadctl` command with more environment variables. It runs in this process, which saves its start. Commands would
 * share the output and the environment there, so one that overlaps another gets a process.
 */
export async function metadctlWith(env: NodeJS.ProcessEnv, ...args: readonly string[]): Promise<Ran> {
  if (isRunningHere) return metadctlProcess(env, ...args);
  let output = '';
  const write = (text: unknown): boolean => {
    output += text;
    return true;
  };
  const spies = [process.stdout, process.stderr].map((stream) =>
    vi.spyOn(stream, 'write').mockImplementation(write),
  );
  const ownEnvironment = { ...process.env };
  replaceEnvironment(testEnvironment(env));
  isRunningHere = true;
  try {
    const code = await runCommandLine(args, {
      print: (text) => write(`${text}\n`),
      interruption: () => new AbortController().signal,
    });
    return { code, output };
  } finally {
    isRunningHere = false;
    replaceEnvironment(ownEnvironment);
    for (const spy of spies) spy.mockRestore();
  }
}

function replaceEnvironment(env: NodeJS.ProcessEnv): void {
  for (const name of Object.keys(process.env)) if (env[name] === undefined) delete process.env[name];
  for (const [name, value] of Object.entries(env))
    if (value !== undefined && process.env[name] !== value) process.env[name] = value;
}

/** Like `metadctlWith`, but always starts the built program: for editors, and for variables that Node.js reads. */
export async function metadctlProcess(env: NodeJS.ProcessEnv, ...args: readonly string[]): Promise<Ran> {
  const process = new ScriptProcess(METADCTL, args, env);
  const { code } = await process.exited;
  return { code, output: process.log };
}

/** Returns the output. Throws it if the command fails. */
export async function metadctlOk(...args: readonly string[]): Promise<string> {
  const { code, output } = await metadctl(...args);
  if (code !== 0) throw new Error(`metadctl ${args.join(' ')} ended with ${code}: ${output}`);
  return output;
}

/** Returns the output of a command that must fail with exit code 1 and a single line. */
export async function metadctlFailure(...args: readonly string[]): Promise<string> {
  const { code, output } = await metadctl(...args);
  if (code !== 1 || !/^metadctl: .+\n$/.test(output)) {
    throw new Error(
      `metadctl ${args.join(' ')} ended with ${code}, not with a failure in one line: ${output}`,
    );
  }
  return output;
}
