import { expect, test } from 'vitest';
import { AssigningCluster, MAC } from '../../../support/assigning-cluster.ts';
import { GatewayCluster, TICK_MS } from '../../../support/gateway-cluster.ts';
import { guideVm } from '../../../support/test-gateway.ts';

const NIC = { tap: 'tap7', mac: MAC, network: '', name: 'vm', state: 'unserved', reason: 'any' };
const SERVED = [guideVm('52:54:00:00:00:14@red')];

async function reporting(nic: object, vms: readonly object[] = []) {
  const cluster = new GatewayCluster();
  cluster.start(await cluster.addKey('hv'), { report: { vms, unserved: [{ ...NIC, ...nic }] } });
  await cluster.pass(TICK_MS);
  return cluster;
}

test.each([
  ['is unserved in a network', { network: 'red' }, [], true],
  ['cannot be read', { mac: '' }, [], true],
  [
    'has lost its network, while a VM of the same name is served',
    { state: 'ignored', pinnedNetwork: 'blue' },
    SERVED,
    true,
  ],
  ['is of an unsupported kind', {}, [], false],
  ['has lost its network', { state: 'ignored', pinnedNetwork: 'red' }, [], true],
  ['is held, although another is served', { newNetwork: 'blue' }, SERVED, true],
  ['is of an unsupported kind, while another is served', {}, SERVED, false],
  ['has never been in a network', { state: 'ignored' }, [], false],
  ['may not belong to a VM', { name: '', mac: '' }, [], false],
])('the problems for a NIC without a host that %s', async (_, nic, vms, isProblem) => {
  const { problems } = await (await reporting(nic, vms)).show('hv');
  expect(problems).toEqual(
    isProblem ? [{ kind: 'unserved', message: 'does not serve the running VMs "vm"' }] : [],
  );
});

test('a host is found even if many other networks have its MAC address', async () => {
  const cluster = await reporting({ network: 'red' });
  const message = async () => (await cluster.show('hv')).problems[0]?.message;
  for (let i = 0; i < 20; i++) await cluster.manage('PUT', `/v1/hosts/a${i}`, { macs: [`${MAC}@a${i}`] });
  expect(await message()).not.toContain('hosts');
  await cluster.manage('PUT', '/v1/hosts/web', { macs: [`${MAC}@red`] });
  expect(await message()).toMatch(/the hosts web$/);
});

test.each([
  ['a managed VLAN with a network on another gateway', 'br1:20', ['br*'], true],
  ["Proxmox's bridge for that VLAN", 'br1v20', ['br*'], true],
  ['a managed VLAN without a network', 'br1:30', ['br*'], false],
  ['a VLAN whose network was withdrawn', 'br1:21', ['br*'], false],
  ['a bridge that this gateway does not manage', 'br1:20', ['tn-*'], false],
])(
  'the problems of a gateway without an assignment, for a VM on %s',
  async (_, segment, managed, isProblem) => {
    const cluster = new AssigningCluster();
    await cluster.join('old');
    const add = ['red', 'blue'].map((network, at) => ({ network, bridge: 'br1', vlan: 20 + at }));
    for (const change of [{ add }, { remove: [{ network: 'blue' }] }])
      expect(await cluster.assign(change)).toMatchObject({ status: 200 });
    const added = await cluster.join('new', managed);
    added.report = { unserved: [{ ...NIC, state: 'ignored', segment }] };
    await cluster.pass(TICK_MS);
    expect((await cluster.show('new')).problems).toEqual(
      isProblem ? [{ kind: 'unserved', message: 'does not serve the running VMs "vm"' }] : [],
    );
  },
);
