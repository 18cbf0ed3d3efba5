import { spawnSync } from 'node:child_process';
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { describeScores, describeSurvivors } from './report.ts';
import { type Mutation, Results } from './results.ts';
import { CORE } from './scope.ts';

const SOURCE = 'function isEmpty(n) {\n  return n <= 0;\n}\n';

function mutation(status: Mutation['status']): Mutation {
  const location = { start: { line: 2, column: 10 }, end: { line: 2, column: 16 } };
  return { status, location, replacement: 'n < 0' };
}

function node(...args: string[]) {
  return spawnSync(process.execPath, args, { cwd: CORE, encoding: 'utf8' });
}

describe('a stored result', () => {
  function temporaryPackage() {
    const root = mkdtempSync(join(tmpdir(), 'metad-mutation-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    for (const folder of ['src', 'test/scenarios']) mkdirSync(join(root, folder), { recursive: true });
    for (const file of ['src/a.ts', 'src/b.ts', 'test/scenarios/a.txt']) writeFileSync(join(root, file), '');
    return {
      results: new Results({ folder: join(root, 'results'), package: root }),
      edit: (file: string) => appendFileSync(join(root, file), 'x'),
    };
  }

  test.each(['src/a.ts', 'test/scenarios/a.txt', 'test/new.test.ts'])(
    'is used until %s changes',
    async (file) => {
      const { results, edit } = temporaryPackage();
      await results.record('a.ts', async () => [mutation('Killed')]);
      edit('src/b.ts');
      expect(results.find('a.ts')).toEqual([mutation('Killed')]);
      edit(file);
      expect(results.find('a.ts')).toBeNull();
    },
  );

  test('is not used if its file changed during the run', async () => {
    const { results, edit } = temporaryPackage();
    await results.record('a.ts', async () => {
      edit('src/a.ts');
      return [];
    });
    expect(results.find('a.ts')).toBeNull();
  });
});

test('a survivor is shown with its position and the changed line', () => {
  const mutations = (['Killed', 'Timeout', 'Ignored', 'Survived'] as const).map(mutation);
  expect(describeSurvivors('a.ts', SOURCE, mutations)).toEqual([
    'a.ts:2:10',
    '  - return n <= 0;',
    '  + return n < 0;',
  ]);
});

test('the score counts only a failed test or a timeout as a kill', () => {
  const all = (['Killed', 'Timeout', 'Survived', 'NoCoverage', 'RuntimeError', 'Ignored'] as const).map(
    mutation,
  );
  const table = describeScores(new Map(Object.entries({ 'a.ts': all, 'b.ts': null })));
  expect(table.map((row) => row.split(/ {2,}/))).toEqual([
    ['file', 'mutants', 'survived', 'score'],
    ['a.ts', '5', '3', '40.0%'],
    ['b.ts', 'not run'],
    ['total', '5', '3', '40.0%'],
  ]);
});

test.each([
  ['nothing.ts', 'expected one of vote.ts'],
  ['vote.ts:9-3', 'in ascending order'],
  ['--workers=0', '--workers must be an integer'],
])('the command refuses %s', (argument, message) => {
  const { status, stderr } = node(join(import.meta.dirname, 'main.ts'), argument);
  expect(stderr).toContain(message);
  expect(status).toBe(2);
});

// CI does not run Stryker, so it would not notice a test that uses more of vitest than the runner offers.
test('the tests of raft-core pass without vitest’s workers', () => {
  const script = `
    import { loadTests } from '../../test/mutation/loaded-tests.ts';
    import { UNUSED_TESTS } from '../../test/mutation/scope.ts';
    const tests = await loadTests(process.cwd() + '/test', UNUSED_TESTS);
    for (const { run } of tests) await run();
    console.log(tests.length);`;
  const { status, stdout, stderr } = node('--input-type=module', '--eval', script);
  expect(status, stderr).toBe(0);
  expect(Number.parseInt(stdout, 10)).toBeGreaterThan(400);
});
