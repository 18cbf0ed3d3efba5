import { joinPath, parentOf, ROOT } from '@metad/kv-store/internal/portable';

/** The content of a JSON or YAML file. Every scalar is text, exactly as it was written: `1.10` stays `1.10`. */
export type Tree = string | readonly Tree[] | TreeMap;

export interface TreeMap {
  readonly [key: string]: Tree;
}

/** A tree, and where its parts were written. */
export interface Parsed {
  readonly tree: Tree;
  /** Returns `FILE:LINE` of the part that these keys lead to. It is slow, and meant for errors. */
  readonly where: (keys: readonly PropertyKey[]) => string;
}

/** Wraps a tree that comes from no file, and so has no lines. Messages show `name` instead. */
export function asParsed(tree: Tree, name: string): Parsed {
  return { tree, where: () => name };
}

export function isTreeMap(tree: Tree | undefined): tree is TreeMap {
  return typeof tree === 'object' && !Array.isArray(tree);
}

/** An object in which `__proto__` is an ordinary key. */
export function newTreeMap<Value = Tree>(): Record<string, Value> {
  return Object.create(null);
}

export function partOf({ tree, where }: Parsed, key: string): Parsed {
  return { tree: (isTreeMap(tree) ? tree[key] : undefined) ?? '', where: (keys) => where([key, ...keys]) };
}

export function branchesAbove(paths: Iterable<string>): Set<string> {
  const branches = new Set<string>();
  for (const path of paths) addBranchesAbove(path, branches);
  return branches;
}

export function addBranchesAbove(path: string, branches: Set<string>): void {
  for (let up = parentOf(path); up !== null && !branches.has(up); up = parentOf(up)) branches.add(up);
}

/** Nests the values at and below `base`. A branch with exactly the names 0 to n-1 becomes a list, except the root. */
export function treeOf(base: string, values: Iterable<readonly [path: string, value: string]>): Tree {
  const top = newTreeMap();
  for (const [path, value] of values) {
    if (path === base) return value;
    const names = path.slice(joinPath(base, '/x').length - 1).split('/');
    const last = names.pop() ?? '';
    let branch = top;
    for (const name of names) {
      branch[name] ??= newTreeMap();
      branch = branch[name] as Record<string, Tree>;
    }
    branch[last] = value;
  }
  return withLists(top, base !== ROOT);
}

function withLists(branch: Record<string, Tree>, mayBeList: boolean): Tree {
  const entries = Object.entries(branch);
  for (const [name, child] of entries) if (isTreeMap(child)) branch[name] = withLists(child, true);
  const isList = mayBeList && entries.length > 0 && entries.every(([name], at) => name === String(at));
  return isList ? Object.values(branch) : branch;
}
