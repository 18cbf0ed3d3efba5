import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const here = (path: string): string => join(import.meta.dirname, path);

/** Runs Vitest on one passing test and this code. */
function run(code: string, env: NodeJS.ProcessEnv): { status: number | null; lines: string[] } {
  const cwd = mkdtempSync(join(tmpdir(), 'metad-reporter-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const imports = `import { LONG_ONLY, skipFor } from ${JSON.stringify(here('skips.ts'))};`;
  writeFileSync(join(cwd, 'a.test.js'), `${imports} test('runs', skipFor(null), () => {}); ${code}`);
  const vitest = here('../node_modules/vitest/vitest.mjs');
  const args = [vitest, 'run', '--globals', '--reporter', here('summary-reporter.ts')];
  const { status, stdout } = spawnSync(process.execPath, args, { cwd, env, encoding: 'utf8' });
  return { status, lines: stdout.trim().split('\n') };
}

const LONG = `describe('long', LONG_ONLY, () => test.for([1, 2])('%i', () => {}));`;
const OTHERS = `
  test('declared', skipFor('no strace'), () => {});
  test('at run time', ({ skip }) => skip('no nginx'));
  test.skip('silent', () => {});
  test.todo('unwritten');`;

test('a run says what it skipped and why', () => {
  expect(run(LONG + OTHERS, {})).toEqual({
    status: 0,
    lines: [
      expect.stringContaining('Skipped 2 in a.test.js: long tests'),
      'Skipped 1 in a.test.js: no strace',
      'Skipped 1 in a.test.js: no nginx',
      expect.stringContaining('Skipped 2 in a.test.js: no reason given'),
      '1 passed, 0 failed, 6 skipped',
    ],
  });
});

test('a strict run may skip only long tests', () => {
  expect(run(LONG, { TEST_STRICT: '1' }).status).toBe(0);
  const { status, lines } = run(LONG + OTHERS, { TEST_STRICT: '1' });
  expect([status, lines.at(-1)]).toEqual([1, '1 passed, 3 failed, 6 skipped']);
});
