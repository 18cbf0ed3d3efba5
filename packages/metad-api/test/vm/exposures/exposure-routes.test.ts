import { StateView, TENANT_DATA_LEVEL, TENANT_RULE_LEVEL } from '@metad/kv-store/internal';
import { describe, expect, test, vi } from 'vitest';
import { hostNode } from '../../support/host-calls.ts';
import { PROXY, viaProxy } from '../../support/tenant-node.ts';

const [RED, BLUE] = ['10.0.0.1@red', '10.0.0.1@blue'];
const BATCH = 'POST /v1/batch';
const AS_BLUE = viaProxy('blue', '10.0.0.1');
const DB = { addresses: [RED], data: { key: 'of-red' }, cloudInit: { 'user-data': '#!/bin/sh\n# of-red' } };

/** The networks red and blue have tenants, which their hosts inherit. */
async function open(level = TENANT_RULE_LEVEL) {
  const calls = hostNode({ level });
  for (const tenant of ['red', 'blue'])
    await calls.must(`PUT /v1/networks/${tenant}`, { tenant, proxies: [PROXY] });
  const blueSees = async (path = '/') => {
    const headers = { ...AS_BLUE.headers, accept: 'application/json' };
    // A response is cached at its second request.
    await calls.node.metadata(path, { ...AS_BLUE, headers });
    return (
      (await (await calls.node.metadata(path, { ...AS_BLUE, headers })).text()).match(/of-\w+/g)?.[0] ?? null
    );
  };
  const watch = (mapping: object) => calls.must('PUT /v1/hosts/app', { addresses: [BLUE], mapping });
  return { ...calls, blueSees, watch };
}

test('a host that inherits its tenant is protected, also after its removal', async () => {
  const { must, refused } = await open();
  await must('PUT /v1/hosts/db', DB);
  for (const addresses of [[BLUE], [RED, BLUE]])
    await refused(409, /"red"/, 'PUT /v1/hosts/db', { addresses });
  await refused(409, /"red"/, `PUT /v1/mapping/${BLUE}`, { node: '/nodes/db' });
  await must('DELETE /v1/hosts/db');
  await refused(409, /"red"/, 'PUT /v1/hosts/db', { addresses: [BLUE] });
  await refused(409, /"red"/, `PUT /v1/mapping/${BLUE}`, { node: '/nodes/db' });
  await must('DELETE /v1/data/nodes/db');
  await must(`PUT /v1/mapping/${BLUE}`, { node: '/nodes/db' });
});

test('a wide grant is refused only while another tenant has a host', async () => {
  const { must, refused } = await open();
  await must('PUT /v1/hosts/db', { addresses: [RED] });
  await refused(409, /"red"/, `PUT /v1/mapping/${BLUE}`, { all: '/nodes' });
  await must('DELETE /v1/hosts/db');
  await must(`PUT /v1/mapping/${BLUE}`, { all: '/nodes' });
  await must('PUT /v1/hosts/db', DB);
  await refused(409, /"red"/, `PUT /v1/mapping/${BLUE}`, { root: '/' });
});

test('a host keeps its tenant when its network changes hands', async () => {
  const { must, refused, get } = await open();
  await must('PUT /v1/hosts/db', DB);
  await must('PATCH /v1/networks/red', { tenant: 'green' });
  expect(await get(`/v1/explain?ip=${RED}`)).toMatchObject({ tenant: 'red' });
  await refused(409, /"green"/, 'PATCH /v1/hosts/db', { addresses: ['10.0.0.2@red'] });
  await must('PATCH /v1/hosts/db', { takeData: true });
  expect(await get(`/v1/explain?ip=${RED}`)).toMatchObject({ tenant: 'green' });
});

test.for([
  { node: '/nodes/app', all: '/nodes/db' },
  { node: '/nodes/app', all: ['/nodes/app', '/nodes/db'] },
  { all: '/nodes' },
])('an older grant %j does not show a later tenant, whose changes wake nobody', async (mapping) => {
  const { node, must, blueSees } = await open();
  await must(BATCH, {
    do: [
      { put: '/v1/hosts/app', value: { addresses: [BLUE], mapping, data: { a: '1' } } },
      { delete: '/v1/exposures/app' },
    ],
  });
  const held = await node.hold('/self?wait=true', AS_BLUE);
  await must('PUT /v1/hosts/db', DB);
  await must('PUT /v1/data/nodes/db/more', 'of-red');
  expect([await blueSees(), await blueSees('/nodes/db/key')]).toEqual([null, null]);
  await must(BATCH, { do: [{ delete: '/v1/hosts/db' }, { delete: '/v1/data/nodes/db' }] });
  await must('PUT /v1/hosts/db', DB);
  expect(await held.isAnswered()).toBe(false);
  await must('PATCH /v1/hosts/db', { tenant: 'blue', takeData: true });
  expect([await held.isAnswered(), await blueSees('/self')]).toEqual([true, 'of-red']);
  await must('PATCH /v1/hosts/db', { tenant: 'red', takeData: true });
  expect(await blueSees('/self')).toBe(null);
});

