import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'rolldown';
import { modulesOf } from './bundle.mjs';
import { componentsOf, writeLicences } from './licences.mjs';
import { buildNpmPackage } from './program.mjs';
import { ROOT, VERSION } from './workspace.mjs';

/** Makes the npm package `metad-client`. It needs only Node.js. `types` is the folder with its declarations. */
export async function buildClient({ dir, types, out }) {
  const built = await build({
    input: { index: join(ROOT, 'packages/metad-api/src/client/index.ts') },
    platform: 'node',
    output: { dir, format: 'esm' },
  });
  for (const name of readdirSync(types, { recursive: true }))
    if (name.endsWith('.d.ts')) cpSync(join(types, name), join(dir, name));
  const index = readFileSync(join(types, 'index.d.ts'), 'utf8');
  writeFileSync(join(dir, 'index.d.ts'), `/// <reference types="node" />\n${index}`);
  cpSync(join(ROOT, 'LICENSE'), join(dir, 'LICENSE'));
  cpSync(join(ROOT, 'release/client/README.md'), join(dir, 'README.md'));
  writeLicences(dir, componentsOf(modulesOf([built])), 'metad-client');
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
