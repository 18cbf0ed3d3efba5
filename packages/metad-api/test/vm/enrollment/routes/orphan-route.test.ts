import { expect, test } from 'vitest';
import type { OrphanList } from '../../../../src/client/vm/managed-hosts.ts';
import { EnrollingCluster, nicOf, reportOf, uuidOf, vmOf } from '../../../support/enrolling-cluster.ts';
import type { Hypervisor } from '../../../support/gateway-cluster.ts';
import { settle, versionOf } from '../../../support/test-node.ts';

const having =
  (...vms: number[]) =>
  () => ({ uuids: vms.map(uuidOf) });

/** The VMs 1 to 3 are enrolled. `first` still has the VM 1, and `second` the VM 2. */
async function twoGateways() {
  const cluster = await EnrollingCluster.open();
  for (const n of [1, 2, 3]) await cluster.boot(vmOf(n));
  await cluster.write('PUT', '/v1/hosts/own', { addresses: [], macs: [nicOf(9)], instanceId: uuidOf(9) });
  const first = Object.assign(cluster.hypervisor, {
    report: { run: 'a' },
    inventory: having(1),
  }) as Hypervisor;
  const second = cluster.start(await cluster.addKey('hv2', '1h'), {
    report: { run: 'b' },
    inventory: having(2),
  });
  await cluster.pass(5000);
  return { cluster, first, second };
}

/** Lets time pass until the node answers. Returns the names of the VMs without a hypervisor, or the refusal. */
async function orphans(cluster: EnrollingCluster, query = ''): Promise<string[] | string> {
  let response = null as Response | null;
  void cluster.manage('GET', `/v1/orphans${query}`).then((one) => (response = one));
  await settle();
  for (let seconds = 0; response === null && seconds <= 40; seconds += 5) await cluster.pass(5000);
  if (response === null) return 'no answer';
  const body = (await response.json()) as OrphanList & { message: string };
  return response.ok
    ? body.hosts.map(({ enrolled }) => enrolled.vm).sort()
    : `${response.status} ${body.message}`;
}

test('only the enrolled hosts that no gateway lists are orphans, and nothing is written', async () => {
  const { cluster } = await twoGateways();
  const version = cluster.replica.version();
  expect(await orphans(cluster)).toEqual(['guest3']);
  expect(await orphans(cluster, '?network=red')).toEqual(['guest3']);
  expect(await orphans(cluster, '?network=re')).toMatch(/^409 the network re has no gateway/);
  expect(cluster.replica.version()).toBe(version);
});

test('a VM that moves between the lists of one round is found in the next', async () => {
  const { cluster, first } = await twoGateways();
  const lists = [having(1), having(1, 3)];
  first.inventory = () => lists.shift()?.() ?? null;
  expect(await orphans(cluster)).toEqual([]);
});

test('a gateway of another network raises a doubt unless it sends a list or reports its stopped VMs', async () => {
  const { cluster } = await twoGateways();
  const other = cluster.start(await cluster.addKey('hv3', null, ['blue']));
  await cluster.pass(5000);
  expect(await orphans(cluster)).toEqual([]);
  other.report = { stopped: [], stoppedPartial: true };
  expect(await orphans(cluster)).toEqual([]);
  other.report = { stopped: [] };
  expect(await orphans(cluster)).toEqual(['guest3']);
  other.report = { stopped: [], ...reportOf(vmOf(3, { nics: [nicOf(3, 'blue')] })) };
  expect(await orphans(cluster)).toEqual([]);
});

test('a host is no orphan while a VM without a UUID runs with its MAC address', async () => {
  const { cluster, first } = await twoGateways();
  first.report = { ...first.report, ...reportOf(vmOf(3, { uuid: '' })) };
  expect(await orphans(cluster)).toEqual([]);
});

type Change = (cluster: EnrollingCluster, second: Hypervisor) => unknown;

test.for<[string, Change]>([
  ['has just gone silent', (cluster, second) => cluster.running.delete(second)],
  [
    'is marked as off',
    async (cluster, second) => {
      cluster.running.delete(second);
      await cluster.write('PUT', '/v1/gateway-status/hv2', { off: true });
      await cluster.pass(30_000);
    },
  ],
  ['has an expired key', (cluster) => cluster.clock.advance(3_600_000)],
  ['sends no report', (_, second) => (second.report = null)],
  ['uses only other nodes', (_, second) => (second.nodes = [2])],
  [
    'shares its file with one that sends none',
    (cluster, { key }) => cluster.start(key, { report: { run: 'c' } }),
  ],
  [
    'shares its file with one that sends no report',
    (cluster, { key }) => cluster.start(key, { report: null }),
  ],
])('nothing is listed if a gateway %s', async ([, change]) => {
  const { cluster, second } = await twoGateways();
  await change(cluster, second);
  expect(await orphans(cluster)).toMatch(/^409 [^:]*: hv2 has sent no list of its VMs to this node\. /);
});

