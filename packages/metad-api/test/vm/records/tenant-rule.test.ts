import { writeOf } from '@metad/kv-store';
import { TENANT_RECORDS } from '@metad/kv-store/internal/vm';
import { expect, test, vi } from 'vitest';
import type { GatewayStatusList } from '../../../src/client/vm/managed-gateways.ts';
import { WARNING_HEADER } from '../../../src/core/http/headers.ts';
import { gatewayFlag, restoredGatewayKeys } from '../../../src/vm/records/gateway-keys.ts';
import { EnrollingCluster, hostIn, nicOf, reportOf, vmOf } from '../../support/enrolling-cluster.ts';

const NETWORK = '/v1/networks/red';
const [OWN, WITHOUT_HOST] = [vmOf(1), vmOf(2)];
const COPY = vmOf(3, { nics: OWN.nics });

/** Only the profile gives the network its tenant, and only the network gives the host `db` its tenant. */
async function withVmsOfRed() {
  const cluster = await EnrollingCluster.open();
  await cluster.write('PUT', '/v1/profiles/base', { tenant: 'red' });
  await cluster.write('PUT', '/v1/profiles/other', { tenant: 'blue' });
  await cluster.write('PUT', '/v1/hosts/db', { addresses: [], macs: [nicOf(1)], profiles: ['web'] });
  cluster.hypervisor.report = reportOf(OWN, WITHOUT_HOST);
  await cluster.probe(cluster.hypervisor, 2);
  const hostsOf = async (...vms: (typeof OWN)[]) => {
    const hosts = [];
    for (const vm of vms) hosts.push(hostIn(await cluster.ask(vm)));
    return hosts;
  };
  // This also fills the node's cache.
  expect(await hostsOf(OWN, COPY)).toEqual(['db', 'db']);
  const records = () => cluster.replica.state.read((view) => view.settings(TENANT_RECORDS));
  return { cluster, hostsOf, records };
}

test.for<[string, object]>([
  [NETWORK, { tenant: 'blue', enroll: ['other'] }],
  [NETWORK, { enroll: ['other'] }],
  ['/v1/profiles/base', { tenant: 'blue', takeData: true }],
])('a write of %s with %j leaves the hosts and VMs with their tenant', async ([path, body]) => {
  const { cluster, hostsOf } = await withVmsOfRed();
  const response = await cluster.manage('PUT', path, body);
  expect(response.headers.get(WARNING_HEADER)).toMatch(
    /behind the hosts \\"db.*VMs \\"guest2\\" on hv1 \(52:\S+@red\),/,
  );
  expect(await hostsOf(OWN, COPY, WITHOUT_HOST)).toEqual(['db', null, null]);
  await cluster.write('POST', '/v1/undo', { version: cluster.replica.version() });
  expect(await hostsOf(COPY, WITHOUT_HOST)).toEqual(['db', expect.stringMatching(/^vm-/)]);
});

test('the tenant outlasts a time in which the network has no settings, and a restore', async () => {
  const { cluster, hostsOf, records } = await withVmsOfRed();
  await cluster.write('DELETE', NETWORK);
  await cluster.write('PUT', NETWORK, { tenant: 'blue', enroll: ['other'] });
  expect(await hostsOf(OWN, COPY, WITHOUT_HOST)).toEqual(['db', null, null]);
  const all = cluster.replica.state.read((view) => view.settings(''));
  expect(restoredGatewayKeys(all)).toEqual(expect.arrayContaining(records()));
  expect(records()).toHaveLength(2);
  await cluster.write('PUT', NETWORK, { tenant: 'red', enroll: ['base'] });
  expect(records()).toEqual([]);
});