test('a profile that passes to another tenant is no longer served', async () => {
  const { must, blueSees } = await open();
  await must('PUT /v1/profiles/base', { data: DB.data, cloudInit: DB.cloudInit });
  await must('PUT /v1/hosts/app', { addresses: [BLUE], profiles: ['base'] });
  const both = async () => [await blueSees('/self'), await blueSees('/nocloud/user-data')];
  expect(await both()).toEqual(['of-red', 'of-red']);
  await must('PUT /v1/profiles/base', { tenant: 'red' });
  expect(await both()).toEqual([null, null]);
  await must('PUT /v1/exposures/app', { paths: { '/profiles/base': ['red'] } });
  expect(await both()).toEqual(['of-red', 'of-red']);
});

test.for([
  ['host', 'PATCH /v1/hosts/app', { tenant: 'green', takeData: true }],
  ['address', 'PATCH /v1/networks/blue', { tenant: 'green' }],
] as const)('the next tenant of this %s does not inherit its exposure', async ([kind, request, body]) => {
  const { must, watch, blueSees } = await open();
  await (kind === 'host'
    ? watch({ peer: '/nodes/db' })
    : must(`PUT /v1/mapping/${BLUE}`, { peer: '/nodes/db' }));
  await must('PUT /v1/hosts/db', DB);
  await must(`PUT /v1/exposures/${kind === 'host' ? 'app' : BLUE}`, { paths: { '/nodes/db': ['red'] } });
  expect(await blueSees()).toBe('of-red');
  const { version } = await must(request, body);
  expect(await blueSees()).toBe(null);
  await must('POST /v1/undo', { version });
  expect(await blueSees()).toBe('of-red');
});

test('a host keeps its exposure when only its network changes hands', async () => {
  const { must, watch, blueSees } = await open();
  await watch({ peer: '/nodes/db' });
  await must('PUT /v1/hosts/db', DB);
  await must('PUT /v1/exposures/app', { paths: { '/nodes/db': ['red'] } });
  await must('PATCH /v1/networks/blue', { tenant: 'green' });
  expect(await blueSees()).toBe('of-red');
});

test('an undo returns data to their tenant, or is refused', async () => {
  const { must, refused, watch, blueSees } = await open();
  await watch({ peer: '/nodes/db' });
  await must('PUT /v1/hosts/db', DB);
  const { version } = await must('DELETE /v1/data/nodes/db');
  await must('DELETE /v1/hosts/db');
  await must('POST /v1/undo', { version });
  expect(await blueSees()).toBe(null);
  await must('PUT /v1/hosts/db', { addresses: [], tenant: 'red' });
  const handover = await must('PATCH /v1/hosts/db', { tenant: 'blue', takeData: true });
  expect(await blueSees()).toBe('of-red');
  await must('PUT /v1/data/nodes/db/new', 'of-blue');
  await refused(412, /db/, 'POST /v1/undo', { version: handover.version });
});

test('an undo that exposes left data to a later host does not give it their tenant', async () => {
  const { must, refused, get } = await open();
  await must('PUT /v1/hosts/db', DB);
  await must('DELETE /v1/hosts/db');
  const { version } = await must('DELETE /v1/data/nodes/db');
  await must('PUT /v1/hosts/db', { addresses: [BLUE] });
  await refused(412, /expose/, 'POST /v1/undo', { version });
  await must('POST /v1/undo', { version, expose: true });
  expect(await get(`/v1/explain?ip=${BLUE}`)).toMatchObject({ tenant: 'blue' });
});

test('previews and rollouts leave out a reader from which the data are hidden', async () => {
  const { must, get, watch } = await open();
  await watch({ peer: '/nodes/db' });
  await must('PUT /v1/hosts/db', DB);
  const preview = async (operation: object) =>
    (await must(`${BATCH}-preview?reach=true`, { do: [operation] })).body;
  const change = { put: '/v1/data/nodes/db/key', value: 'new' };
  const exposure = { put: '/v1/exposures/app', value: { paths: { '/nodes/db': ['red'] } } };
  const hostsOf = async (operation: object) => {
    const { version } = await must(BATCH, { do: [operation] });
    return Object.values<number>((await get(`/v1/rollout/${version}`)).counts).reduce(
      (sum, one) => sum + one,
    );
  };
  expect([(await preview(change)).reach.hosts, await hostsOf(change)]).toEqual([1, 1]);
  expect(await preview(exposure)).toMatchObject({
    reach: { hosts: 1 },
    effects: [{ host: 'app', gains: { paths: ['/nodes/db/key'] } }],
  });
  expect(await hostsOf(exposure)).toBe(1);
  const next = { ...change, value: 'newer' };
  expect([(await preview(next)).reach.hosts, await hostsOf(next)]).toEqual([2, 2]);
});