test('nothing is listed if a gateway has never been heard, or has a problem, or if the network has none', async () => {
  const { cluster, second } = await twoGateways();
  await cluster.addKey('hv3');
  second.inventory = () => ({ uuids: [], problem: 'no quorum\n' });
  const refusal = await orphans(cluster);
  expect(refusal).toContain('hv3 has sent no list');
  expect(refusal).toContain(`hv2 can't list all VMs: "no quorum\\n"`);
  for (const name of ['hv1', 'hv2', 'hv3']) await cluster.write('DELETE', `/v1/gateways/${name}`);
  expect(await orphans(cluster)).toMatch(/^409 the network red has no gateway/);
});

test('only a gateway that sends no list brings the advice to remove it', async () => {
  const { cluster, second } = await twoGateways();
  second.inventory = () => ({ uuids: [], problem: 'a VM is being restored' });
  expect(await orphans(cluster)).toMatch(/^409 .*"a VM is being restored"$/);
  cluster.running.delete(second);
  expect(await orphans(cluster)).toContain('metadctl gateway remove');
});

test('two hypervisors that share a file are both asked', async () => {
  const { cluster, second } = await twoGateways();
  cluster.start(second.key, { report: { run: 'c' }, inventory: having(3) });
  expect(await orphans(cluster)).toEqual([]);
});

test('a gateway that restarts during a round is asked again', async () => {
  const { cluster, first, second } = await twoGateways();
  let lists = 0;
  first.inventory = () => {
    first.report = { run: 'restarted' };
    lists += 1;
    return having(1)();
  };
  // The round stays open meanwhile.
  second.inventory = () => (lists < 2 ? null : having(2)());
  expect(await orphans(cluster)).toEqual(['guest3']);
  expect(lists).toBe(3);
});

test('a list for another round counts for nothing, and a malformed one is refused', async () => {
  const { cluster, second } = await twoGateways();
  second.inventory = () => ({ id: 'earlier', uuids: [] });
  expect(await orphans(cluster)).toMatch(/^409 /);
  const headers = { ':method': 'POST', 'x-metad-gateway-query': 'inventory' };
  const body = JSON.stringify({ id: 'a', run: 'b', uuids: ['no UUID'], problem: '' });
  expect((await cluster.send(second, 1, headers, body).ended).status).toBe(400);
});

test('a host that is enrolled during the rounds is no orphan, and is newer than the answer', async () => {
  const { cluster } = await twoGateways();
  const version = cluster.replica.version();
  const asking = cluster.manage('GET', '/v1/orphans');
  await settle();
  await cluster.boot(vmOf(4));
  await cluster.pass(10_000);
  expect(versionOf(await asking)).toBe(version);
  expect(await (await asking).json()).toMatchObject({ hosts: [{ enrolled: { vm: 'guest3' } }], enrolled: 3 });
});

test('a node has few rounds at once, and ends them when it stops', async () => {
  const { cluster } = await twoGateways();
  const asking = Array.from({ length: 5 }, () => cluster.manage('GET', '/v1/orphans'));
  expect((await Promise.race(asking)).status).toBe(429);
  cluster.apps(1).stop();
  cluster.clock.advance(50);
  expect((await Promise.all(asking)).map(({ status }) => status).sort()).toEqual([429, 503, 503, 503, 503]);
});

test('a VM with the MAC address of a stopped transient domain does not hide that domain', async () => {
  const { cluster, first } = await twoGateways();
  const domain = { name: 'guest3', proof: '', uuids: [uuidOf(3)], macs: [], transient: true };
  first.report = { ...reportOf(vmOf(4, { nics: [nicOf(3)] })), stopped: [domain] };
  await cluster.pass(5000);
  const hosts = await cluster.hosts('search=guest3&conditions=true');
  expect(hosts).toMatchObject([{ condition: { code: 'transient', command: null } }]);
});

test('a host whose UUID is only in a snapshot is doubtful', async () => {
  const { cluster, first } = await twoGateways();
  const vm = { name: 'guest3', proof: '', uuids: [uuidOf(4), uuidOf(3)], macs: [], transient: false };
  first.inventory = () => ({ ...having(1, 3, 4)(), vms: [vm] });
  const asking = cluster.manage('GET', '/v1/orphans');
  await settle();
  await cluster.pass(10_000);
  expect(await (await asking).json()).toMatchObject({
    hosts: [],
    doubtful: [{ condition: { code: 'otherUuid', message: expect.stringContaining('only in a snapshot') } }],
  });
});
