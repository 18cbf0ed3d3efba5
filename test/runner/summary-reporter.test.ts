import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const here = (path: string): string => join(import.meta.dirname, path);

/** Runs Vitest on a file for each text: a.test.js, b.test.js and so on. */
function run(texts: readonly string[], env: NodeJS.ProcessEnv): { status: number | null; lines: string[] } {
  const cwd = mkdtempSync(join(tmpdir(), 'metad-reporter-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const imports = `import { LONG_ONLY, skipFor } from ${JSON.stringify(here('skips.ts'))};`;
  for (const [at, text] of texts.entries())
    writeFileSync(join(cwd, `${'abcdef'[at]}.test.js`), imports + text);
  const vitest = here('../../node_modules/vitest/vitest.mjs');
  const flags = ['--globals', '--no-isolate', '--maxWorkers', '1', '--reporter', here('summary-reporter.ts')];
  const { status, stdout } = spawnSync(process.execPath, [vitest, 'run', ...flags], {
    cwd,
    env,
    encoding: 'utf8',
  });
  return { status, lines: stdout.trim().split('\n') };
}

const RUNS = `test('runs', skipFor(null), () => {});`;
const LONG = `describe('long', LONG_ONLY, () => test.for([1, 2])('%i', () => {}));`;
const OTHERS = `
  test('declared', skipFor('no strace'), () => {});
  test('at run time', ({ skip }) => skip('no nginx'));
  test.skip('silent', () => {});
  test.todo('unwritten');`;

test('a run names its five slowest files, and says what it skipped and why', () => {
  expect(run([RUNS + LONG + OTHERS, ...Array(5).fill(RUNS)], {})).toEqual({
    status: 0,
    lines: [
      'Slowest files:',
      ...Array(5).fill(expect.stringMatching(/^ +\d+ s {2}[a-f]\.test\.js$/)),
      expect.stringContaining('Skipped 2 in a.test.js: long tests'),
      'Skipped 1 in a.test.js: no strace',
      'Skipped 1 in a.test.js: no nginx',
      expect.stringContaining('Skipped 2 in a.test.js: no reason given'),
      '6 passed, 0 failed, 6 skipped',
    ],
  });
});

test('a strict run may skip only long tests, and no whole file that the short pass lacks', () => {
  expect(run([RUNS + LONG], { TEST_STRICT: '1' }).status).toBe(0);
  const { status, lines } = run([RUNS + LONG + OTHERS, LONG], { TEST_STRICT: '1' });
  expect([status, ...lines.slice(-2)]).toEqual([
    1,
    expect.stringContaining('b.test.js needs a test that is not long'),
    '1 passed, 4 failed, 8 skipped',
  ]);
});

test('the file TEST_FAILURES gets a line for each failed test and hook', () => {
  const folder = mkdtempSync(join(tmpdir(), 'metad-failures-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'failures.txt');
  const fails = `describe('one', () => test('fails', () => { throw new Error('two\\nlines'); }));`;
  const hook = `beforeAll(() => { throw new Error('no node'); });`;
  expect(run([RUNS + fails, RUNS + hook], { TEST_FAILURES: file }).status).toBe(1);
  expect(readFileSync(file, 'utf8')).toBe('a.test.js > one > fails: two lines\nb.test.js: no node\n');
});
