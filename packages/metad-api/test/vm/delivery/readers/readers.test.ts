import { writeOf } from '@metad/kv-store';
import { expect, test } from 'vitest';
import type { Reader } from '../../../../src/client/vm/delivery.ts';
import { Cursors } from '../../../support/large-tree.ts';
import { ManagePort } from '../../../support/manage-port.ts';
import { ObservedNode } from '../../../support/observed-nodes.ts';
import { settle } from '../../../support/test-node.ts';

async function shop(): Promise<ObservedNode> {
  const node = new ObservedNode();
  await node.write('PUT', '/v1/data', { roles: { web: { port: '80', secret: 'x' } }, other: '1' });
  await node.addWeb('web-1', '10.0.0.1', { cloudInit: { 'user-data': '#!/bin/sh' } });
  const rules = [
    { path: '/roles/*', mode: 1 },
    { path: '/roles/*/secret', mode: 0 },
  ];
  await node.addWeb('web-2', '10.0.0.1@red', { rules });
  await node.allow('10.0.0.3', '/roles');
  await node.write('PUT', '/v1/ranges/10.0.8.0/24', { mapping: { config: ['/roles/web', '/none'] } });
  return node;
}

const nameOf = ({ address, range }: Reader) => address ?? range;

test('names each reader with its key and its rule', async () => {
  const node = await shop();
  const common = { host: null, range: null, value: '/roles/web/port', rule: null, bootFiles: [] };
  expect(await node.readers('/roles/web')).toEqual([
    { ...common, host: 'web-1', address: '10.0.0.1', keys: ['/role'] },
    { ...common, host: 'web-2', address: '10.0.0.1@red', keys: ['/role'], rule: '/roles/*' },
    { ...common, address: '10.0.0.3', keys: [], rule: '/roles' },
    { ...common, address: null, range: '10.0.8.0/24', keys: ['/config'] },
  ]);
  expect((await node.readers('/roles/web/secret')).map(nameOf)).toEqual([
    '10.0.0.1',
    '10.0.0.3',
    '10.0.8.0/24',
  ]);
  expect(await node.readers('/other')).toEqual([]);
  expect(await node.readers('/roles/web/missing')).toEqual([]);
});

test('a host reads its boot files whatever its rules say', async () => {
  const node = await shop();
  await node.write('PATCH', '/v1/hosts/web-1', { rules: [] });
  for (const path of ['/nodes', '/nodes/web-1/cloud-init/user-data'])
    expect(await node.readers(path)).toMatchObject([
      { host: 'web-1', value: null, bootFiles: ['user-data'] },
    ]);
  expect(await node.readers('/nodes/web-1/cloud-init/vendor-data')).toEqual([]);
});

test('pages go through hosts, addresses and ranges', async () => {
  const node = await shop();
  const names: unknown[] = [];
  for (let cursor: string | null = ''; cursor !== null;) {
    const page: { readers: Reader[]; cursor: string | null } = await node.get(
      `/v1/readers?limit=1&cursor=${cursor}`,
    );
    names.push(page.readers.map(nameOf));
    cursor = page.cursor;
  }
  expect(names).toEqual([['10.0.0.1'], ['10.0.0.1@red'], ['10.0.0.3'], ['10.0.8.0/24'], []]);
});

test('guests are answered during a scan, and further scans wait for the first four', async () => {
  const node = await shop();
  const rules = Array.from({ length: 2000 }, (_, n) => [`10.9.${n >> 8}.${n & 255}`, []] as const);
  node.replica.applyAll([writeOf([{ type: 'setRules', rules }])]);
  const cursors = new Cursors(node);
  const order: number[] = [];
  const scan = async (sent = {}) =>
    order.push((await node.manage('GET', '/v1/readers/other', undefined, sent)).status);
  const gone = new AbortController();
  const scans = [...Array.from({ length: 10 }, () => scan()), scan({ signal: gone.signal })];
  await settle();
  expect((await node.read('10.0.0.1', '/self')).status).toBe(200);
  expect(order).toEqual([]);
  gone.abort();
  await Promise.all(scans);
  expect(order).toEqual([499, ...Array(10).fill(200)]);
  expect(cursors).toMatchObject({ opened: 10, most: 4, open: 0 });
});

