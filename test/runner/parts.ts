import { globSync } from 'node:fs';
import { basename, matchesGlob } from 'node:path';
import { fileURLToPath } from 'node:url';
import { SHORT_PASS } from './effort.ts';

// Which test files each command runs. Patterns begin at the top of the repository, and lack `.test.ts`.

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** The files of each part, by its name. */
export type Parts = ReadonlyMap<string, readonly string[]>;

type Patterns = Readonly<Record<string, readonly string[]>>;

/** The tests that lie beside their sources: those of the packages, and of the operator's tools. */
export const UNIT_TESTS = '{packages,integrations}/*/test/**/*';

/** The unit tests that take about two seconds of processor time or more, and folders with many such tests. */
export const SLOW_IN_PACKAGES = [
  '*/test/**/*.model',
  'cluster-api/test/api/routes/cluster-app',
  'cluster-api/test/config/{load-config,tls-faults}',
  'cluster-api/test/daemon/{daemon,daemon.write-costs,node-ports}',
  'cluster-api/test/node/calls/{forwarder,handovers,leader-calls}',
  'cluster-api/test/node/consensus/node',
  'cluster-api/test/node/founding/founding',
  'cluster-api/test/node/snapshots/snapshots',
  'kv-store/test/{data-directory,restore,store.crash-points,store.durability,store.kill,store.repair,store}',
  'kv-store/test/apply/checksums/row-checksums',
  'kv-store/test/apply/command-applier',
  'kv-store/test/vm/planning/registration',
  'kv-store/test/apply/leases/*',
  'kv-store/test/apply/settings/rejoin-records',
  'kv-store/test/apply/tables/table-layout',
  'kv-store/test/apply/undo/undo',
  'kv-store/test/compare/{row-hash,state-differences}',
  'kv-store/test/log/{check-wal,log-store.crash}',
  'kv-store/test/snapshots/snapshot-store',
  'kv-store/test/state/{state-checkpoints,state-machine.first-level}',
  'metad-api/test/**/routes/*',
  'metad-api/test/client/{checks,index.real-apis,managed-leases,watch.following}',
  'metad-api/test/core/http/read-body',
  'metad-api/test/core/manage/*',
  'metad-api/test/core/manage/commands/named-network',
  'metad-api/test/core/manage/read/*',
  'metad-api/test/core/manage/write/{write,write.registration}',
  'metad-api/test/core/metadata/{envelope.access,event-stream,guest-reader.conditional}',
  'metad-api/test/core/patch/*',
  'metad-api/test/core/read/{answer-cache,answer-keys,branch-renderer,long-reads*}',
  'metad-api/test/core/routing/large-json',
  'metad-api/test/core/view/owners',
  'metad-api/test/core/wait/{entitlement-comparison,waiters}',
  'metad-api/test/vm/boot-files/warnings.secrets',
  'metad-api/test/extensions/credentials/*',
  'metad-api/test/vm/delivery/**/*',
  'metad-api/test/extensions/leases/*',
  'metad-api/test/vm/{network-settings,peer-queries,request-log}/*',
  'metad-api/test/vm/records/{enrollment,tenant-rule}',
  'metad-api/test/vm/enrollment/requests/*',
  'metad-api/test/vm/gateways/status/*',
  'metad-api/test/vm/isolation/*',
  'metad-api/test/vm/profiles/*',
  'metad-api/test/vm/ranges/*',
  'metad-api/test/vm/write-review/host-permissions',
  'metad-api/test/extensions/search/*',
  'raft-core/test/raft.cost',
  'raft-core/test/simulation/linearizability',
]
  .map((pattern) => `packages/${pattern}.test.ts`)
  .concat('integrations/metadctl/test/{access/cert,**/*.model}.test.ts');

/** What `npm test` runs besides the packages' tests. Each file is named, so that no new one joins unnoticed. */
const NAMED_IN_MAIN = [
  'test/repository/repository',
  'test/manual/client',
  'test/manual/metadctl',
  'test/manual/pages',
  'test/simulation/seeds',
  // These start three or four real nodes.
  'test/conformance/three-nodes',
  'test/e2e/api/any-node',
  'test/manual/tutorial',
];

const SLOW_FILES = find(...SLOW_IN_PACKAGES);
const MAIN = [
  ...find(`${UNIT_TESTS}.test.ts`).filter((file) => !SLOW_FILES.includes(file)),
  ...NAMED_IN_MAIN.map((name) => `${name}.test.ts`),
];

export const SHORT_PASS_FILES = find(...SHORT_PASS.files, ...SHORT_PASS.alone);

