import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

/** A rule for the whole repository that no other tool checks. */
export interface Rule {
  readonly name: string;
  /** Returns a line for each breach. */
  readonly breaches: (files: readonly File[]) => string[];
  /** The breaches that the repository has on purpose. One that no longer occurs fails the test, too. */
  readonly exceptions?: readonly string[];
  /** Each of these changes makes the sound repository break the rule. */
  readonly refuses: readonly [Texts, ...Texts[]];
}

/** The texts of files by their paths. Null removes a file. */
export type Texts = Readonly<Record<string, string | null>>;

/** A package may depend only on packages before it in this list. */
export const CHAIN = ['raft-core', 'kv-store', 'metad-api', 'cluster-api'];

const COMMENT = String.raw`(?<=^|[\s{(])(?:/\*[\s\S]*?\*/|//.*)`;
const STRING = String.raw`'(?:[^'\\\n]|\\.)+'|"(?:[^"\\\n]|\\.)+"`;
/** One pattern for both, because a string may contain the start of a comment, and a comment a quote. */
const PROSE = new RegExp(`${COMMENT}|''|""|(${STRING})`, 'gm');

/** A file of the repository or of an example. It is read when a rule needs it. */
export class File {
  /** Relative to the top of the repository. */
  readonly path: string;
  readonly #read: () => string;
  #text: string | undefined;
  #code: string | undefined;

  constructor(path: string, read: () => string) {
    this.path = path;
    this.#read = read;
  }

  get text(): string {
    this.#text ??= this.#read();
    return this.#text;
  }

  /** The text without comments, and with `'…'` for each string that is not empty. */
  get code(): string {
    this.#code ??= this.text.replace(PROSE, (found, string) =>
      string ? "'…'" : found.startsWith('/') ? '' : "''",
    );
    return this.#code;
  }
}

export function filesOf(texts: Texts): File[] {
  return Object.entries(texts).flatMap(([path, text]) => (text === null ? [] : new File(path, () => text)));
}

const GENERATED = new Set(['.git', 'dist', 'node_modules']);

export function readFiles(root: string, folder = root): File[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (GENERATED.has(entry.name)) return [];
    if (entry.isDirectory()) return readFiles(root, path);
    return new File(relative(root, path), () => readFileSync(path, 'utf8'));
  });
}

/** The TypeScript sources of one package or tool, or of all. */
export function sourcesIn(files: readonly File[], name = '[^/]+'): File[] {
  const pattern = new RegExp(String.raw`^(?:packages|integrations)/${name}/src/.*\.(?:ts|tsx|mts|js|mjs)$`);
  return files.filter(({ path }) => pattern.test(path));
}

export function testsIn(files: readonly File[]): File[] {
  return files.filter(({ path }) =>
    /^(?:(?:packages|integrations)\/[^/]+\/)?test\/.*\.(?:ts|tsx|mjs)$/.test(path),
  );
}

/** Returns `path: text` for each match. */
export function hits(
  files: readonly File[],
  patterns: readonly RegExp[],
  part: 'code' | 'text' = 'code',
): string[] {
  return files.flatMap((file) =>
    patterns
      .flatMap((pattern) => [...file[part].matchAll(pattern)])
      .map(([found]) => `${file.path}: ${found.trim().replace(/\s+/g, ' ')}`),
  );
}

/** One example for each text, as the file at this path. */
export function eachAt(path: string, first: string, ...others: readonly string[]): Rule['refuses'] {
  return [{ [path]: first }, ...others.map((text) => ({ [path]: text }))];
}

/** Returns a line for each expected name that is missing, and for each other name. */
export function mismatches(expected: readonly string[], found: readonly string[]): string[] {
  return [
    ...expected.filter((name) => !found.includes(name)).map((name) => `${name} is missing`),
    ...[...new Set(found)].filter((name) => !expected.includes(name)).map((name) => `${name} is unknown`),
  ];
}
