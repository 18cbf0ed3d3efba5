import { basename, dirname, join, relative } from 'node:path';
import { CHAIN, eachAt, type File, type Rule, sourcesIn } from './rule.ts';

/** A top folder of cluster-api may import only from folders before it in this list. */
export const LAYERS = ['base', 'peers', 'node', 'api', 'daemon', 'operator', 'metadctl', 'console'];

/** The layout of the packages, and what may import what. */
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
    name: 'the folders of a package import each other in one direction only',
    breaches: (files) => CHAIN.flatMap((name) => partsInCycles(folderImports(files, name))),
    refuses: [
      {
        'packages/kv-store/src/a/one.ts': "import '../b/one.ts';",
        'packages/kv-store/src/b/two.ts': "import '../c.ts';",
        'packages/kv-store/src/c.ts': "import './a/two.ts';",
      },
    ],
  },
  {
    name: 'the top folders of cluster-api import only from lower layers',
    breaches: layerBreaches,
    refuses: [
      { 'packages/cluster-api/src/node/signing/signer.ts': "import '../../api/one.ts';" },
      { 'packages/cluster-api/src/operator/health.ts': "import '../deprecated.ts';" },
      { 'packages/cluster-api/src/misc/one.ts': '' },
      { 'packages/cluster-api/src/peers/one.ts': null },
    ],
  },
  {
    name: 'a package exports only deprecated names from deprecated.ts',
    breaches: (files) => CHAIN.flatMap((name) => unmarkedExports(files, name)),
    refuses: eachAt(
      'packages/kv-store/src/deprecated.ts',
      '/** Opens a store. */\nexport function open() {}',
    ),
  },
];

function packageOf({ path }: File): string[] {
  return /^packages\/([^/]+)/.exec(path)?.slice(1) ?? [];
}

function mismatches(expected: readonly string[], found: readonly string[]): string[] {
  return [
    ...expected.filter((name) => !found.includes(name)).map((name) => `${name} is missing`),
    ...[...new Set(found)].filter((name) => !expected.includes(name)).map((name) => `${name} is unknown`),
  ];
}

function textAt(files: readonly File[], wanted: string): string | undefined {
  return files.find(({ path }) => path === wanted)?.text;
}

function dependenciesOf(files: readonly File[], name: string): string[] {
  return Object.keys(JSON.parse(textAt(files, `packages/${name}/package.json`) ?? '').dependencies ?? {});
}

function importsOf({ text }: File): string[] {
  const statements = text.matchAll(
    /^\s*(?:import|export)\b[^'"]*?\bfrom\s+['"]([^'"]+)['"]|^\s*import\s+['"]([^'"]+)['"]/gm,
  );
  const dynamic = text.matchAll(/\bimport\(\s*['"]([^'"]+)['"]\s*\)/g);
  return [...statements, ...dynamic].map(([, first, second]) => first ?? second ?? '');
}

/** Returns `path: import` for each wrong import. */
function importsThat(files: readonly File[], isWrong: (other: string, file: File) => boolean): string[] {
  return files.flatMap((file) =>
    importsOf(file)
      .filter((other) => isWrong(other, file))
      .map((other) => `${file.path}: ${other}`),
  );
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

/** Which parts of a package import which. A part is a folder, or a file beside the folders. */
function folderImports(files: readonly File[], name: string): ReadonlyMap<string, ReadonlySet<string>> {
  const folder = join('packages', name, 'src');
  const partOf = (path: string): string => (dirname(path) === folder ? path : dirname(path));
  const imports = new Map<string, Set<string>>();
  for (const file of sourcesIn(files, name)) {
    const from = partOf(file.path);
    const paths = importsOf(file).filter((path) => path.startsWith('.'));
    const to = paths.map((path) => partOf(join(dirname(file.path), path))).filter((part) => part !== from);
    imports.set(from, new Set([...(imports.get(from) ?? []), ...to]));
  }
  return imports;
}

function partsInCycles(imports: ReadonlyMap<string, ReadonlySet<string>>): string[] {
  const reaches = (from: string, to: string, seen = new Set<string>()): boolean =>
    [...(imports.get(from) ?? [])].some((next) => {
      if (next === to) return true;
      if (seen.has(next)) return false;
      seen.add(next);
      return reaches(next, to, seen);
    });
  return [...imports.keys()].filter((part) => reaches(part, part));
}

function layerBreaches(files: readonly File[]): string[] {
  const topOf = (path: string): string => relative('packages/cluster-api/src', path).split('/')[0] ?? '';
  const layered = sourcesIn(files, 'cluster-api').filter(({ path }) => topOf(path) !== basename(path));
  const upwards = importsThat(layered, (other, { path }) => {
    const allowed = LAYERS.slice(0, LAYERS.indexOf(topOf(path)) + 1);
    // Deprecated commands live beside the deprecated exports.
    if (topOf(path) === 'metadctl') allowed.push('deprecated.ts');
    return /^\..*\.tsx?$/.test(other) && !allowed.includes(topOf(join(dirname(path), other)));
  });
  const tops = layered.map(({ path }) => topOf(path));
  return [...mismatches(LAYERS, tops), ...upwards];
}

function unmarkedExports(files: readonly File[], name: string): string[] {
  const textOf = (file: string): string => textAt(files, `packages/${name}/src/${file}`) ?? '';
  const [, list = ''] = /\{([^}]*)\} from '\.\/deprecated\.ts'/.exec(textOf('index.ts')) ?? [];
  const isMarked = (one: string): boolean =>
    new RegExp(String.raw`@deprecated.*\nexport (?:async )?\w+ ${one}\b`).test(textOf('deprecated.ts'));
  return (list.match(/\b(?!type\b)\w+/g) ?? [])
    .filter((one) => !isMarked(one))
    .map((one) => `${name}: ${one}`);
}
