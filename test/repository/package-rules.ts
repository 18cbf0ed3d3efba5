import { importsThat } from './imports.ts';
import { CHAIN, eachAt, type File, mismatches, type Rule, sourcesIn } from './rule.ts';

/** The packages, and what each may depend on. */
export const PACKAGE_RULES: readonly Rule[] = [
  {
    name: 'the packages are the known ones',
    breaches: (files) => mismatches(CHAIN, files.flatMap(packageOf)),
    refuses: [{ 'packages/utils/package.json': '{}' }],
  },
  {
    name: 'each package has a DESIGN.md',
    breaches: (files) => CHAIN.filter((name) => textAt(files, `packages/${name}/DESIGN.md`) === undefined),
    refuses: [{ 'packages/kv-store/DESIGN.md': null }],
  },
  {
    name: 'raft-core depends on nothing at run time',
    breaches: (files) => [
      ...dependenciesOf(files, 'raft-core'),
      ...importsThat(sourcesIn(files, 'raft-core'), (other) => !other.startsWith('./')),
    ],
    refuses: [
      { 'packages/raft-core/package.json': '{ "dependencies": { "zod": "4" } }' },
      { 'packages/raft-core/src/log.ts': "import { hash } from 'node:crypto';" },
    ],
  },
  {
    name: 'a package depends only on packages before it',
    breaches: (files) => CHAIN.flatMap((name) => laterPackages(files, name)),
    refuses: [
      { 'packages/kv-store/package.json': '{ "dependencies": { "@metad/metad-api": "workspace:*" } }' },
      ...eachAt(
        'packages/kv-store/src/tree.ts',
        "import type { Reach } from '@metad/metad-api/client';",
        "export { ok } from '@metad/metad-api';",
        "import '@metad/cluster-api';",
        "await import('@metad/cluster-api');",
      ),
    ],
  },
  {
    name: 'a package declares all packages that it imports',
    breaches: (files) => CHAIN.flatMap((name) => undeclaredImports(files, name)),
    refuses: eachAt('packages/metad-api/src/app.ts', "import { Hono } from 'hono';", "import 'zod-extra';"),
  },
  {
    name: 'no name is deprecated',
    breaches: (files) =>
      CHAIN.flatMap((name) => sourcesIn(files, name)).flatMap(({ path, text }) =>
        text.includes('@deprecated') ? path : [],
      ),
    refuses: eachAt(
      'packages/kv-store/src/open.ts',
      '/** @deprecated Use Store. */\nexport function open() {}',
    ),
  },
];

function packageOf({ path }: File): string[] {
  return /^packages\/([^/]+)\//.exec(path)?.slice(1) ?? [];
}

function textAt(files: readonly File[], wanted: string): string | undefined {
  return files.find(({ path }) => path === wanted)?.text;
}

function dependenciesOf(files: readonly File[], name: string): string[] {
  return Object.keys(JSON.parse(textAt(files, `packages/${name}/package.json`) ?? '').dependencies ?? {});
}

function laterPackages(files: readonly File[], name: string): string[] {
  const allowed = CHAIN.slice(0, CHAIN.indexOf(name));
  const isLater = (other: string): boolean =>
    other.startsWith('@metad/') && !allowed.includes(other.split('/')[1] ?? '');
  const declared = dependenciesOf(files, name).filter(isLater);
  return [...declared.map((other) => `${name}: ${other}`), ...importsThat(sourcesIn(files, name), isLater)];
}

function undeclaredImports(files: readonly File[], name: string): string[] {
  const declared = dependenciesOf(files, name);
  const isKnown = (other: string): boolean =>
    /^(\.|#|node:)/.test(other) || declared.some((known) => other === known || other.startsWith(`${known}/`));
  return importsThat(sourcesIn(files, name), (other) => !isKnown(other));
}
