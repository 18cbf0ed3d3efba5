import { expect, test, vi } from 'vitest';
import type { AccessEntry } from '../../../src/vm/request-log/recorder.ts';
import { RequestLog } from '../../../src/vm/request-log/request-log.ts';
import { ObservedNode, sentBy } from '../../support/observed-nodes.ts';
import { NEUTRON_SECRET, viaNeutron } from '../../support/tenant-node.ts';
import { NOT_FOUND } from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';

const WEB = '10.0.0.1';
const DAY_MS = 86_400_000;
const SMALL = {
  maxFormer: 2,
  maxClients: { registered: 3, range: 8, nobody: 8 },
  ownPaths: 2,
  maxPaths: 4,
  sharedPaths: 2,
};

const pathsOf = async (node: ObservedNode, query: string) =>
  (await node.requests(query)).requests.map(({ path }) => path);
const addressesOf = async (node: ObservedNode, query: string) =>
  (await node.requests(query)).requests.map(({ address }) => address);

test('lists the latest request for each path on all nodes, and makes no version', async () => {
  const node = new ObservedNode();
  node.start(2);
  const version = await node.addWeb('web', WEB);
  const writes = node.replica.writes.length;
  for (const at of [1, 2, 2]) {
    await node.read(WEB, '/self/node', { at });
    node.clock.advance(1000);
  }
  await node.read(WEB, '/favicon.ico');
  const common = {
    address: WEB,
    host: 'web',
    path: '/self/node',
    status: 200,
    version,
    waiting: false,
    reason: null,
  };
  const requests = [
    { ...common, node: 2, count: 2 },
    { ...common, node: 1, count: 1 },
  ];
  for (const query of ['', 'host=web', `address=${WEB}`])
    expect(await node.requests(query)).toMatchObject({ requests, truncated: false, silent: [], gaps: [] });
  expect(await node.requests('limit=1')).toMatchObject({ requests: [{ node: 2 }], truncated: true });
  node.unreachable.add(2);
  expect(await node.requests()).toMatchObject({ requests: [{ node: 1 }], silent: [{ node: 2 }] });
  node.replica.barrier = { type: 'unavailable', message: 'no quorum' };
  expect((await node.requests()).requests).toHaveLength(1);
  expect(node.replica.writes).toHaveLength(writes);
});

test('repeated reads count in full, whatever happens to their entry in between', async () => {
  const lines: AccessEntry[] = [];
  const node = new ObservedNode({}, { requestLimits: SMALL, onAccess: (line) => lines.push(line) });
  await node.addWeb('web', WEB);
  const repeat = async (path: string, times = 4) => {
    for (let n = 0; n < times; n += 1) {
      node.clock.advance(100);
      await node.read(WEB, path);
    }
  };
  const newest = async () => (await node.requests(`address=${WEB}`)).requests[0];
  await repeat('/self/node');
  const version = await node.write('PUT', '/v1/data/nodes/web/a', '1');
  await repeat('/self/node');
  expect([await newest(), lines.length]).toMatchObject([{ count: 8, status: 200, version }, 8]);
  await repeat('/self/node?wait=true&timeout=x', 1);
  expect(await newest()).toMatchObject({ count: 9, status: 400 });
  await repeat('/self/node');
  expect(await newest()).toMatchObject({ count: 13, status: 200, reason: null });

  for (const path of ['/1', '/2', '/3', '/self/node', '/4']) await repeat(path, 1);
  expect(await pathsOf(node, 'host=web')).toEqual(['/4', '/self/node', '/3', '/2']);
  for (const path of ['/5', '/6', '/7', '/self/node']) await repeat(path, 1);
  expect(await newest()).toMatchObject({ path: '/self/node', count: 1 });

  await repeat('/self/node');
  await node.write('PUT', '/v1/ranges/10.0.0.0/24', { mapping: { node: '/nodes/web' } });
  await node.write('DELETE', '/v1/hosts/web');
  await repeat('/self/node');
  expect(await newest()).toMatchObject({ host: null, status: 200, count: 4 });
});

test('a later read finds its record without a search, and all formats of a path count together', async () => {
  const node = new ObservedNode();
  await node.addWeb('web', WEB);
  const searches = vi.spyOn(RequestLog.prototype, 'recordFor');
  for (let n = 0; n < 3; n += 1)
    for (const accept of ['application/json', 'text/plain'])
      await node.read(WEB, '/self', { headers: { accept } });
  expect(searches).toHaveBeenCalledOnce();
  searches.mockRestore();
  expect((await node.requests()).requests).toMatchObject([{ path: '/self', count: 6 }]);
});

