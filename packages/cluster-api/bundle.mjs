/**
 * Bundles metad and metadctl into `dist/`, so that Node.js loads a few files instead of 600. Each thread has its own entry,
 * as `startWorker` expects. The programs also run from the sources, without a bundle:
 *
 *     node packages/cluster-api/src/main.ts --help
 */

import { isBuiltin } from 'node:module';
import { getBuiltinModule } from 'node:process';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';

const here = (path) => fileURLToPath(new URL(path, import.meta.url));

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

/** Unused parts of prom-client. They load TLS, zlib and tracing, which takes 40 ms of each start. */
const leaveOut = {
  name: 'leave-out',
  load: {
    filter: { id: /prom-client\/lib\/(pushgateway|cluster)\.js$|\/@opentelemetry\/api\// },
    handler: () => 'module.exports = {};',
  },
};

/** Writes the bundle. Returns the file of each module in it. */
export async function bundle({ dir = here('dist'), sourcemap = true } = {}) {
  const { output } = await build({
    plugins: [readWhatIsUsed, leaveOut],
    input: {
      metad: here('src/main.ts'),
      metadctl: here('src/metadctl/main.ts'),
      'http-worker': here('src/api/worker/http-worker.ts'),
      'log-worker': here('src/base/process/log-worker.ts'),
      'config-reader': here('src/daemon/reload/config-reader.ts'),
      'checkpoint-worker': here('../kv-store/src/state/checkpoint-worker.ts'),
      'apply-worker': here('../kv-store/src/state/apply-worker.ts'),
      'snapshot-worker': here('../kv-store/src/snapshots/snapshot-worker.ts'),
    },
    platform: 'node',
    // This native addon looks for its binary next to its own files.
    external: ['better-sqlite3'],
    output: { dir, format: 'esm', sourcemap, chunkFileNames: '[name].js' },
  });
  return output.flatMap((chunk) => (chunk.type === 'chunk' ? chunk.moduleIds : []));
}

if (import.meta.main) await bundle();