test('a network that loses its tenant lists its hosts, and refuses no VM', async () => {
  const { cluster, hostsOf } = await withVmsOfRed();
  const response = await cluster.manage('PUT', '/v1/profiles/base', { tenant: '', takeData: true });
  expect(response.headers.get(WARNING_HEADER)).toMatch(/^(?!.*running VMs).*loses its tenant.*hosts \\"db/);
  expect(await hostsOf(OWN, WITHOUT_HOST)).toEqual(['db', expect.stringMatching(/^vm-/)]);
});

test("an undo that would give a running VM's network to another tenant is refused", async () => {
  const { cluster } = await withVmsOfRed();
  const version = await cluster.write('PUT', NETWORK, { tenant: 'blue', enroll: ['other'] });
  cluster.hypervisor.report = reportOf(vmOf(4));
  await cluster.probe(cluster.hypervisor, 1);
  const response = await cluster.manage('POST', '/v1/undo', { version });
  expect([response.status, await response.text()]).toEqual([
    409,
    expect.stringMatching(/guest4.*metadctl network set/),
  ]);
});

test('an enrollment is checked again if its network changes before it is applied', async () => {
  const { cluster, hostsOf } = await withVmsOfRed();
  vi.spyOn(cluster.replica, 'propose').mockImplementationOnce(async (write) => {
    await cluster.write('PUT', NETWORK, { tenant: 'blue', enroll: ['other'] });
    return cluster.replica.propose(write);
  });
  expect(await hostsOf(WITHOUT_HOST)).toEqual([null]);
});

test.for([['red'], [''], ['', 'blue'], ['green', 'red']].map((tenants) => ({ tenants })))(
  "a VM of blue with the MAC address of red's host stays refused when the network passes on to $tenants",
  async ({ tenants }) => {
    const { cluster, hostsOf } = await withVmsOfRed();
    await cluster.write('PUT', '/v1/profiles/base', { tenant: '', takeData: true });
    await cluster.write('PUT', NETWORK, { tenant: 'blue' });
    cluster.hypervisor.report = reportOf(COPY);
    await cluster.probe(cluster.hypervisor, 1);
    for (const tenant of tenants) {
      await cluster.write('PUT', NETWORK, { tenant });
      expect(await hostsOf(COPY, OWN), tenant).toEqual([null, 'db']);
    }
  },
);

test('an undo that would give such a VM the host is refused, even if it leaves the network without a tenant', async () => {
  const { cluster, hostsOf } = await withVmsOfRed();
  await cluster.write('PUT', '/v1/profiles/base', { tenant: '', takeData: true });
  const version = await cluster.write('PUT', NETWORK, { tenant: 'blue' });
  cluster.hypervisor.report = reportOf(COPY);
  await cluster.probe(cluster.hypervisor, 1);
  expect((await cluster.manage('POST', '/v1/undo', { version })).status).toBe(409);
  expect(await hostsOf(COPY)).toEqual([null]);
});

test.for<{ change: string; first?: 'DELETE'; method: 'PUT' | 'DELETE'; body?: object }>([
  { change: 'pass to another tenant', method: 'PUT', body: { tenant: 'blue', enroll: ['other'] } },
  { change: 'lose its tenant', method: 'DELETE' },
  { change: 'gain a tenant', first: 'DELETE', method: 'PUT', body: { tenant: 'blue' } },
])(
  'a network does not $change while the VMs of one of its gateways are unknown',
  async ({ first, method, body }) => {
    const { cluster, records } = await withVmsOfRed();
    if (first) await cluster.write(first, NETWORK);
    const before = records();
    await cluster.addKey('hv2', null, ['red']);
    cluster.replica.applyAll([
      writeOf([{ type: 'setSettings', settings: [gatewayFlag('heard', 'hv2', 1)] }]),
    ]);
    const response = await cluster.manage(method, NETWORK, body);
    expect([response.status, await response.text()]).toEqual([
      409,
      expect.stringMatching(/unknown on the gateways hv2;.*metadctl gateway mute/),
    ]);
    expect(records()).toEqual(before);
    await cluster.write('PUT', '/v1/gateway-status/hv2', { off: true });
    await cluster.write(method, NETWORK, body);
  },
);

const refusedIn = async (cluster: EnrollingCluster) =>
  (await cluster.get<GatewayStatusList>('/v1/gateway-status')).enrollment?.flatMap(
    ({ examples }) => examples,
  );

test("health does not suggest binding a host to its VM's NIC in another tenant's network", async () => {
  const { cluster } = await withVmsOfRed();
  await cluster.write('PUT', '/v1/networks/blue', { tenant: 'blue', enroll: ['other'] });
  await cluster.boot(WITHOUT_HOST);
  cluster.hypervisor.report = reportOf({ ...WITHOUT_HOST, nics: [nicOf(2, 'blue')] });
  await cluster.probe(cluster.hypervisor, 1);
  expect(await refusedIn(cluster)).toMatchObject([
    { remedy: expect.stringMatching(/^(?!.*host bind).*move the VM back/) },
  ]);
});

test('health lists a VM that still has no host after five minutes, if its network enrolls or holds guests', async () => {
  const { cluster } = await withVmsOfRed();
  await cluster.write('PUT', '/v1/networks/blue', { holdUnregistered: true });
  cluster.hypervisor.report = reportOf(OWN, WITHOUT_HOST, vmOf(5, { nics: [nicOf(5, 'blue')] }));
  await cluster.probe(cluster.hypervisor, 1);
  expect(await refusedIn(cluster)).toEqual([]);
  cluster.clock.advance(300_000);
  await cluster.probe(cluster.hypervisor, 1);
  expect(await refusedIn(cluster)).toMatchObject([
    { vm: 'guest5', remedy: `register it with metadctl host add NAME ${nicOf(5, 'blue')}` },
    { vm: 'guest2', remedy: `run metadctl host enroll ${nicOf(2)}` },
  ]);
});

test('health lists an enrolled VM that has a new MAC address on a bridge without a network', async () => {
  const { cluster } = await withVmsOfRed();
  const host = await cluster.boot(WITHOUT_HOST);
  const tap = { tap: 'tap2i0', mac: '52:54:00:00:00:99', network: '', state: 'ignored', reason: '' };
  cluster.hypervisor.report = { vms: [], unserved: [{ ...tap, name: 'guest2', uuid: WITHOUT_HOST.uuid }] };
  await cluster.probe(cluster.hypervisor, 1);
  expect(await cluster.get('/v1/gateway-status')).toMatchObject({
    gateways: [{ problems: [{ kind: 'unserved', message: expect.stringContaining(host) }] }],
  });
});
