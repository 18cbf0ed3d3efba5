import { vi } from 'vitest';
import { buildProgram } from '../../packages/cluster-api/src/metadctl/program.ts';
import type { Ran } from './metadctl.ts';

/** Runs a `metadctl` command in this process, which saves its start. Flags need underscores. One at a time. */
export async function metadctlHere(...args: readonly string[]): Promise<Ran> {
  let output = '';
  const write = (text: unknown): boolean => {
    output += text;
    return true;
  };
  const stderr = vi.spyOn(process.stderr, 'write').mockImplementation(write);
  const program = buildProgram({
    print: (text) => write(`${text}\n`),
    interruption: () => new AbortController().signal,
  });
  try {
    await program.parseAsync([...args], { from: 'user' });
    return { code: 0, output };
  } catch (error) {
    if (!(error instanceof Error) || !/^(?:Command|Commander|File)Error$/.test(error.name)) throw error;
    return { code: 'exitCode' in error ? Number(error.exitCode) : 1, output: output + error.message };
  } finally {
    stderr.mockRestore();
  }
}
