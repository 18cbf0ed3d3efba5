import { execFileSync } from 'node:child_process';
import { existsSync, globSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { configurationPage } from '@metad/cluster-api';
import { describe, expect, test } from 'vitest';
import { skipFor } from './skips.ts';

// Rules for the whole repository that no other tool checks.

const ROOT = fileURLToPath(new URL('..', import.meta.url));
/** A package may depend only on packages before it in this list. */
const CHAIN = ['raft-core', 'kv-store', 'metad-api', 'cluster-api'];
/** A top folder of cluster-api may import only from folders before it in this list. */
const LAYERS = ['base', 'peers', 'node', 'api', 'daemon', 'operator', 'metadctl', 'console'];
const MAX_FILE_LINES = 500;

interface SourceFile {
  readonly path: string;
  readonly text: string;
  /** The text without comments and without the contents of strings. */
  readonly code: string;
}

function sourcesOf(name: string): SourceFile[] {
  const folder = join(ROOT, 'packages', name, 'src');
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return files
    .filter((file) => /\.(ts|tsx|mts|js|mjs)$/.test(file))
    .map((file) => {
      const text = readFileSync(join(folder, file), 'utf8');
      return { path: relative(ROOT, join(folder, file)), text, code: stripped(text) };
    });
}

/** Removes comments and strings, so that words in them are not found as code. */
function stripped(text: string): string {
  const strings = /'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"/g;
  return text
    .replace(/\/\*[\s\S]*?\*\//g, '')
    .replace(/^(.*?)(?<![:'"`\\/])\/\/.*$/gm, '$1')
    .replace(strings, "''");
}

function importsOf({ text }: SourceFile): string[] {
  const statements = text.matchAll(
    /^\s*(?:import|export)\b[^'"]*?\bfrom\s+['"]([^'"]+)['"]|^\s*import\s+['"]([^'"]+)['"]/gm,
  );
  const dynamic = text.matchAll(/\bimport\(\s*['"]([^'"]+)['"]\s*\)/g);
  return [...statements, ...dynamic].map(([, first, second]) => first ?? second ?? '');
}

/** Which parts of a package import which. A part is a folder, or a file beside the folders. */
function folderImports(name: string): ReadonlyMap<string, ReadonlySet<string>> {
  const folder = join('packages', name, 'src');
  const partOf = (path: string): string => (dirname(path) === folder ? path : dirname(path));
  const imports = new Map<string, Set<string>>();
  for (const file of sourcesOf(name)) {
    const from = partOf(file.path);
    const paths = importsOf(file).filter((path) => path.startsWith('.'));
    const to = paths.map((path) => partOf(join(dirname(file.path), path))).filter((part) => part !== from);
    imports.set(from, new Set([...(imports.get(from) ?? []), ...to]));
  }
  return imports;
}

/** Returns `path: text` for each match. */
function hits(files: readonly SourceFile[], pattern: RegExp, part: 'code' | 'text' = 'code'): string[] {
  return files.flatMap((file) =>
    [...file[part].matchAll(pattern)].map(([found]) => `${file.path}: ${found.trim().replace(/\s+/g, ' ')}`),
  );
}

const all = CHAIN.flatMap(sourcesOf);

/** A function with an empty body. */
const NOTHING = String.raw`(?:async\s+)?(?:\([^)]*\)|\w+)\s*(?::[^=]*)?=>\s*(?:undefined|null|void 0|\{\s*(?:return;?)?\s*\})`;
/** Arguments with up to three levels of parentheses. */
const ARGUMENTS = String.raw`(?:[^()]|\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\))*`;
/** Code that drops an error without a trace. */
const SWALLOWING = [
  /\bcatch\s*(?:\([^)]*\)\s*)?\{\s*\}/g,
  new RegExp(String.raw`\.catch\(\s*(?:${NOTHING})\s*,?\s*\)`, 'g'),
  new RegExp(String.raw`\.then\(${ARGUMENTS},\s*(?:${NOTHING})\s*,?\s*\)`, 'g'),
];

function swallowing(files: readonly SourceFile[]): ReturnType<typeof hits> {
  return SWALLOWING.flatMap((pattern) => hits(files, pattern));
}

describe('raft-core', () => {
  const files = sourcesOf('raft-core');

  test('depends on nothing at run time', () => {
    const manifest = JSON.parse(readFileSync(join(ROOT, 'packages/raft-core/package.json'), 'utf8'));
    expect(manifest.dependencies ?? {}).toEqual({});
    const outside = files.flatMap((file) => importsOf(file).filter((name) => !name.startsWith('./')));
    expect(outside).toEqual([]);
  });

  test('uses no clock, no random numbers and no promises', () => {
    const impure =
      /\bDate\b|\bMath\.random\b|\bperformance\b|\bset(?:Timeout|Interval|Immediate)\b|\bqueueMicrotask\b/g;
    expect(hits(files, impure)).toEqual([]);
    expect(hits(files, /\basync\b|\bawait\b|\bPromise\b/g)).toEqual([]);
    expect(hits(files, /\b(?:process|globalThis)\b|\b(?:Buffer|console)\./g)).toEqual([]);
  });
});

describe('the packages', () => {
  test('are the known ones', () => {
    const folders = readdirSync(join(ROOT, 'packages'));
    expect(folders.sort()).toEqual([...CHAIN].sort());
  });

  test.for(CHAIN)('%s depends only on packages before it', (name) => {
    const manifest = JSON.parse(readFileSync(join(ROOT, 'packages', name, 'package.json'), 'utf8'));
    const declared = Object.keys(manifest.dependencies ?? {}).filter((other) => other.startsWith('@metad/'));
    const imported = sourcesOf(name)
      .flatMap(importsOf)
      .filter((other) => other.startsWith('@metad/'))
      .map((other) => other.split('/', 2).join('/'));
    const allowed = CHAIN.slice(0, CHAIN.indexOf(name)).map((other) => `@metad/${other}`);
    for (const other of [...declared, ...imported]) expect(allowed).toContain(other);
  });

  test.for(CHAIN)('%s declares all packages that it imports', (name) => {
    const manifest = JSON.parse(readFileSync(join(ROOT, 'packages', name, 'package.json'), 'utf8'));
    const declared = Object.keys(manifest.dependencies ?? {});
    const isKnown = (other: string): boolean =>
      /^(\.|#|node:)/.test(other) ||
      declared.some((known) => other === known || other.startsWith(`${known}/`));
    expect(
      sourcesOf(name)
        .flatMap(importsOf)
        .filter((other) => !isKnown(other)),
    ).toEqual([]);
  });

  test.for(CHAIN)('the folders of %s import each other in one direction only', (name) => {
    const imports = folderImports(name);
    const reaches = (from: string, to: string, seen = new Set<string>()): boolean =>
      [...(imports.get(from) ?? [])].some((next) => {
        if (next === to) return true;
        if (seen.has(next)) return false;
        seen.add(next);
        return reaches(next, to, seen);
      });
    expect([...imports.keys()].filter((part) => reaches(part, part))).toEqual([]);
  });

  test('the top folders of cluster-api import only from lower layers', () => {
    const topOf = (path: string): string => relative('packages/cluster-api/src', path).split('/')[0] ?? '';
    const files = sourcesOf('cluster-api').filter(({ path }) => topOf(path) !== basename(path));
    expect(new Set(files.map(({ path }) => topOf(path)))).toEqual(new Set(LAYERS));
    const upwards = files.flatMap((file) => {
      const allowed = LAYERS.slice(0, LAYERS.indexOf(topOf(file.path)) + 1);
      // Deprecated commands live beside the deprecated exports.
      if (topOf(file.path) === 'metadctl') allowed.push('deprecated.ts');
      return importsOf(file)
        .filter((path) => path.startsWith('.') && path.endsWith('.ts'))
        .filter((path) => !allowed.includes(topOf(join(dirname(file.path), path))))
        .map((path) => `${file.path}: ${path}`);
    });
    expect(upwards).toEqual([]);
  });

  test.for(CHAIN)('%s exports only deprecated names from deprecated.ts', (name) => {
    const textOf = (file: string) =>
      all.find(({ path }) => path === `packages/${name}/src/${file}`)?.text ?? '';
    const [, list = ''] = /\{([^}]*)\} from '\.\/deprecated\.ts'/.exec(textOf('index.ts')) ?? [];
    const isMarked = (one: string): boolean =>
      new RegExp(String.raw`@deprecated.*\nexport (?:async )?\w+ ${one}\b`).test(textOf('deprecated.ts'));
    expect((list.match(/\b(?!type\b)\w+/g) ?? []).filter((one) => !isMarked(one))).toEqual([]);
  });

  test.for(CHAIN)('%s has a DESIGN.md', (name) => {
    expect(existsSync(join(ROOT, 'packages', name, 'DESIGN.md'))).toBe(true);
  });
});

describe('the sources', () => {
  test('are found', () => {
    expect(all.length).toBeGreaterThan(30);
  });

  test(`have no file over ${MAX_FILE_LINES} lines`, () => {
    const long = all
      .filter(({ text }) => text.split('\n').length > MAX_FILE_LINES + 1)
      .map(({ path }) => path);
    expect(long).toEqual([]);
  });

  test('have kebab-case names', () => {
    expect(
      all.map(({ path }) => basename(path)).filter((name) => !/^[a-z0-9]+(-[a-z0-9]+)*\.\w+$/.test(name)),
    ).toEqual([]);
  });

  test('contain no any, no suppressed check and no unfinished code', () => {
    expect(hits(all, /(?::|\bas|<|\|)\s*any\b/g)).toEqual([]);
    expect(hits(all, /@ts-(?:ignore|nocheck|expect-error)|biome-ignore-all/g, 'text')).toEqual([]);
    expect(hits(all, /\b(?:TODO|FIXME|XXX|HACK)\b/g, 'text')).toEqual([]);
    expect(hits(all, /not implemented/gi, 'text')).toEqual([]);
  });

  test('swallow no error', () => {
    expect(swallowing(all)).toEqual([]);
  });

  test('match no error by its message', () => {
    expect(hits(all, /\b(?:error|err|cause)\.message\.(?:includes|match|startsWith|endsWith)\b/g)).toEqual(
      [],
    );
  });

  test('exit only through exitNow, because process.exit can hang', () => {
    expect(hits(all, /\bprocess\.exit\b/g)).toEqual([
      'packages/cluster-api/src/base/process/exit.ts: process.exit',
    ]);
  });

  test('contain no tests', () => {
    expect(all.filter(({ path }) => /\.(test|spec)\./.test(path)).map(({ path }) => path)).toEqual([]);
  });
});

describe('the tests', () => {
  test('are never retried', () => {
    const paths = globSync(['test/**/*.{ts,tsx,mjs}', 'packages/*/test/**/*.{ts,tsx,mjs}'], { cwd: ROOT });
    expect(paths).toContain('test/vitest.config.ts');
    const files = paths.map((path) => {
      const text = readFileSync(join(ROOT, path), 'utf8');
      return { path, text, code: stripped(text) };
    });
    expect(hits(files, /[{,]\s*retry\s*[:,}]/g)).toEqual([]);
  });
});

describe('the top level', skipFor(existsSync(join(ROOT, '.git')) ? null : 'not a Git checkout'), () => {
  test('contains only the expected files', () => {
    const expected = [
      ...[
        '.ci',
        '.gitignore',
        'CHANGELOG.md',
        'CONTRIBUTING.md',
        'LICENSE',
        'README.md',
        'SECURITY.md',
        'biome.json',
        'docs',
        'examples',
        'package.json',
        'packages',
      ],
      ...['pnpm-lock.yaml', 'pnpm-workspace.yaml', 'release', 'test', 'tsconfig.json'],
    ];
    const tracked = execFileSync('git', ['ls-files'], { cwd: ROOT, encoding: 'utf8' }).trim().split('\n');
    const entries = [...new Set(tracked.map((path) => path.split('/')[0] ?? ''))];
    expect(entries.filter((name) => !expected.includes(name))).toEqual([]);
    expect(entries).toEqual(
      expect.arrayContaining(['README.md', 'LICENSE', '.ci', 'examples', 'packages', 'test']),
    );
  });
});

describe('the documents', () => {
  const documents = globSync('**/*.md', { cwd: ROOT, exclude: ['**/node_modules', '**/dist'] });

  // `vitest -u` updates the file.
  test('docs/configuration.md is up to date', async () => {
    await expect(configurationPage()).toMatchFileSnapshot(join(ROOT, 'docs/configuration.md'));
  });

  test.each(documents)('%s links only to files that exist', (path) => {
    const text = readFileSync(join(ROOT, path), 'utf8');
    const links = [...text.matchAll(/\]\((?!https?:|#)([^)#\s]+)[^)]*\)/g)].map(([, link]) => link ?? '');
    expect(links.filter((link) => !existsSync(join(ROOT, dirname(path), link)))).toEqual([]);
  });
});
