import { isBelow, type ModelState, type Values } from './model-state.ts';
import type { Rule } from './operation.ts';

// Computes what a client of the metadata API sees, in the simplest possible way. There is no index and no
// cache between versions, and no code is shared with the product.

/** The view of a client that sees nothing at its path. */
export const MISSING = 'missing';

interface Tree {
  [name: string]: Tree | string;
}

/** Returns the view of a client at a path: JSON with sorted names, or MISSING. */
export function see(state: ModelState, host: string, path: string): string {
  const client = clientOf(state, host);
  const found = isAtOrBelow(path, '/self')
    ? findSelf(client, path.slice('/self'.length))
    : find(client, path);
  return found === null ? MISSING : sorted(found);
}

/** Returns a whole tree, as the manage API shows it. */
export function seeAll(values: Values): string {
  return sorted(treeOf('/', shown(values)) ?? {});
}

/** JSON with sorted names, so that two documents can be compared. */
export function sorted(document: unknown): string {
  return JSON.stringify(document, (_, value: unknown) =>
    value !== null && typeof value === 'object' && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value,
  );
}

interface Client {
  readonly rules: readonly Rule[] | null;
  /** The targets by key (`/node`, `/peers/first`). */
  readonly mapping: Values;
  /** The data that the client may read. */
  readonly leaves: Values;
}

function clientOf(state: ModelState, host: string): Client {
  const rules = state.rules.get(host) ?? null;
  const mapping = new Map(
    [...state.mapping]
      .filter(([path]) => isBelow(path, `/${host}`))
      .map(([path, target]) => [path.slice(host.length + 1), target]),
  );
  const access = rules ?? [...mapping.values()].map((path): Rule => ({ path, mode: 1 }));
  const leaves = new Map([...shown(state.data)].filter(([path]) => mayRead(access, path)));
  return { rules, mapping, leaves };
}

function find(client: Client, path: string): Tree | string | null {
  if (path !== '/') return treeOf(path, client.leaves);
  if (client.rules === null && client.mapping.size === 0) return null;
  const root = treeOf('/', client.leaves);
  const self = findSelf(client, '');
  return { ...(typeof root === 'object' ? root : {}), ...(self === null ? {} : { self }) };
}

/** The data at `/self` + `below`. The path may lead through a key, or be a group of keys. */
function findSelf(client: Client, below: string): Tree | string | null {
  const group: Tree = {};
  for (const [key, target] of client.mapping) {
    if (isAtOrBelow(below, key)) return treeOf(target + below.slice(key.length), client.leaves);
    if (!isBelow(key, below)) continue;
    const names = key.slice(below.length + 1).split('/');
    const found = treeOf(target, client.leaves);
    // A group is visible even if its keys show nothing.
    put(group, found === null ? names.slice(0, -1) : names, found ?? {});
  }
  const isMapped = [...client.mapping.keys()].some((key) => isBelow(key, below));
  return isMapped ? group : null;
}

/** The leaf at a path, the tree below it, or null. */
function treeOf(path: string, leaves: Values): Tree | string | null {
  const own = leaves.get(path);
  if (own !== undefined) return own;
  const below = [...leaves].filter(([leaf]) => isBelow(leaf, path));
  if (below.length === 0) return null;
  const tree: Tree = {};
  for (const [leaf, value] of below)
    put(tree, leaf.slice(path === '/' ? 1 : path.length + 1).split('/'), value);
  return tree;
}

function put(tree: Tree, names: readonly string[], value: Tree | string): void {
  let place = tree;
  for (const [depth, name] of names.entries()) {
    const existing = place[name];
    const isLast = depth === names.length - 1;
    const next = isLast ? value : typeof existing === 'object' ? existing : {};
    if (isLast && typeof existing === 'object' && typeof value === 'object') return;
    place[name] = next;
    if (typeof next === 'object') place = next;
  }
}

/** Caches the visible values, because many clients read the same data. */
const shownOf = new WeakMap<Values, Values>();

/** A value is hidden while there are values below it. */
function shown(values: Values): Values {
  const known = shownOf.get(values);
  if (known !== undefined) return known;
  const paths = [...values.keys()];
  const leaves = new Map([...values].filter(([path]) => !paths.some((other) => isBelow(other, path))));
  shownOf.set(values, leaves);
  return leaves;
}

function isAtOrBelow(path: string, place: string): boolean {
  return path === place || isBelow(path, place);
}

function namesOf(path: string): readonly string[] {
  return path.split('/').filter((name) => name !== '');
}

/** Of all rules that match the path or one of its parents, the most specific one decides. */
function mayRead(rules: readonly Rule[], path: string): boolean {
  const names = namesOf(path);
  let best: { readonly names: readonly string[]; readonly mode: 0 | 1 } | null = null;
  for (const rule of rules) {
    const pattern = namesOf(rule.path);
    const isMatch =
      pattern.length <= names.length && pattern.every((name, level) => name === '*' || name === names[level]);
    if (isMatch && (best === null || isMoreSpecific(pattern, best.names)))
      best = { names: pattern, mode: rule.mode };
  }
  return best?.mode === 1;
}

function isMoreSpecific(one: readonly string[], other: readonly string[]): boolean {
  for (let level = 0; level < Math.min(one.length, other.length); level += 1) {
    if (one[level] !== other[level]) return other[level] === '*';
  }
  return one.length > other.length;
}
