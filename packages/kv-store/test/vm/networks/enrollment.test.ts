import { join } from 'node:path';
import { nodeId } from '@metad/raft-core';
import { expect, test } from 'vitest';
import {
  type Command,
  type ContentCommand,
  type Operations,
  writeOf,
} from '../../../src/commands/command.ts';
import { ENROLLMENT_LEVEL, TENANT_BOUNDARY_LEVEL } from '../../../src/commands/feature-level.ts';
import type { Version } from '../../../src/commands/version.ts';
import { restoreBackup } from '../../../src/restore.ts';
import type { StateView } from '../../../src/state/state-view.ts';
import type { EnrollHost, PutHost } from '../../../src/vm/commands/registry.ts';
import { findEnrollmentObstacle } from '../../../src/vm/networks/enrollment.ts';
import {
  applyCommands,
  lookInto,
  membershipOf,
  openBoth,
  openStore,
  temporaryDirectory,
  writeCommands,
} from '../../support/fixtures.ts';

const nic = (n: number, network = 'red') => `52:54:00:00:00:0${n}@${network}`;
const uuid = (n: number) => `abcdef00-0000-4000-8000-00000000000${n}`;

function vm(n: number, more: Partial<EnrollHost> = {}): EnrollHost {
  const facts = { network: 'red', uuid: uuid(n), vm: `guest${n}`, nics: [nic(n)], tags: [] };
  return { type: 'enrollHost', ...facts, files: [['meta-data', 'e30=']], ...more };
}

const network = (settings: object, name = 'red') =>
  ({ type: 'setNetwork', name, value: JSON.stringify(settings) }) as const;
const host = (parts: Partial<PutHost>) =>
  ({ type: 'putHost', name: 'db', creates: true, takesOver: false, ...parts }) as const;
const profiles = (...names: string[]) => names.map((name) => ({ type: 'putProfile', name }) as const);
const undo = (version: Version): Operations => [{ type: 'undo', version, overwrites: true, exposes: true }];

const START: Command[] = [
  { type: 'setFeatureLevel', level: ENROLLMENT_LEVEL },
  writeOf([...profiles('base', 'Web', 'db', 'unlisted'), network({ enroll: ['base'] })]),
];

function enrolledIn(view: StateView) {
  const registry = view.registry();
  return registry.names('enrolled', { limit: 100 }).map((row) => {
    const name = row.slice(row.indexOf('/') + 1);
    return { name, ...registry.host(name) };
  });
}

function open() {
  const { state, reader } = openBoth();
  applyCommands(state, ...START);
  return {
    state,
    write: (operations: Operations) => applyCommands(state, { ...writeOf(operations), time: 1 }).results[0],
    hosts: () => reader.read(enrolledIn),
    obstacle: (facts: EnrollHost) => reader.read((view) => findEnrollmentObstacle(view.registry(), facts)),
  };
}

test("the host has the VM's NICs in the network, and a name that all nodes derive from its id", () => {
  const [one, same, later] = [open(), open(), open()];
  later.write(profiles('other'));
  for (const { write } of [one, same, later]) write([vm(1, { nics: [nic(1), nic(2, 'blue'), nic(3)] })]);
  const [made] = one.hosts();
  expect(made).toMatchObject({
    name: `vm-${made?.id?.slice(-12)}`,
    addresses: [nic(1), nic(3)],
    networks: ['red'],
    instanceId: uuid(1),
    tenant: '',
    enrolled: { network: 'red', uuid: uuid(1), vm: 'guest1' },
  });
  expect(made).not.toHaveProperty('identity');
  expect(same.hosts()).toEqual([made]);
  expect(later.hosts()[0]?.name).not.toBe(made?.name);
});

test("tags choose listed profiles in any case, and the order is the network's", () => {
  const { write, hosts } = open();
  write([network({ enrollChoices: ['Web', 'db', 'base'] })]);
  write([vm(1, { tags: ['DB', 'unlisted', 'base', 'web', 'db'] })]);
  expect(hosts()[0]?.profiles).toEqual(['base', 'Web', 'db']);
});

const MANY = Array.from({ length: 16 }, (_, i) => `p${i}`);

test.for<[object, ContentCommand[], Partial<EnrollHost>]>([
  [{ cause: 'off' }, [network({ enroll: [], enrollChoices: ['db'] })], { tags: ['db'] }],
  [{ cause: 'noUuid' }, [], { uuid: '' }],
  [{ cause: 'nicTaken', nic: nic(1), host: 'db' }, [host({ macs: [nic(1)] })], {}],
  [{ cause: 'nicTaken', host: 'db' }, [host({ macs: [nic(2, 'blue')] })], { nics: [nic(1), nic(2, 'blue')] }],
  [{ cause: 'nicTaken', host: '' }, [{ type: 'setRules', rules: [[nic(1), []]] }], {}],
  [{ cause: 'uuidTaken', host: 'db' }, [host({ instanceId: uuid(1) })], {}],
  [{ cause: 'uuidTaken', host: 'db' }, [host({ instanceId: uuid(1).toUpperCase() })], {}],
  [{ cause: 'tooManyProfiles' }, [...profiles(...MANY), network({ enrollChoices: MANY })], { tags: MANY }],
])('with the obstacle %j, an enrollment changes nothing', ([expected, before, facts]) => {
  const { state, write, hosts, obstacle } = open();
  write(before);
  const { version } = state;
  expect(obstacle(vm(1, facts))).toMatchObject(expected);
  expect(write([vm(1, facts)])).toEqual({ type: 'applied', version });
  expect(hosts()).toEqual([]);
});

