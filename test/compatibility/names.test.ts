import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadConfig } from '@metad/cluster-api';
import { beforeAll, describe, expect, test } from 'vitest';
import { withHyphens } from '../../integrations/metadctl/src/framework/option-spelling.ts';
import { buildProgram } from '../../integrations/metadctl/src/program.ts';
import { useCluster } from '../harness/cluster.ts';
import { readExports } from './exports.ts';
import { codeIn, type DocumentedNames, readDocumentedNames } from './names.ts';
import { ROOT } from './release.ts';
import { TOKEN_FLAGS, writeSample } from './sample-state.ts';
import { findServed, readMetrics, readParameters } from './served.ts';

// A failure here means that a program that follows the previous release's manual breaks. Restore the name. If users gain
// from its removal, list the name and its replacement in CHANGELOG.md instead.

const cluster = useCluster();
const documented = readDocumentedNames();
const [unreleased = ''] = readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8').split(
  `\n## ${documented.release}\n`,
);
const INVENTED_ROUTES = ['manage GET /v1/invented', 'manage DELETE /v1/history', 'cluster POST /invented'];
let today: Pick<DocumentedNames, 'routes' | 'parameters' | 'exports'>;

beforeAll(async () => {
  await cluster.form(1, ...TOKEN_FLAGS);
  const node = cluster.node(1);
  await writeSample(node);
  today = {
    routes: await findServed(node, [...documented.routes, ...INVENTED_ROUTES]),
    parameters: await readParameters(node),
    exports: readExports(ROOT, process.execPath),
  };
});

/** Whether the changelog has the last part of a name in backticks. Hyphens and underscores are considered equal. */
function isListed(name: string, changelog = unreleased): boolean {
  const wordsOf = (text: string): string[] => text.replaceAll('_', '-').match(/[\w/-]*[\w-]/g) ?? [];
  // These endings are the kind of an export or a metric, and the path parameters of a route.
  const last = wordsOf(name.replace(/ (value|type|gauge|counter|histogram|summary)$|\/\{\}.*/, '')).at(-1);
  return wordsOf(codeIn(changelog)).includes(last ?? '');
}

/** Returns the names that neither exist nor are listed as removed. A removed name covers its flags, members or labels. */
function missing(released: readonly string[], present: readonly string[]): string[] {
  const gone = released.filter((name) => !present.includes(name));
  const listed = gone.filter((name) => isListed(name));
  const isCovered = (name: string) =>
    listed.some(
      (one) => name === one || name.startsWith(`${one} `) || name.startsWith(`${one.split(' ')[0]}{`),
    );
  return gone.filter((name) => !isCovered(name));
}

function flat(groups: Readonly<Record<string, string>>): string[] {
  return Object.entries(groups).flatMap(([key, names]) => [
    key,
    ...(names.match(/\S+/g) ?? []).map((name) => `${key} ${name}`),
  ]);
}

/** Includes hidden commands and flags. Lists each flag with hyphens and with underscores. */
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

test('a removal is listed only if the changelog has the whole name in backticks', () => {
  const changelog =
    'Removed: `metadctl gateway off`, `--dry-run`, `Store.open()`, `GET /v1/old/{name}`, and prose.';
  for (const name of [
    'metadctl gateway off',
    'metadctl put --dry_run',
    '@metad/kv-store Store .open',
    'manage GET /v1/old/{}',
  ])
    expect(isListed(name, changelog), name).toBe(true);
  for (const name of ['metadctl put --dry', 'metadctl prose', 'manage GET /v1', 'metad_open gauge'])
    expect(isListed(name, changelog), name).toBe(false);
});

describe(`each documented name of ${documented.release} exists, or is listed as removed`, () => {
  test('flags, variables and configuration keys of metad', () => {
    expect(documented.flags.filter((flag) => isUnknown([flag]) && !isListed(flag))).toEqual([]);
    expect(documented.variables.filter((name) => isUnknown([], { [name]: '1' }) && !isListed(name))).toEqual(
      [],
    );
    const keys = documented.variables.map((name) => name.replace('METAD_', '').toLowerCase());
    expect(keys.filter((key) => key !== 'config' && isUnknownKey(key) && !isListed(key))).toEqual([]);
  });

  test('commands, flags and variables of metadctl', () => {
    const program = buildProgram({ print: () => undefined, interruption: () => AbortSignal.abort() });
    expect(missing(flat(documented.commands), commandsOf(program, 'metadctl'))).toEqual([]);
  });

  test('routes and their parameters', () => {
    expect(missing(documented.routes, today.routes)).toEqual([]);
    expect(missing(flat(documented.parameters), flat(today.parameters))).toEqual([]);
  });

  test('metrics and their labels', async () => {
    // Some metrics of the process come from /proc.
    const released = documented.metrics.filter(
      (name) => process.platform === 'linux' || !name.startsWith('process_'),
    );
    await expect
      .poll(async () => missing(released, await readMetrics(cluster.node(1))), { timeout: 10_000 })
      .toEqual([]);
  });

  test('exports, types and their members', () => {
    expect(missing(flat(documented.exports), flat(today.exports))).toEqual([]);
  });
});
