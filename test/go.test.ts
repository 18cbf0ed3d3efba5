import { execFile } from 'node:child_process';
import { globSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, test } from 'vitest';
import { BUILD_FLAGS, GO_ENV, MODULE, pathOf } from '../release/go.ts';
import { buildAgent, missingGo } from './harness/agent.ts';
import { ROOT } from './parts.ts';
import { skipFor } from './skips.ts';

// Go's own checks. They take seconds, but minutes while Go's build cache is empty.

const LIMIT_MS = 10 * 60_000;
/** Go runs its test programs from here. The TMPDIR of the tests is in /dev/shm, which often forbids that. */
const GOTMPDIR = join(ROOT, 'node_modules/.cache/go-tmp');

/** Resolves to the output. Rejects with all output if the program fails. */
async function run(program: 'go' | 'gofmt', ...args: readonly string[]): Promise<string> {
  const ended = promisify(execFile)(pathOf(program), args, { cwd: MODULE, env: { ...GO_ENV, GOTMPDIR } });
  const { stdout } = await ended.catch(({ code, stdout, stderr }) => {
    throw new Error(`${program} ${args[0]} ended with ${code}\n${stdout}${stderr}`);
  });
  return stdout;
}

describe('the Go code', { ...skipFor(missingGo), timeout: LIMIT_MS }, () => {
  beforeAll(async () => {
    mkdirSync(GOTMPDIR, { recursive: true });
    // Otherwise this file and those that start the agent would compile the same packages at the same time.
    await buildAgent();
  }, LIMIT_MS);

  test('passes gofmt', async () => {
    const files = globSync('**/*.go', { cwd: ROOT, exclude: ['**/node_modules', '**/dist'] });
    expect(files).toContain('examples/generated-clients/tour.go');
    expect(await run('gofmt', '-l', ...files.map((file) => join(ROOT, file)))).toBe('');
  });

  test('passes go vet', async () => {
    expect(await run('go', 'vet', ...BUILD_FLAGS, './...')).toBe('');
  });

  test('passes go test', async () => {
    expect(await run('go', 'test', ...BUILD_FLAGS, '-vet=off', './...')).toMatch(/^ok/m);
  });
});
