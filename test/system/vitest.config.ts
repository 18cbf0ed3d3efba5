import { defineConfig } from 'vitest/config';

/** These tests download packages, and boot machines without hardware support. */
const TIMEOUT_MS = 20 * 60_000;

export default defineConfig({
  root: new URL('../..', import.meta.url).pathname,
  test: {
    include: ['test/system/**/*.test.ts'],
    globalSetup: './test/runner/build-programs.ts',
    testTimeout: TIMEOUT_MS,
    hookTimeout: TIMEOUT_MS,
    // Only one of them can use apt at a time.
    fileParallelism: false,
    reporters: ['verbose', './test/runner/summary-reporter.ts'],
  },
});
