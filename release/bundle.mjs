/**
 * Bundles metad and metadctl into `packages/cluster-api/dist`, so that Node.js loads a few files instead of 600. Each
 * thread has its own entry, as `startWorker` expects. The web console goes into the subfolder `console`. The programs also
 * run from the sources, without a bundle:
 *
 *     node packages/cluster-api/src/main.ts --help
 */

import { isBuiltin } from 'node:module';
import { join } from 'node:path';
import { getBuiltinModule } from 'node:process';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';
import { build as buildPage } from 'vite';
import { SCRIPTS } from '../integrations/metadctl/src/remote/scripts.ts';

const atRoot = (path) => fileURLToPath(new URL(`../${path}`, import.meta.url));

/**
 * The entries of a group share files. In one group for all, each thread of a node would load more than 50 modules, which
 * takes an eighth of a start.
 */
const GROUPS = {
  metad: { metad: atRoot('packages/cluster-api/src/main.ts') },
  http: { 'http-worker': atRoot('packages/cluster-api/src/api/worker/http-worker.ts') },
  metadctl: { metadctl: atRoot('integrations/metadctl/src/main.ts') },
  workers: {
    'log-worker': atRoot('packages/cluster-api/src/process/log-worker.ts'),
    'config-reader': atRoot('packages/cluster-api/src/daemon/reload/config-reader.ts'),
    watchdog: atRoot('integrations/metadctl/src/processes/watchdog.ts'),
    'checkpoint-worker': atRoot('packages/kv-store/src/state/checkpoint-worker.ts'),
    'apply-worker': atRoot('packages/kv-store/src/state/apply-worker.ts'),
    'hash-worker': atRoot('packages/kv-store/src/compare/hash-worker.ts'),
    'snapshot-worker': atRoot('packages/kv-store/src/snapshots/snapshot-worker.ts'),
  },
};

/**
 * An ES import of a built-in module reads all its exports, and some of them load other modules: `node:http` and `node:util`
 * load fetch, which takes 50 ms in each thread. This plugin reads only the exports that the programs use.
 */
const readWhatIsUsed = {
  name: 'read-what-is-used',
  resolveId(id, importer, { kind }) {
    const isOurs = kind === 'import-statement' && !importer?.includes('rolldown/runtime');
    return isOurs && isBuiltin(id) ? `\0builtin:${id}` : null;
  },
  load(id) {
    if (!id.startsWith('\0builtin:')) return null;
    const name = id.slice('\0builtin:'.length);
    const names = Object.keys(getBuiltinModule(name)).filter((key) => key !== 'default');
    return [
      `const builtin = process.getBuiltinModule('${name}');`,
      'const $read = (key) => builtin[key];',
      ...names.map((key) => `export const ${key} = /* @__PURE__ */ $read('${key}');`),
      'export default builtin;',
    ].join('\n');
  },
};

/**
 * Unused parts of prom-client, which load TLS, zlib and tracing, and so take 40 ms of each start. Also the list of zod's
 * translations; zod imports its English messages directly.
 */
const leaveOut = {
  name: 'leave-out',
  load: {
    filter: {
      id: /prom-client\/lib\/(pushgateway|cluster)\.js$|\/@opentelemetry\/api\/|\/zod\/v4\/locales\/index\.js$/,
    },
    handler: () => 'module.exports = {};',
  },
};

/** metadctl's scripts for other machines become part of its code, because an upgrade replaces its files while it runs. */
const inlineScripts = {
  name: 'inline-scripts',
  load: {
    filter: { id: /\/metadctl\/src\/remote\/scripts\.ts$/ },
    handler: () => `export const SCRIPTS = ${JSON.stringify(SCRIPTS)};`,
  },
};

/** Vite would only warn, and the page would fail in the browser. */
const refuseNode = {
  name: 'refuse-node',
  enforce: 'pre',
  resolveId(id, importer) {
    if (isBuiltin(id)) this.error(`${importer} imports ${id}, but the console runs in a browser`);
  },
};

/** Writes the programs and the console. Returns the file of each module in them. */
export async function bundle({ dir = atRoot('packages/cluster-api/dist'), sourcemap = true } = {}) {
  return modulesOf(await Promise.all([bundlePrograms(dir, sourcemap), bundleConsole(join(dir, 'console'))]));
}

/** The file of each module in the results of `bundlePrograms` or `bundleConsole`. */
export function modulesOf(outputs) {
  return outputs
    .flat()
    .flatMap(({ output }) => output.flatMap((chunk) => (chunk.type === 'chunk' ? chunk.moduleIds : [])));
}

/** The names of the files are fixed: see cluster-api's api/ports/console-files.ts. */
export function bundleConsole(outDir) {
  return buildPage({
    configFile: false,
    envDir: false,
    root: atRoot('integrations/console/src'),
    // Relative links work below the path of a proxy.
    base: './',
    logLevel: 'warn',
    plugins: [refuseNode],
    build: {
      outDir,
      // A running node may be reading the last build.
      emptyOutDir: false,
      target: ['chrome123', 'firefox124', 'safari17.5'],
      modulePreload: false,
      reportCompressedSize: false,
      // The page is one file on purpose. test/console/files.test.ts limits its compressed size.
      chunkSizeWarningLimit: 1000,
      rolldownOptions: {
        // On a busy machine, every plugin looks slow.
        checks: { bundlerTimings: false },
        output: { entryFileNames: 'console.js', assetFileNames: 'console[extname]' },
      },
    },
  });
}

/** Writes only the programs. A test passes a plugin to build another release. */
export function bundlePrograms(dir, sourcemap, plugins = []) {
  return Promise.all(Object.keys(GROUPS).map((group) => bundleGroup(group, { dir, sourcemap, plugins })));
}

function bundleGroup(group, { dir, sourcemap, plugins }) {
  return build({
    plugins: [readWhatIsUsed, leaveOut, inlineScripts, ...plugins],
    input: GROUPS[group],
    platform: 'node',
    // This native addon looks for its binary next to its own files.
    external: ['better-sqlite3'],
    output: {
      dir,
      format: 'esm',
      sourcemap,
      chunkFileNames: `${group}.[name].js`,
      // V8 keeps the text of a program in memory, with two bytes for each character unless all are Latin-1.
      comments: { jsdoc: false },
      minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
    },
  });
}

if (import.meta.main) await bundle();
