import { basename } from 'node:path';
import type { Reporter, TestCase, TestModule, TestSuite, Vitest } from 'vitest/node';
import { LONG_RUN } from './skips.ts';

const MAX_NAMED_FILES = 3;

/**
 * Ends a run with one line for each reason to skip tests, and then `N passed, N failed`. With `TEST_STRICT`, a
 * skipped test fails the run unless it is a long test.
 */
export default class SummaryReporter implements Reporter {
  #isFiltered = false;

  onInit({ config }: Vitest): void {
    this.#isFiltered = config.testNamePattern !== undefined;
  }

  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly unknown[]): void {
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const suites = modules.flatMap((module) => [module, ...module.children.allSuites()]);
    const { passed = [], failed = [], skipped = [] } = Object.groupBy(tests, (test) => test.result().state);
    let failures = failed.length + unhandledErrors.length + suites.filter(hasErrors).length;
    const lines: string[] = [];
    for (const [reason, group] of Map.groupBy(skipped, (test) => this.#reasonOf(test))) {
      lines.push(`Skipped ${group.length} in ${filesOf(group)}: ${reason}`);
      if (process.env.TEST_STRICT && reason !== LONG_RUN) {
        lines.push('  This fails the run: with TEST_STRICT, only long tests may be skipped.');
        failures += 1;
        process.exitCode = 1;
      }
    }
    const rest = skipped.length > 0 ? `, ${skipped.length} skipped` : '';
    lines.push(`${passed.length} passed, ${failures} failed${rest}`);
    process.stdout.write(`\n${lines.join('\n')}\n`);
  }

  #reasonOf(test: TestCase): string {
    const result = test.result();
    const given = test.meta().skipReason ?? (result.state === 'skipped' ? result.note : undefined);
    if (given !== undefined) return given;
    if (hasFailedHook(test.parent)) return 'a hook failed';
    return this.#isFiltered ? 'the name does not match -t' : 'no reason given; use skipFor of test/skips.ts';
  }
}

function hasErrors(suite: TestSuite | TestModule): boolean {
  return suite.errors().length > 0;
}

function hasFailedHook(suite: TestSuite | TestModule): boolean {
  return hasErrors(suite) || (suite.type === 'suite' && hasFailedHook(suite.parent));
}

function filesOf(tests: readonly TestCase[]): string {
  const files = [...new Set(tests.map(({ module }) => module.moduleId))].map((path) => basename(path)).sort();
  const more = files.length - MAX_NAMED_FILES;
  return files.slice(0, MAX_NAMED_FILES).join(', ') + (more > 0 ? ` and ${more} more` : '');
}
