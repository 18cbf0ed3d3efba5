// What must hold for hosts and for the table `registry` after every command. Each check yields the invariants that are broken.

import { isDeepStrictEqual } from 'node:util';
import type Database from 'better-sqlite3';
import { decodeRules } from '../../src/apply/tables/rule-table.ts';
import { clientAt, networkNameOf } from '../../src/commands/client.ts';
import type { Operations, WriteResult } from '../../src/commands/command.ts';
import { NEXT_GRANTS_LEVEL } from '../../src/commands/feature-level.ts';
import type { Grant } from '../../src/commands/grant.ts';
import { isMacClient } from '../../src/commands/mac-address.ts';
import type { Leaf } from '../../src/commands/state-content.ts';
import { inHostOrder } from '../../src/vm/commands/host-addresses.ts';
import { nextGrant } from '../../src/vm/commands/host-model.ts';
import {
  type Binding,
  type HostRecord,
  MAX_HOST_ADDRESSES,
  type Report,
} from '../../src/vm/commands/registry.ts';

export function rowsOf(db: Database.Database) {
  const all = (sql: string) => db.prepare<[], [string, string]>(sql).raw().all();
  return {
    grants: all("SELECT path, value FROM mapping UNION ALL SELECT '/' || host, rules FROM rules ORDER BY 1"),
    records: new Map(all("SELECT kind || ' ' || name, value FROM registry ORDER BY 1")),
  };
}
export type Rows = ReturnType<typeof rowsOf>;

function recordsIn<Value>({ records }: Rows, kind: string): [string, Value][] {
  return [...records].flatMap(([row, value]) =>
    row.startsWith(`${kind} `) ? [[row.slice(kind.length + 1), JSON.parse(value)]] : [],
  );
}

export const hostsIn = (rows: Rows) => recordsIn<HostRecord>(rows, 'host');

/** One command, and the rows around it. */
export interface Step {
  readonly level: number;
  readonly before: Rows;
  readonly operations: Operations;
  readonly result: WriteResult;
  readonly after: Rows;
}

type Check = readonly [holds: boolean, invariant: string];

/** Returns the broken invariants, each with the host or address that breaks it. */
export function findViolations(step: Step): string[] {
  const [was, is] = [new Registry(step.before), new Registry(step.after)];
  const broken = (subject: string, checks: Iterable<Check>) =>
    [...checks].flatMap(([holds, invariant]) => (holds ? [] : [`${subject}: ${invariant}`]));
  return [
    ...[...is.hosts].flatMap(([name, host]) =>
      broken(`host ${name}`, [
        ...ofRecord(host, step),
        ...ofRows(name, host, is),
        ...ofLife(name, host, was, step),
      ]),
    ),
    ...[...is.bindings].flatMap(([client, binding]) =>
      broken(client, ofLease(client, binding, was, is, step)),
    ),
    ...broken('registry', ofTable(is)),
    ...broken('command', ofCommand(was, is, step)),
  ];
}

class Registry {
  readonly rows: Rows;
  readonly hosts: ReadonlyMap<string, HostRecord>;
  readonly bindings: ReadonlyMap<string, Binding>;
  /** The clients with a mapping or rules. */
  readonly granted: ReadonlySet<string>;

  constructor(rows: Rows) {
    this.rows = rows;
    this.hosts = new Map(hostsIn(rows));
    this.bindings = new Map(recordsIn<Binding>(rows, 'address'));
    this.granted = new Set(rows.grants.map(([path]) => clientAt(path)));
  }

  grant(client: string): Grant {
    const own = this.rows.grants.filter(([path]) => clientAt(path) === client);
    const keyed = own.map(([path, value]): Leaf => [path.slice(client.length + 1), value]);
    const rules = keyed.find(([key]) => key === '')?.[1];
    return {
      mapping: keyed.filter(([key]) => key !== ''),
      rules: rules === undefined ? null : decodeRules(rules),
    };
  }

  /** The target of the key `node`, unless keys below it hide it. */
  nodeTarget(client: string): string | undefined {
    const keys = this.grant(client).mapping.filter(([key]) => `${key}/`.startsWith('/node/'));
    return keys.every(([key]) => key === '/node') ? keys[0]?.[1] : undefined;
  }

  files(host: string): string[] {
    return [...this.rows.records.keys()].filter((row) => row.startsWith(`file ${host}/`));
  }
}

const isUnique = (values: readonly string[]): boolean => new Set(values).size === values.length;
const isSorted = (values: readonly string[]): boolean => isDeepStrictEqual(values, values.toSorted());

