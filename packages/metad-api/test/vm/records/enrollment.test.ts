import { expect, test } from 'vitest';
import type { GuestRequests } from '../../../src/client/index.ts';
import { enrollmentAdvice } from '../../../src/client/vm/not-enrolled.ts';
import { WARNING_HEADER } from '../../../src/core/http/headers.ts';
import { guestNameOf, hostnameOf } from '../../../src/vm/records/enrollment.ts';
import {
  EnrollingCluster,
  hostIn,
  nicOf,
  reasonIn,
  reportOf,
  type TestVm,
  uuidOf,
  vmOf,
} from '../../support/enrolling-cluster.ts';

test.for([
  ['web-1', 'web-1'],
  ['Büro_PC.1', 'buro-pc-1'],
  ['Straße Ørsted', 'strasse-orsted'],
  ['сервер-1', ''],
  ['141', ''],
  ['--a  b--', 'a-b'],
  ['a"\nruncmd: [x]', 'a-runcmd-x'],
  [`${'a'.repeat(62)}.b`, 'a'.repeat(62)],
  ['x'.repeat(128), 'x'.repeat(63)],
  ['世界', ''],
  ['', ''],
] as const)('the VM %j gets the host name %j', ([vm, label]) => {
  expect(hostnameOf(vm)).toBe(label);
});

// With the longest name of a network, a reason is longer than the texts that nodes exchange. It must keep its remedy.
const NETWORK = 'customer-vlan-1042'.padStart(63, 'x');
const HOST = 'db-replica-03.example.com';

const nic = (n: number) => nicOf(n, NETWORK);
const vm = (n: number, more: Partial<TestVm> = {}) => vmOf(n, { nics: [nic(n)], ...more });

/** The VM 1 is enrolled, the NIC 2 has an admin's host with the UUID 2, and the NIC 3 has only rules. */
async function populated() {
  const cluster = await EnrollingCluster.open({ network: NETWORK });
  const enrolled = await cluster.boot(vm(1));
  const host = { addresses: [], macs: [nic(2)], instanceId: uuidOf(2).toUpperCase() };
  await cluster.write('PUT', `/v1/hosts/${HOST}`, host);
  await cluster.write('PUT', '/v1/rule', { [nic(3)]: [] });
  return { cluster, enrolled };
}