test('the limit is exact within a batch, and counts only the enrolled hosts of its network', () => {
  const { state, write, hosts, obstacle } = open();
  write([network({ enrollLimit: 2 }), network({ enroll: ['base'] }, 'red2'), host({ macs: [nic(8)] })]);
  write([vm(9, { network: 'red2', nics: [nic(9, 'red2')] })]);
  applyCommands(state, ...[1, 1, 2, 3].map((n) => writeOf([vm(n)])));
  const vms = hosts().map(({ enrolled }) => enrolled?.vm);
  expect(vms.sort()).toEqual(['guest1', 'guest2', 'guest9']);
  expect(obstacle(vm(3))).toEqual({ cause: 'full', limit: 2 });
  write([{ type: 'deleteHost', name: hosts()[0]?.name ?? '' }]);
  expect(obstacle(vm(3))).toBeNull();
});

test('neither a write nor an undo leaves a network with a profile that does not exist', () => {
  const { state, write } = open();
  const refused = (cause: string) => ({ conflict: { cause, host: 'red', address: 'new' } });
  const [listing, removal] = [
    network({ enrollChoices: ['new'] }),
    { type: 'deleteProfile', name: 'new' } as const,
  ];
  expect(write([listing])).toMatchObject(refused('noProfileToEnroll'));
  write(profiles('new'));
  const created = state.version;
  write([listing]);
  expect(write([removal])).toMatchObject(refused('profileEnrolls'));
  expect(write(undo(created))).toMatchObject(refused('profileEnrolls'));
  write([network({ enrollChoices: [] })]);
  const unlisted = state.version;
  expect(write([removal])).toMatchObject({ type: 'applied' });
  expect(write(undo(unlisted))).toMatchObject(refused('noProfileToEnroll'));
});

test('an enrollment can be undone, and so can a removal, unless another VM has the NIC', () => {
  const { state, write, hosts } = open();
  write([vm(1)]);
  write(undo(state.version));
  expect(hosts()).toEqual([]);
  write([vm(1)]);
  const [made] = hosts();
  const removal = { type: 'deleteHost', name: made?.name ?? '' } as const;
  write([removal]);
  write(undo(state.version));
  expect(hosts()).toEqual([{ ...made, born: state.version }]);
  write([removal]);
  const removed = state.version;
  write([vm(2, { nics: [nic(1)] })]);
  expect(write(undo(removed))).toMatchObject({ conflict: { cause: 'taken' } });
});

test('a restored cluster knows its enrolled hosts', async () => {
  const store = openStore();
  writeCommands(store, ...START, network({ enrollLimit: 1 }), vm(1));
  const [backup, dataDir] = [join(temporaryDirectory(), 'backup.db'), join(temporaryDirectory(), 'data')];
  await store.writeBackup(backup, new AbortController().signal);
  const identity = { node: nodeId(7), instance: 'fresh', cluster: 'new cluster' };
  restoreBackup({ backup, dataDir, membership: membershipOf(7), identity });
  lookInto(openStore(dataDir).stateFile, (view) => {
    expect(enrolledIn(view)).toMatchObject([{ enrolled: { uuid: uuid(1) } }]);
    expect(findEnrollmentObstacle(view.registry(), vm(2))).toEqual({ cause: 'full', limit: 1 });
  });
});

function withTenants(level = TENANT_BOUNDARY_LEVEL) {
  const opened = open();
  applyCommands(opened.state, { type: 'setFeatureLevel', level });
  opened.write(['red', 'blue'].map((tenant) => network({ tenant, enroll: ['base'] }, tenant)));
  return opened;
}

test.each([
  ['a host of another tenant', { tenant: 'blue', macs: [nic(1, 'lan')] }, 0],
  ["a host in another tenant's network", { macs: [nic(1, 'blue')] }, 0],
  ['a host of another tenant in the default network', { tenant: 'blue', macs: ['52:54:00:00:00:02'] }, 0],
  ['a host of the same tenant', { tenant: 'red', macs: [nic(1, 'lan')] }, 1],
  ['a host without a tenant', { macs: [nic(1, 'lan')] }, 1],
])('the enrollment of a VM whose MAC address is registered for %s', (_, parts, enrolled) => {
  const { write, hosts } = withTenants();
  write([host(parts)]);
  write([vm(1, { nics: [nic(1), nic(2)] })]);
  expect(hosts()).toHaveLength(enrolled);
});

test("an enrolled host blocks another tenant's VM by its fingerprint, but not by its MAC address", () => {
  const { write, obstacle } = withTenants();
  const proof = 'a'.repeat(32);
  write([vm(1, { network: 'blue', nics: [nic(1, 'blue')], proof })]);
  write([vm(2, { network: 'blue', nics: [nic(2, 'blue')] })]);
  expect(obstacle(vm(3, { nics: [nic(1), nic(2)] }))).toBeNull();
  expect(obstacle(vm(3, { proof }))).toMatchObject({ cause: 'vmHasHost' });
});

test("a VM whose fingerprint has changed is not enrolled in another tenant's network", () => {
  const { write, hosts } = withTenants();
  write([vm(1, { network: 'blue', nics: [nic(1, 'blue')], proof: 'a'.repeat(32) })]);
  write([vm(1, { nics: [nic(2)], proof: 'b'.repeat(32) })]);
  expect(hosts()).toHaveLength(1);
  write([vm(2, { proof: 'c'.repeat(32) })]);
  expect(hosts()).toHaveLength(2);
});

test('below its feature level, only the check before a proposal applies the tenant boundary', () => {
  const { write, hosts, obstacle } = withTenants(TENANT_BOUNDARY_LEVEL - 1);
  write([host({ macs: [nic(1, 'blue')] })]);
  expect(obstacle(vm(1))).toEqual({ cause: 'otherTenant', host: 'db', nic: nic(1, 'blue') });
  write([vm(1)]);
  expect(hosts()).toHaveLength(1);
});
