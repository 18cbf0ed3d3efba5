import { statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { isLong, isShortPass, SHORT_PASS } from './runner/effort.ts';
import { LongestFirst } from './runner/longest-first.ts';
import { MAX_FILES, MIN_FILES, pacedPool } from './runner/paced-pool.ts';
import { SLOW_IN_PACKAGES, UNIT_TESTS } from './runner/parts.ts';

// A terminal that is set up for a cluster, as in the README, must not direct the tests to it.
for (const name of Object.keys(process.env)) if (name.startsWith('METADCTL_')) delete process.env[name];

const MEMORY = '/dev/shm';
const MIN_MEMORY_BYTES = 4 * 1024 ** 3;

/**
 * Uses memory if there is enough, because the tests sync thousands of files. None of them needs the data
 * after a power failure.
 */
function dataFolder(): string {
  if (process.platform !== 'linux') return tmpdir();
  const { bavail, bsize } = statfsSync(MEMORY);
  return bavail * bsize < MIN_MEMORY_BYTES ? tmpdir() : MEMORY;
}

/** Tests that replace a module with `vi.mock`, or check all open handles of their process. */
const OWN_PROCESS = [
  'packages/cluster-api/test/node/calls/feature-levels.test.ts',
  'packages/cluster-api/test/peers/tcp-transport.stop.test.ts',
  'packages/kv-store/test/log/log-store.failed-sync.test.ts',
  'packages/kv-store/test/commands/feature-level.test.ts',
];

/** The settings of most test files. */
const SHARED_PROCESS = {
  // Test files share a process, because each leaves it clean.
  isolate: false,
  // Node.js runs the TypeScript sources directly. With Vite's transformation, calls between files would take
  // 50% longer.
  experimental: { viteModuleRunner: false, nodeLoader: false },
};

/** They run in the order of their names, so that short files fill the gaps at the end. */
const PROJECTS: TestProjectInlineConfiguration[] = [
  { extends: true, test: { name: 'own process', include: OWN_PROCESS } },
  {
    extends: true,
    test: { ...SHARED_PROCESS, name: 'packages', include: SLOW_IN_PACKAGES, exclude: OWN_PROCESS },
  },
  {
    extends: true,
    test: {
      ...SHARED_PROCESS,
      name: 'processes',
      include: ['test/**/*.test.ts'],
      exclude: ['test/system/**', ...SHORT_PASS.alone, ...(isShortPass ? SHORT_PASS.files : [])],
    },
  },
  {
    extends: true,
    test: {
      ...SHARED_PROCESS,
      name: 'quick',
      include: [`${UNIT_TESTS}.test.ts`],
      exclude: [...OWN_PROCESS, ...SLOW_IN_PACKAGES],
    },
  },
];

const SHORT_PASS_ENV = { TEST_SHORT_PASS: isShortPass ? '1' : '' };

/** Its name sorts first, because its files take the longest. */
const SHORT_PASS_PROJECT: TestProjectInlineConfiguration = {
  extends: true,
  test: { ...SHARED_PROCESS, name: 'long tests', include: SHORT_PASS.files, env: SHORT_PASS_ENV },
};

/** Runs after the others, one file at a time. */
const ALONE: TestProjectInlineConfiguration = {
  extends: true,
  test: {
    ...SHARED_PROCESS,
    name: 'alone',
    include: SHORT_PASS.alone,
    env: SHORT_PASS_ENV,
    maxWorkers: 1,
    sequence: { groupOrder: 1 },
  },
};

export default defineConfig({
  root: new URL('..', import.meta.url).pathname,
  test: {
    globalSetup: './test/runner/build-programs.ts',
    setupFiles: [
      './test/runner/seed-properties.ts',
      ...(process.env.NODE_V8_COVERAGE ? ['./test/runner/save-coverage.ts'] : []),
    ],
    // Generous limits: tests wait for conditions, never for a fixed time.
    testTimeout: isLong ? 1_200_000 : 180_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 30_000 } },
    env: {
      TMPDIR: dataFolder(),
      // Only the projects with `SHORT_PASS_ENV` run long tests in the short pass.
      TEST_SHORT_PASS: '',
      // Otherwise metadctl would read the contexts in the developer's home directory.
      METADCTL_CONFIG: '/dev/null',
      // Otherwise each thread and script that runs from the sources would strip their types again.
      NODE_COMPILE_CACHE: fileURLToPath(new URL('../node_modules/.cache/compiled', import.meta.url)),
    },
    // Each worker loads the sources again, so only the longest run has workers in reserve.
    ...(isShortPass
      ? { pool: pacedPool(), maxWorkers: MAX_FILES }
      : { pool: 'forks', maxWorkers: MIN_FILES }),
    sequence: { sequencer: LongestFirst },
    // `minimal` prints only failures, each with what its test has logged.
    reporters: ['minimal', './test/runner/progress-reporter.ts', './test/runner/summary-reporter.ts'],
    projects: [...(isShortPass ? [SHORT_PASS_PROJECT] : []), ...PROJECTS, ALONE],
  },
});
