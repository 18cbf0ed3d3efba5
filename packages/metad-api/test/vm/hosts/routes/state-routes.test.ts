import { hash } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { FleetStates, RosterHost, RosterPage } from '../../../../src/client/vm/delivery-states.ts';
import { SharedResult } from '../../../../src/vm/delivery/states/shared-result.ts';
import { Cursors } from '../../../support/large-tree.ts';
import { ObservedNode } from '../../../support/observed-nodes.ts';
import { PROXY, viaProxy } from '../../../support/tenant-node.ts';
import { ManualClock } from '../../../support/test-node.ts';

const PATH = '/self/role/port';
/** Longer than a guest gets to renew its token, or to ask another node. */
const LATER_MS = 6000;

/** All pages. */
async function hostList(node: ObservedNode, query: string): Promise<RosterHost[]> {
  const hosts: RosterHost[] = [];
  for (let cursor: string | null = ''; cursor !== null;) {
    const page: RosterPage = await node.get(`/v1/roster?${query}${cursor && `&cursor=${cursor}`}`);
    hosts.push(...page.hosts);
    cursor = page.cursor;
  }
  return hosts;
}

const namesIn = async (node: ObservedNode, query: string) =>
  (await hostList(node, query)).map(({ name }) => name);

async function nodeWithRole(): Promise<ObservedNode> {
  const node = new ObservedNode();
  node.start(2);
  await node.write('PUT', '/v1/data/roles/web', { port: '80', name: 'web' });
  return node;
}

test('a host has the state of its addresses in each network, and a refused one need not have been served', async () => {
  const node = await nodeWithRole();
  await node.write('PUT', '/v1/networks/red', { proxies: [PROXY], session: 'required' });
  await node.addWeb('both', '10.0.0.1');
  await node.write('PUT', '/v1/hosts/both/addresses/10.0.0.1@red');
  await node.addWeb('quiet', '10.0.0.2');
  expect((await node.read('10.0.0.1', PATH)).status).toBe(200);
  expect((await node.read('', PATH, { ...viaProxy('red', '10.0.0.1'), at: 2 })).status).toBe(401);
  node.clock.advance(LATER_MS);
  expect(await node.get<FleetStates>('/v1/states')).toMatchObject({
    total: { hosts: 2, served: 0, refused: 1, silent: 1 },
    networks: [
      { name: 'default', hosts: 2, served: 1, refused: 0, silent: 1, causes: [] },
      { name: 'red', hosts: 1, served: 0, refused: 1, causes: [{ cause: 'tokenMissing', count: 1 }] },
    ],
  });
  expect(await namesIn(node, 'state=served&network=default')).toEqual(['both']);
  expect(await namesIn(node, 'state=served')).toEqual([]);
  expect(await namesIn(node, 'name=both')).toEqual(['both']);
  for (const query of ['name=bot', 'name=both&state=silent']) expect(await namesIn(node, query)).toEqual([]);
  expect(await namesIn(node, 'sort=state&order=desc')).toEqual(['quiet', 'both']);
  expect(await namesIn(node, 'sort=asked')).toEqual(['quiet', 'both']);

  await node.write('PATCH', '/v1/hosts/quiet', { addresses: ['10.0.0.1'], takeOver: true });
  node.clock.advance(1);
  expect(await namesIn(node, 'state=silent')).toEqual(['quiet']);
  node.unreachable.add(2);
  expect(await node.get<FleetStates>('/v1/states')).toMatchObject({ silent: [{ node: 2 }] });
});

test('guests without a host are counted apart, and unknown clients never', async () => {
  const node = await nodeWithRole();
  await node.addWeb('web', '10.0.0.1');
  const role = { role: '/roles/web' };
  await node.write('PUT', '/v1/mapping', { '10.0.0.2': role, '10.0.0.3': role, '10.0.0.4': role });
  for (const client of ['10.0.0.1', '10.0.0.2', '10.0.0.3']) await node.read(client, PATH);
  await node.write('PUT', '/v1/networks/default', { session: 'required' });
  node.clock.advance(LATER_MS);
  for (const n of [1, 2, 3, 4, 5]) expect((await node.read(`10.0.0.${n}`, PATH, { at: 2 })).status).toBe(401);
  node.clock.advance(LATER_MS);
  expect(await node.get<FleetStates>('/v1/states')).toMatchObject({
    total: { hosts: 1, refused: 1 },
    withoutHost: [{ network: 'default', refused: 3 }],
  });
});

