import { execFileSync, spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { read } from '../manual/markdown.ts';
import { PARTS, ROOT, SHORT_PASS_FILES, SLOW_IN_PACKAGES, UNPACKAGED_PROGRAMS } from './parts.ts';

const RUN = join(ROOT, 'test/runner/run.ts');

test.for([
  { suite: 'all', TEST_SHORT_PASS: '1' },
  { suite: 'long', TEST_SHORT_PASS: '' },
] as const)('each file that Vitest knows is in one part of test:$suite', ({ suite, TEST_SHORT_PASS }) => {
  const words = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--json'];
  const listed: { file: string }[] = JSON.parse(
    execFileSync(process.execPath, [...words, '--config', 'test/vitest.config.ts'], {
      cwd: ROOT,
      env: { ...process.env, TEST_SHORT_PASS },
      encoding: 'utf8',
    }),
  );
  const inParts = [...PARTS[suite].values()].flat().map((file) => join(ROOT, file));
  expect(inParts.sort()).toEqual(listed.map(({ file }) => file).sort());
});

test('each slow test still has its name, so none has slipped into `npm test`', () => {
  const patterns = SLOW_IN_PACKAGES.flatMap((pattern) => {
    const [before, names = '', after = ''] = pattern.split(/[{}]/);
    return names.split(',').map((name) => before + name + after);
  });
  expect(patterns.filter((pattern) => globSync(pattern, { cwd: ROOT }).length === 0)).toEqual([]);
});

test('the short pass has only files of the topics, because test:all runs them together', () => {
  const earlier = ['main', 'broad'].flatMap((part) => PARTS.all.get(part) ?? []);
  expect(SHORT_PASS_FILES.filter((file) => earlier.includes(file))).toEqual([]);
});

test('no part is empty, which would make it run all files', () => {
  const parts = Object.values(PARTS).flatMap((suite) => [...suite]);
  expect(parts.filter(([, files]) => files.length === 0)).toEqual([]);
});

test('the parts are listed for the workflow, and an unknown one is refused', () => {
  const run = (...words: string[]) => spawnSync(process.execPath, [RUN, ...words], { encoding: 'utf8' });
  expect(JSON.parse(run('all', '--list').stdout)).toEqual([...PARTS.all.keys(), 'short-pass', 'oldest-node']);
  expect(run('long', 'nothing')).toMatchObject({ status: 2, stderr: expect.stringContaining('simulation') });
});

test('the workflow leaves out only the system tests whose program the manual names as an exception', () => {
  const listed = JSON.parse(execFileSync(process.execPath, [RUN, 'system', '--list'], { encoding: 'utf8' }));
  const leftOut = [...PARTS.system.keys()].filter((part) => !listed.includes(part));
  expect(leftOut).toEqual(Object.keys(UNPACKAGED_PROGRAMS));
  for (const program of Object.values(UNPACKAGED_PROGRAMS))
    expect(read('docs/operations/untested.md')).toContain(`\`${program}\``);
});
