import { execFile } from 'node:child_process';
import { globSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { GO_ENV, MODULE, PROVIDER_PACKAGE, pathOf } from '../../release/go.ts';
import { ROOT } from '../runner/parts.ts';

export const GO_LIMIT_MS = 10 * 60_000;
/** Go runs its test programs from here. The TMPDIR of the tests is in /dev/shm, which often forbids that. */
const GOTMPDIR = join(ROOT, 'node_modules/.cache/go-tmp');

/** Not from `go list`, which would download the provider's modules. */
const PACKAGES = [...new Set(globSync('**/*.go', { cwd: MODULE }).map((file) => `./${dirname(file)}`))];
const isOfProvider = (name: string): boolean => name === PROVIDER_PACKAGE || name.startsWith('./provider');

export const PROVIDER_PACKAGES = PACKAGES.filter(isOfProvider);
export const OTHER_PACKAGES = PACKAGES.filter((name) => !isOfProvider(name));

/** Runs in `integrations/`, and resolves to the output. Rejects with all output if the program fails. */
export async function runGo(program: 'go' | 'gofmt', ...args: readonly string[]): Promise<string> {
  mkdirSync(GOTMPDIR, { recursive: true });
  const ended = promisify(execFile)(pathOf(program), args, { cwd: MODULE, env: { ...GO_ENV, GOTMPDIR } });
  const { stdout } = await ended.catch(({ code, stdout, stderr }) => {
    throw new Error(`${program} ${args[0]} ended with ${code}\n${stdout}${stderr}`);
  });
  return stdout;
}
