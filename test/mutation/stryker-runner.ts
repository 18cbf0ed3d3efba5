import { readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { type LoadedTest, loadTests } from './loaded-tests.ts';
import { UNUSED_TESTS } from './scope.ts';

/*
 * A test runner for Stryker that loads the tests once. Stryker's runner for vitest starts a worker and loads
 * all tests for each mutant, which takes far longer than the tests of raft-core do. Stryker is installed on
 * demand, so its types are not available here: see `@stryker-mutator/api/test-runner`.
 */

type Hits = Record<string, number>;

/** The global variable through which Stryker's instrumented code is controlled. */
interface Switches {
  activeMutant?: string | undefined;
  currentTestId?: string | undefined;
  hitCount?: number | undefined;
  hitLimit?: number | undefined;
  mutantCoverage?: { readonly static: Hits; readonly perTest: Record<string, Hits> };
}

interface MutantRun {
  readonly activeMutant: { readonly id: string };
  /** The tests that reach the mutant. */
  readonly testFilter: readonly string[];
}

const switches: Switches = {};
Object.assign(globalThis, { __stryker__: switches });

/** How often each test reaches each mutant. It is in a file, because Stryker replaces a process that hangs. */
const HITS_FILE = 'hits.json';
let hits: Record<string, Hits> | undefined;

/** A test that reaches a mutant more often is in an endless loop. Stryker's own limit, for all tests, takes seconds to reach. */
function hitLimit(test: string, mutant: string): number {
  hits ??= JSON.parse(readFileSync(HITS_FILE, 'utf8'));
  return 1000 + 50 * (hits?.[test]?.[mutant] ?? 0);
}

const tests = new Map<string, LoadedTest>();

async function init(): Promise<void> {
  for (const test of await loadTests(resolve('test'), UNUSED_TESTS)) tests.set(test.id, test);
}

async function failureOf(run: () => unknown): Promise<string | null> {
  try {
    await run();
    return null;
  } catch (error) {
    return String(error);
  }
}

async function dryRun() {
  const results = [];
  for (const { id, run } of tests.values()) {
    switches.currentTestId = id;
    const start = performance.now();
    const failureMessage = await failureOf(run);
    const status = failureMessage === null ? 'success' : 'failed';
    results.push({ id, name: id, status, failureMessage, timeSpentMs: performance.now() - start });
  }
  switches.currentTestId = undefined;
  const covered = switches.mutantCoverage ?? { static: {}, perTest: {} };
  // Stryker passes a mutant's tests in this order, so the fast ones run first.
  results.sort((a, b) => a.timeSpentMs - b.timeSpentMs);
  const perTest = Object.fromEntries(results.map(({ id }) => [id, covered.perTest[id] ?? {}]));
  writeFileSync(HITS_FILE, JSON.stringify(perTest));
  // Some files run the core while they load. Stryker would start a new process for each mutant that they reach.
  // The price: a mutant has no effect on a table of `test.each`, and may survive although vitest would kill it.
  const reached = new Set(Object.values(perTest).flatMap(Object.keys));
  const onlyWhileLoading = Object.entries(covered.static).filter(([mutant]) => !reached.has(mutant));
  return {
    status: 'complete',
    tests: results,
    mutantCoverage: { static: Object.fromEntries(onlyWhileLoading), perTest },
  };
}

async function mutantRun({ activeMutant, testFilter }: MutantRun) {
  switches.activeMutant = activeMutant.id;
  let nrOfTests = 0;
  for (const id of testFilter) {
    const test = tests.get(id);
    if (test === undefined) throw new Error(`no such test: ${id}`);
    nrOfTests += 1;
    Object.assign(switches, { hitCount: 0, hitLimit: hitLimit(id, activeMutant.id) });
    const failureMessage = await failureOf(test.run);
    if (failureMessage === null) continue;
    Object.assign(switches, { activeMutant: undefined, hitCount: undefined });
    // A test that shares state with its earlier runs would seem to kill every mutant.
    if ((await failureOf(test.run)) !== null)
      return { status: 'error', errorMessage: `${id} also fails without the mutant` };
    return { status: 'killed', killedBy: [id], failureMessage, nrOfTests };
  }
  return { status: 'survived', nrOfTests };
}

export const strykerPlugins = [
  {
    kind: 'TestRunner',
    name: 'loaded-once',
    factory: () => ({ capabilities: () => ({ reloadEnvironment: false }), init, dryRun, mutantRun }),
  },
];