test('an exposure needs a valid reader, and a path of its grant', async () => {
  const { refused, watch, as } = await open();
  await watch({ peer: '/nodes/db' });
  await refused(400, /a host, an address or a range/, 'PUT /v1/exposures/a%20b', { paths: {} });
  await refused(400, /paths/, 'PUT /v1/exposures/app', { paths: { '/nodes/db': [''] } });
  await refused(409, /cannot be exposed/, 'PUT /v1/exposures/app', { paths: { '/nodes': ['red'] } });
  expect((await (await as({ write: true }))('DELETE /v1/exposures/app')).status).toBe(403);
});

describe('the upgrade', () => {
  test('lets a grant keep the tenants that it reaches, and no others', async () => {
    const { must, raise, get, blueSees } = await open(TENANT_DATA_LEVEL);
    await must('PUT /v1/hosts/db', DB);
    await must(BATCH, { do: [{ put: `/v1/mapping/${BLUE}`, value: { all: '/nodes' } }], expose: true });
    raise(TENANT_RULE_LEVEL);
    await must('PUT /v1/hosts/web', { addresses: [], tenant: 'green', data: { key: 'of-green' } });
    expect([await blueSees('/nodes/db'), await blueSees('/nodes/web')]).toEqual(['of-red', null]);
    const exposure = { reader: BLUE, paths: { '/nodes': ['red'] } };
    expect((await get('/v1/exposures')).exposures).toEqual([{ ...exposure, confirmed: false }]);
    await must(`PUT /v1/exposures/${BLUE}`, { paths: exposure.paths });
    expect((await get('/v1/exposures')).exposures).toEqual([{ ...exposure, confirmed: true }]);
    await must(`DELETE /v1/mapping/${BLUE}`);
    expect((await get('/v1/exposures')).exposures).toEqual([]);
  });

  test.for([9, 10])('protects the data of a host that was removed at level %i', async (level) => {
    const { must, raise, refused } = await open(level);
    await must('PUT /v1/hosts/db', DB);
    await must('DELETE /v1/hosts/db');
    raise(TENANT_RULE_LEVEL);
    await refused(409, /removed host of the tenant "red"/, 'PUT /v1/hosts/db', { addresses: [BLUE] });
  });
});

test('a mapping key replaces the value above it, and never gets a value while it is a group', async () => {
  const { must, refused, get } = await open();
  const mapping = '/v1/mapping/10.0.0.1';
  await must(`PUT ${mapping}`, { db: '/prod', keep: '/a' });
  await must(`PUT ${mapping}`, { db: { name: '/x' } });
  await refused(409, /has values below it/, `PUT ${mapping}`, { db: '/test' });
  await must(`DELETE ${mapping}/db/name`);
  expect(await get(mapping)).toEqual({ keep: '/a' });
  await must('POST /v1/mapping', { '10.0.0.1': { keep: { a: '/a' } } });
  await must('POST /v1/mapping', { '10.0.0.1': { keep: '/a' } });
});

test('the guests of one tenant share a wide listing, and those of another tenant do not get it', async () => {
  const { node, must } = await open();
  const hosts = ['red', 'blue'].flatMap((tenant) =>
    Array.from({ length: 150 }, (_, i) => ({
      put: `/v1/hosts/${tenant}-${i}`,
      value: { addresses: [], tenant, data: { key: `of-${tenant}` } },
    })),
  );
  const ranges = ['red', 'blue'].flatMap((network) => [
    { put: `/v1/ranges/10.0.0.0/24@${network}`, value: { mapping: { all: '/nodes' } } },
    { delete: `/v1/exposures/10.0.0.0/24@${network}` },
  ]);
  await must(BATCH, { do: [...hosts, ...ranges] });
  const pages = vi.spyOn(StateView.prototype, 'tenantLookup');
  const read = async (network: string, address: string) => {
    pages.mockClear();
    const { headers, ...sent } = viaProxy(network, address);
    const response = await node.metadata('/self/all', {
      ...sent,
      headers: { ...headers, accept: 'application/json' },
    });
    const owners = (await response.text()).match(/of-\w+/g) ?? [];
    return [owners.length, ...new Set(owners), pages.mock.calls.length > 0 ? 'read' : 'shared'];
  };
  expect(await read('red', '10.0.0.1')).toEqual([150, 'of-red', 'read']);
  expect(await read('red', '10.0.0.2')).toEqual([150, 'of-red', 'shared']);
  expect(await read('blue', '10.0.0.1')).toEqual([150, 'of-blue', 'read']);
  await must('PATCH /v1/hosts/red-7', { tenant: 'blue', takeData: true });
  expect([await read('red', '10.0.0.2'), await read('blue', '10.0.0.1')]).toEqual([
    [149, 'of-red', 'read'],
    [151, 'of-blue', 'of-red', 'read'],
  ]);
  pages.mockRestore();
});
