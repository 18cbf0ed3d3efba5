import { expect, test } from 'vitest';
import { inNetwork } from '../../../src/core/http/client-name.ts';
import { OTHER_NICS_HEADER, UUID_HEADER } from '../../../src/vm/records/gateway-protocol.ts';
import { AssigningCluster, MAC } from '../../support/assigning-cluster.ts';
import { NODES, TICK_MS } from '../../support/gateway-cluster.ts';
import { guideVm, VM_UUID } from '../../support/test-gateway.ts';

const [SECOND, THIRD] = ['52:54:00:00:00:02', '52:54:00:00:00:03'];

/** Red has VLANs 20 and 21. So the key reads red, whoever gets VLAN 20. */
async function withRed() {
  const cluster = new AssigningCluster();
  const hv = await cluster.join('hv');
  await cluster.assign({ add: [20, 21].map((vlan) => ({ network: 'red', bridge: 'br', vlan })) });
  const handTo = async (...networks: string[]) => {
    for (const network of networks)
      await cluster.assign({ add: [{ network, bridge: 'br', vlan: 20 }], force: true });
  };
  return { cluster, hv, handTo };
}

test('a gateway must know the last handover, and may know one that a restore has lost', async () => {
  const { cluster, hv, handTo } = await withRed();
  await handTo('blue', 'red');
  const backup = cluster.backup();
  await handTo('blue', 'red');
  const reads = () =>
    Promise.all(['', '@', '@x', '@3', '@5'].map((known) => cluster.reads(hv, 'red', `br:20${known}`)));
  expect(await reads()).toEqual([false, false, false, false, true]);
  await cluster.restore(backup);
  expect(await reads()).toEqual([false, false, false, true, true]);
});

test.each(['request', 'report'])('an enrollment by a %s omits a NIC on a lost segment', async (way) => {
  const { cluster, hv, handTo } = await withRed();
  await cluster.manage('PUT', '/v1/profiles/base', {});
  await cluster.manage('PUT', '/v1/networks/red', { enroll: ['base'] });
  const nics = [
    [`${MAC}@red`, 'br:21'],
    [`${SECOND}@red`, 'br:20'],
    [`${THIRD}@red`, 'br:21'],
  ];
  // The nodes read this report before the handover, as one that lags would.
  hv.report = { vms: nics.map(([nic = '', segment]) => guideVm(nic, { segment, key: 'vm', tags: '' })) };
  hv.nodes = [2];
  await cluster.pass(TICK_MS);
  await handTo('blue');
  await cluster.pass(TICK_MS);
  for (const node of NODES) expect((await cluster.show('hv', node)).counts).toMatchObject({ served: 2 });
  const facts = { [UUID_HEADER]: VM_UUID, [OTHER_NICS_HEADER]: nics.map((one) => one.join('=')).join() };
  if (way === 'report') await cluster.manage('PUT', `/v1/enrollments/${MAC}@red`);
  else await cluster.ask(hv, 'red', 'br:21', { ':path': '/nocloud/meta-data', ...facts }).ended;
  const isBound = (mac: string) =>
    cluster.replica.state.read((view) => Boolean(view.registry().binding(inNetwork(mac, 'red'))));
  expect([SECOND, THIRD].map(isBound)).toEqual([false, true]);
});
