// The data, mappings and rules of an application cluster, in which each member reads the entries of all members.

import { clientAddress } from '../programs/http-messages.mjs';

export const CLUSTER = '/clusters/cl-1';

/** The variations of the workload. Without any, `hosts` is flat and the members have no rules. */
export interface Layout {
  /** The entries are in `hosts/ROLE/ID` instead of `hosts/ID`. */
  readonly roles?: boolean;
  /** `/self/hosts` has a second layer, which overrides one value of every tenth member. */
  readonly layers?: boolean;
  /** `cluster` allows the whole cluster. `private` also forbids the tokens of the other members. */
  readonly rules?: 'cluster' | 'private';
  /**
   * By default, a write changes one value. `many`: one value in nine of ten entries, and at most 900. `own`: two values in
   * each entry, and each member sees only its own entry.
   */
  readonly change?: 'many' | 'own';
}

/** A `PUT` to `/v1/PATH` on the manage port. */
export interface Write {
  readonly path: string;
  readonly document: unknown;
}

/**
 * A mark is a letter that occurs nowhere else in the data, followed by a number. The load generator can therefore find
 * the latest change and the tokens in a response of any format without parsing it.
 */
export const MARKS = { change: 'Q', token: 'Z', digits: 6 } as const;
/** A response that contains all entries has at least this size per member, in every format. */
export const MIN_ENTRY_BYTES = 220;

const ROLES = ['master', 'worker', 'worker', 'worker', 'client'];
/** The original Metad loses data if more than 5,000 written values are waiting to be copied into its cache. */
const MEMBERS_PER_WRITE = 200;

const mark = (letter: string, n: number): string => letter + String(n).padStart(MARKS.digits, '0');
const idOf = (member: number): string => `i-${member}`;
const roleOf = (member: number): string => ROLES[member % ROLES.length] ?? '';
const numbered = (name: string, count: number): Record<string, string> =>
  Object.fromEntries(Array.from({ length: count }, (_, n) => [`${name}_${n}`, `value-of-${name}-${n}`]));

export const addressOf = (member: number): string => clientAddress(member + 1);

export function entryPathOf({ roles }: Layout, member: number): string {
  return `${CLUSTER}/hosts/${roles ? `${roleOf(member)}/` : ''}${idOf(member)}`;
}

/** The 15 values of a member, which are about 300 bytes of JSON. */
export function entryOf(member: number): Record<string, string> {
  return {
    cpu: '4',
    gid: String(1 + (member % 3)),
    gpu: '0',
    hostname: `node-${member}`,
    instance_class: '1',
    instance_id: idOf(member),
    ip: addressOf(member),
    memory: '8192',
    node_id: `cln-${String(member).padStart(5, '0')}`,
    physical_machine: `rack-${member % 40}`,
    role: roleOf(member),
    sid: String(member + 1),
    status: 'active',
    token: `${mark(MARKS.token, member)}-8f14e45f`,
    zone: `zone-${member % 3}`,
  };
}

export function mappingOf(layout: Layout, member: number): Record<string, string | string[]> {
  if (layout.change === 'own') return { env: `${CLUSTER}/env`, host: entryPathOf(layout, member) };
  return {
    cluster: `${CLUSTER}/cluster`,
    env: `${CLUSTER}/env`,
    hosts: layout.layers ? [`${CLUSTER}/hosts`, `${CLUSTER}/overrides`] : `${CLUSTER}/hosts`,
    host: entryPathOf(layout, member),
    cmd: `${CLUSTER}/cmd/${idOf(member)}`,
  };
}

export function rulesOf(layout: Layout, member: number): { path: string; mode: 0 | 1 }[] {
  if (layout.rules === undefined) return [];
  if (layout.rules === 'cluster') return [{ path: CLUSTER, mode: 1 }];
  return [
    { path: CLUSTER, mode: 1 },
    { path: `${CLUSTER}/hosts/${layout.roles ? '*/*' : '*'}/token`, mode: 0 },
    { path: entryPathOf(layout, member), mode: 1 },
  ];
}

/** Sets up a cluster of `count` members. Only the first `joined` members get an entry in `hosts`. */
export function* setUpWrites(layout: Layout, count: number, joined = count): Generator<Write> {
  yield { path: `data${CLUSTER}`, document: { cluster: numbered('setting', 8), env: numbered('env', 20) } };
  for (let from = 0; from < count; from += MEMBERS_PER_WRITE) {
    const members = Array.from({ length: Math.min(MEMBERS_PER_WRITE, count - from) }, (_, i) => from + i);
    const by = (key: (member: number) => string, value: (member: number) => unknown, among = members) =>
      Object.fromEntries(among.map((member) => [key(member), value(member)]));
    const entries = (value: (member: number) => unknown, among: number[]) =>
      layout.roles
        ? Object.fromEntries(
            [...Map.groupBy(among, roleOf)].map(([role, all]) => [role, by(idOf, value, all)]),
          )
        : by(idOf, value, among);
    const present = members.filter((member) => member < joined);
    const overridden = present.filter((member) => member % 10 === 0);
    const document = {
      cmd: by(idOf, (member) => ({ id: `cmd-${member}`, cmd: 'start', timeout: '600' })),
      ...(present.length > 0 && { hosts: entries(entryOf, present) }),
      ...(layout.layers && { overrides: entries(() => ({ memory: '16384' }), overridden) }),
    };
    yield { path: `data${CLUSTER}`, document };
    yield { path: 'mapping', document: by(addressOf, (member) => mappingOf(layout, member)) };
    if (layout.rules) yield { path: 'rule', document: by(addressOf, (member) => rulesOf(layout, member)) };
  }
}

/** By default, changes one value of the member in the middle. The new values are the mark of `change`. */
export function changeWrite(layout: Layout, count: number, change: number): Write {
  const status = mark(MARKS.change, change);
  if (layout.change === undefined)
    return { path: `data${entryPathOf(layout, count >> 1)}/status`, document: status };
  const [length, values] =
    layout.change === 'own' ? [count, { status, zone: status }] : [Math.min(0.9 * count, 900), { status }];
  const entries = Array.from({ length }, (_, member) => [idOf(member), values]);
  return { path: `data${CLUSTER}/hosts`, document: Object.fromEntries(entries) };
}

/** Adds the entry of a member. If `change` is given, the entry contains its mark. */
export function joinWrite(layout: Layout, member: number, change?: number): Write {
  const document = {
    ...entryOf(member),
    ...(change !== undefined && { status: mark(MARKS.change, change) }),
  };
  return { path: `data${entryPathOf(layout, member)}`, document };
}