/** Test files begin in this order, so that no long file runs alone at the end. */
export const START_ORDER = [
  // These take a minute or more.
  '**/rollout.model',
  '**/*.model',
  'test/integrations/{go,provider}',
  'test/console/flows',
  'test/simulation/node/{seeds,mutants/caught}',
  'test/e2e/metadctl/transcript',
  'test/faults/{guests,kill-loop,waits,handovers/handovers,flips/flipped-rows}',
  'test/installation/{libraries,fresh-clone}',
  'test/e2e/setup/*',
  // These often wait for timeouts.
  'test/{faults,console}/**/*',
  'test/e2e/{agent,damage,failures,gateway,learners,membership,operation,upgrades}/*',
  // The short files of `metadctl` and `operators` remain for the end.
  'test/e2e/!(metadctl)/*',
  'test/!(e2e|operators)/**/*',
].map((pattern) => `${pattern}.test.ts`);

/** The parts after `main`. `broad` has all else that needs no real node, and real nodes for each main path. */
const FOR_EACH_CHANGE: Patterns = {
  broad: [
    UNIT_TESTS,
    'test/runner/{find-programs,parts}',
    'test/integrations/go',
    'test/compatibility/stored-data',
    'test/manual/*',
    'test/simulation/{*,mutants/*,node/*,node/mutants/catalogue}',
    'test/operators/previews',
    'test/e2e/failures/fail-over',
    'test/e2e/gateway/shared-connections',
    'test/e2e/identity/tokens',
    'test/e2e/learners/metadctl',
    'test/e2e/membership/join',
    'test/e2e/backups/backup',
    'test/e2e/metadctl/host',
    'test/e2e/examples/tours',
    'test/e2e/security/credentials',
    'test/e2e/upgrades/previous-leader',
  ],
  api: ['test/{conformance,garbage}/**/*', 'test/e2e/{api,identity,proxies}/*'],
  console: ['test/console/**/*'],
  cluster: ['test/e2e/{failures,learners,membership}/*', 'test/{faults,simulation}/**/*'],
  security: ['test/e2e/security/*'],
  provider: ['test/integrations/provider'],
  operation: ['**/*'],
};

/** Each takes at most 20 minutes on two cores. */
const LONG: Patterns = {
  rollouts: ['packages/metad-api/test/**/rollout.model'],
  models: ['packages/metad-api/test/**/*.model'],
  packages: [UNIT_TESTS],
  simulation: ['test/simulation/**/*'],
  operators: ['test/operators/*'],
  'fault-rounds': ['test/faults/{kill-loop,waits}'],
  guests: ['test/faults/{guests,handovers/handovers,lagging-learner}'],
  'mixed-releases': ['test/faults/mixed-releases'],
  'damaged-log': ['test/faults/damaged-log'],
  'bit-flips': ['test/faults/{bit-flips,flips/flipped-rows}'],
  'slow-nodes': ['test/faults/{narrow-links,slow-*}'],
  'power-loss': ['test/faults/power/*'],
  porcupine: ['test/faults/porcupine/*'],
  faults: ['test/faults/**/*'],
  cluster: ['test/e2e/{failures,learners,membership}/*'],
  api: ['test/{conformance,console,garbage}/**/*', 'test/e2e/{api,identity,proxies,security}/*'],
  upgrades: ['test/e2e/{agent,upgrades}/*'],
  operation: ['**/*'],
};

/**
 * System tests whose program neither Debian nor conda-forge has. They run only if they are named, so that CI does not
 * pass them untested. docs/operations/untested.md must name each program.
 */
export const UNPACKAGED_PROGRAMS: Readonly<Record<string, string>> = {
  confd: 'confd',
  'opentofu-libvirt': 'terraform-provider-libvirt',
};

function find(...patterns: string[]): string[] {
  return globSync(patterns, { cwd: ROOT }).sort();
}

/** A file belongs to the first part that matches it. The last part matches all, so no file is left out. */
function divide(patterns: Patterns, taken: readonly string[] = []): Parts {
  const files = find(`${UNIT_TESTS}.test.ts`, 'test/**/*.test.ts');
  let left = files.filter((file) => !file.startsWith('test/system/') && !taken.includes(file));
  const parts = new Map<string, readonly string[]>();
  for (const [name, own] of Object.entries(patterns)) {
    const matches = (file: string): boolean => own.some((one) => matchesGlob(file, `${one}.test.ts`));
    parts.set(name, left.filter(matches));
    left = left.filter((file) => !matches(file));
  }
  return parts;
}

export const PARTS = {
  all: new Map([['main', MAIN], ...divide(FOR_EACH_CHANGE, MAIN)]),
  long: divide(LONG),
  system: new Map(find('test/system/**/*.test.ts').map((file) => [basename(file, '.test.ts'), [file]])),
} satisfies Record<string, Parts>;
