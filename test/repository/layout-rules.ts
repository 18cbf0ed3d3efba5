import { basename, dirname, relative } from 'node:path';
import { importedFiles, importsThat, partsInCycles } from './imports.ts';
import { eachAt, type File, mismatches, type Rule, sourcesIn } from './rule.ts';
import { isInVm } from './vm-boundary.ts';

const METAD_API = 'packages/metad-api/src';
const CLUSTER_API = 'packages/cluster-api/src';

/**
 * The subfolders of each of these folders, the lowest first. A subfolder may import only from those before it.
 * vm-boundary.ts has the rule for imports from `vm`.
 */
export const LAYERS: Readonly<Record<string, readonly string[]>> = {
  'packages/kv-store/src': ['files', 'commands', 'log', 'apply', 'state', 'snapshots', 'compare', 'vm'],
  [METAD_API]: ['client', 'core', 'extensions', 'vm'],
  [`${METAD_API}/core`]: [
    'http',
    'render',
    'credentials',
    'routing',
    'middleware',
    'view',
    'wait',
    'read',
    'patch',
    'metadata',
    'manage',
  ],
  [`${METAD_API}/vm`]: [
    ...['records', 'peer-queries', 'exposures', 'ranges', 'networks', 'callers'],
    ...['sessions', 'identity', 'isolation', 'request-log', 'boot-files', 'grants', 'history'],
    ...['gateways', 'delivery', 'hosts', 'enrollment', 'profiles'],
    ...['batches', 'reports', 'groups', 'explain', 'network-settings', 'write-review'],
  ],
  [CLUSTER_API]: [
    ...['process', 'user-input', 'backup-streams', 'certificates', 'invitations', 'config', 'tls'],
    ...['peers', 'node', 'invited-learners', 'api', 'daemon', 'vm'],
  ],
};

/** These files stand beside the layers and import the highest ones, so no layer may import them. */
const ENTRIES = ['index.ts', 'internal.ts', 'main.ts', 'metad-apps.ts'];

const MAX_FILES_IN_TEST_FOLDER = 30;