/** A host's record by itself. */
function* ofRecord(host: HostRecord, { level, result }: Step): Iterable<Check> {
  const { addresses, networks, parked, next } = host;
  yield [(parked === null) === addresses.length > 0, 'it has either addresses or a parked grant'];
  yield [isUnique(addresses), 'no address is listed twice'];
  yield [isDeepStrictEqual(addresses, inHostOrder(addresses)), 'its IP addresses come first'];
  yield [Math.max(addresses.length, networks.length) <= MAX_HOST_ADDRESSES, 'it is within the limits'];
  yield [isUnique(networks) && isSorted(networks), 'its networks are a sorted set'];
  yield [
    addresses.every((one) => networks.includes(networkNameOf(one))),
    'it is in the networks of its addresses',
  ];
  yield [host.born <= result.version, 'it is not born in the future'];
  yield [
    host.identity === undefined || !host.followsSeed,
    'with an identity, no data decides its instance id',
  ];
  yield [
    host.profiles === undefined || (host.profiles.length > 0 && host.isRegistered && !host.followsSeed),
    'with profiles, it is registered and follows no seed',
  ];
  const kept = [parked ?? [], next?.map(([, grant]) => grant) ?? []].flat();
  yield [kept.every(({ mapping }) => isSorted(mapping.map(([key]) => key))), 'its kept grants are sorted'];
  if (next === undefined) return;
  const waiting = next.map(([network]) => network);
  yield [
    level >= NEXT_GRANTS_LEVEL && host.isRegistered,
    'only a registered host has `next`, from its level on',
  ];
  yield [
    waiting.length > 0 && isUnique(waiting) && isSorted(waiting),
    '`next` is a sorted set, and not empty',
  ];
  yield [waiting.every((one) => networks.includes(one)), '`next` is only for its networks'];
}

/** A host's record against the other rows. */
function* ofRows(name: string, host: HostRecord, is: Registry): Iterable<Check> {
  const { records } = is.rows;
  yield [host.addresses.every((one) => is.bindings.get(one)?.host === name), 'it owns its addresses'];
  yield [(host.profiles ?? []).every((one) => records.has(`profile ${one}`)), 'its profiles exist'];
  const report: Report | null = JSON.parse(records.get(`report ${name}`) ?? 'null');
  yield [
    report === null || (report.id === host.id && report.instanceId === host.instanceId),
    'its report is of this life and this instance',
  ];
  if (host.isRegistered) return;
  yield [
    host.addresses.length > 0 && host.addresses.every((one) => is.nodeTarget(one) === `/nodes/${name}`),
    'unregistered, it consists of addresses whose key `node` names it',
  ];
  yield [isDeepStrictEqual(host.networks, ['default']), 'unregistered, it is only in the default network'];
  yield [
    host.identity === undefined && is.files(name).length === 0 && !records.has(`session ${name}`),
    'unregistered, it has no identity, files or session mode',
  ];
}

/** A host against the one that had its name before the command. */
function* ofLife(name: string, host: HostRecord, was: Registry, { result }: Step): Iterable<Check> {
  const old = was.hosts.get(name);
  if (old?.id === host.id) {
    yield [host.born === old.born, 'a life keeps its beginning'];
    yield [isDeepStrictEqual(host.enrolled, old.enrolled), 'a life keeps its VM'];
    yield [host.isRegistered || !old.isRegistered, 'a life stays registered'];
  } else yield [host.born === result.version, 'a new life begins with this version'];
  yield [
    [...was.hosts].every(([other, { id }]) => other === name || id !== host.id),
    'its id was no other host’s',
  ];
}

/** The owner of an address against the one before the command. */
function* ofLease(
  client: string,
  binding: Binding,
  was: Registry,
  is: Registry,
  step: Step,
): Iterable<Check> {
  const old = was.bindings.get(client);
  yield [binding.since <= step.result.version, 'its address lease does not begin in the future'];
  if (old?.tenure !== binding.tenure) return;
  const [from, to] = [was.hosts.get(old.host), is.hosts.get(binding.host)];
  // A mapping that names another host keeps the address lease, so that its waits go on.
  const isRemapped = is.nodeTarget(client) === `/nodes/${binding.host}` && to?.isRegistered === false;
  yield [from?.id === to?.id || isRemapped, 'it comes to a registered host with a new address lease'];
}

