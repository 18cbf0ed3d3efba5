import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { NODE_MUTANTS } from './catalogue.ts';

const COMMAND = new URL('../../main.ts', import.meta.url).pathname;

function simulate(...args: string[]): Promise<{ stdout: string; stderr: string; code?: number }> {
  return promisify(execFile)(process.execPath, [COMMAND, '--layer', 'node', ...args]).catch((error) => error);
}

test('the seeds catch every mutant of the production loop', { timeout: 1_200_000 }, async () => {
  const { stdout, stderr } = await simulate('--mutants');
  expect(stderr).toBe('');
  // Such an error would come from a patch that no longer fits its code, and not from the bug.
  expect(stdout.split('\n').filter((line) => /SURVIVES|TypeError|ReferenceError/.test(line))).toEqual([]);
  expect(stdout).toContain(`${NODE_MUTANTS.length} of ${NODE_MUTANTS.length} mutants caught`);
});

test('a failure shows its seed, the last events, and the command that repeats it', async () => {
  const { stdout, code } = await simulate('--mutant', 'acknowledgement-before-fsync', '--seed', '1');
  expect(code).toBe(1);
  expect(stdout).toMatch(
    /^seed 1: synced before sent: n\d sends → n\d appendEntriesResponse .* but has synced only/,
  );
  expect(stdout).toMatch(/^ +\d+ {2}n\d +writes \[/m);
  expect(stdout).toContain(
    'npm run simulate -- --layer node --mutant acknowledgement-before-fsync --seed 1 --trace\n',
  );
});
