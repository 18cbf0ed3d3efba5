import { BlockList, isIP } from 'node:net';
import type { AccessRule, Leaf } from '@metad/kv-store';
import type { Grant, StateView } from '@metad/kv-store/internal';
import { joinFiles } from '../../src/vm/boot-files/user-data/join.ts';
import { NOT_FOUND } from './test-node.ts';

// What a client sees, computed from the whole stored state. It shares no code with `src/view`.

type Tree = { [name: string]: Node };
type Node = string | Tree | undefined;

export interface NaiveView {
  /** The body of a read as JSON, parsed. Of the paths of cloud-init, only `/latest/user-data` is known. */
  at(path: string): unknown;
  /** The member `access` of an envelope. */
  accessAt(path: string): string;
  /** Whether the client's host has boot files. */
  readonly hasFiles: boolean;
}

/** With `isTraced`, each value from a layer also names that layer. */
export function naiveView(view: StateView, client: string, isTraced = false): NaiveView {
  const registry = view.registry();
  const host = registry.binding(client)?.host;
  const own: Grant = {
    mapping: view.leaves('mapping', `/${client}`).map(([path, to]) => [path.slice(client.length + 1), to]),
    rules: view.rules(client) ?? null,
  };
  const isKnown = host !== undefined || own.rules !== null || own.mapping.length > 0;
  const { mapping, rules } = isKnown ? own : (registry.range(naiveRange(view, client) ?? '') ?? own);
  const profiles = (registry.host(host ?? '')?.profiles ?? []).map((name) => `/profiles/${name}`);
  const keys = mapping
    .filter(([key]) => profiles.length === 0 || namesOf(key)[0] !== 'profile')
    .map(([key, to]): [string, string[]] => [key, to[0] === '[' ? JSON.parse(to) : [to]]);
  if (profiles.length > 0) keys.push(['/profile', profiles]);
  const allowed = rules ?? keys.flatMap(([, targets]) => targets.map((path) => ({ path, mode: 1 as const })));
  const readable = view.leaves('data', '/').filter(([path]) => allows(allowed, path, profiles));
  const root = treeOf(readable);
  const self: Tree = {};
  for (const [key, targets] of keys) {
    const leaves = readable.map(
      ([path, value]): Leaf => [path, isTraced && targets.length > 1 ? value + path : value],
    );
    put(
      self,
      key,
      merged(targets.map((target) => (leaves.length > 0 ? find(treeOf(leaves), target) : undefined))),
    );
  }
  const owners = host === undefined ? [] : [...profiles, host];
  const hasFiles = owners.some((owner) => registry.files(owner).length > 0);
  const stack = owners.reduce<Buffer[]>((earlier, owner) => {
    const file = registry.file(owner, 'user-data');
    return file === undefined ? earlier : [...(registry.merges(owner) ? earlier : []), file];
  }, []);
  const userData = joinFiles('user-data', stack)?.toString() ?? '';
  const at = (path: string): Node => {
    if (path === '/latest/user-data') {
      if (hasFiles) return userData;
      if (isKnown && find(self, '/cloud-init/meta-data/instance-id'))
        return find(self, '/cloud-init/user-data') ?? '';
    }
    if (keys.length > 0) return find({ ...root, self }, path);
    return rules === null || path.startsWith('/self') ? undefined : find(root, path);
  };
  const accessAt = (path: string): string => {
    if (hasFiles && path.startsWith('/latest')) return 'own';
    if (keys.length === 0 && rules === null) return hasFiles ? 'forbidden' : 'none';
    const unmapped = path.startsWith('/self') ? profiles : ['/'];
    const stored = keys.filter(([, to]) => to !== profiles).flatMap(([, to]) => to);
    const ofProfiles = /^\/(self\/profile|profiles)(\/|$)/.test(path) ? profiles : [];
    const targets = stored.length > 0 ? [...stored, ...ofProfiles] : unmapped;
    if (!targets.some((target) => allowsSomeLeaf(allowed, target, profiles))) return 'forbidden';
    return isKnown ? 'own' : 'range';
  };
  return { at: (path) => at(path) ?? NOT_FOUND, accessAt, hasFiles };
}

/** Whether any leaf at or below `target` could be read. It tries the most general leaf that each rule matches there. */
function allowsSomeLeaf(rules: readonly AccessRule[], target: string, profiles: readonly string[]): boolean {
  return [...rules.map(({ path }) => path), ...profiles].some((path) => {
    const below = namesOf(path).slice(namesOf(target).length);
    return allows(
      rules,
      [target, ...below.map((name) => (name === '*' ? 'unnamed' : name))].join('/'),
      profiles,
    );
  });
}

export function naiveRange(view: StateView, client: string): string | null {
  const [address = '', network] = client.split('@');
  if (!isIP(address)) return null;
  const family = address.includes(':') ? 'ipv6' : 'ipv4';
  let best: { name: string | null; bits: number } = { name: null, bits: -1 };
  for (const name of view.registry().names('range', { limit: 1e6 })) {
    const [base = '', bits, itsNetwork] = name.split(/[/@]/);
    if (itsNetwork !== network || base.includes(':') !== address.includes(':')) continue;
    const list = new BlockList();
    list.addSubnet(base, Number(bits), family);
    if (list.check(address, family) && Number(bits) > best.bits) best = { name, bits: Number(bits) };
  }
  return best.name;
}

function merged(layers: readonly Node[]): Node {
  let branches: Tree[] = [];
  let whole: Node;
  for (const layer of layers) {
    if (layer === undefined) continue;
    if (typeof layer === 'string' || Object.keys(layer).every((name, i) => name === String(i)))
      [whole, branches] = [layer, []];
    else branches.push(layer);
  }
  if (branches.length === 0) return whole;
  const names = branches.flatMap((branch) => Object.keys(branch));
  return Object.fromEntries(names.map((name) => [name, merged(branches.map((branch) => branch[name]))]));
}

function allows(rules: readonly AccessRule[], leaf: string, profiles: readonly string[]): boolean {
  const names = namesOf(leaf);
  const strength = ({ path }: AccessRule): string =>
    namesOf(path)
      .map((name) => (name === '*' ? 1 : 2))
      .join('');
  const matching = rules.filter(({ path }) =>
    namesOf(path).every((name, i) => i < names.length && [names[i], '*'].includes(name)),
  );
  if (matching.length === 0) return profiles.includes(`/${names[0]}/${names[1]}`);
  return matching.sort((a, b) => (strength(a) < strength(b) ? 1 : -1))[0]?.mode === 1;
}

function namesOf(path: string): string[] {
  return path.split('/').filter((name) => name !== '');
}

function find(tree: Node, path: string): Node {
  return namesOf(path).reduce<Node>(
    (node, name) => (typeof node === 'object' ? node[name] : undefined),
    tree,
  );
}

/** Makes the branches above `path` even if there is no node. */
function put(tree: Tree, path: string, node: Node): void {
  const [name = '', ...rest] = namesOf(path);
  if (rest.length > 0) {
    const below = typeof tree[name] === 'object' ? tree[name] : {};
    tree[name] = below;
    put(below, rest.join('/'), node);
  } else if (node !== undefined) tree[name] = node;
}

function treeOf(leaves: readonly Leaf[]): Tree {
  const tree: Tree = {};
  for (const [path, value] of leaves) put(tree, path, value);
  return tree;
}
