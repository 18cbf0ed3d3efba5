import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { VERSION } from '../../release/workspace.mjs';
import { projectFolder, runIn, userEnvironment } from '../harness/checkout.ts';
import { read } from '../manual/markdown.ts';
import { CHAIN } from '../repository/rule.ts';
import { ROOT } from '../runner/parts.ts';

// Strict TypeScript projects outside the checkout install the tarballs as users do, without our lockfile, and run the
// example of each README.

const COMPILER_OPTIONS = {
  module: 'nodenext',
  target: 'es2024',
  types: ['node'],
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  skipLibCheck: false,
};

const { catalog } = parse(read('pnpm-workspace.yaml'));
const NPM = 'npm install --prefer-offline --no-audit';
const PNPM = 'npx --yes pnpm@12.32.0 add --prefer-offline --ignore-scripts';
/** Our adapters accept this hono and this zod as peers. This better-sqlite3 is shared with kv-store. */
const OWN_PACKAGES = `hono@4.11.2 zod@4.0.0 better-sqlite3@${catalog['better-sqlite3']}`;
const PROJECTS = [
  { title: 'npm', install: NPM, own: '' },
  { title: "npm, beside the user's packages", install: NPM, own: OWN_PACKAGES },
  { title: "pnpm, beside the user's packages", install: PNPM, own: OWN_PACKAGES },
];

/** Prints the global variables and the environment variables that a program has changed or added. */
const WATCH_GLOBALS = `
  const read = () => ({ ...Object.fromEntries(Object.getOwnPropertyNames(globalThis).map((name) => [name, globalThis[name]])), ...process.env });
  // Node.js loads some globals at their first use.
  read();
  const before = read();
  await import(process.argv[2]);
  // All copies of zod share their registry through globals of their own.
  for (const [name, value] of Object.entries(read()))
    if (!Object.is(value, before[name]) && !name.startsWith('__zod_')) console.log('changed', name);`;

let tarballs: string;
/** The project of the running test. */
let folder: string;

/** The tools are those of the checkout, but they resolve packages only in the project. */
function run(script: string, cwd = folder): Promise<string> {
  return runIn(cwd, script, {
    ROOT,
    PATH: `${join(ROOT, 'node_modules/.bin')}:${userEnvironment().PATH}`,
  });
}

function blockOf(text: string, language: string): string {
  const [, block] = new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 's').exec(text) ?? [];
  if (block === undefined) throw new Error(`there is no ${language} block`);
  return block;
}

const readmeOf = (name: string): string =>
  readFileSync(join(folder, 'node_modules', name, 'README.md'), 'utf8');

/** The example of `metad-client` needs a node, so the example of cluster-api starts it with the oldest Node.js. */
function clientTest(): string {
  const [start = ''] = blockOf(readmeOf('@metad/cluster-api'), 'ts').split('\nconst manage =');
  const { engines } = JSON.parse(
    readFileSync(join(folder, 'node_modules/metad-client/package.json'), 'utf8'),
  );
  const oldest = `node@${/[\d.]+/.exec(engines.node)}.0`;
  return `${start.replace('node-data', 'client-data')}
    const { execFile } = await import('node:child_process');
    const { promisify } = await import('node:util');
    const base = 'http://127.0.0.1:' + daemon.ports.manage;
    await fetch(base + '/v1/mapping/127.0.0.1', { method: 'PUT', body: '{"cluster":"/clusters/shop"}' });
    const used = [daemon.ports.manage, daemon.ports.metadata].map(String);
    const args = ['--yes', '--package', '${oldest}', 'node', 'client.mjs', ...used];
    process.stdout.write((await promisify(execFile)('npx', args)).stdout);
    console.log((await fetch(base + '/console/console.js')).status);
    for (const port of [daemon.ports.manage, daemon.ports.cluster]) {
      const { paths } = (await (await fetch('http://127.0.0.1:' + port + '/openapi.json')).json()) as { paths: object };
      console.log(Object.keys(paths).length > 5);
    }
    await daemon.stop();`;
}

/** The example with DNS names, which the client resolves by itself, and with a watch. */
function clientExample(): string {
  return blockOf(readmeOf('metad-client'), 'js')
    .replace("127.0.0.1:9611'", "localhost:' + process.argv[2]")
    .replace("127.0.0.1:8080'", "localhost:' + process.argv[3]")
    .replace(
      'client.close();',
      `for await (const one of client.watch('/self/cluster/release')) {
        if (one.found) console.log(one.value, process.versions.node.split('.')[0]);
        break;
      }
      $&`,
    );
}

beforeAll(async () => {
  tarballs = projectFolder();
  await run('node "$ROOT/release/libraries.ts" .', tarballs);
}, 400_000);

afterAll(() => rmSync(tarballs, { recursive: true }));

describe.for(PROJECTS)('installed with $title', ({ install, own }) => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tarballs, 'project-'));
    const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
    write('package.json', '{"type": "module"}');
    const command = blockOf(read('packages/cluster-api/README.md'), 'sh')
      .trim()
      .replace('npm install', install);
    await run(`cp ../*.tgz .; ${command} ./metad-client-*.tgz @types/node@${catalog['@types/node']} ${own}`);

    for (const name of CHAIN) write(`${name}.mts`, blockOf(readmeOf(`@metad/${name}`), 'ts'));
    write('client.mts', clientExample());
    write('client-test.mts', clientTest());
    write('simulation.mts', "console.log(typeof (await import('@metad/raft-core/simulation')).simulate);");
    write('watch-globals.mjs', WATCH_GLOBALS);
    write('tsconfig.json', JSON.stringify({ compilerOptions: COMPILER_OPTIONS }));
    await run('tsc');
  }, 400_000);

  test.for(CHAIN)('the example of %s prints what its README shows, and changes no globals', async (name) => {
    expect(await run(`node watch-globals.mjs ./${name}.mjs`)).toBe(
      blockOf(readmeOf(`@metad/${name}`), 'text'),
    );
  });

  test('metad-client works on its oldest Node.js, and the node serves its console and its API descriptions', async () => {
    expect(await run('node client-test.mjs')).toBe('3.0.0\n3.0.0 20\n200\ntrue\ntrue\n');
  });

  test('CommonJS can load each package', async () => {
    const names = [...CHAIN.map((name) => `'@metad/${name}'`), "'metad-client'"];
    const script = `[${names}].every((name) => Object.keys(require(name)).length > 0)`;
    expect(await run(`node --input-type=commonjs -p "${script}"`)).toBe('true\n');
  });

  test('raft-core includes its simulator', async () => {
    expect(await run('node simulation.mjs')).toBe('function\n');
  });
});

test.for([
  ['cluster-api', 'preact'],
  ['metad-api', 'hono'],
])('the SBOM of %s lists %s, which the tarball contains', async ([name, library]) => {
  const sbom = await run(`tar -xzOf metad-${name}-${VERSION}.tgz package/sbom.cdx.json`, tarballs);
  expect(JSON.parse(sbom).components).toContainEqual(expect.objectContaining({ name: library }));
});

test.for([...CHAIN, 'client'])('publint and attw accept the tarball of %s', async (name) => {
  const file = `metad-${name}-${VERSION}.tgz`;
  expect(await run(`publint run --strict ${file}`, tarballs)).toContain('All good');
  // The types of `--profile esm-only` are those that an ES module and a bundler resolve.
  await run(`attw --profile esm-only --no-definitely-typed ${file}`, tarballs);
});
