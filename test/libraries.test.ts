import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { VERSION } from '../release/workspace.mjs';
import { projectFolder, runIn, userEnvironment } from './harness/checkout.ts';
import { read } from './manual/markdown.ts';
import { ROOT } from './parts.ts';
import { CHAIN } from './repository/rule.ts';

// A strict TypeScript project outside the checkout installs the tarballs, and runs the example of each README.

const COMPILER_OPTIONS = {
  module: 'nodenext',
  target: 'es2024',
  types: ['node'],
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  skipLibCheck: false,
};

let folder: string;

/** The tools are those of the checkout, but they resolve packages only in the project. */
function run(script: string): Promise<string> {
  return runIn(folder, script, {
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

/** The packages that have one version in the lockfile, so that new releases in the registry do not affect the test. */
function lockedVersions(): Record<string, string> {
  const locked = Object.keys(parse(read('pnpm-lock.yaml')).packages).map((key) => key.split(/(?<=.)@/));
  const byName = Map.groupBy(locked, ([name]) => name);
  return Object.fromEntries([...byName.values()].filter(({ length }) => length === 1).flat());
}

/** The example of `metad-client` needs a node, so it is inserted into the example of cluster-api. */
function clientExample(): string {
  const [start = ''] = blockOf(readmeOf('@metad/cluster-api'), 'ts').split('\nconst manage =');
  const example = blockOf(readmeOf('metad-client'), 'js');
  return [
    start.replace(/^import .*\/client';$/m, '').replace('node-data', 'client-data'),
    "const base = 'http://127.0.0.1:' + daemon.ports.manage;",
    `await fetch(base + '/v1/mapping/127.0.0.1', { method: 'PUT', body: '{"cluster":"/clusters/shop"}' });`,
    example.replace("9611'", "' + daemon.ports.manage").replace("8080'", "' + daemon.ports.metadata"),
    "console.log((await fetch(base + '/console/console.js')).status);",
    'await daemon.stop();',
  ].join('\n');
}

beforeAll(async () => {
  folder = projectFolder();
  await run('node "$ROOT/release/libraries.ts" .');
  const overrides = lockedVersions();
  const manifest = { type: 'module', dependencies: { '@types/node': overrides['@types/node'] }, overrides };
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  const install = blockOf(read('packages/cluster-api/README.md'), 'sh').trim();
  await run(`${install} ./metad-client-*.tgz --prefer-offline --no-audit`);

  for (const name of CHAIN)
    writeFileSync(join(folder, `${name}.mts`), blockOf(readmeOf(`@metad/${name}`), 'ts'));
  writeFileSync(join(folder, 'client.mts'), clientExample());
  writeFileSync(
    join(folder, 'simulation.mts'),
    "console.log(typeof (await import('@metad/raft-core/simulation')).simulate);",
  );
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions: COMPILER_OPTIONS }));
  await run('tsc');
}, 400_000);

afterAll(() => rmSync(folder, { recursive: true }));

test.for(CHAIN)('the example of %s prints what its README shows', async (name) => {
  expect(await run(`node ${name}.mjs`)).toBe(blockOf(readmeOf(`@metad/${name}`), 'text'));
});

test('the example of metad-client works with a packaged node, which also serves the console', async () => {
  expect(await run('node client.mjs')).toBe('3.0.0\n200\n');
});

test.for([...CHAIN.map((name) => `@metad/${name}`), 'metad-client'])('CommonJS can load %s', async (name) => {
  expect(await run(`node --input-type=commonjs -p "Object.keys(require('${name}')).length > 0"`)).toBe(
    'true\n',
  );
});

test('raft-core includes its simulator', async () => {
  expect(await run('node simulation.mjs')).toBe('function\n');
});

test('the SBOM of cluster-api lists the libraries in the console', () => {
  const sbom = readFileSync(join(folder, 'node_modules/@metad/cluster-api/sbom.cdx.json'), 'utf8');
  expect(JSON.parse(sbom).components).toContainEqual(expect.objectContaining({ name: 'preact' }));
});

test.for([...CHAIN, 'client'])('publint and attw accept the tarball of %s', async (name) => {
  const file = `metad-${name}-${VERSION}.tgz`;
  expect(await run(`publint run --strict ${file}`)).toContain('All good');
  // The types of `--profile esm-only` are those that an ES module and a bundler resolve.
  await run(`attw --profile esm-only --no-definitely-typed ${file}`);
});