test('shows open waits and streams, until they end', async () => {
  const node = new ObservedNode();
  await node.addWeb('web', WEB);
  const held = await node.hold('/self?wait=true', { client: WEB });
  node.clock.advance(1000);
  const stream = await TestStream.open(node, '/self/node', { client: WEB });
  expect((await node.requests()).requests).toMatchObject([
    { kind: 'stream', waiting: true, status: 200 },
    { kind: 'wait', waiting: true, status: null },
  ]);
  const version = await node.write('PUT', '/v1/data/nodes/web/a', '1');
  await held.isAnswered();
  stream.leave();
  await held.isAnswered();
  const ended = { waiting: false, status: 200, version, count: 1 };
  expect((await node.requests()).requests).toMatchObject([ended, ended]);
});

test('has the real reason for a 404, which the guest is not told', async () => {
  const node = new ObservedNode();
  await node.write('PUT', '/v1/data/roles/web', { port: '80', secret: 'x' });
  const rules = [
    { path: '/roles/web', mode: 1 },
    { path: '/roles/*/secret', mode: 0 },
    { path: '/roles/web/secret', mode: 0 },
  ];
  await node.addWeb('web', WEB, { rules, cloudInit: { 'user-data': 'x' } });
  const reasonOf = async (client: string, path: string) => {
    expect(await (await node.read(client, path)).json()).toEqual(NOT_FOUND);
    return (await node.requests(`address=${client}`)).requests.find((one) => one.path === path)?.reason;
  };
  expect(await reasonOf(WEB, '/self/role/secret')).toBe(
    'the rule "forbid /roles/web/secret" hides /roles/web/secret',
  );
  expect(await reasonOf(WEB, '/self/role/none')).toBe('there is nothing at /roles/web/none');
  expect(await reasonOf(WEB, '/self/node')).toBe('no rule allows /nodes/web');
  expect(await reasonOf(WEB, '/self/none')).toBe('the mapping has no such key');
  expect(await reasonOf(WEB, '/latest/none')).toMatch(/^the boot files/);
  expect(await reasonOf('10.0.0.2', '/self/none')).toMatch(/^no host has this address/);
  const layers = { role: ['/sites/fra', '/roles/web'] };
  await node.write('PATCH', '/v1/hosts/web', {
    mapping: layers,
    rules: [...rules, { path: '/sites', mode: 1 }],
  });
  expect(await reasonOf(WEB, '/self/role/secret')).toBe(
    'the rule "forbid /roles/web/secret" hides /roles/web/secret, and there is nothing at /sites/fra/secret',
  );
  await node.write('PATCH', '/v1/hosts/web', { rules });
  expect(await reasonOf(WEB, '/self/role/none')).toBe(
    'no rule allows /sites/fra/none, and there is nothing at /roles/web/none',
  );
  await node.write('PATCH', '/v1/hosts/web', { mapping: { role: '/roles/web' }, rules: [] });
  expect(await reasonOf(WEB, '/self/role/none')).toBe('no rule allows /roles/web/none');
  await node.addWeb('late', '10.0.0.2');
  expect((await node.requests('host=late')).requests).toMatchObject([
    { host: null, reason: expect.stringMatching(/^no host/) },
  ]);
  expect(await reasonOf('10.0.0.2', '/self/none')).toBe('the mapping has no such key');
});

test('tells tenants apart, and lists a request that names nobody under its proxy', async () => {
  const node = new ObservedNode({ neutronSecrets: [NEUTRON_SECRET] });
  await node.write('PUT', '/v1/networks/red', { proxies: ['192.0.2.1'] });
  await node.addWeb('web', WEB);
  await node.write('PUT', '/v1/ranges/10.0.8.0/24', { mapping: { role: '/roles/web' } });
  const senders = [
    sentBy(WEB),
    sentBy('10.0.8.1'),
    sentBy(`${WEB}@red`),
    { ...sentBy(`${WEB}@red`), client: WEB },
    viaNeutron('i-1'),
    { client: '10.0.0.9', headers: { 'x-forwarded-for': WEB } },
  ];
  for (const sent of senders) {
    await node.metadata('/self', sent);
    node.clock.advance(1000);
  }
  expect((await node.requests('unknown=true')).requests).toMatchObject([
    { address: '10.0.0.9', identified: false, reason: expect.stringContaining('--trusted_proxies') },
    { address: '192.0.2.1', identified: false, reason: 'the instance i-1 is not registered' },
    {
      address: WEB,
      identified: false,
      host: null,
      reason: 'the sender is not in the "proxies" of the network red',
    },
    { address: `${WEB}@red`, identified: true, host: null },
  ]);
  expect((await node.requests('host=web')).requests).toMatchObject([{ status: 200, count: 1 }]);
  await node.addWeb('tenant', `${WEB}@red`);
  expect(await addressesOf(node, 'unknown=true')).not.toContain(`${WEB}@red`);
});

