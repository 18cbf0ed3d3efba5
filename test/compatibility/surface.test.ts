import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadConfig } from '@metad/cluster-api';
import { beforeAll, describe, expect, test } from 'vitest';
import { withHyphens } from '../../packages/cluster-api/src/tools/metadctl/framework/option-spelling.ts';
import { buildProgram } from '../../packages/cluster-api/src/tools/metadctl/program.ts';
import { useCluster } from '../harness/cluster.ts';
import { readExports } from './exports.ts';
import { ROOT, readReleases, type Surface } from './release.ts';
import { TOKEN_FLAGS, writeSample } from './sample-state.ts';
import { findServed, readMetrics, readParameters } from './served.ts';

// A failure here means that a user's program breaks. Add an alias to the package's deprecated.ts; never edit a recording.

const cluster = useCluster();
const releases = readReleases();
const INVENTED_ROUTES = ['manage GET /v1/invented', 'manage DELETE /v1/history', 'cluster POST /invented'];
let today: Pick<Surface, 'routes' | 'parameters' | 'exports'>;

beforeAll(async () => {
  await cluster.form(1, ...TOKEN_FLAGS);
  const node = cluster.node(1);
  await writeSample(node);
  const routes = new Set(releases.flatMap(({ surface }) => surface.routes));
  today = {
    routes: await findServed(node, [...routes, ...INVENTED_ROUTES]),
    parameters: await readParameters(node),
    exports: readExports(ROOT, process.execPath),
  };
});

function missing(released: readonly string[], present: readonly string[]): string[] {
  return released.filter((name) => !present.includes(name));
}

function flat(groups: Readonly<Record<string, string>>): string[] {
  return Object.entries(groups).flatMap(([key, names]) => [
    key,
    ...(names.match(/\S+/g) ?? []).map((name) => `${key} ${name}`),
  ]);
}

/** Includes hidden commands and flags. A recording has the spelling of its release's help, so both spellings are listed. */
function commandsOf(command: ReturnType<typeof buildProgram>, path: string): string[] {
  const options = [...command.options, ...command.createHelp().visibleOptions(command)];
  return [
    path,
    ...options
      .flatMap(({ short, long, envVar }) => [short, long, long && withHyphens(long), envVar])
      .flatMap((name) => (name ? `${path} ${name}` : [])),
    ...command.commands.flatMap((one) =>
      [one.name(), ...one.aliases()].flatMap((name) => commandsOf(one, `${path} ${name}`)),
    ),
  ];
}

function isUnknown(args: readonly string[], env: NodeJS.ProcessEnv = {}): boolean {
  const outcome = loadConfig(args, env);
  if (outcome.type === 'exit' && outcome.code === 0) return false;
  return /unknown/.test(outcome.type === 'exit' ? outcome.output : outcome.warnings.join());
}

function isUnknownKey(key: string): boolean {
  const file = join(cluster.scratch('config'), 'metad.yaml');
  writeFileSync(file, `${key}: 1`);
  return isUnknown(['--config', file]);
}

test('the checks notice names that do not exist', () => {
  expect(isUnknown(['--invented'])).toBe(true);
  expect(isUnknown([], { METAD_INVENTED: '1' })).toBe(true);
  expect(isUnknownKey('invented')).toBe(true);
  expect(missing(INVENTED_ROUTES, today.routes)).toEqual(INVENTED_ROUTES);
});

describe.for(releases)('nothing of $name is missing', ({ surface }) => {
  test('flags, variables and configuration keys of metad', () => {
    expect(surface.flags.filter((flag) => isUnknown([flag]))).toEqual([]);
    expect(surface.variables.filter((name) => isUnknown([], { [name]: '1' }))).toEqual([]);
    const keys = surface.variables.map((name) => name.replace('METAD_', '').toLowerCase());
    expect(keys.filter((key) => key !== 'config' && isUnknownKey(key))).toEqual([]);
  });

  test('commands, flags and variables of metadctl', () => {
    const program = buildProgram({ print: () => undefined, interruption: () => AbortSignal.abort() });
    expect(missing(flat(surface.commands), commandsOf(program, 'metadctl'))).toEqual([]);
  });

  test('routes and their parameters', () => {
    expect(missing(surface.routes, today.routes)).toEqual([]);
    expect(missing(flat(surface.parameters), flat(today.parameters))).toEqual([]);
  });

  test('metrics and their labels', async () => {
    // Some metrics of the process come from /proc.
    const released = surface.metrics.filter(
      (name) => process.platform === 'linux' || !name.startsWith('process_'),
    );
    await expect
      .poll(async () => missing(released, await readMetrics(cluster.node(1))), { timeout: 10_000 })
      .toEqual([]);
  });

  test('exports, types and their members', () => {
    expect(missing(flat(surface.exports), flat(today.exports))).toEqual([]);
  });
});
