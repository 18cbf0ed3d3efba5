import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, VERSION } from './workspace.mjs';

// How the tests and the release run Go. They use the same settings, so they share Go's build cache.

export const MODULE = join(ROOT, 'integrations');
export const AGENT_PACKAGE = './cmd/metad-agent';
export const PROVIDER_PACKAGE = './cmd/terraform-provider-metad';

/** Programs are static, and Go never downloads another toolchain. */
export const GO_ENV: NodeJS.ProcessEnv = { ...process.env, CGO_ENABLED: '0', GOTOOLCHAIN: 'local' };
export const BUILD_FLAGS = ['-trimpath', '-buildvcs=false'] as const;

const [, OLDEST = ''] = /^go (\S+)/m.exec(readFileSync(join(MODULE, 'go.mod'), 'utf8')) ?? [];

export interface Toolchain {
  readonly root: string;
  /** Such as `1.27.5`. */
  readonly version: string;
}

const found = ['go', '/usr/local/go/bin/go'].flatMap(toolchainOf).find(isNewEnough);

/** Why the agent and the provider can't be built here, or null if it can. */
export const missingGo: string | null =
  found === undefined ? `Go ${OLDEST} or later is neither on the PATH nor in /usr/local/go` : null;

/** Throws if Go is missing. */
export function toolchain(): Toolchain {
  if (found === undefined) throw new Error(String(missingGo));
  return found;
}

export function pathOf(program: 'go' | 'gofmt'): string {
  return join(toolchain().root, 'bin', program);
}

/** The arguments of `go` that build a program, in the folder `MODULE`. */
export function programBuild(program: string, file: string, version: string = VERSION): string[] {
  return ['build', ...BUILD_FLAGS, `-ldflags=-s -w -X main.version=${version}`, '-o', file, program];
}

function toolchainOf(program: string): Toolchain[] {
  const { status, stdout } = spawnSync(program, ['env', 'GOROOT', 'GOVERSION'], {
    env: GO_ENV,
    encoding: 'utf8',
  });
  const [, root, version] = (status === 0 && /^(.+)\ngo([\d.]+)/.exec(stdout)) || [];
  return root === undefined || version === undefined ? [] : [{ root, version }];
}

function isNewEnough({ version }: Toolchain): boolean {
  return version.localeCompare(OLDEST, 'en', { numeric: true }) >= 0;
}