/** The folders inside the packages, and what may import what. */
export const LAYOUT_RULES: readonly Rule[] = [
  {
    name: 'a package or a tool imports the files of no other, except those of operator-shared',
    breaches: (files) =>
      importsThat(
        sourcesIn(files),
        (other, { path }) =>
          ownerOf(other) !== ownerOf(path) &&
          !(path.startsWith('integrations/') && ownerOf(other) === 'integrations/operator-shared'),
        importedFiles,
      ),
    refuses: [
      ...eachAt(
        `${CLUSTER_API}/api/one.ts`,
        "import { health } from '../../../../integrations/operator-shared/src/one.ts';",
        "import type { Output } from '../../../../integrations/metadctl/src/one.ts';",
        "await import('../../../../integrations/console/src/one.ts');",
      ),
      { 'integrations/metadctl/src/one.ts': "import '../../../packages/cluster-api/src/config/one.ts';" },
      { 'integrations/operator-shared/src/one.ts': "import '../../metadctl/src/one.ts';" },
    ],
  },
  {
    name: 'a folder imports only from lower layers',
    breaches: (files) =>
      Object.entries(LAYERS).flatMap(([folder, layers]) => layerBreaches(files, folder, layers)),
    refuses: [
      { [`${CLUSTER_API}/node/calls/one.ts`]: "import '../../api/one.ts';" },
      { [`${CLUSTER_API}/process/one.ts`]: "import '../internal.ts';" },
      { [`${METAD_API}/core/read/one.ts`]: "import type { Waits } from '../../extensions/one.ts';" },
      { [`${METAD_API}/vm/gateways/status/one.ts`]: "import '../../hosts/one.ts';" },
      { [`${METAD_API}/core/core-parts.ts`]: "import '../metad-apps.ts';" },
      { [`${CLUSTER_API}/misc/one.ts`]: '' },
      { [`${CLUSTER_API}/peers/one.ts`]: null },
    ],
  },
  {
    name: 'the folders of a package import each other in one direction only',
    // A file beside the top folders is a part of its own. The files that connect `vm` with the rest close no circle.
    breaches: (files) =>
      [false, true].flatMap((isVm) =>
        partsInCycles(
          sourcesIn(files).filter(({ path }) => isInVm(path) === isVm),
          (path) =>
            dirname(path) in LAYERS || /^(src|vm)$/.test(basename(dirname(path))) ? path : dirname(path),
        ),
      ),
    refuses: [
      {
        'packages/kv-store/src/a/one.ts': "import '../b/one.ts';",
        'packages/kv-store/src/b/two.ts': "import '../c.ts';",
        'packages/kv-store/src/c.ts': "import './a/two.ts';",
      },
    ],
  },
  {
    name: 'no files import each other in a circle, not even for types',
    breaches: (files) =>
      partsInCycles(
        [...sourcesIn(files), ...filesIn(files, 'packages/raft-core/simulation')],
        (path) => path,
      ),
    refuses: [
      {
        'packages/kv-store/src/log/a.ts': "import { b } from './b.ts';",
        'packages/kv-store/src/log/b.ts': "import { c } from './c.ts';",
        'packages/kv-store/src/log/c.ts': "import type { A } from './a.ts';",
      },
    ],
  },
  {
    name: "a package's test has the path and the name of a source file",
    breaches: testsWithoutSource,
    // They belong to the scenario files beside them.
    exceptions: [
      'packages/raft-core/test/scenarios/scenario-language.test.ts',
      'packages/raft-core/test/scenarios/scenarios.test.ts',
    ],
    refuses: [
      { 'packages/kv-store/test/one.test.ts': '' },
      { 'packages/kv-store/test/log/two.test.ts': '' },
      { 'packages/kv-store/test/log/one-crash.test.ts': '' },
    ],
  },
  {
    name: `no folder has over ${MAX_FILES_IN_TEST_FOLDER} test files`,
    breaches(files) {
      const tests = files.filter(({ path }) => path.endsWith('.test.ts'));
      return [...Map.groupBy(tests, ({ path }) => dirname(path))]
        .filter(([, own]) => own.length > MAX_FILES_IN_TEST_FOLDER)
        .map(([folder]) => folder);
    },
    refuses: [
      Object.fromEntries(
        Array.from({ length: MAX_FILES_IN_TEST_FOLDER + 1 }, (_, i) => [`test/e2e/${i}.test.ts`, '']),
      ),
    ],
  },
];

/** The package or the tool that a file belongs to. */
function ownerOf(path: string): string {
  return path.split('/', 2).join('/');
}

function filesIn(files: readonly File[], folder: string): File[] {
  return files.filter(({ path }) => path.startsWith(`${folder}/`) && /\.tsx?$/.test(path));
}

function layerBreaches(files: readonly File[], folder: string, layers: readonly string[]): string[] {
  /** A subfolder, a file beside the subfolders, or `..`. */
  const topOf = (path: string): string => relative(folder, path).split('/')[0] ?? '';
  const layered = filesIn(files, folder).filter(({ path }) => dirname(path) !== folder);
  const isUpward = (other: string, { path }: File): boolean =>
    ENTRIES.includes(topOf(other)) ||
    (topOf(other) !== 'vm' && layers.indexOf(topOf(other)) > layers.indexOf(topOf(path)));
  const tops = layered.map(({ path }) => topOf(path));
  return [...mismatches(layers, tops), ...importsThat(layered, isUpward, importedFiles)];
}

/** The tests of `src/a/b.ts` are `test/a/b.test.ts` and `test/a/b.TOPIC.test.ts`. `test/simulation` mirrors `simulation`. */
function testsWithoutSource(files: readonly File[]): string[] {
  const sources = new Set(files.map(({ path }) => path.replace(/\.tsx?$/, '')));
  const sourceOf = (test: string): string =>
    test.replace(/\..*/, '').replace(/\/test\/(simulation\/)?/, (_, own) => `/${own ?? 'src/'}`);
  return files
    .map(({ path }) => path)
    .filter(
      (path) =>
        /^(packages|integrations)\/[^/]+\/test\/.*\.test\.ts$/.test(path) && !sources.has(sourceOf(path)),
    );
}
