import { cpSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bundle } from './bundle.mjs';
import { componentsOf, npmComponent, writeLicences } from './licences.mjs';
import { normalizeModes, ROOT, readManifest, run, VERSION } from './workspace.mjs';

const SOURCE = join(ROOT, 'packages/cluster-api');
export const ADDON = join(SOURCE, 'node_modules/better-sqlite3');

/** Writes the npm package `metad` to `dir`: both programs as bundles. Returns it with its components. */
export async function stageProgram(dir) {
  const modules = await bundle({ dir: join(dir, 'dist'), sourcemap: false });
  cpSync(join(SOURCE, 'bin'), join(dir, 'bin'), { recursive: true });
  for (const name of ['LICENSE', 'README.md', 'CHANGELOG.md']) cpSync(join(ROOT, name), join(dir, name));
  const addon = npmComponent(ADDON);
  // The addon is compiled with these headers, and the bundler adds its own helper functions.
  const embedded = [join(realpathSync(ADDON), '../node-addon-api'), join(ROOT, 'node_modules/rolldown')];
  const components = [...componentsOf(modules), addon, ...embedded.map(npmComponent), sqliteComponent()];
  writeLicences(dir, components);
  const manifest = {
    name: 'metad',
    version: VERSION,
    description: readManifest('package.json').description,
    license: 'Apache-2.0',
    type: 'module',
    bin: { metad: 'bin/metad.js', metadctl: 'bin/metadctl.js' },
    engines: readManifest('package.json').engines,
    dependencies: { 'better-sqlite3': addon.version },
  };
  writeFileSync(join(dir, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
  return { dir, components };
}

/** SQLite is compiled into the addon. */
function sqliteComponent() {
  const header = readFileSync(join(ADDON, 'deps/sqlite3/sqlite3.h'), 'utf8');
  const [, version] = /#define SQLITE_VERSION +"(.+)"/.exec(header);
  const text = 'SQLite is in the public domain.';
  return { name: 'sqlite', version, purl: `pkg:generic/sqlite@${version}`, licence: 'blessing', text };
}

export function buildNpmPackage(dir, out) {
  normalizeModes(dir);
  run('npm', ['pack', '--silent', '--pack-destination', out], { cwd: dir });
}