test('records no query and no token, and keeps a path short and plain', async () => {
  const lines: AccessEntry[] = [];
  const node = new ObservedNode({}, { onAccess: (line) => lines.push(line) });
  await node.addWeb('web', WEB);
  await node.read(WEB, '/self?wait=true&timeout=SECRET');
  await node.read(WEB, '/%zz?SECRET');
  await node.read(WEB, 'http://user:SECRET@host/%yy');
  await node.read(WEB, `/%1b%c2%9b%e2%80%ae/${'x'.repeat(500)}?SECRET`);
  await node.write('PATCH', '/v1/hosts/web', { session: 'required' });
  await node.read(WEB, '/a', { headers: { 'x-metad-token': 'SECRET' } });
  await node.read(WEB, '/b');
  const { requests } = await node.requests();
  expect(JSON.stringify([requests, lines])).not.toContain('SECRET');
  expect(Math.max(...requests.map(({ path }) => path.length))).toBe(160);
  expect(lines).toMatchObject([
    { client: WEB, peer: WEB, method: 'GET', path: '/self', status: 400, reason: 'invalid timeout' },
    { path: '/%zz', status: 400 },
    { path: '/%yy', status: 400 },
    { path: expect.stringMatching(/^\/%1B%C2%9B%E2%80%AE\/x+…$/), status: 404 },
    { status: 401, reason: expect.stringContaining('has expired') },
    { status: 401, reason: expect.stringContaining('has none') },
  ]);
});

test("a scan of paths replaces only the scanner's own, and never an open wait", async () => {
  const node = new ObservedNode({}, { requestLimits: SMALL });
  await node.addWeb('web', WEB);
  await node.addWeb('other', '10.0.0.2');
  await node.read('10.0.0.2', '/self');
  await node.hold('/self?wait=true', { client: WEB });
  for (let n = 0; n < 20; n += 1) {
    node.clock.advance(100);
    await node.read(WEB, `/${n}`);
  }
  await node.read('10.0.0.2', '/self/node');
  expect(await pathsOf(node, 'host=web')).toEqual(['/19', '/18', '/17', '/self']);
  expect((await pathsOf(node, 'host=other')).sort()).toEqual(['/self', '/self/node']);
});

test('a scan of addresses pushes nobody out, and leaves quota for other networks', async () => {
  const node = new ObservedNode({}, { requestLimits: SMALL });
  await node.write('PUT', '/v1/networks/red', { proxies: ['192.0.2.1'] });
  await node.addWeb('web', WEB);
  await node.read('10.7.0.1', '/first');
  for (let n = 0; n < 50; n += 1) await node.read(`10.8.0.${n}`, '/');
  await node.metadata('/', sentBy('10.7.0.2@red'));
  await node.read(WEB, '/self');
  expect((await addressesOf(node, '')).sort()).toEqual(
    [WEB, '10.7.0.1', '10.7.0.2@red', '10.8.0.0', '10.8.0.1', '10.8.0.2'].sort(),
  );
  expect((await node.requests()).gaps).toMatchObject([{ node: 1, cause: 'limit' }]);

  node.clock.advance(DAY_MS + 1);
  for (let n = 0; n < 4; n += 1) await node.read('10.7.0.3', '/');
  expect((await addressesOf(node, '')).sort()).toEqual([WEB, '10.7.0.3']);
});

test('one IPv6 subnet gets 256 records', async () => {
  const node = new ObservedNode();
  for (let n = 1; n <= 260; n += 1) await node.read(`fd00::${n}`, '/');
  await node.read('fd00:1::1', '/');
  expect(await addressesOf(node, 'unknown=true&limit=500')).toHaveLength(257);
});

test('a released address is listed as unknown only if it asks again', async () => {
  const node = new ObservedNode();
  await node.addWeb('web', WEB);
  await node.read(WEB, '/self/node');
  await node.write('DELETE', '/v1/hosts/web');
  expect(await addressesOf(node, 'unknown=true')).toEqual([]);
  await node.read(WEB, '/self');
  expect(await pathsOf(node, 'unknown=true')).toEqual(['/self']);
});

test('a stream stays listed while its address has no mapping for a moment', async () => {
  const node = new ObservedNode();
  await node.write('PUT', '/v1/mapping', { [WEB]: { role: '/roles/web' } });
  await TestStream.open(node, '/self', { client: WEB });
  await node.write('DELETE', `/v1/mapping/${WEB}`);
  expect((await node.requests('unknown=true')).requests).toMatchObject([{ waiting: true }]);
});

test('an answer that is malformed or endless counts as none', async () => {
  const node = new ObservedNode();
  const { apps } = node.start(2);
  const endless = { version: 1, loss: null, overflows: [], untracked: null, next: 0, records: [] };
  for (const [text, reason] of [
    ['{', 'its response is malformed'],
    [
      JSON.stringify({ ...endless, records: [{ client: WEB, requests: [['GET']] }] }),
      'its response is malformed',
    ],
    [JSON.stringify(endless), 'its response is too long'],
  ]) {
    Object.assign(apps.observations, { answer: async () => text });
    expect((await node.requests(`address=${WEB}`)).silent).toEqual([{ node: 2, reason }]);
  }
});
