import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import * as go from '../../release/go.ts';
import { ROOT } from '../runner/parts.ts';
import { buildPreviousRelease, PREVIOUS_RELEASE } from './previous-release.ts';

const CACHE = join(ROOT, 'node_modules/.cache/agent');

/** A reason for `skipFor`, or null if the agent can be built. */
export const missingGo: string | null = go.missingGo;

let built: Promise<string> | undefined;
let builtGateway: Promise<string> | undefined;

/**
 * Builds `metad-agent` from the current sources, and resolves to its path. Always pass it a `-node`: the default is the
 * metadata address of this machine.
 */
export function buildAgent(): Promise<string> {
  built ??= buildProgram('metad-agent');
  return built;
}

/** Builds a program from the sources of the previous release. `source` is its package. */
export function buildPreviousProgram(program: string, source = `./cmd/${program}`): Promise<string> {
  const module = join(buildPreviousRelease().directory, 'integrations');
  return buildProgram(`${program}-${PREVIOUS_RELEASE.version}`, source, module, PREVIOUS_RELEASE.version);
}

/** Builds `metad-gateway`. It changes the network, so run it only in a network namespace of the test. */
export function buildGateway(): Promise<string> {
  builtGateway ??= buildProgram('metad-gateway');
  return builtGateway;
}

/** Test files take turns. The first one compiles, and the others find that the program is up to date. */
export async function buildProgram(
  program: string,
  source = `./cmd/${program}`,
  module = go.MODULE,
  version?: string,
): Promise<string> {
  const file = join(CACHE, program);
  const args = go.programBuild(source, file, version);
  mkdirSync(CACHE, { recursive: true });
  await promisify(execFile)('flock', [join(CACHE, 'lock'), go.pathOf('go'), ...args], {
    cwd: module,
    env: go.GO_ENV,
  });
  return file;
}
