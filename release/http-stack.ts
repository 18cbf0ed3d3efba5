/*
 * Hono's adapters take hono and zod as peers, with wide ranges. A package manager would give the adapters the user's
 * copies, or the newest releases, and metad other copies. Two copies of hono do not work together. So the tarball of
 * metad-api contains these packages, and cluster-api imports them from metad-api.
 */

import { cpSync, globSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './workspace.mjs';

const BUNDLED = ['hono', '@hono/node-server', '@hono/zod-openapi', 'zod'];
/** The packages that cluster-api uses, each with the module of metad-api that exports it again. */
const SHARED = Object.entries({ zod: 'zod', '@hono/zod-openapi': 'zod-openapi' });

export interface Manifest {
  readonly exports: Record<string, string>;
  readonly dependencies: Record<string, string>;
  bundleDependencies?: string[];
}

/** Copies the packages and their dependencies into `dir`, and adds them to `manifest`. Returns their `package.json` files. */
export function bundleHttpStack(dir: string, manifest: Manifest): string[] {
  const sources = new Map<string, string>();
  const add = (name: string, modules: string): void => {
    const source = realpathSync(join(modules, name));
    if (sources.get(name) === source) return;
    if (sources.has(name)) throw new Error(`the lockfile has two versions of ${name}; use only one`);
    sources.set(name, source);
    cpSync(source, join(dir, 'node_modules', name), {
      recursive: true,
      filter: (file) => file !== join(source, 'node_modules'),
    });
    const { version, dependencies = {} } = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
    manifest.dependencies[name] = version;
    // pnpm links the dependencies of a package beside that package.
    for (const other of Object.keys(dependencies)) add(other, source.slice(0, -name.length));
  };
  for (const name of BUNDLED) add(name, join(ROOT, 'packages/metad-api/node_modules'));
  manifest.bundleDependencies = [...sources.keys()];
  for (const [name, module] of SHARED) {
    for (const ending of ['js', 'd.ts'])
      writeFileSync(join(dir, `${module}.${ending}`), `export * from '${name}';\n`);
    manifest.exports[`./internal/${module}`] = `./${module}.js`;
  }
  return [...sources.values()].map((source) => join(source, 'package.json'));
}

/** Makes the compiled files in `dir` import the copies of metad-api. */
export function shareHttpStack(dir: string): void {
  for (const file of globSync(join(dir, '**/*.{js,ts}'))) {
    let text = readFileSync(file, 'utf8');
    for (const [name, module] of SHARED)
      text = text.replaceAll(
        new RegExp(`(?<=from ['"]|import\\(['"])${name}(?=['"])`, 'g'),
        `@metad/metad-api/internal/${module}`,
      );
    writeFileSync(file, text);
  }
}
