import { writeOf } from '@metad/kv-store';
import { expect, test } from 'vitest';
import type { RosterPage } from '../../../../src/client/vm/delivery-states.ts';
import { storedGatewayKey } from '../../../../src/vm/records/gateway-keys.ts';
import { ObservedNode } from '../../../support/observed-nodes.ts';
import { addGateway, connectGateway, guideVm, VM_UUID } from '../../../support/test-gateway.ts';

const NIC = '52:54:00:00:00:13@red';
const OTHER_KEY = 'e'.repeat(64);
const cloudInit = { 'user-data': '#!/bin/sh' };

async function open() {
  const node = new ObservedNode();
  const other = { fingerprint: OTHER_KEY, name: 'hv2', networks: ['red'], createdAt: 0, expiresAt: null };
  node.replica.applyAll([
    writeOf([addGateway('red'), { type: 'setSettings', settings: [storedGatewayKey(other)] }]),
  ]);
  await node.write('PUT', '/v1/hosts/web', { macs: [NIC], instanceId: VM_UUID, cloudInit });
  const vmOf = async (name = 'web') => (await node.get<RosterPage>(`/v1/roster?name=${name}`)).hosts[0]?.vm;
  return { node, vmOf, gateway: await connectGateway(node.apps) };
}

test('a node asks for a report until it has it, and the report makes no version', async () => {
  const { node, vmOf, gateway } = await open();
  const version = node.replica.version();
  expect(await vmOf()).toBeUndefined();
  expect(await gateway.probe()).toBe(true);
  expect(await gateway.report([guideVm(NIC)])).toBe(200);
  expect([await gateway.probe('a'), await gateway.probe('b')]).toEqual([false, true]);
  expect(await vmOf()).toEqual({
    gateway: 'hv',
    name: 'vm',
    uuid: VM_UUID,
    product: 'OpenStack Nova',
    reboot: 'safe',
    cause: null,
    remedy: null,
  });
  await gateway.report([], 'b');
  expect(await vmOf()).toBeUndefined();
  expect(node.replica.version()).toBe(version);
});

test('a report lasts while its gateway probes', async () => {
  const { node, vmOf, gateway } = await open();
  await gateway.report([guideVm(NIC)]);
  node.clock.advance(19_000);
  await gateway.probe();
  node.clock.advance(19_000);
  expect(await vmOf()).toBeDefined();
  node.clock.advance(1000);
  expect(await vmOf()).toBeUndefined();
  expect(await gateway.probe()).toBe(false);
  expect(await vmOf()).toBeDefined();
});

test('a gateway reports only with a valid key, and only for its networks', async () => {
  const { node, vmOf, gateway } = await open();
  const blue = '52:54:00:00:00:13@blue';
  await node.write('PUT', '/v1/hosts/blue', { macs: [blue] });
  expect(await (await connectGateway(node.apps, 'd'.repeat(64))).report([guideVm(NIC)])).toBe(401);
  expect(await gateway.report([guideVm(blue), guideVm('10.0.0.1@red')])).toBe(200);
  expect([await vmOf(), await vmOf('blue')]).toEqual([undefined, undefined]);
});

test.each([
  ['no list', 'vms', 400],
  ['a UUID that is none', [guideVm(NIC, { uuid: '$(reboot)' })], 400],
  ['a long name', [guideVm(NIC, { name: 'x'.repeat(129) })], 400],
  ['too many NICs', Array(2001).fill(guideVm(NIC)), 400],
  ['too many bytes', ['x'.repeat(5 * 1024 * 1024)], 413],
])('a report with %s is refused, and the last one stays', async (_, vms, status) => {
  const { vmOf, gateway } = await open();
  await gateway.report([guideVm(NIC)]);
  expect(await gateway.report(vms, 'b')).toBe(status);
  expect(await vmOf()).toMatchObject({ reboot: 'safe' });
});

test('of two VMs with one NIC, the one at risk counts', async () => {
  const { node, vmOf, gateway } = await open();
  const second = await connectGateway(node.apps, OTHER_KEY);
  await gateway.report([guideVm(NIC)]);
  await second.report([guideVm(NIC, { uuid: VM_UUID.replace('7', '8') })]);
  expect(await vmOf()).toMatchObject({ gateway: 'hv2', reboot: 'at-risk' });
  await second.report([]);
  expect(await vmOf()).toMatchObject({ gateway: 'hv', reboot: 'safe' });
});

test.each([
  [undefined, { product: '' }, 'at-risk'],
  ['snippet', { product: '' }, 'safe'],
  ['plain', { product: '' }, 'safe'],
  ['unknown', { product: '' }, 'unknown'],
  ['of a later release', { product: '' }, 'unknown'],
  ['unknown', { product: 'OpenStack Nova' }, 'safe'],
  ['unknown', { product: '', noCloud: true }, 'at-risk'],
  ['snippet', undefined, 'unknown'],
])('with the drive %s and the SMBIOS data %j, a reboot is %s', async (drive, smbios, reboot) => {
  const { vmOf, gateway } = await open();
  await gateway.report([guideVm(NIC, { drive, smbios })]);
  expect(await vmOf()).toMatchObject({ reboot });
});

test.each([
  [`?instance_id=${VM_UUID}`, 'off', 200],
  [`?instance_id=${VM_UUID}`, 'required', 200],
  ['?instance_id=other', 'required', 409],
  ['?instance_id=', 'required', 409],
  ['', 'off', 409],
])(
  "with the query %j and session tokens %s, a drive's boot report gets %i",
  async (query, session, status) => {
    const { node, gateway } = await open();
    await node.write('PUT', '/v1/networks/red', { reports: true, session });
    await gateway.report([guideVm(NIC, { drive: 'snippet' })]);
    expect(await gateway.phoneHome(NIC, query, 'instance_id=of-the-drive')).toBe(status);
  },
);

test("a gateway's details show the drive of a VM without a host", async () => {
  const { node, gateway } = await open();
  await gateway.report([guideVm('52:54:00:00:00:14@red', { drive: 'plain' })]);
  expect(await node.get('/v1/gateway-status/hv')).toMatchObject({ nics: [{ host: null, drive: 'plain' }] });
});