test('sorted pages are queued like other scans, so they take no slot from the large answers of guests', async () => {
  const node = new ObservedNode();
  await node.write('POST', '/v1/batch', {
    do: Array.from({ length: 20 }, (_, i) => ({ put: `/v1/hosts/vm-${i}`, value: { addresses: [] } })),
  });
  const cursors = new Cursors(node);
  const pages = [1, 2, 3, 4, 5, 6].map((limit) =>
    node.manage('GET', `/v1/roster?sort=address&limit=${limit}`),
  );
  expect((await Promise.all(pages)).map(({ status }) => status)).toEqual(Array(6).fill(200));
  expect(cursors.most).toBe(4);
});

test('a failure stands until a later claim for its path at any node, or until the guest has left that path', async () => {
  const node = await nodeWithRole();
  await node.addWeb('web', '10.0.0.1');
  const version = (await node.read('10.0.0.1', PATH)).headers.get('x-metad-version');
  const failures = async (target: string, at: number) => {
    expect((await node.read('10.0.0.1', target, { at })).status).toBe(200);
    node.clock.advance(LATER_MS);
    const { total } = await node.get<FleetStates>('/v1/states');
    const failed = await hostList(node, 'state=failed');
    expect(total).toMatchObject({ served: 1, failed: failed.length });
    return failed.map(({ standing }) => standing?.failure);
  };
  const [failing, other] = [`${PATH}?failed=${version}&step=check`, `/self/role/name?applied=${version}`];
  const failure = { version: Number(version), step: 'check', path: PATH };
  expect(await failures(failing, 2)).toEqual([failure]);
  expect(await failures(`${PATH}?applied=${version}`, 1)).toEqual([]);
  // A guest that waits for the failing path has not left it.
  const held = await node.hold(`${failing}&wait=true&timeout=60`, { client: '10.0.0.1' });
  node.clock.advance(LATER_MS);
  expect(await failures(other, 2)).toEqual([failure]);
  node.clock.advance(60_000);
  await held.response;
  node.clock.advance(LATER_MS);
  expect(await failures(other, 1)).toEqual([]);
});

test('the pages of each filter and order have the hosts that match, each once', async () => {
  const node = new ObservedNode();
  // More than a step of a scan.
  const hosts = Array.from({ length: 300 }, (_, i) => ({
    name: `vm-${i}`,
    number: (i * 7) % 300,
    network: i % 3 === 0 ? 'red' : 'default',
    tenant: ['acme', 'a"cme', undefined][i % 5],
    instanceId: `I-${(i * 13) % 300}x`,
    isServed: i % 30 === 1,
  })).map((host) => ({
    ...host,
    address: `10.0.${host.number >> 4}.${host.number & 15}${host.network === 'red' ? '@red' : ''}`,
  }));
  await node.write('POST', '/v1/batch', {
    do: hosts.map(({ name, address, tenant, instanceId }) => ({
      put: `/v1/hosts/${name}`,
      value: { addresses: [address], tenant, instanceId },
    })),
  });
  for (const { address } of hosts.filter(({ isServed }) => isServed)) await node.read(address, '/self');
  const FILTER = fc.record(
    {
      search: fc.constantFrom('VM-1', '.3.', 'i-27', '9X', 'acme'),
      network: fc.constantFrom('red', 'default', 'none'),
      tenant: fc.constantFrom('acme', 'a"cme', 'ac'),
      state: fc.constantFrom('served', 'silent', 'refused'),
      sort: fc.constantFrom('name', 'address', 'tenant'),
      order: fc.constantFrom('asc', 'desc'),
      natural: fc.constant('true'),
      limit: fc.constantFrom('7', '40'),
    },
    { requiredKeys: ['sort', 'order', 'limit'] },
  );
  const compare = <T>(a: T, b: T): number => Number(a > b) - Number(a < b);
  const agrees = fc.property(FILTER, async (filter) => {
    const { search = '', network, tenant, state, sort, order, natural } = filter;
    const nameOf = ({ name }: { name: string }) =>
      natural ? name.replace(/\d+/, (digits) => digits.padStart(9, '0')) : name;
    const keyOf = (host: (typeof hosts)[number]) =>
      ({ name: nameOf(host), address: host.number, tenant: host.tenant ?? '' })[sort];
    const expected = hosts
      .filter((host) =>
        `${host.name} ${host.address} ${host.instanceId}`.toLowerCase().includes(search.toLowerCase()),
      )
      .filter((host) => (network ?? host.network) === host.network && (tenant ?? host.tenant) === host.tenant)
      .filter((host) => state === undefined || state === (host.isServed ? 'served' : 'silent'))
      .sort(
        (a, b) => (order === 'asc' ? 1 : -1) * compare(keyOf(a), keyOf(b)) || compare(nameOf(a), nameOf(b)),
      );
    expect(await namesIn(node, String(new URLSearchParams(filter)))).toEqual(
      expected.map(({ name }) => name),
    );
    const { total } = await node.get<RosterPage>(`/v1/roster?${new URLSearchParams(filter)}`);
    expect(total).toBe(sort === 'name' && order === 'asc' && !natural ? undefined : expected.length);
  });
  await fc.assert(agrees, { numRuns: 40 });
  expect((await node.get<FleetStates>('/v1/states')).tenants).toEqual(['a"cme', 'acme']);
  for (const query of ['state=well', 'sort=id', 'cursor=x', 'network=A%20B', `search=${'x'.repeat(1025)}`])
    expect((await node.manage('GET', `/v1/roster?${query}`)).status, query).toBe(400);
});

