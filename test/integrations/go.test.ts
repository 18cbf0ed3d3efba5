import { globSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { BUILD_FLAGS } from '../../release/go.ts';
import { CHECKER_MODULE } from '../faults/porcupine/checker.ts';
import { buildAgent, missingGo } from '../harness/agent.ts';
import { GO_LIMIT_MS, OTHER_PACKAGES, runGo } from '../harness/go.ts';
import { ROOT } from '../runner/parts.ts';
import { skipFor } from '../runner/skips.ts';

// Go's own checks. They take seconds, but minutes while Go's build cache is empty. Of the provider, only the
// format is checked here: provider.test.ts compiles it.

describe('the Go code', { ...skipFor(missingGo), timeout: GO_LIMIT_MS }, () => {
  beforeAll(async () => {
    // Otherwise this file and those that start the agent would compile the same packages at the same time.
    await buildAgent();
  }, GO_LIMIT_MS);

  test('passes gofmt', async () => {
    const files = globSync('**/*.go', { cwd: ROOT, exclude: ['**/node_modules', '**/dist'] });
    expect(files).toContain('examples/generated-clients/tour.go');
    expect(await runGo('gofmt', '-l', ...files.map((file) => join(ROOT, file)))).toBe('');
  });

  test('passes go vet', async () => {
    expect(await runGo('go', 'vet', ...BUILD_FLAGS, ...OTHER_PACKAGES)).toBe('');
    expect(await runGo('go', '-C', CHECKER_MODULE, 'vet', ...BUILD_FLAGS, '.')).toBe('');
  });

  test('passes go test', async () => {
    expect(await runGo('go', 'test', ...BUILD_FLAGS, '-vet=off', ...OTHER_PACKAGES)).toMatch(/^ok/m);
  });
});
