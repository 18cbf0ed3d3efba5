import { expect, test } from 'vitest';
import type { AssignedNetwork } from '../../../../src/client/vm/gateway-assignments.ts';
import { UUID_HEADER } from '../../../../src/vm/records/gateway-protocol.ts';
import { AssigningCluster, MAC } from '../../../support/assigning-cluster.ts';
import { TICK_MS } from '../../../support/gateway-cluster.ts';
import { newGatewayKey } from '../../../support/gateway-node.ts';
import { guideVm, VM_UUID } from '../../../support/test-gateway.ts';

const RED = { network: 'red', bridge: 'br', vlan: 20 };
const BLUE = { ...RED, network: 'blue' };
const UNSERVED = 'this change leaves running VMs without metadata: "vm" on hv';
const moving = (from: string, to: string) =>
  expect.stringContaining(
    `br:20 from the network ${from} (tenant "${from} Ltd") to ${to} (tenant "${to} Ltd")`,
  );

async function withRed(report: object = { vms: [guideVm(`${MAC}@red`, { segment: 'br:20' })] }) {
  const cluster = new AssigningCluster();
  const hv = await cluster.join('hv', ['br', 'tn-*']);
  for (const name of ['red', 'red2', 'blue'])
    await cluster.manage('PUT', `/v1/networks/${name}`, { tenant: `${name.replace('2', '')} Ltd` });
  await cluster.assign({ add: [RED] });
  hv.report = report;
  await cluster.pass(TICK_MS);
  return { cluster, hv };
}

test('a dry run has the warnings of the change, and writes nothing', async () => {
  const { cluster } = await withRed();
  const version = cluster.replica.version();
  for (const [change, warnings] of [
    [{ remove: [RED] }, [UNSERVED]],
    [{ add: [BLUE], force: true }, [moving('red', 'blue'), UNSERVED]],
    [{ add: [{ ...RED, network: 'red2' }], force: true }, [UNSERVED]],
    [{ add: [RED, { ...BLUE, vlan: 30 }] }, undefined],
  ] as const) {
    const result = await cluster.assign({ ...change, dryRun: true });
    expect([result.revision, result.warnings, result.disruptive]).toEqual([1, warnings, warnings && true]);
  }
  expect(cluster.replica.version()).toBe(version);
  expect((await cluster.assign({ remove: [RED] })).warnings).toEqual([UNSERVED]);
});

test('assigning a renamed bridge warns of the taps that are pinned to another network', async () => {
  const nic = { tap: 't', mac: MAC, network: '', name: 'vm', state: 'ignored', reason: '' };
  const { cluster } = await withRed({ unserved: [{ ...nic, segment: 'tn-new', pinnedNetwork: 'red' }] });
  const warningsFor = async (network: string) =>
    (await cluster.assign({ add: [{ network, bridge: 'tn-new' }], dryRun: true })).warnings;
  expect([await warningsFor('red'), await warningsFor('blue')]).toEqual([undefined, [UNSERVED]]);
});

test('giving a VLAN back to its first network warns that its taps stay held', async () => {
  const nic = { tap: 't', mac: MAC, network: '', name: 'vm', state: 'unserved', reason: '' };
  const { cluster, hv } = await withRed();
  await cluster.assign({ add: [BLUE], force: true });
  hv.report = { unserved: [{ ...nic, segment: 'br:20', pinnedNetwork: 'red', newNetwork: 'blue' }] };
  await cluster.pass(TICK_MS);
  expect((await cluster.assign({ add: [RED], force: true })).warnings).toContain(UNSERVED);
});

test('after a restore, health and accept name the VLAN and both tenants', async () => {
  const vms = [guideVm(`${MAC}@blue`, { segment: 'br:20@5' })];
  const { cluster } = await withRed({
    vms,
    assignment: { cluster: 'old', revision: 5, waiting: ['any text'], lost: [BLUE] },
  });
  expect((await cluster.show('hv')).problems).toContainEqual({
    kind: 'restore',
    message: moving('blue', 'red'),
  });
  expect(JSON.stringify((await cluster.show('hv')).problems)).toContain('the cluster does not assign');
  const repeated = await cluster.assign({ add: [BLUE], force: true, dryRun: true });
  expect(repeated.warnings).toEqual([moving('red', 'blue')]);
  expect((await cluster.assign({ accept: true })).warnings).toEqual([moving('blue', 'red'), UNSERVED]);
});

test('a new key warns of each VLAN that it drops or moves, even if the network is assigned elsewhere', async () => {
  const cluster = new AssigningCluster();
  const add = async (...segments: AssignedNetwork[]) => {
    const body = {
      networks: segments.map((one) => one.network),
      segments,
      managedBridges: ['br'],
      publicKey: newGatewayKey().publicKey,
    };
    return (await (await cluster.manage('PUT', '/v1/gateways/hv', body)).json()) as {
      fingerprint: string;
      warnings?: string[];
    };
  };
  cluster.start((await add(RED)).fingerprint);
  await cluster.pass(TICK_MS);
  await cluster.assign({ add: [{ ...RED, vlan: 40 }] });
  const dropped = expect.stringContaining('does not have red=br:20,');
  expect((await add()).warnings).toEqual([dropped]);
  expect((await add(BLUE)).warnings).toEqual([
    expect.stringContaining('br:20 from the network red to blue'),
    dropped,
  ]);
  expect((await add(RED)).warnings).toBeUndefined();
  await cluster.assign({ add: [RED] });
  expect((await add()).warnings).toBeUndefined();
});

test('revoking the key in use warns of its VMs', async () => {
  const { cluster } = await withRed();
  const { headers } = await cluster.manage('DELETE', '/v1/gateways/hv');
  expect(decodeURIComponent([...headers.values()].join())).toContain('leaves running VMs without metadata');
});

test("a bridge with Proxmox's name for a VLAN is explained", async () => {
  const { cluster } = await withRed();
  await cluster.assign({ add: [{ network: 'red', bridge: 'tn-de' }] });
  const { message } = await cluster.assign({ add: [{ network: 'blue', bridge: 'tn-dev1' }] });
  expect(message).toContain('tn-dev1 is treated as tn-de:1');
  expect(message).not.toContain('force');
  const skipped = await cluster.assign({ add: [{ network: 'red', bridge: 'brv30' }] });
  expect([skipped.status, skipped.message]).toEqual([409, expect.stringContaining('specify it as br:30')]);
});

test("the request log explains another tenant's VM in a network without enrollment, so that no tool suggests host add", async () => {
  const { cluster, hv } = await withRed();
  await cluster.manage('PUT', '/v1/hosts/db', { macs: [`${MAC}@blue`] });
  await cluster.ask(hv, 'red', 'br:20', { [UUID_HEADER]: VM_UUID }).ended;
  expect(await (await cluster.manage('GET', '/v1/requests?unknown=true')).json()).toMatchObject({
    requests: [{ notEnrolled: { cause: 'otherTenant', host: 'db' } }],
  });
});
