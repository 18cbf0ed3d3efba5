import { importedFiles, importsOf } from './imports.ts';
import { CHAIN, eachAt, type File, type Rule, sourcesIn } from './rule.ts';

// The features for VMs are in the folders `vm` of the packages, and in their entries below `/internal/vm`. Only the files
// that are listed here may import them. Do not add a file: declare an interface in the core, and implement it in `vm`.

const KV_STORE = [
  // Adds the commands, the kinds of records and the conflicts of `vm` to the types of the core.
  'kv-store/src/commands/command.ts',
  // Adds the codes and the fields of those commands.
  'kv-store/src/commands/command-table.ts',
  // Passes `VmApplier` to the applier of commands, as its `VmFeatures`.
  'kv-store/src/state/batch-applier.ts',
  // Adds the changes of access to a preview, and previews a registration of hosts from its plan.
  'kv-store/src/state/previewer.ts',
  // Opens the readers of `vm` in the transaction of a view.
  'kv-store/src/state/state-view.ts',
];

const METAD_API = [
  // Builds both APIs, and connects the features to the core.
  'metad-api/src/metad-apps.ts',
  // The handover rule needs the owner of an address, which the state stores as a binding to a host. The cached owner also
  // has the host's session mode, so that a read needs only one lookup.
  'metad-api/src/core/view/owners.ts',
];

/** The typed client offers the whole API in two classes, so it composes the features. It runs outside the nodes. */
const CLIENT = 'packages/metad-api/src/client/';

const CLUSTER_API = [
  // Builds the HTTP thread, which serves gateways, signs tokens and answers peer queries.
  'cluster-api/src/api/worker/http-worker.ts',
  // Builds the consensus thread, which needs the rights of learners' guests, the ranges and the expiries of gateway keys.
  'cluster-api/src/daemon/node-parts.ts',
  // Builds the settings of a restored cluster. metadctl runs it without a node.
  'cluster-api/src/daemon/restore.ts',
  // Gives the features' calls between members their frame numbers, which are part of the peer protocol.
  'cluster-api/src/peers/wire/member-call-table.ts',
];

export const VM_BOUNDARY: Rule = {
  name: 'the core imports no feature for VMs',
  breaches(files) {
    const names = vmNamesOfClient(files);
    return CHAIN.flatMap((name) => sourcesIn(files, name))
      .filter(({ path }) => !isInVm(path) && !path.startsWith(CLIENT))
      .filter(
        (file) => importsVm(file) || readsVm(file) || namesFromClient(file).some((name) => names.has(name)),
      )
      .map(({ path }) => path);
  },
  exceptions: [...KV_STORE, ...METAD_API, ...CLUSTER_API].map((path) => `packages/${path}`),
  refuses: [
    ...eachAt(
      'packages/metad-api/src/core/view/one.ts',
      "import type { HostRecord } from '@metad/kv-store/internal/vm';",
      "import { PROFILES } from '@metad/kv-store/internal/vm/host-model';",
      "import { Sessions } from '../../vm/sessions/one.ts';",
      "import type { BootFile } from '../../client/vm/one.ts';",
      'const host = view.registry().host(name);',
    ),
    // Otherwise the core could import such a name through `/internal`.
    { 'packages/kv-store/src/internal.ts': "export * from './vm/commands/one.ts';" },
    {
      [`${CLIENT}vm/one.ts`]: 'export interface Rollout {}',
      'packages/cluster-api/src/node/one.ts':
        "import { MetadError, type Rollout } from '@metad/metad-api/client';",
    },
    { 'packages/cluster-api/src/node/one.ts': 'const host = view.registry().host(name);' },
  ],
};

export function isInVm(path: string): boolean {
  return /\/vm(\/|$)/.test(path);
}

function importsVm(file: File): boolean {
  const entries = importsOf(file).filter((other) => other.startsWith('@metad/'));
  return [...entries, ...importedFiles(file)].some(isInVm);
}

/** A `StateView` hands out the readers of `vm` without an import. */
function readsVm({ text }: File): boolean {
  return /\.(?:registry|effects|grants)\(\)/.test(text);
}

/** The client has a single entry, so only the names show whether an import is of a feature for VMs. */
function vmNamesOfClient(files: readonly File[]): Set<string> {
  const texts = files.filter(({ path }) => path.startsWith(`${CLIENT}vm/`)).map(({ text }) => text);
  return new Set(texts.join('\n').match(/(?<=^export \w+ )\w+/gm));
}

function namesFromClient({ text }: File): string[] {
  const lists = text.match(/\{[^{}]*(?=\} from '[^']*\/client(?:\/index\.ts)?')/g) ?? [];
  return lists.join().match(/\w+/g) ?? [];
}
