import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { isLong } from '../runner/effort.ts';
import { MUTANTS } from './mutants/catalogue.ts';

/** A long run tests all mutants. Otherwise a sample shows that the simulator still works. */
const TRIED = MUTANTS.filter((_, index) => isLong || index % 8 === 0);

test('`--mutants` catches known bugs', { timeout: 1_200_000 }, async () => {
  const command = new URL('./main.ts', import.meta.url).pathname;
  const names = TRIED.flatMap(({ name }) => ['--mutant', name]);
  const args = [command, '--mutants', ...names];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args).catch(
    (error: { stdout: string; stderr: string }) => error,
  );
  expect(stderr).toBe('');
  expect(stdout.split('\n').filter((line) => line.includes('SURVIVES'))).toEqual([]);
  expect(stdout).toContain(`${TRIED.length} of ${TRIED.length} mutants caught`);
});
