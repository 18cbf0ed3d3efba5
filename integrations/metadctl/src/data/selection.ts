import { canonicalPath, isAtOrBelow, joinPath, parentOf, segmentsOf } from '@metad/kv-store/internal';
import type { MetadManageClient } from '@metad/metad-api/client';
import { InvalidArgumentError } from 'commander';
import type { Values } from '../../../operator-shared/src/values.ts';
import { notFound, statusOf, usageError } from '../framework/command-error.ts';

// Reads the data that a command's path argument refers to. A path may have `*` wildcards, and `--where` narrows their
// matches.

/** The content of a part of the data. */
export interface Content {
  readonly path: string;
  /** The values at and below `path`. */
  readonly values: Values;
  /** The paths of the values that belong to a lease. */
  readonly leased: ReadonlySet<string>;
  /** A condition with this version fails if the content has changed since it was read. */
  readonly version: number;
}

/** The result of a path argument: one path, or any number of them if the argument has wildcards. */
export interface Selection {
  /** Everything that was searched. */
  readonly content: Content;
  readonly matches: ReadonlyMap<string, Values>;
  readonly hasWildcard: boolean;
}

/** A condition of `--where`: a value that a matching branch must contain, such as `/role` with `db`. */
export type Filter = readonly [path: string, value: string];

/** Finds the paths that match a path argument. Throws a CommandError if an argument with wildcards matches nothing. */
export async function select(
  client: MetadManageClient,
  { path, where = [] }: { readonly path: string; readonly where?: readonly Filter[] | undefined },
  signal: AbortSignal,
): Promise<Selection> {
  const names = segmentsOf(path);
  const first = names.findIndex((name) => name.includes('*'));
  if (first === -1) {
    if (where.length > 0) throw usageError("--where needs a path with *, such as '/nodes/*/ntp'");
    const content = await readContent(client, path, signal);
    return { content, matches: new Map([[path, content.values]]), hasWildcard: false };
  }
  const content = await readContent(client, `/${names.slice(0, first).join('/')}`, signal);
  const matches = match(content.values, names, where);
  if (matches.size > 0) return { content, matches, hasWildcard: true };
  const filters = where.map(([key, value]) => ` with ${key.slice(1)}=${value}`);
  throw notFound(`nothing matches ${path}${filters.join('')}`);
}

/** Reads a branch of any size. */
export async function readContent(
  client: MetadManageClient,
  path: string,
  signal: AbortSignal,
): Promise<Content> {
  const [values, leased] = [new Map<string, string>(), new Set<string>()];
  // The version of the first page; 0 until it arrives. Later pages may be newer, so a condition with this version also
  // notices a change during the reading.
  let version = 0;
  for await (const [leaf, value] of client.data.leaves(path, {
    signal,
    onLeased: (one) => leased.add(one),
  })) {
    version ||= client.version;
    values.set(leaf, value);
  }
  return { path, values, leased, version };
}

/**
 * For a path without content, returns the first value of the nearest ancestor that has content. If that value is at the
 * ancestor itself, new content at `path` would hide it: reads don't show /a while /a/b exists.
 */
export async function valueAbove(
  client: MetadManageClient,
  path: string,
  signal: AbortSignal,
): Promise<Values> {
  try {
    for (let up = parentOf(path); up !== null; up = parentOf(up)) {
      for await (const leaf of client.data.leaves(up, { pageSize: 1, signal })) return new Map([leaf]);
    }
  } catch (error) {
    // The credential may read only a part of the data.
    if (!isForbidden(error)) throw error;
  }
  return new Map();
}

/**
 * Matches the segments of a path with wildcards. The segments up to the last wildcard select branches that exist. The
 * segments after it may be new.
 */
function match(values: Values, names: readonly string[], where: readonly Filter[]): Map<string, Values> {
  const depth = names.findLastIndex((name) => name.includes('*')) + 1;
  const patterns = names.slice(0, depth).map(patternOf);
  const branches = new Map<string, Map<string, string>>();
  for (const [path, value] of values) {
    const found = segmentsOf(path).slice(0, depth);
    if (!patterns.every((pattern, at) => pattern.test(found[at] ?? ''))) continue;
    const branch = `/${found.join('/')}`;
    branches.getOrInsertComputed(branch, () => new Map()).set(path, value);
  }
  const rest = `/${names.slice(depth).join('/')}`;
  const matches = new Map<string, Values>();
  for (const [branch, content] of branches) {
    if (!where.every(([key, value]) => content.get(joinPath(branch, key)) === value)) continue;
    // A single value has nothing below it.
    if (rest !== '/' && content.has(branch)) continue;
    const matched = joinPath(branch, rest);
    matches.set(matched, new Map([...content].filter(([path]) => isAtOrBelow(path, matched))));
  }
  return matches;
}

/**
 * Returns a function that tests whether a path is at or below one of `paths`, which may have wildcards. Ignores entries
 * that don't start with `/`.
 */
export function matcherOf(paths: readonly string[]): (path: string) => boolean {
  const patterns = paths
    .filter((path) => path.startsWith('/'))
    .map((path) => segmentsOf(canonicalPath(path)).map(patternOf));
  return (path) =>
    patterns.some((names) => {
      const found = segmentsOf(path);
      return found.length >= names.length && names.every((pattern, at) => pattern.test(found[at] ?? ''));
    });
}

function patternOf(name: string): RegExp {
  const literals = name.split('*').map((text) => text.replace(/[\\^$.+?()[\]{}|]/g, '\\$&'));
  return new RegExp(`^${literals.join('.*')}$`, 's');
}

export function collectFilters(text: string, others: readonly Filter[] = []): Filter[] {
  const [, key, value] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
  if (key !== undefined && value !== undefined) return [...others, [canonicalPath(key), value]];
  throw new InvalidArgumentError('Expected KEY=VALUE, such as role=db.');
}

export function isForbidden(error: unknown): boolean {
  return statusOf(error) === 403;
}
