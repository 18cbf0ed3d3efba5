import { globSync } from 'node:fs';
import { basename, matchesGlob } from 'node:path';
import { fileURLToPath } from 'node:url';

// Which test files each command runs. Patterns begin at the top of the repository, and lack `.test.ts`.

export const ROOT = fileURLToPath(new URL('..', import.meta.url));

/** The files of each part, by its name. */
export type Parts = ReadonlyMap<string, readonly string[]>;

type Patterns = Readonly<Record<string, readonly string[]>>;

/** `main` is `npm test`: what needs no real node, and real nodes for each main path. */
const FOR_EACH_CHANGE: Patterns = {
  main: [
    // That model alone takes minutes.
    'packages/*/test/**/!(rollout.model)',
    'test/{find-programs,go,parts,repository}',
    'test/compatibility/stored-data',
    'test/manual/*',
    'test/simulation/{*,mutants/*,node/*,node/mutants/catalogue}',
    'test/operators/previews',
    'test/e2e/api/any-node',
    'test/e2e/failures/fail-over',
    'test/e2e/gateway/shared-connections',
    'test/e2e/identity/tokens',
    'test/e2e/learners/metadctl',
    'test/e2e/membership/join',
    'test/e2e/backups/backup',
    'test/e2e/metadctl/host',
    'test/e2e/examples/tours',
    'test/e2e/security/credentials',
  ],
  api: ['packages/*/test/**/*', 'test/{conformance,garbage}/**/*', 'test/e2e/{api,identity,proxies}/*'],
  console: ['test/console/**/*'],
  cluster: ['test/e2e/{failures,learners,membership}/*', 'test/{faults,simulation}/**/*'],
  security: ['test/e2e/security/*'],
  provider: ['test/provider'],
  operation: ['**/*'],
};

/** Each takes at most 20 minutes on two cores. */
const LONG: Patterns = {
  rollouts: ['packages/metad-api/test/**/rollout.model'],
  models: ['packages/metad-api/test/**/*.model'],
  packages: ['packages/*/test/**/*'],
  simulation: ['test/simulation/**/*'],
  operators: ['test/operators/*'],
  'fault-rounds': ['test/faults/{kill-loop,waits}'],
  'mixed-releases': ['test/faults/mixed-releases'],
  'bit-flips': ['test/faults/bit-flips'],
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
function divide(patterns: Patterns): Parts {
  const files = find('packages/*/test/**/*.test.ts', 'test/**/*.test.ts');
  let left = files.filter((file) => !file.startsWith('test/system/'));
  const parts = new Map<string, readonly string[]>();
  for (const [name, own] of Object.entries(patterns)) {
    const matches = (file: string): boolean => own.some((one) => matchesGlob(file, `${one}.test.ts`));
    parts.set(name, left.filter(matches));
    left = left.filter((file) => !matches(file));
  }
  return parts;
}

export const PARTS = {
  all: divide(FOR_EACH_CHANGE),
  long: divide(LONG),
  system: new Map(find('test/system/**/*.test.ts').map((file) => [basename(file, '.test.ts'), [file]])),
} satisfies Record<string, Parts>;
