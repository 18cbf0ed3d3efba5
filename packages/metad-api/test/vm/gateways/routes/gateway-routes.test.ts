import { generateKeyPairSync } from 'node:crypto';
import { expect, test } from 'vitest';
import type { GatewayListBody } from '../../../../src/client/vm/managed-gateways.ts';
import { GatewayNode, newGatewayKey } from '../../../support/gateway-node.ts';

const keysOf = async (node: GatewayNode, name: string): Promise<string[]> =>
  (await node.get<GatewayListBody>('/v1/gateways')).gateways.flatMap((one) =>
    one.name === name ? one.fingerprint : [],
  );

const bodyOf = ({ publicKey }: { readonly publicKey: string }, more = {}) => ({
  networks: ['red'],
  publicKey,
  ...more,
});

test('a repeated request changes nothing, and one key has one name and one scope', async () => {
  const node = await GatewayNode.open();
  const key = newGatewayKey();
  const version = await node.write('PUT', '/v1/gateways/hv2', bodyOf(key, { networks: ['red', 'blue'] }));
  expect(await node.write('PUT', '/v1/gateways/hv2', bodyOf(key, { networks: ['blue', 'red'] }))).toBe(
    version,
  );
  for (const name of ['hv2', 'hv3'])
    expect((await node.manage('PUT', `/v1/gateways/${name}`, bodyOf(key))).status).toBe(409);
  expect(await keysOf(node, 'hv2')).toEqual([key.fingerprint]);
});

test('a key that is repeated with other segments is refused', async () => {
  const node = await GatewayNode.open();
  const key = newGatewayKey();
  const put = async (...vlans: number[]) => {
    const segments = vlans.map((vlan) => ({ network: 'red', bridge: 'br0', vlan }));
    return (await node.manage('PUT', '/v1/gateways/hv2', bodyOf(key, { segments }))).status;
  };
  expect([await put(1, 2), await put(2, 1), await put(1, 3), await put(1)]).toEqual([200, 200, 409, 409]);
});

test('a removal names the assigned networks that it drops', async () => {
  const node = await GatewayNode.open();
  await node.write('PUT', '/v1/gateways/hv1', bodyOf(newGatewayKey(), { managedBridges: ['br0'] }));
  await node.write('PATCH', '/v1/gateways', {
    gateways: ['hv1'],
    add: [{ network: 'blue', bridge: 'br0', vlan: 7 }],
  });
  const warningOf = async (path: string) =>
    (await node.manage('DELETE', path)).headers.get('X-Metad-Warning');
  expect(await warningOf('/v1/gateways/hv1?keep=newest')).toBeNull();
  expect(await warningOf('/v1/gateways/hv1')).toContain('assign its networks again: blue=br0:7');
});

test('keep=newest keeps the last key, even if the clock has gone back', async () => {
  const node = await GatewayNode.open();
  const key = newGatewayKey();
  node.replica.now -= 60_000;
  await node.write('PUT', '/v1/gateways/hv1', bodyOf(key));
  for (const _ of [1, 2]) await node.write('DELETE', '/v1/gateways/hv1?keep=newest');
  expect(await keysOf(node, 'hv1')).toEqual([key.fingerprint]);
});

test('a new key replaces the expired ones', async () => {
  const node = await GatewayNode.open();
  const key = newGatewayKey();
  node.replica.now += 3_600_000;
  await node.write('PUT', '/v1/gateways/hv1', bodyOf(key));
  expect(await keysOf(node, 'hv1')).toEqual([key.fingerprint]);
});

const PRIVATE = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' });
const ECDSA = generateKeyPairSync('ec', { namedCurve: 'P-256' }).publicKey.export({
  type: 'spki',
  format: 'pem',
});

test.each([
  ['a private key', 'hv2', { publicKey: PRIVATE }, 'Ed25519 public key'],
  ['another algorithm', 'hv2', { publicKey: ECDSA }, 'Ed25519 public key'],
  ['a damaged key', 'hv2', { publicKey: '-----BEGIN PUBLIC KEY-----\nAA' }, 'Ed25519 public key'],
  ['no network', 'hv2', { networks: [] }, '1 to 256 networks'],
  ['a wildcard', 'hv2', { networks: ['*'] }, 'name of a network'],
  ['an invalid expiry', 'hv2', { expires: 'soon' }, 'expected a date'],
  ['a name with a slash', 'a/b', {}, 'name of a gateway'],
])('%s is refused', async (_, name, more, reason) => {
  const node = await GatewayNode.open();
  const response = await node.manage('PUT', `/v1/gateways/${name}`, bodyOf(newGatewayKey(), more));
  const text = await response.text();
  expect([response.status, text]).toEqual([400, expect.stringContaining(reason)]);
  expect(text).not.toContain('PRIVATE');
});
