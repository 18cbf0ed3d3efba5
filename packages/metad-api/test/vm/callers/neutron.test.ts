import { expect, test, vi } from 'vitest';
import {
  ADDRESS,
  NEUTRON_SECRET,
  PROXY,
  SECRET_PATH,
  TenantNode,
  viaNeutron,
} from '../../support/tenant-node.ts';

const TRUSTING = { xff: true, trustedProxies: [PROXY] };

/** By its address alone, each guest would be the host `plain`. */
async function openNode(): Promise<TenantNode> {
  const node = new TenantNode({ ...TRUSTING, neutronSecrets: ['older', NEUTRON_SECRET] });
  for (const name of ['red', 'blue']) await node.write('PUT', `/v1/networks/${name}`, { neutron: true });
  await node.register('red', `${ADDRESS}@red`, { instanceId: 'r', tenant: 'shop' });
  await node.register('blue', `${ADDRESS}@blue`, { instanceId: 'b' });
  await node.register('plain', ADDRESS, { instanceId: 'p' });
  return node;
}

/** Stores a second host with the instance id of `blue`, which is possible only while the network has no Neutron. */
async function addClone(node: TenantNode): Promise<void> {
  await node.write('PUT', '/v1/networks/blue', {});
  await node.register('clone', '10.0.0.7@blue', { instanceId: 'b' });
  await node.write('PUT', '/v1/networks/blue', { neutron: true });
}

const put = (name: string, instanceId: string, ...addresses: string[]) => ({
  put: `/v1/hosts/${name}`,
  value: { addresses, instanceId },
});
const patch = (name: string, value: object) => ({ patch: `/v1/hosts/${name}`, value });

test.for<[number, string, object[]]>([
  [409, 'a new host', [put('new', 'b')]],
  [409, 'meta-data', [patch('plain', { cloudInit: { 'meta-data': 'instance-id: b' } })]],
  [409, 'the id of a host outside Neutron', [patch('blue', { instanceId: 'p' })]],
  [409, 'two new hosts', [put('one', 'n', '10.0.0.8@red'), put('two', 'n')]],
  [200, 'two hosts outside Neutron', [put('new', 'p', '10.0.0.8')]],
  [200, 'a replaced host', [put('new', 'r', '10.0.0.8@red'), { delete: '/v1/hosts/red' }]],
  [200, 'a swap', [patch('red', { instanceId: 'p' }), patch('plain', { instanceId: 'r' })]],
])('a write that reuses an instance id gets %i: %s', async ([status, , operations]) => {
  const node = await openNode();
  const reply = await node.manage('POST', '/v1/batch', { do: operations });
  const isExplained = (await reply.text()).includes('instance id of another host');
  expect([reply.status, isExplained]).toEqual([status, status === 409]);
  expect(await node.secret(viaNeutron('b'))).toBe('blue');
});

test('an instance id that was just freed through another node can be reused', async () => {
  const node = await openNode();
  vi.spyOn(node.replica, 'readBarrier').mockImplementationOnce(async () => {
    await node.write('DELETE', '/v1/hosts/blue');
    return node.replica.barrier;
  });
  await node.register('next', '10.0.0.7@blue', { instanceId: 'b' });
  expect(await node.secret(viaNeutron('b'))).toBe('next');
});

test('hosts that already share an instance id can be edited and separated', async () => {
  const node = await openNode();
  await addClone(node);
  for (const instanceId of ['b', 'c']) await node.write('PATCH', '/v1/hosts/clone', { instanceId });
  expect(await node.secret(viaNeutron('b'))).toBe('blue');
});

test('tenants with one address are told apart by their instance ids', async () => {
  const node = await openNode();
  expect([await node.secret(viaNeutron('r')), await node.secret(viaNeutron('b'))]).toEqual(['red', 'blue']);
});

test('a signed request needs no trusted proxy', async () => {
  const node = await openNode();
  expect(await node.secret({ ...viaNeutron('r'), client: '198.51.100.1' })).toBe('red');
});

test('X-Forwarded-For chooses only among the addresses of the host in Neutron networks', async () => {
  const node = await openNode();
  await node.write('PATCH', '/v1/hosts/red', { addresses: ['10.0.0.1', '10.0.0.5@red', '10.0.0.6@red'] });
  for (const client of ['10.0.0.1', '10.0.0.6@red']) await node.allow(client, '/nothing');
  const from = (address: string) => node.secret(viaNeutron('r', { 'x-forwarded-for': address }));
  expect([await from('::ffff:10.0.0.6'), await from('fe80::1'), await from('10.0.0.1')]).toEqual([
    404,
    'red',
    'red',
  ]);
});

test('a request that is not accepted never falls back to its address', async () => {
  const node = await openNode();
  await addClone(node);
  for (const [sent, status] of [
    [viaNeutron('r', {}, ''), 403],
    [viaNeutron('b', { 'x-instance-id': 'r' }), 403],
    [viaNeutron('r', { 'x-instance-id-signature': 'ab' }), 403],
    [viaNeutron('r', { 'x-tenant-id': 'other' }), 404],
    [viaNeutron('unknown'), 404],
    [viaNeutron(''), 404],
    [viaNeutron('p'), 404],
    [viaNeutron('b'), 404],
  ] as const)
    expect([sent, await node.secret(sent)]).toEqual([sent, status]);
});

