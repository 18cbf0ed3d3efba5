import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { configurationPage } from '../manual/configuration-page.ts';
import { skipFor } from '../runner/skips.ts';
import { SOURCE_RULES, TEST_RULES } from './code-rules.ts';
import { LINK_RULE, TOP_LEVEL_RULE } from './file-rules.ts';
import { LAYOUT_RULES } from './layout-rules.ts';
import { PACKAGE_RULES } from './package-rules.ts';
import { filesOf, type Rule, readFiles, sourcesIn, testsIn } from './rule.ts';
import { SOUND } from './sound-repository.ts';
import { VM_BOUNDARY } from './vm-boundary.ts';

// Rules for the whole repository that no other tool checks. The same function checks the repository and the examples of a
// rule, so a rule that finds nothing any more fails.

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const files = readFiles(ROOT);

test('the sources, the tests and the documents are found', () => {
  expect(sourcesIn(files).length).toBeGreaterThan(30);
  expect(testsIn(files).map(({ path }) => path)).toContain('test/vitest.config.ts');
  expect(files.map(({ path }) => path)).toContain('docs/README.md');
});

for (const rule of [
  ...PACKAGE_RULES,
  ...LAYOUT_RULES,
  VM_BOUNDARY,
  ...SOURCE_RULES,
  ...TEST_RULES,
  LINK_RULE,
]) {
  describe(rule.name, () => {
    test('holds', () => {
      expect(rule.breaches(files).toSorted()).toEqual(rule.exceptions?.toSorted() ?? []);
    });
    testExamples(rule);
  });
}

describe(TOP_LEVEL_RULE.name, () => {
  test('holds', skipFor(existsSync(join(ROOT, '.git')) ? null : 'not a Git checkout'), () => {
    const tracked = execFileSync('git', ['ls-files'], { cwd: ROOT, encoding: 'utf8' }).trim().split('\n');
    const names = Object.fromEntries(tracked.map((path) => [path, '']));
    expect(TOP_LEVEL_RULE.breaches(filesOf(names))).toEqual([]);
  });
  testExamples(TOP_LEVEL_RULE);
});

// `vitest -u` updates the file.
test('docs/configuration.md is up to date', async () => {
  await expect(configurationPage()).toMatchFileSnapshot(join(ROOT, 'docs/configuration.md'));
});

function testExamples({ breaches, refuses }: Rule): void {
  test('accepts a sound repository', () => {
    expect(breaches(filesOf(SOUND))).toEqual([]);
  });

  for (const change of refuses) {
    test(`refuses ${JSON.stringify(change).slice(0, 140)}`, () => {
      expect(breaches(filesOf({ ...SOUND, ...change }))).not.toEqual([]);
    });
  }
}