test.for<[string, TestVm, RegExp, object?]>([
  [
    'a reused MAC address',
    vm(9, { nics: [nic(1)] }),
    /the VM's MAC address is enrolled .* ENROLLED; .*host show ENROLLED$/,
  ],
  [
    'another reused one',
    vm(9, { nics: [nic(9), nic(1)] }),
    /00:01@\S+ is enrolled .* ENROLLED; .*host show ENROLLED$/,
  ],
  [
    'a host and no UUID',
    vm(1, { uuid: '' }),
    /ENROLLED is bound to the UUID of one VM.*restore the VM.s UUID$/,
  ],
  [
    'a NIC of a host',
    vm(9, { nics: [nic(9), nic(2)] }),
    /the VM is already registered; .* show db-\S+ Check that this VM is the host's own VM before you run metadctl host bind/,
  ],
  ['a new NIC', vm(1, { nics: [nic(9), nic(1)] }), /the VM is already registered; .* show ENROLLED/],
  [
    'a NIC with rules',
    vm(9, { nics: [nic(9), nic(3)] }),
    /03@\S+ already has a mapping or access rules; .*host add with --profile$/,
  ],
  [
    "an admin's instance id",
    vm(9, { uuid: uuidOf(2) }),
    /an existing host has the VM's UUID; .* show db-\S+ Check that this VM is the host's own VM before you run metadctl host bind/,
  ],
  ["another VM's UUID", vm(9, { uuid: uuidOf(1) }), /an existing host has the VM's UUID; .* show ENROLLED/],
  ['no UUID', vm(9, { uuid: '' }), /reports no UUID for the VM; .*host add with --profile$/],
  ['a full network', vm(9), /its limit of 1 enrolled hosts; .*--enroll-limit N$/, { enrollLimit: 1 }],
])('a VM with %s is refused, and only operators are told why', async ([, refused, expected, settings]) => {
  const { cluster, enrolled } = await populated();
  await cluster.write('PATCH', `/v1/networks/${NETWORK}`, { ...settings });
  const writes = cluster.replica.writes.length;
  const answer = await cluster.ask(refused);
  expect([answer.status, answer.text, hostIn(answer)]).toEqual([404, 'Not found\n', null]);
  expect(cluster.replica.writes).toHaveLength(writes);
  const reason = reasonIn(answer);
  expect(reason.replaceAll(enrolled, 'ENROLLED')).toMatch(expected);
  expect(reason).toMatch(/^not enrolled: /);
  const seen = { address: refused.nics[0], identified: true, host: null, vm: refused.name, reason };
  expect(await cluster.unknown()).toMatchObject([seen]);
  // Tools get the reason from the code alone.
  const { requests } = await cluster.get<GuestRequests>('/v1/requests?unknown=true');
  const advice = requests.map((request) => enrollmentAdvice({ ...request, reason: 'other words' }));
  expect(`${advice[0]?.problem}; ${advice[0]?.remedy}`).toBe(reason);
  cluster.hypervisor.report = reportOf(refused);
  await cluster.probe(cluster.hypervisor, 1);
  expect((await cluster.show('hv1')).nics[0]).toMatchObject({ state: 'served', host: null, reason });

  await cluster.write('PATCH', `/v1/networks/${NETWORK}`, { holdUnregistered: true });
  const held = await cluster.ask(refused);
  expect([held.status, reasonIn(held)]).toEqual([503, reason]);
  expect(held.text).not.toMatch(/enrolled|vm-|db-/);
  expect(await cluster.unknown()).toMatchObject([{ ...seen, status: 503 }]);
});

test('tags that choose too many profiles are a reason too', async () => {
  const cluster = await EnrollingCluster.open();
  const tags = Array.from({ length: 16 }, (_, i) => `p${i}`);
  await cluster.write('POST', '/v1/batch', {
    do: tags.map((name) => ({ put: `/v1/profiles/${name}`, value: {} })),
  });
  await cluster.write('PATCH', '/v1/networks/red', { enrollChoices: tags });
  expect((await cluster.ask(vmOf(1, { tags }))).status).toBe(404);
  const reason = "not enrolled: the VM's tags select more than 16 profiles; remove some tags from the VM";
  expect(await cluster.unknown()).toMatchObject([
    { reason, notEnrolled: { cause: 'tooManyProfiles', limit: 16 } },
  ]);
  await cluster.boot(vmOf(1, { tags: tags.slice(1) }));
  expect(await cluster.unknown()).toEqual([]);
});

test("a gateway's status has no reason for a VM that has a host, can get one, or whose network enrolls nothing", async () => {
  const cluster = await EnrollingCluster.open();
  const host = await cluster.boot(vmOf(1));
  cluster.hypervisor.report = reportOf(vmOf(1), vmOf(2), vmOf(3, { nics: [nicOf(3, 'blue')] }));
  await cluster.probe(cluster.hypervisor, 1);
  expect((await cluster.show('hv1')).nics).toMatchObject(
    [host, null, null].map((one) => ({ host: one, reason: '' })),
  );
});

test('the requests of a VM with a reused MAC address say nothing about the host that has it', async () => {
  const cluster = await EnrollingCluster.open();
  const [rightful, other] = [vmOf(1), vmOf(2, { nics: [nicOf(1)] })];
  const host = await cluster.boot(rightful);
  const path = '/self/node/key';
  await cluster.write('PUT', `/v1/data/nodes/${host}/key`, 'old');
  // The second read takes the fast path of the cache and of the request log.
  for (const _ of [1, 2]) expect((await cluster.ask(rightful, path)).text).toBe('old');
  expect((await cluster.ask(other, path)).status).toBe(404);
  const version = await cluster.write('PUT', `/v1/data/nodes/${host}/key`, 'new');
  await cluster.write('PATCH', '/v1/networks/red', { holdUnregistered: true });
  cluster.hypervisor.report = reportOf(other);
  for (let round = 0; round < 8; round++) {
    await cluster.pass(5000);
    for (const one of [path, '/openstack']) await cluster.ask(other, one);
  }
  expect(await cluster.get(`/v1/rollout/${version}`)).toMatchObject({ counts: { behind: 1, delivered: 0 } });
  const { hosts } = await cluster.get<{ hosts: object[] }>('/v1/roster');
  expect(hosts).toMatchObject([{ standing: { state: 'served' }, condition: { vm: { own: false } } }]);
  expect(
    JSON.stringify([{ ...hosts[0], condition: null }, await cluster.get(`/v1/requests?host=${host}`)]),
  ).not.toContain(other.uuid);
  expect(JSON.stringify(await cluster.get(`/v1/requests?address=${nicOf(1)}`))).toContain(other.uuid);

  await cluster.ask(rightful, path);
  expect(await cluster.unknown()).toMatchObject([{ uuid: other.uuid }]);
  await cluster.write('DELETE', `/v1/hosts/${host}`);
  await cluster.boot(other);
  expect(await cluster.unknown()).toEqual([]);
});

test("binding a running clone's NIC to the original's host warns, and binding the original's new NIC does not", async () => {
  const cluster = await EnrollingCluster.open();
  const name = await cluster.boot(vmOf(1));
  cluster.hypervisor.report = reportOf(vmOf(1, { nics: [nicOf(1), nicOf(2)] }), vmOf(3, { uuid: uuidOf(1) }));
  await cluster.probe(cluster.hypervisor, 1);
  const warningOf = async (method: string, path: string, body?: object) => {
    const response = await cluster.manage(method, `/v1/hosts/${name}${path}`, body);
    expect(response.status).toBe(200);
    return response.headers.get(WARNING_HEADER) ?? '';
  };
  expect(await warningOf('PUT', `/addresses/${nicOf(2)}`)).not.toContain('several running VMs');
  expect(await warningOf('PUT', `/addresses/${nicOf(3)}`)).toContain('several running VMs');
  expect(await warningOf('PATCH', '', { macs: [nicOf(1), nicOf(2)] })).not.toContain('several running VMs');
  expect(await warningOf('PATCH', '', { macs: [nicOf(1), nicOf(3)] })).toContain('several running VMs');
});

test.for([
  ['Web1.example.com', 'web1.example.com'],
  ['10.0.0.1', ''],
  ['a..b', 'a-b'],
  ['-a.b c', 'a-b-c'],
  [`a.${'b'.repeat(63)}`, `a-${'b'.repeat(61)}`],
] as const)('with FQDNs, the VM %j is called %j', ([vm, name]) => {
  expect(guestNameOf({ vm, fqdn: true })).toBe(name);
});