test('a node without the secret refuses an instance id, also from a trusted proxy', async () => {
  const node = new TenantNode(TRUSTING);
  await node.register('plain', ADDRESS);
  const refused = await node.metadata(SECRET_PATH, viaNeutron('r'));
  expect([refused.status, await refused.text()]).toEqual([
    403,
    expect.stringContaining('--neutron_secret_file'),
  ]);
  await node.write('PUT', '/v1/networks/red', { neutron: true });
  expect(await node.secret(viaNeutron('r', {}, ''))).toBe(403);
  expect(() => node.apps.setNeutronSecrets([''])).toThrow(RangeError);
});

test('a held request gets nothing of the next owner of its address', async () => {
  const node = await openNode();
  const held = await node.hold(`${SECRET_PATH}?wait=true`, viaNeutron('r'));
  const barrier = Promise.withResolvers<{ type: 'ready' }>();
  vi.spyOn(node.replica, 'readBarrier').mockReturnValueOnce(barrier.promise);
  const slow = node.secret(viaNeutron('r'), '?consistency=linearizable');
  node.replica.holdBack();
  await node.register('next', `${ADDRESS}@red`, { takeOver: true });
  barrier.resolve({ type: 'ready' });
  expect(await slow).toBe(404);
  node.replica.publishHeldBack();
  expect((await held.response).status).toBe(404);
});

test('a held request ends when its secret is removed, and outlives the removal of another', async () => {
  const node = await openNode();
  const older = await node.hold(`${SECRET_PATH}?wait=true`, viaNeutron('r', {}, 'older'));
  const newer = await node.hold(`${SECRET_PATH}?wait=true`, viaNeutron('r'));
  node.apps.setNeutronSecrets([NEUTRON_SECRET]);
  expect((await older.response).status).toBe(404);
  await node.write('PUT', '/v1/data/nodes/red/secret', 'changed');
  expect((await newer.response).status).toBe(200);
});

test('session tokens cannot be required in a Neutron network, in either order', async () => {
  const node = await openNode();
  const expectRefusal = async (method: string, path: string, body: object, names: string) => {
    const response = await node.manage(method, path, body);
    expect([response.status, await response.text()]).toEqual([409, expect.stringContaining(names)]);
  };
  await expectRefusal('PUT', '/v1/networks/red', { neutron: true, session: 'required' }, 'red');
  await expectRefusal('PUT', '/v1/sessions', { clients: { '10.0.0.9@red': 'required' } }, '10.0.0.9@red');
  await expectRefusal('PUT', '/v1/sessions', { default: 'required' }, 'the default mode');
  await expectRefusal('PATCH', '/v1/hosts/red', { session: 'required' }, 'Neutron');

  const exempt = { neutron: true, session: 'off' };
  for (const name of ['red', 'blue']) await node.write('PUT', `/v1/networks/${name}`, exempt);
  await node.write('PUT', '/v1/sessions', { default: 'required', clients: { '10.0.0.9@a': 'required' } });
  const hosts = Array.from({ length: 130 }, (_, i) => ({
    put: `/v1/hosts/h${i}`,
    value: { addresses: [`10.0.1.${i}@b`] },
  }));
  await node.write('POST', '/v1/batch', { do: hosts });
  await node.register('strict', '10.0.0.9@b', { session: 'required' });
  await expectRefusal('PUT', '/v1/networks/red', { neutron: true }, 'the default mode');
  await expectRefusal('PUT', '/v1/networks/a', exempt, '10.0.0.9@a');
  await expectRefusal('PUT', '/v1/networks/b', exempt, 'the host strict');
  expect(await node.secret(viaNeutron('r'))).toBe('red');
});

test('the proxy gets no status that it cannot pass on, even if an undo requires tokens', async () => {
  const node = await openNode();
  const version = await node.write('DELETE', '/v1/networks/red');
  await node.write('PATCH', '/v1/hosts/red', { session: 'required' });
  await node.write('POST', '/v1/undo', { version });
  expect(await node.secret(viaNeutron('r'))).toBe(403);
  expect(await node.secret({ ...viaNeutron('b'), method: 'POST' })).toBe(404);
  expect((await node.askToken(viaNeutron('b'))).status).toBe(404);
  expect(await node.secret(viaNeutron('b'), 'x'.repeat(3000))).toBe(400);
});

test('the proxy gets a charset with binary files', async () => {
  const node = await openNode();
  await node.write('PATCH', '/v1/hosts/red', { cloudInit: { 'user-data': { base64: '/wA=' } } });
  const response = await node.metadata('/openstack/latest/user_data', viaNeutron('r'));
  expect(response.headers.get('content-type')).toBe('application/octet-stream; charset=iso-8859-1');
  expect([...new Uint8Array(await response.arrayBuffer())]).toEqual([255, 0]);
});