test.for(['/v1/hosts', '/v1/roster'])('%s filters by tenant and profile', async (route) => {
  const node = await nodeWithRole();
  await node.write('PUT', '/v1/profiles/web', {});
  const hosts = Array.from({ length: 600 }, (_, at) => ({
    put: `/v1/hosts/h${100 + at}`,
    value: { addresses: [], tenant: at % 299 === 0 ? 'red' : 'blue', profiles: at % 2 === 0 ? ['web'] : [] },
  }));
  await node.write('POST', '/v1/batch', { do: hosts });
  const page = (query: string) => node.get<RosterPage>(`${route}?tenant=red&${query}`);
  const names = async (query: string) => (await page(query)).hosts.map(({ name }) => name);
  expect(await names('limit=2')).toEqual(['h100', 'h399']);
  expect(await names(`cursor=${(await page('limit=2')).cursor}`)).toEqual(['h698']);
  expect(await names('profile=web&limit=600')).toEqual(['h100', 'h698']);
  expect(await names('search=h39')).toEqual(['h399']);
  expect((await node.manage('GET', '/v1/hosts?tenant=')).status).toBe(400);
});

test('a slow result is shared, rests in proportion, and is stood in for by the last one', async () => {
  const clock = Object.assign(new ManualClock(), { every: () => () => undefined });
  const makings: PromiseWithResolvers<string>[] = [];
  const recent = new SharedResult(
    () => (makings[makings.push(Promise.withResolvers()) - 1] as PromiseWithResolvers<string>).promise,
    clock,
  );
  expect(await recent.atOnce()).toBe(null);
  const waiting = recent.any();
  clock.advance(1000);
  makings[0]?.resolve('first');
  expect(await waiting).toBe('first');
  clock.advance(9999);
  expect([await recent.fresh(), makings.length]).toEqual(['first', 1]);
  clock.advance(1);
  expect([await recent.any(), await recent.atOnce(), makings.length]).toEqual(['first', 'first', 2]);
  makings[1]?.resolve('second');
  expect(await recent.fresh()).toBe('second');
});

test('an earlier boot file is found by its hash, for its own host only, until it is erased', async () => {
  const node = new ObservedNode();
  const read = async (host: string, text: string) => {
    const response = await node.manage(
      'GET',
      `/v1/hosts/${host}/files/user-data/sha256/${hash('sha256', text)}`,
    );
    return response.ok ? response.text() : response.status;
  };
  for (const text of ['#!one', '#!two'])
    await node.write('PUT', '/v1/hosts/web', { addresses: [], cloudInit: { 'user-data': text } });
  expect(
    await Promise.all([
      read('web', '#!one'),
      read('web', '#!two'),
      read('web', '#!three'),
      read('db', '#!one'),
    ]),
  ).toEqual(['#!one', '#!two', 404, 404]);
  expect((await node.manage('GET', '/v1/hosts/web/files/user-data/sha256/abc')).status).toBe(400);
  await node.write('DELETE', '/v1/hosts/web');
  expect([await read('web', '#!one'), await read('web', '#!two')]).toEqual(['#!one', '#!two']);
  await node.write('POST', '/v1/erase', { path: '/nodes/web' });
  expect([await read('web', '#!one'), await read('web', '#!two')]).toEqual([404, 404]);
});
