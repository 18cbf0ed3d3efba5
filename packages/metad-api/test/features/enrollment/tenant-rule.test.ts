import { expect, test, vi } from 'vitest';
import { WARNING_HEADER } from '../../../src/core/http/headers.ts';
import { TENANT_RECORDS } from '../../../src/features/enrollment/tenant-rule.ts';
import { restoredGatewayKeys } from '../../../src/features/gateways/gateway-keys.ts';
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
  [NETWORK, { tenant: 'blue' }],
  [NETWORK, { enroll: ['other'] }],
  ['/v1/profiles/base', { tenant: 'blue' }],
])('a write of %s with %j leaves the hosts and VMs with their tenant', async ([path, body]) => {
  const { cluster, hostsOf } = await withVmsOfRed();
  const response = await cluster.manage('PUT', path, body);
  expect(response.headers.get(WARNING_HEADER)).toMatch(/behind the hosts \\"db.*VMs \\"guest2\\" on hv1,/);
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
  await cluster.write('PUT', NETWORK, { tenant: 'red' });
  expect(records()).toEqual([]);
});

test("an undo that would give a running VM's network to another tenant is refused", async () => {
  const { cluster } = await withVmsOfRed();
  const version = await cluster.write('PUT', NETWORK, { tenant: 'blue' });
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
    await cluster.write('PUT', NETWORK, { tenant: 'blue' });
    return cluster.replica.propose(write);
  });
  expect(await hostsOf(WITHOUT_HOST)).toEqual([null]);
});
