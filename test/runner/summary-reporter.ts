import { appendFileSync } from 'node:fs';
import { basename, matchesGlob } from 'node:path';
import type { Reporter, SerializedError, TestCase, TestModule, TestSuite, Vitest } from 'vitest/node';
import { SHORT_PASS } from './effort.ts';
import { LONG_RUN } from './skips.ts';

const MAX_NAMED_FILES = 3;
const SLOWEST_FILES = 5;
const MAX_ERROR_LENGTH = 400;

/**
 * Ends a run with its slowest files, one line for each reason to skip tests, and then `N passed, N failed`. With
 * `TEST_STRICT`, a skipped test fails the run unless it is a long test, and so does a file that CI would never run.
 * If `TEST_FAILURES` names a file, it gets a line for each error, which test/runner/run.ts repeats after the last part.
 */
export default class SummaryReporter implements Reporter {
  #isFiltered = false;

  onInit({ config }: Vitest): void {
    this.#isFiltered = config.testNamePattern !== undefined;
  }

  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly SerializedError[]): void {
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const suites = modules.flatMap((module) => [module, ...module.children.allSuites()]);
    const { passed = [], failed = [], skipped = [] } = Object.groupBy(tests, (test) => test.result().state);
    let failures = failed.length + unhandledErrors.length + suites.filter(hasErrors).length;
    const lines = slowestOf(modules);
    const refuse = (why: string): void => {
      if (!process.env.TEST_STRICT) return;
      lines.push(`  This fails the run: with TEST_STRICT, ${why}.`);
      failures += 1;
      process.exitCode = 1;
    };
    for (const [reason, group] of Map.groupBy(skipped, (test) => this.#reasonOf(test))) {
      lines.push(`Skipped ${group.length} in ${filesOf(group)}: ${reason}`);
      if (reason !== LONG_RUN) refuse('only long tests may be skipped');
    }
    for (const { relativeModuleId } of modules.filter(isNeverRun))
      refuse(
        `${relativeModuleId} needs a test that is not long, or a place in SHORT_PASS of test/runner/effort.ts`,
      );
    const rest = skipped.length > 0 ? `, ${skipped.length} skipped` : '';
    lines.push(`${passed.length} passed, ${failures} failed${rest}`);
    process.stdout.write(`\n${lines.join('\n')}\n`);
    const file = process.env.TEST_FAILURES;
    if (file !== undefined) appendFileSync(file, errorLines(failed, suites, unhandledErrors).join(''));
  }

  #reasonOf(test: TestCase): string {
    const result = test.result();
    const given = test.meta().skipReason ?? (result.state === 'skipped' ? result.note : undefined);
    if (given !== undefined) return given;
    if (hasFailedHook(test.parent)) return 'a hook failed';
    return this.#isFiltered
      ? 'the name does not match -t'
      : 'no reason given; use skipFor of test/runner/skips.ts';
  }
}

/** The time of a file includes its hooks, and its waits for a processor. */
function slowestOf(modules: readonly TestModule[]): string[] {
  if (modules.length <= SLOWEST_FILES) return [];
  const times = modules.map((module) => ({
    name: module.relativeModuleId,
    ms: module.diagnostic().duration,
  }));
  const slowest = times.sort((a, b) => b.ms - a.ms).slice(0, SLOWEST_FILES);
  return [
    'Slowest files:',
    ...slowest.map(({ name, ms }) => `${(ms / 1000).toFixed(0).padStart(5)} s  ${name}`),
  ];
}

function errorLines(
  tests: readonly TestCase[],
  suites: readonly (TestSuite | TestModule)[],
  unhandled: readonly SerializedError[],
): string[] {
  const nameOf = (at: TestCase | TestSuite | TestModule): string =>
    at.type === 'module' ? at.relativeModuleId : `${at.module.relativeModuleId} > ${at.fullName}`;
  const linesOf = (name: string, errors: readonly SerializedError[] = []): string[] =>
    errors.map(
      ({ message }) => `${name}: ${`${message}`.slice(0, MAX_ERROR_LENGTH).replaceAll('\n', ' ')}\n`,
    );
  return [
    ...tests.flatMap((test) => linesOf(nameOf(test), test.result().errors)),
    ...suites.flatMap((suite) => linesOf(nameOf(suite), suite.errors())),
    ...linesOf('unhandled error', unhandled),
  ];
}

function isNeverRun({ children, relativeModuleId }: TestModule): boolean {
  const tests = [...children.allTests()];
  const isAllLong = tests.length > 0 && tests.every((test) => test.meta().skipReason === LONG_RUN);
  const patterns = Object.values(SHORT_PASS).flat();
  return isAllLong && !patterns.some((pattern) => matchesGlob(relativeModuleId, pattern));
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
