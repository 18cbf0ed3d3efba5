import { HOLD_SETTING } from '@metad/kv-store/internal';
import { expect, test } from 'vitest';
import { addressOf, GroupNode, SHOP, TTL_MS } from '../../support/group-node.ts';
import { TenantNode } from '../../support/tenant-node.ts';
import { JSON_TYPE } from '../../support/test-node.ts';

test.each([
  [{ ttl: 2 }, 'shop/ttl: expected a whole number of seconds from 3 to 86400'],
  [{ ttl: '15s' }, 'shop/ttl: expected a whole number'],
  [{ slots: 101 }, 'from 1 to 100'],
  [{ slot: 1 }, 'shop/slot: expected one of the settings'],
  [{ profile: { a: 'b' } }, 'expected one of the settings'],
  [{ hosts: 'web-1' }, 'expected a list of at most 256 hosts'],
  [{ hosts: Array(257).fill('a') }, 'hosts/256: expected a list'],
  ...['/', 'live', '/live/', '/live/*', '/nodes', '/_metad/x'].map(
    (presence) => [{ presence }, 'expected a branch'] as const,
  ),
] as const)('the declaration %j is refused', async (settings, message) => {
  const node = await GroupNode.open(0);
  const response = await node.manage('PUT', '/v1/data/_metad/groups/shop', settings);
  expect([response.status, await response.text()]).toEqual([400, expect.stringContaining(message)]);
  expect(await node.group()).toMatchObject({ ...SHOP, warning: null });
});

test('a cluster has at most 1000 groups, and none below feature level 11', async () => {
  const groups = Object.fromEntries(Array.from({ length: 1000 }, (_, i) => [`g${i}`, { slots: 1 }]));
  const node = await GroupNode.open(0);
  expect((await node.manage('PUT', '/v1/data/_metad/groups', groups)).status).toBe(400);
  expect((await new TenantNode().manage('PUT', '/v1/data/_metad/groups/shop', SHOP)).status).toBe(409);
});

test('a declaration needs the scope write for all paths', async () => {
  const node = await GroupNode.open(0);
  const admin = 'the-token-of-the-administrator';
  node.apps.manage.setTokens([admin]);
  const put = (token: string, path: string, body: object) =>
    node.manage('PUT', path, body, { headers: { ...JSON_TYPE, authorization: `Bearer ${token}` } });
  const statusWith = async (name: string, write: unknown) => {
    const { token } = (await (await put(admin, `/v1/credentials/${name}`, { scopes: { write } })).json()) as {
      token: string;
    };
    return (await put(token, '/v1/data/_metad/groups/shop', { ttl: 9 })).status;
  };
  expect([await statusWith('some', ['/_metad']), await statusWith('all', true)]).toEqual([403, 200]);
});

test('without a group, no timer runs and nothing is written', async () => {
  const node = await GroupNode.open(1);
  await node.join(1);
  await node.write('DELETE', '/v1/data/_metad');
  await node.pass(500);
  const writes = node.replica.writes.length;
  node.apps.maintain();
  expect([await node.ask(1, 'up'), await node.ask(1, 'take'), node.clock.timersLater()]).toEqual([
    405, 405, 0,
  ]);
  expect(node.replica.writes).toHaveLength(writes);
});

test('a host of another tenant is no member, and a listed host belongs to the group that lists it', async () => {
  const node = await GroupNode.open(3);
  await node.join(1);
  await node.write('PATCH', '/v1/hosts/web-2', { tenant: 'red', takeData: true });
  await node.write('PUT', '/v1/data/_metad/groups/solo', { hosts: ['web-3'], presence: '/live/solo' });
  expect([await node.ask(2, 'up'), await node.ask(2, 'take')]).toEqual([405, 405]);
  await node.join(3);
  expect(await node.states()).toEqual(['present', 'excluded', 'excluded']);
  expect(await node.get('/v1/data/live/solo')).toEqual({
    'web-3': expect.stringMatching(/^present since 2/),
  });
  expect(await node.ask(3, 'take')).toBeNull();
});

