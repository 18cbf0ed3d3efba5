/** Builds the npm tarballs of the four packages and of `metad-client`. Usage: `npm run packages -- [FOLDER]`. */

import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { bundleConsole, modulesOf } from './bundle.mjs';
import { buildClient } from './client.mjs';
import { bundleHttpStack, type Manifest, shareHttpStack } from './http-stack.ts';
import { componentsOf, writeLicences } from './licences.mjs';
import { buildNpmPackage } from './program.mjs';
import { ROOT, readManifest, run, VERSION } from './workspace.mjs';

const PACKAGES = ['raft-core', 'kv-store', 'metad-api', 'cluster-api'];

/** `work` is a folder for temporary files. Each source becomes one file, because worker threads are started by file name. */
export async function buildLibraries(work: string, out: string): Promise<void> {
  const compiled = join(work, 'libraries');
  const args = ['--project', 'release/tsconfig.packages.json', '--outDir', compiled];
  run(join(ROOT, 'node_modules/.bin/tsc'), args, { stdio: 'inherit' });
  await buildClient({ dir: join(work, 'client'), types: join(compiled, 'metad-api/src/client'), out });
  for (const name of PACKAGES) {
    const dir = join(compiled, name);
    if (name === 'cluster-api') shareHttpStack(dir);
    const manifest = manifestOf(name, dir);
    const bundled = name === 'metad-api' ? bundleHttpStack(dir, manifest) : [];
    writeFileSync(join(dir, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
    cpSync(join(ROOT, 'LICENSE'), join(dir, 'LICENSE'));
    cpSync(join(ROOT, 'packages', name, 'README.md'), join(dir, 'README.md'));
    const built = name === 'cluster-api' ? [await bundleConsole(join(dir, 'src/api/ports/console'))] : [];
    writeLicences(dir, componentsOf([...modulesOf(built), ...bundled]), `@metad/${name}`);
    buildNpmPackage(dir, out);
  }
}

/** Derives the `package.json` of the compiled files in `dir` from that of the sources. */
function manifestOf(name: string, dir: string): Manifest {
  const source = readManifest(`packages/${name}/package.json`);
  const code = globSync('**/*.{js,ts}', { cwd: dir }).map((file) => readFileSync(join(dir, file), 'utf8'));
  const isUsed = (other: string): boolean => {
    const specifier = new RegExp(`(?:from |import |\\()['"]${other.replace('@types/', '')}['"/]`);
    return code.some((text) => specifier.test(text));
  };
  const declared = Object.keys({ ...source.dependencies, ...source.devDependencies });
  const dependencies: Record<string, string> = {};
  const peerDependencies: Record<string, string> = {};
  for (const other of declared) {
    if (other.startsWith('@metad/')) peerDependencies[other] = VERSION;
    else if (other === '@types/node') peerDependencies[other] = '*';
    else if (isUsed(other))
      dependencies[other] = readManifest(`packages/${name}/node_modules/${other}/package.json`).version;
  }
  const { description, license, type, sideEffects, exports, imports } = source;
  return {
    ...{ name: source.name, version: VERSION, description, license, type, sideEffects },
    ...JSON.parse(JSON.stringify({ exports, imports }).replaceAll('.ts"', '.js"')),
    engines: readManifest('package.json').engines,
    dependencies,
    peerDependencies,
    // A package manager would look for a missing required peer in the registry, where these names are not ours.
    peerDependenciesMeta: Object.fromEntries(
      Object.keys(peerDependencies).map((peer) => [peer, { optional: true }]),
    ),
  };
}

if (import.meta.main) {
  // With another value, Vite would build the console for development, with the paths of this checkout.
  process.env.NODE_ENV = 'production';
  const out = resolve(process.argv[2] ?? join(ROOT, 'dist/packages'));
  const work = mkdtempSync(join(tmpdir(), 'metad-packages-'));
  try {
    mkdirSync(out, { recursive: true });
    await buildLibraries(work, out);
    console.log(`The tarballs are in ${out}.`);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
