import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'rolldown';
import { buildNpmPackage } from './program.mjs';
import { ROOT, run, VERSION } from './workspace.mjs';

/** Where `tsc -b` writes the types of the client. */
const TYPES = join(ROOT, 'node_modules/.cache/types/metad-api/client');

/** Makes the npm package `metad-client`. It needs only Node.js. */
export async function buildClient(dir, out) {
  await build({
    input: { index: join(ROOT, 'packages/metad-api/src/client/index.ts') },
    platform: 'node',
    output: { dir, format: 'esm' },
  });
  run(join(ROOT, 'node_modules/.bin/tsc'), ['-b', 'packages/metad-api']);
  for (const name of readdirSync(TYPES))
    if (name.endsWith('.d.ts')) cpSync(join(TYPES, name), join(dir, name));
  const types = readFileSync(join(TYPES, 'index.d.ts'), 'utf8');
  writeFileSync(join(dir, 'index.d.ts'), `/// <reference types="node" />\n${types}`);
  cpSync(join(ROOT, 'LICENSE'), join(dir, 'LICENSE'));
  cpSync(join(ROOT, 'release/client/README.md'), join(dir, 'README.md'));
  const manifest = {
    name: 'metad-client',
    version: VERSION,
    description: 'Reads, watches and manages the data of a metad cluster',
    license: 'Apache-2.0',
    type: 'module',
    exports: { '.': { types: './index.d.ts', default: './index.js' } },
    engines: { node: '^20.19 || >=22.12' },
    peerDependencies: { '@types/node': '*' },
    peerDependenciesMeta: { '@types/node': { optional: true } },
  };
  writeFileSync(join(dir, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
  buildNpmPackage(dir, out);
}
