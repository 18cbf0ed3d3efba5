import { resource } from './workspace.ts';

// A configuration as values, and what a cluster with it must contain.

export type Kind = 'data' | 'host' | 'range' | 'network';

export interface Resource {
  kind: Kind;
  label: string;
  /** The path, the name or the range. */
  key: string;
  /** A number that nothing else has. It is part of what the resource stores, so it can be found after a move. */
  content: number;
  createsFirst?: boolean;
  /** The key is known only in the apply. */
  isLate?: boolean;
  /** Of a host: the content of its data. */
  data?: number | undefined;
  addresses?: string[] | undefined;
  networks?: string[];
}

/** All that matters of a cluster. Ranges, networks and hosts have their content by name. */
export interface Contents {
  data: Record<string, string>;
  range: Record<string, number>;
  network: Record<string, number>;
  host: Record<string, number>;
}

export const addressOf = ({ kind, label }: Resource): string => `metad_${kind}.${label}`;
export const networkOf = (address: string): string => address.split('@')[1] ?? 'default';
export const treeOf = (content: number) => ({ n: `${content}`, b: { n: `${content}` } });
export const mappingOf = (content: number) => ({ role: `/roles/${content}` });
const canonical = (key: string): string => key.replace(/@default$/, '');

/** What the resource owns, as paths: two resources collide if one has a path at or below one of the other. */
function placesOf({ kind, key, data }: Resource): string[] {
  if (kind === 'data') return [`data${key}/`];
  return [`${kind}:${canonical(key)}/`, ...(data === undefined ? [] : [`data/nodes/${key}/`])];
}

export function collide(one: Resource, other: Resource): boolean {
  return placesOf(one).some((a) => placesOf(other).some((b) => a.startsWith(b) || b.startsWith(a)));
}

export function contentsOf(resources: readonly Resource[]): Contents {
  const contents: Contents = { data: {}, range: {}, network: {}, host: {} };
  const store = (path: string, content: number) =>
    Object.assign(contents.data, leavesOf(treeOf(content), path));
  for (const { kind, key, content, data } of resources) {
    if (kind === 'data') store(key, content);
    else contents[kind][canonical(key)] = content;
    if (data !== undefined) store(`/nodes/${key}`, data);
  }
  return contents;
}

export function leavesOf(tree: unknown, path = ''): Record<string, string> {
  if (typeof tree === 'string') return { [path]: tree };
  const branches = Object.entries(tree as object).map(([name, one]) => leavesOf(one, `${path}/${name}`));
  return Object.assign({}, ...branches);
}

export function numbersIn(contents: Contents): Set<number> {
  return new Set(Object.values(contents).flatMap((byName) => Object.values(byName).map(Number)));
}

export function textOf(one: Resource): string {
  const { kind, label, content, data, isLate } = one;
  const attributes = {
    data: { value: treeOf(content) },
    range: { mapping: mappingOf(content) },
    network: { max_lag: content },
    host: {
      ...{ mapping: mappingOf(content), addresses: one.addresses, networks: one.networks },
      data: data === undefined ? undefined : treeOf(data),
      boot_files: { 'user-data': `#!/bin/echo ${content}` },
    },
  }[kind];
  const key = JSON.stringify(one.key);
  const lines = [
    `${{ data: 'path', range: 'range', network: 'name', host: 'name' }[kind]} = ${isLate ? `terraform_data.${label}.output` : key}`,
    ...Object.entries(attributes).flatMap(([name, value]) =>
      value === undefined ? [] : [`${name} = ${JSON.stringify(value)}`],
    ),
    `lifecycle { create_before_destroy = ${one.createsFirst ?? false} }`,
  ];
  const source = isLate ? resource('terraform_data', `input = ${key}`, label) : '';
  return source + resource(`metad_${kind}`, lines.join('\n'), label);
}