/** The table as a whole. */
function* ofTable({ rows, hosts, bindings, granted }: Registry): Iterable<Check> {
  yield [isUnique([...hosts.values()].map(({ id }) => id)), 'no two hosts have the same id'];
  yield [
    isUnique([...bindings.values()].map(({ tenure }) => tenure)),
    'no two addresses have the same address lease',
  ];
  const owned = [...hosts.values()].flatMap(({ addresses }) => addresses);
  yield [isUnique(owned), 'no address has two owners'];
  const needed = new Set([
    ...[...hosts].flatMap(([name, { id, instanceId, networks, identity, profiles = [], enrolled }]) => [
      `host ${name}`,
      `id ${id}/${name}`,
      `instance ${instanceId}/${name}`,
      ...networks.map((network) => `member ${network}/${name}`),
      ...profiles.map((profile) => `user ${profile}/${name}`),
      ...(enrolled === undefined ? [] : [`enrolled ${enrolled.network}/${name}`]),
      ...(identity === undefined ? [] : [`identity ${name}`]),
    ]),
    ...owned.map((client) => `address ${client}`),
    ...owned.filter((client) => !granted.has(client)).map((client) => `empty ${client}`),
    ...[...granted].filter((client) => !owned.includes(client)).map((client) => `unnamed ${client}`),
  ]);
  for (const row of needed) yield [rows.records.has(row), `the row "${row}" exists`];
  for (const row of rows.records.keys()) {
    if (row.startsWith('left ')) continue;
    const [, host] = /^(?:file|session|report) ([^/]+)/.exec(row) ?? [];
    const [, profile] = /^(?:profile |file \/profiles\/)([^/]+)/.exec(row) ?? [];
    const isOwned =
      host === undefined ? profile !== undefined && rows.records.has(`profile ${profile}`) : hosts.has(host);
    yield [
      isOwned || needed.has(row) || row.startsWith('network '),
      `the row "${row}" has a reason to exist`,
    ];
  }
  for (const [name, { enroll = [], enrollChoices = [] }] of recordsIn<Record<string, string[]>>(
    rows,
    'network',
  ))
    for (const profile of [...enroll, ...enrollChoices])
      yield [rows.records.has(`profile ${profile}`), `the profile ${profile} of the network ${name} exists`];
}

/** The mappings and rules against the grant that the command gives or takes. */
function* ofCommand(was: Registry, is: Registry, { level, operations, result }: Step): Iterable<Check> {
  if (result.type !== 'applied') {
    yield [isDeepStrictEqual(is.rows, was.rows), 'a refused command changes nothing'];
    return;
  }
  if (operations.every(knowsNoMacs))
    for (const mac of [...was.bindings.keys()].filter(isMacClient))
      yield [is.bindings.get(mac)?.tenure === was.bindings.get(mac)?.tenure, `${mac} stays with its host`];
  // An undo may bring such a key back. The key of the profiles then hides it.
  const hasOwnKey = (all: Registry, name: string): boolean => {
    const host = all.hosts.get(name);
    if (host?.profiles === undefined) return false;
    const kept = [host.parked ?? [], host.next?.map(([, grant]) => grant) ?? []].flat();
    const grants = [...kept, ...host.addresses.map((one) => all.grant(one))];
    return grants.some(({ mapping }) => mapping.some(([key]) => key === '/profile'));
  };
  for (const name of operations[0]?.type === 'undo' ? [] : is.hosts.keys())
    yield [
      !hasOwnKey(is, name) || hasOwnKey(was, name),
      `${name} does not get both profiles and the key \`profile\``,
    ];
  const last = operations.at(-1);
  if (last?.type === 'enrollHost' && operations.length === 1)
    yield [
      [...was.rows.records].every(([row, value]) => is.rows.records.get(row) === value) &&
        is.hosts.size <= was.hosts.size + 1,
      'an enrollment changes no record, and adds at most one host',
    ];
  if (last?.type === 'putHost') {
    const host = is.hosts.get(last.name);
    const grants = [host?.parked ?? [], host?.addresses.map((one) => is.grant(one)) ?? []].flat();
    const given = (grant: Grant): Grant => ({
      mapping: last.mapping ?? grant.mapping,
      rules: last.rules === undefined ? grant.rules : last.rules,
    });
    yield [
      grants.length > 0 && grants.every((one) => isEqual(one, given(one))),
      'the whole host has the given grant',
    ];
  }
  // Other operations of the write could change the same rows.
  if (last === undefined || operations.length > 1 || !('name' in last) || last.type.endsWith('Profile'))
    return;
  const old = was.hosts.get(last.name);
  const lost = old?.addresses.filter((one) => !is.hosts.get(last.name)?.addresses.includes(one)) ?? [];
  yield [lost.every((one) => !is.granted.has(one)), 'a released address keeps no mapping and no rules'];
  if (
    last.type !== 'bindAddress' ||
    level < NEXT_GRANTS_LEVEL ||
    !old ||
    old.addresses.includes(last.address)
  )
    return;
  const addresses = old.addresses.map((one) => [one, was.grant(one)] as const);
  const due = nextGrant({ addresses, parked: old.parked, next: old.next ?? [] }, networkNameOf(last.address));
  yield [isEqual(is.grant(last.address), due), 'a new address gets the next grant of its network'];
}

/** Whether a program that knows no MAC addresses could send the command, without asking to remove or revert a host. */
function knowsNoMacs(command: Operations[number]): boolean {
  return !['undo', 'deleteHost'].includes(command.type) && !/"macs"|52:54:/.test(JSON.stringify(command));
}

/** Of two values for a key, the last one counts. */
function isEqual(one: Grant, other: Grant): boolean {
  return isDeepStrictEqual([new Map(one.mapping), one.rules], [new Map(other.mapping), other.rules]);
}
