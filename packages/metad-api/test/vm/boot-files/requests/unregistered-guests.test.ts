import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { expect, test, vi } from 'vitest';
import type { RequestReport } from '../../../../src/core/http/observer.ts';
import { ADDRESS, PROXY, TenantNode, viaProxy } from '../../../support/tenant-node.ts';
import type { NodeParts, Sent } from '../../../support/test-node.ts';

const GUEST = { client: ADDRESS };
const EC2_TOKEN = { ...GUEST, method: 'PUT', headers: { 'x-aws-ec2-metadata-token-ttl-seconds': '60' } };
const FILES = { cloudInit: { 'user-data': '#!/bin/sh' } };

async function holdingNode(parts: NodeParts = {}): Promise<TenantNode> {
  const node = new TenantNode({}, parts);
  node.replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
  await node.write('PUT', '/v1/networks/default', { holdUnregistered: true });
  return node;
}

/** The status, or `held` for a 503 that is marked and says when to ask again. */
async function ask(node: TenantNode, path: string, sent: Sent = GUEST): Promise<number | 'held'> {
  const { status, headers } = await node.metadata(path, sent);
  const isHeld =
    status === 503 && headers.get('x-metad-unregistered') === 'true' && headers.has('retry-after');
  return isHeld ? 'held' : status;
}

test('the first request of each data source is held until the registration', async () => {
  const node = await holdingNode();
  const paths = [
    '/nocloud/meta-data',
    '/openstack',
    '/openstack/latest/user_data',
    '/2009-04-04/meta-data/instance-id',
    '/2019-10-01/user-data',
    '/latest/meta-data/hostname',
    '/1.0/meta-data/ami-manifest-path',
  ];
  const askAll = () =>
    Promise.all([...paths.map((path) => ask(node, path)), ask(node, '/latest/api/token', EC2_TOKEN)]);
  expect(new Set(await askAll())).toEqual(new Set(['held']));
  const version = await node.register('web', ADDRESS, FILES);
  expect(new Set(await askAll())).toEqual(new Set([200]));
  await node.write('POST', '/v1/undo', { version });
  expect(new Set(await askAll())).toEqual(new Set(['held']));
});

test('other paths, other networks, long polls and registered addresses are not held', async () => {
  const node = await holdingNode();
  await node.write('PUT', '/v1/networks/red', { proxies: [PROXY] });
  await node.register('bare', '10.0.0.6');
  await node.allow('10.0.0.7', '/');
  for (const [path, sent] of [
    ['/self', GUEST],
    ['/1.0/other', GUEST],
    ['/nocloud/meta-data', viaProxy('red')],
    ['/nocloud/meta-data', { client: '10.0.0.6' }],
    ['/nocloud/meta-data', { client: '10.0.0.7' }],
  ] as const)
    expect(await ask(node, path, sent), JSON.stringify([path, sent])).toBe(404);
  const waiting = await node.hold('/nocloud/user-data?wait=true', GUEST);
  await node.register('web', ADDRESS, FILES);
  expect(await (await waiting.response).text()).toBe('#!/bin/sh');
});

test('a guest in a range is held and listed as unknown, and still reads its data with a token', async () => {
  const node = await holdingNode();
  await node.write('PUT', '/v1/networks/default', { session: 'required' });
  await node.write('PUT', '/v1/data/zone', { secret: 'a' });
  await node.write('PUT', '/v1/ranges/10.0.0.0/24', { mapping: { zone: '/zone' } });
  const unknown = async () => (await node.manage('GET', '/v1/requests?unknown=true')).json();
  expect(await ask(node, '/self/zone/secret', await node.withToken(GUEST))).toBe(200);
  expect(await unknown()).toMatchObject({ requests: [] });
  node.clock.advance(1000);
  for (const client of [ADDRESS, '10.9.0.1']) expect(await ask(node, '/openstack', { client })).toBe('held');
  const held = { status: 503, reason: expect.stringContaining('holds unregistered guests') };
  expect(await unknown()).toMatchObject({ requests: [held, held] });
});

test('a held request has a route of its own, and a proxy may ask for another status', async () => {
  const reports: RequestReport[] = [];
  const node = await holdingNode({ onRequest: (report) => reports.push(report) });
  await ask(node, '/openstack');
  expect(reports.at(-1)).toMatchObject({ route: 'unregistered', status: 503 });
  expect(await ask(node, '/openstack', { ...GUEST, headers: { 'x-metad-unregistered-status': '425' } })).toBe(
    425,
  );
  expect(await ask(node, '/openstack', { ...GUEST, headers: { 'x-metad-unregistered-status': '200' } })).toBe(
    'held',
  );
});

test('a stale node leaves out the mark, so that the guest asks another node', async () => {
  const node = await holdingNode({ staleAfterMs: 1000, servesStale: () => true });
  node.replica.readBarrier = () => new Promise(() => undefined);
  node.clock.advance(1001);
  expect(await ask(node, '/openstack')).toBe(503);
});

test('the setting is shown only if true, and survives a write that omits it', async () => {
  const node = new TenantNode();
  const put = (body: object) => node.manage('PUT', '/v1/networks/red', body);
  const get = async () => (await node.manage('GET', '/v1/networks/red')).json();
  await put({ holdUnregistered: false });
  expect(await get()).not.toHaveProperty('holdUnregistered');
  await put({ holdUnregistered: true });
  await put({ reports: true });
  expect(await get()).toMatchObject({ holdUnregistered: true, reports: true });
  for (const query of ['', '?hold=true'])
    expect(await (await node.manage('GET', `/v1/networks${query}`)).json()).toMatchObject({
      networks: [{ holdUnregistered: true }],
    });
  await put({ holdUnregistered: false });
  expect(await get()).toMatchObject({ reports: false });
  expect(await get()).not.toHaveProperty('holdUnregistered');
});

test.each([true, false])('a write that omits the setting keeps a concurrent change to %s', async (holds) => {
  const node = await holdingNode();
  const path = '/v1/networks/red';
  await node.write('PUT', path, { holdUnregistered: !holds });
  const propose = node.replica.propose.bind(node.replica);
  vi.spyOn(node.replica, 'propose').mockImplementationOnce(async (command) => {
    await node.write('PUT', path, { holdUnregistered: holds });
    return await propose(command);
  });
  await node.write('PUT', path, { reports: true });
  const { reports, holdUnregistered = false } = Object(await (await node.manage('GET', path)).json());
  expect([reports, holdUnregistered]).toEqual([true, holds]);
});