test('a preview counts whom a write reaches, if it is asked to', async () => {
  const node = await shop();
  const reachOf = async (operation: object, query = '?reach=true') =>
    JSON.parse(await (await node.manage('POST', `/v1/batch-preview${query}`, { do: [operation] })).text())
      .reach;
  const none = { hosts: 0, addresses: 0, ranges: 0, exact: true, refused: 0, refusedExact: true };
  expect(await reachOf({ delete: '/v1/data/roles' })).toEqual({ ...none, hosts: 2, addresses: 1, ranges: 1 });
  expect(await reachOf({ put: '/v1/data/roles/web/secret', value: 'y' })).toMatchObject({ hosts: 1 });
  expect(await reachOf({ put: '/v1/data/nodes/web-1/new', value: 'y' })).toEqual({ ...none, hosts: 1 });
  expect(await reachOf({ put: '/v1/data/other', value: '2' })).toEqual(none);
  expect(await reachOf({ delete: '/v1/hosts/web-1' })).toEqual({ ...none, hosts: 1 });
  expect(await reachOf({ delete: '/v1/ranges/10.0.8.0/24' })).toEqual({ ...none, ranges: 1 });
  expect(await reachOf({ delete: '/v1/data/roles' }, '')).toBeUndefined();

  const leaves = Array.from({ length: 10_001 }, (_, n) => [`/nodes/a/${n}`, ''] as const);
  node.replica.applyAll([writeOf([{ type: 'merge', tree: 'data', leaves }])]);
  expect(await reachOf({ delete: '/v1/data/nodes' })).toEqual({ ...none, hosts: 1, exact: false });
});

test('all three routes, and the reach, need the right to read hosts and rules', async () => {
  const admin = ManagePort.open();
  const { version } = await admin.must('PUT /v1/data/team/a', '1');
  const targets = ['/v1/readers/team', '/v1/requests', `/v1/rollout/${version}`];
  const statusesOf = async (scopes: object) => {
    const port = await admin.withScopes(
      scopes,
      Object.keys(scopes).join('-') + JSON.stringify(scopes).length,
    );
    return await Promise.all(targets.map((target) => port.status(`GET ${target}`)));
  };
  for (const scopes of [{ read: ['/team'] }, { addresses: ['red'] }, { write: ['/'] }, { metrics: true }])
    expect(await statusesOf(scopes)).toEqual([403, 403, 403]);
  for (const scopes of [{ read: ['/'] }, { rules: true }])
    expect(await statusesOf(scopes)).toEqual([200, 200, 200]);
  const team = await admin.withScopes({ read: ['/team'], write: ['/team'] });
  const preview = await team.must('POST /v1/batch-preview?reach=true', { do: [{ delete: '/v1/data/team' }] });
  expect(JSON.parse(preview.text)).not.toHaveProperty('reach');
});

test.for([
  ['/v1/readers/a?cursor=x', 400, 'expected the cursor of a page'],
  ['/v1/requests?address=web', 400, 'expected an address'],
  ['/v1/requests?host=', 400, 'the value is empty'],
  ['/v1/requests?host=web&unknown=true', 400, 'only one of'],
  ['/v1/requests?host=web', 404, 'there is no host'],
  ['/v1/rollout/x', 400, 'expected a version'],
  ['/v1/rollout/1?state=late', 400, 'behind'],
  ['/v1/rollout/1?active=0', 400, 'seconds'],
  ['/v1/rollout/9', 410, 'there is no version 9 yet'],
  ['/v1/rollout/0', 410, 'the history has no version 0'],
] as const)('%s is refused', async ([target, status, message]) => {
  const response = await new ObservedNode().manage('GET', target);
  expect([response.status, await response.text()]).toEqual([status, expect.stringContaining(message)]);
});

test('a host without an address is a reader, also of its boot files, and page by page', async () => {
  const node = await shop();
  await node.write('PUT', '/v1/hosts/web-2/addresses/10.0.0.2');
  await node.write('DELETE', '/v1/hosts/web-1/addresses/10.0.0.1');
  await node.write('DELETE', '/v1/hosts/web-2/addresses/10.0.0.1@red');
  const unbound = { address: null, range: null, value: '/roles/web/port', keys: ['/role'] };
  const readers = await node.readers('/roles/web');
  expect(readers).toMatchObject([
    { host: 'web-2', address: '10.0.0.2' },
    { ...unbound, host: 'web-1' },
    { ...unbound, host: 'web-2' },
    { address: '10.0.0.3' },
    { range: '10.0.8.0/24' },
  ]);
  const paged = [];
  for (let cursor = ''; cursor !== 'cursor=null';) {
    const page = await node.get<{ readers: Reader[]; cursor: string | null }>(
      `/v1/readers/roles/web?limit=1&${cursor}`,
    );
    paged.push(...page.readers);
    cursor = `cursor=${page.cursor}`;
  }
  expect(paged).toEqual(readers);
  expect(await node.readers('/nodes/web-1/cloud-init')).toMatchObject([
    { host: 'web-1', value: null, bootFiles: ['user-data'] },
  ]);
  expect(await node.readers('/other')).toEqual([]);
});

test('finds a client with very many rules or keys among several pages of others', async () => {
  const node = await shop();
  const many = Array.from({ length: 300 }, (_, n) => `/other/${n}`);
  for (let n = 0; n < 200; n += 1) await node.allow(`10.2.0.${n}`, '/none');
  await node.allow('10.2.0.99', ...many, '/roles');
  await node.write('PUT', '/v1/mapping/10.2.1.1', { ...many, role: '/roles/web' });
  const names = (await node.readers('/roles/web/port')).map(nameOf);
  expect(names.filter((name) => name?.startsWith('10.2.'))).toEqual(['10.2.0.99', '10.2.1.1']);
});