test.each([
  [{ hosts: ['db'], presence: '/live/shop' }, 'both have their presence at or below /live/shop'],
  [{ hosts: ['db'], presence: '/live/shop/sub' }, 'both have their presence at or below /live/shop'],
  [{ hosts: ['db'], presence: '/live', tenant: 'red' }, 'both have their presence at or below /live'],
  [{ profile: 'shop' }, 'both have the profile shop'],
])('a second group %j is refused', async (settings, cause) => {
  const node = await GroupNode.open(0);
  const response = await node.manage('PUT', '/v1/data/_metad/groups/aaa', settings);
  expect([response.status, await response.text()]).toEqual([
    409,
    expect.stringContaining(`the groups aaa and shop ${cause}`),
  ]);
});

test('one write can rename a group, or pass its branch to another group', async () => {
  const node = await GroupNode.open(0);
  await node.write('POST', '/v1/data/_metad/groups', { aaa: SHOP });
  const other = { hosts: ['db'], presence: SHOP.presence };
  await node.write('PUT', '/v1/data/_metad/groups', { other, aaa: { presence: '/live/aaa' } });
  expect(node.apps.groupWarnings()).toBe(0);
});

test('if two groups get one branch without a check, the branch stays as it is', async () => {
  const node = await GroupNode.open(2);
  await node.join(1);
  const settings = { presence: SHOP.presence, 'hosts/0': 'web-2' };
  const leaves = Object.entries(settings).map(
    ([key, value]) => [`/_metad/groups/aaa/${key}`, value] as const,
  );
  node.replica.applyAll([{ type: 'merge', tree: 'data', leaves }]);
  await node.join(2);
  await node.pass(3 * TTL_MS);
  expect([node.present, (await node.group())?.warning, node.apps.groupWarnings()]).toEqual([
    [1],
    'the groups aaa and shop both have their presence at or below /live/shop',
    2,
  ]);
  await node.write('PUT', '/v1/data/_metad/groups/shop/ttl', 9);
});

test('no member or slot expires until a restore is confirmed', async () => {
  const node = await GroupNode.open(1);
  await node.join(1);
  await node.ask(1, 'take');
  node.replica.holdBack();
  node.replica.applyAll([{ type: 'setSettings', settings: [[HOLD_SETTING, '{"version":1}']] }]);
  node.replica.installSnapshot();
  await node.pass(2 * SHOP.slotTimeout * 1000);
  expect([await node.ask(1, 'up'), node.present, await node.holders()]).toEqual([503, [1], ['web-1']]);
});

test('a request from a web page or through an unknown proxy is refused', async () => {
  const node = await GroupNode.open(2);
  for (const headers of [{ origin: 'http://a.example' }, { 'x-forwarded-for': addressOf(2) }])
    expect(await node.ask(1, 'up', { headers })).toBe(403);
  await node.pass(1000);
  expect(node.present).toEqual([]);
});

test('a request from before an address has passed on changes nothing for the new owner', async () => {
  const node = await GroupNode.open(2);
  const sender = { client: addressOf(1), leaseId: node.leaseOf(1) };
  await node.write('PATCH', '/v1/hosts/web-2', { addresses: [addressOf(1)], takeOver: true });
  await node.join(1);
  const token = String(await node.ask(1, 'take'));
  node.reporting.clear();
  await node.call(1, {
    kind: 'reports',
    reports: [[sender.client, sender.leaseId, false, 0]],
    isComplete: true,
  });
  expect(await node.call(1, { kind: 'release', ...sender, token })).toMatchObject({ status: 'failed' });
  expect(await node.call(1, { kind: 'take', ...sender })).toMatchObject({ status: 'failed' });
  await node.pass(1000);
  expect([node.present, await node.holders()]).toEqual([[2], ['web-2']]);
});
