import { writeOf } from '@metad/kv-store';
import { expect, test } from 'vitest';
import type { WritePreview } from '../../../../src/client/dry-runs.ts';
import { ManagePort } from '../../../support/manage-port.ts';
import { ObservedNode, sentBy } from '../../../support/observed-nodes.ts';

const PROXIES = ['192.0.2.1'];
const STRICT = { proxies: PROXIES, session: 'required' };
const NOBODY = { hosts: 0, addresses: 0, ranges: 0, exact: true, refused: 0, refusedExact: true };

/** Two hosts and a range in red, and a host in the default network. */
async function shop(): Promise<ObservedNode> {
  const node = new ObservedNode();
  node.start(2);
  await node.write('PUT', '/v1/networks/red', { proxies: PROXIES });
  await node.write('PUT', '/v1/data', { roles: { web: { port: '80' } }, tenants: { a: 'x', b: 'y' } });
  await node.addWeb('red-1', '10.0.0.1@red');
  await node.addWeb('red-2', '10.0.0.2@red');
  await node.addWeb('plain', '10.0.0.1');
  await node.write('PUT', '/v1/ranges/10.0.8.0/24@red', { mapping: { role: '/roles/web' } });
  return node;
}

async function preview(node: ObservedNode, request: string, body?: object): Promise<WritePreview> {
  const [method = '', path] = request.split(' ');
  const response = await node.manage(method, `${path}?reach=true`, body);
  expect(response.status).toBe(200);
  return (await response.json()) as WritePreview;
}

const batch = (node: ObservedNode, ...operations: object[]) =>
  preview(node, 'POST /v1/batch-preview', { do: operations });

const readAs = (node: ObservedNode, client: string, path = '/self', at = 2) =>
  node.read(client, path, { ...sentBy(client), at });

test('the settings of a network reach those in it for whom they matter', async () => {
  const node = await shop();
  await node.write('PATCH', '/v1/hosts/red-2', { session: 'off' });
  await node.write('DELETE', '/v1/hosts/red-1/addresses/10.0.0.1@red');
  const reachOf = async (settings: object) =>
    (await preview(node, 'PUT /v1/networks-preview/red', { proxies: PROXIES, ...settings })).reach;
  expect(await reachOf({})).toEqual(NOBODY);
  expect(await reachOf({ maxLag: 5 })).toEqual({ ...NOBODY, hosts: 2, ranges: 1 });
  expect(await reachOf({ session: 'reported' })).toEqual({ ...NOBODY, hosts: 1, ranges: 1 });
  for (const name of ['reports', 'neutron'])
    expect(await reachOf({ [name]: true })).toEqual({ ...NOBODY, hosts: 2 });
  expect(node.questions).toEqual([]);
  expect((await preview(node, 'DELETE /v1/networks-preview/red')).reach).toEqual({
    ...NOBODY,
    hosts: 2,
    ranges: 1,
  });
});

test('a preview warns of the guests seen lately and would be refused, and says why', async () => {
  const node = await shop();
  await readAs(node, '10.0.0.2@red');
  node.clock.advance(25 * 3_600_000);
  // The last one is an unknown client.
  for (const client of ['10.0.0.1@red', '10.0.8.1@red', '10.0.0.1', '10.9.9.9@red'])
    await readAs(node, client);
  expect(await preview(node, 'PUT /v1/networks-preview/red', STRICT)).toMatchObject({
    reach: { ...NOBODY, hosts: 2, ranges: 1, refused: 2 },
    warnings: [
      '2 guests seen in the last 24 hours would be refused: a session token is required, and the request has none (for example red-1, "GET /self")',
    ],
  });
  expect((await preview(node, 'DELETE /v1/networks-preview/red')).warnings).toEqual([
    expect.stringContaining('would be refused: 192.0.2.1 is not in the "proxies" of the network red'),
  ]);
  expect((await batch(node, { delete: '/v1/hosts/plain' })).warnings).toEqual([
    expect.stringMatching(/^1 guest .*: no host has the address, and no range contains it/),
  ]);
});

test.for([
  { path: '/self', rule: '/role/web', refused: 1 },
  { path: '/', rule: '/role/web', refused: 1 },
  { path: '/self', rule: '/roles/web/none', refused: 0 },
  { path: '/tenants', rule: '/tenants', refused: 0 },
  { path: '/tenants?applied=1', rule: '/tenants', refused: 1 },
  { path: '/self/role/none?applied=1', rule: '/role/web', refused: 1 },
])('the only rule "allow $rule" refuses $refused readers of $path', async ({ path, rule, refused }) => {
  const node = await shop();
  const allow = (...paths: string[]) => ({ rules: paths.map((one) => ({ path: one, mode: 1 })) });
  const version = await node.write('PATCH', '/v1/hosts/plain', allow('/roles', '/tenants'));
  await readAs(node, '10.0.0.1', path.replace('applied=1', `applied=${version}`));
  const warning =
    /^1 guest .* would be refused: the rules hide every target of the mapping \(for example plain, /;
  expect(await batch(node, { patch: '/v1/hosts/plain', value: allow(rule) })).toMatchObject({
    reach: { hosts: 1, refused },
    warnings: refused === 0 ? [] : [expect.stringMatching(warning)],
  });
});

test.for([
  { reader: 'an agent', claims: true, refused: 1 },
  { reader: 'a script', claims: false, refused: 0 },
])('the removal of a host in a range refuses $refused, if it runs $reader', async ({ claims, refused }) => {
  const node = await shop();
  const version = await node.write('PUT', '/v1/ranges/10.0.0.0/24', { mapping: { role: '/roles/web' } });
  await readAs(node, '10.0.0.1', claims ? `/self?applied=${version}` : '/self');
  expect(await batch(node, { delete: '/v1/hosts/plain' })).toMatchObject({
    reach: { refused },
    warnings: claims
      ? [expect.stringContaining('would be refused: only an address range would serve the guest')]
      : [],
  });
});

test('the removal of boot files refuses a guest that has read them', async () => {
  const node = await shop();
  await node.write('PATCH', '/v1/hosts/plain', { cloudInit: { 'user-data': '#cloud-config\n{}' } });
  expect((await readAs(node, '10.0.0.1', '/latest/user-data')).status).toBe(200);
  expect(await batch(node, { patch: '/v1/hosts/plain', value: { cloudInit: {} } })).toMatchObject({
    reach: { hosts: 1, refused: 1 },
    warnings: [expect.stringContaining('the host has no boot files')],
  });
});

test('the number may be too low while a member is unresponsive or has restarted', async () => {
  const node = await shop();
  node.start(3);
  node.start(3);
  node.unreachable.add(2);
  expect(await preview(node, 'PUT /v1/networks-preview/red', STRICT)).toMatchObject({
    reach: { refused: 0, refusedExact: false },
    warnings: [
      expect.stringMatching(
        /may be too low: node 2 did not respond; node 3 has restarted and lost its request log$/,
      ),
    ],
  });
  const widened = { node: '/nodes/plain', role: '/roles/web', all: '/tenants' };
  expect(await batch(node, { patch: '/v1/hosts/plain', value: { mapping: widened } })).toMatchObject({
    reach: { ...NOBODY, hosts: 1 },
    warnings: [],
  });
});

test('neither a real write nor a preview without reach asks a member', async () => {
  const node = await shop();
  await node.write('PUT', '/v1/networks-preview/red', STRICT);
  await node.write('PUT', '/v1/networks/red', STRICT);
  expect(node.questions).toEqual([]);
});

test('the settings of sessions have a preview, which writes nothing', async () => {
  const node = await shop();
  await readAs(node, '10.0.0.1');
  const reachOf = async (change: object) => (await preview(node, 'PUT /v1/sessions-preview', change)).reach;
  const version = node.replica.version();
  expect(await reachOf({ default: 'required' })).toEqual({ ...NOBODY, hosts: 3, ranges: 1, refused: 1 });
  expect(await reachOf({ clients: { '10.0.8.1@red': 'required' } })).toEqual({ ...NOBODY, addresses: 1 });
  expect([node.replica.version(), (await readAs(node, '10.0.0.1')).status]).toEqual([version, 200]);
  await node.write('PUT', '/v1/networks/red', STRICT);
  expect(await reachOf({ newKey: true })).toEqual({ ...NOBODY, hosts: 2, ranges: 1 });
});

test('a released address loses its session mode, and its range then needs a token', async () => {
  const node = await shop();
  await node.write('PUT', '/v1/ranges/10.0.0.0/24', { mapping: { role: '/roles/web' } });
  await node.write('PUT', '/v1/sessions', { default: 'required', clients: { '10.0.0.1': 'off' } });
  await readAs(node, '10.0.0.1');
  const { reach } = await batch(node, { delete: '/v1/hosts/plain/addresses/10.0.0.1' });
  expect(reach).toEqual({ ...NOBODY, hosts: 1, refused: 1 });
});

test.for([{ session: 'reported' }, { instanceId: 'other' }, { tenant: 'other' }])(
  '%j reaches its host',
  async (value) => {
    const node = await shop();
    expect((await batch(node, { patch: '/v1/hosts/plain', value })).reach).toEqual({ ...NOBODY, hosts: 1 });
  },
);

test('a write reaches a host that has no address at the moment', async () => {
  const node = await shop();
  await node.write('DELETE', '/v1/hosts/plain/addresses/10.0.0.1');
  for (const operation of [
    { delete: '/v1/data/nodes/plain' },
    { patch: '/v1/hosts/plain', value: { rules: [] } },
  ])
    expect((await batch(node, operation)).reach).toEqual({ ...NOBODY, hosts: 1 });
});

test('a write reaches those whose value it hides or uncovers', async () => {
  const node = await shop();
  const rules = [
    { path: '/roles/web/port', mode: 1 },
    { path: '/roles/web/port/*', mode: 0 },
  ];
  await node.write('PUT', '/v1/hosts/narrow', { addresses: ['10.0.0.7'], rules });
  const hostsOf = async (operation: object) => (await batch(node, operation)).reach?.hosts;
  const set = (...paths: string[]) =>
    node.replica.applyAll([
      writeOf([{ type: 'merge', tree: 'data', leaves: paths.map((path) => [path, '1']) }]),
    ]);
  expect(await hostsOf({ put: '/v1/data/roles/web/port/tls', value: '443' })).toBe(4);
  set('/roles/web/port/tls');
  expect(await hostsOf({ delete: '/v1/data/roles/web/port/tls' })).toBe(4);
  // The value stays hidden.
  expect(await hostsOf({ put: '/v1/data/roles/web/port/plain', value: '80' })).toBe(3);
  set('/roles/web/port/plain');
  expect(await hostsOf({ delete: '/v1/data/roles/web/port/tls' })).toBe(3);
});

test('a new mapping shows its gains and losses, and warns of a target without data', async () => {
  const node = await shop();
  const range = '10.0.8.0/25@red';
  const put = { put: `/v1/ranges/${range}`, value: { mapping: { all: ['/tenants', '/tenats'] } } };
  expect(await batch(node, put)).toMatchObject({
    effects: [
      {
        range,
        gains: { count: 2, paths: ['/tenants/a', '/tenants/b'], exact: true },
        // The range around it has served its addresses so far.
        losses: { count: 1, paths: ['/roles/web/port'], exact: true },
      },
    ],
    emptyTargets: ['/tenats'],
    warnings: ['the mapping target "/tenats" has no data'],
  });
  const added = { put: '/v1/hosts/new', value: { addresses: ['10.0.0.9'] } };
  expect((await batch(node, put, added, { put: '/v1/data/tenats/c', value: 'z' })).warnings).toEqual([]);
});

test('an address is compared with what it reads now, whether from a host, a range or its own mapping', async () => {
  const node = await shop();
  await node.write('PUT', '/v1/hosts/in', { addresses: ['10.0.8.1@red'], mapping: { a: '/tenants/a' } });
  await node.write('PUT', '/v1/mapping/10.0.0.9', { b: '/tenants/b' });
  const effectsOf = async (...operations: object[]) =>
    (await batch(node, ...operations)).effects?.map(
      ({ host, address, gains, losses }) => `${host} ${address} +${gains.paths} -${losses.paths}`,
    );
  const fallsBack = 'null 10.0.8.1@red +/roles/web/port -/tenants/a';
  expect(await effectsOf({ delete: '/v1/hosts/in' })).toEqual([fallsBack]);
  expect(await effectsOf({ patch: '/v1/hosts/in', value: { addresses: ['10.0.8.2@red'] } })).toEqual([
    fallsBack,
    'in null +/tenants/a -/roles/web/port',
  ]);
  const value = { addresses: ['10.0.0.9'], takeOver: true };
  expect(await effectsOf({ put: '/v1/hosts/own', value })).toEqual(['own null + -/tenants/b']);
  // Nobody gains a value that the same write deletes.
  expect(await effectsOf({ delete: '/v1/hosts/in' }, { delete: '/v1/data/roles' })).toEqual([
    'null 10.0.8.1@red + -/tenants/a',
  ]);
  const others = Array.from({ length: 20 }, (_, n) => `a-${n}`);
  for (const [n, name] of others.entries()) await node.addWeb(name, `10.0.1.${n}`);
  expect(await effectsOf(...[...others, 'in'].map((name) => ({ delete: `/v1/hosts/${name}` })))).toContain(
    fallsBack,
  );
});

test('a change of a tenant shows the gains and losses of readers whose grants stay the same', async () => {
  const node = await shop();
  await node.write('PUT', '/v1/data', { nodes: { db: { key: 'x' } }, profiles: { base: { key: 'y' } } });
  await node.write('PUT', '/v1/ranges/10.0.9.0/24@red', { mapping: { all: '/nodes/db' } });
  await node.write('PUT', '/v1/profiles/base', {});
  await node.write('PATCH', '/v1/hosts/plain', { profiles: ['base'] });
  const summaryOf = ({ effects = [], reach }: WritePreview) => [
    ...effects.map(({ host, range, gains, losses }) => `${host ?? range} +${gains.paths} -${losses.paths}`),
    `${reach?.ranges} ranges`,
  ];
  const db = { addresses: ['10.0.0.7'], tenant: 'shop', takeData: true };
  expect(summaryOf(await batch(node, { put: '/v1/hosts/db', value: db }))).toEqual([
    '10.0.9.0/24@red + -/nodes/db/key',
    'db +/nodes/db/key -',
    '1 ranges',
  ]);
  await node.write('PUT', '/v1/hosts/db', db);
  const red = { proxies: PROXIES, tenant: 'shop' };
  expect(summaryOf(await preview(node, 'PUT /v1/networks-preview/red', red))).toEqual([
    '10.0.9.0/24@red +/nodes/db/key -',
    '1 ranges',
  ]);
  await node.write('PUT', '/v1/networks/red', red);
  await node.write('PATCH', '/v1/hosts/plain', { tenant: 'shop', takeData: true });
  const bank = { tenant: 'bank', takeData: true };
  expect(summaryOf(await batch(node, { patch: '/v1/hosts/db', value: bank }))).toEqual([
    '10.0.9.0/24@red + -/nodes/db/key',
    '1 ranges',
  ]);
  const ofProfile = await batch(node, { put: '/v1/profiles/base', value: bank });
  expect(summaryOf(ofProfile)).toEqual(['plain + -/profiles/base/key', '0 ranges']);
  expect(ofProfile.reach?.hosts).toBe(1);
});

test('the lists of gains are bounded', async () => {
  const node = await shop();
  const leaves = Array.from({ length: 10_001 }, (_, n) => [`/large/${n}`, ''] as const);
  node.replica.applyAll([writeOf([{ type: 'merge', tree: 'data', leaves }])]);
  const rangeOf = (n: number, all: string) => ({
    put: `/v1/ranges/10.1.${n}.0/24`,
    value: { mapping: { all } },
  });
  const [effect] = (await batch(node, rangeOf(0, '/large'))).effects ?? [];
  expect(effect?.gains).toMatchObject({ count: 10_000, paths: { length: 50 }, exact: false });
  const matchingNothing = {
    put: '/v1/ranges/10.2.0.0/24',
    value: { mapping: {}, rules: [{ path: '/large/*/none', mode: 1 }] },
  };
  expect((await batch(node, matchingNothing)).effects).toMatchObject([{ gains: { count: 0, exact: false } }]);
  const many = await batch(node, ...Array.from({ length: 21 }, (_, n) => rangeOf(n, '/tenants')));
  expect(many).toMatchObject({ effects: { length: 20 }, effectsTruncated: true });
});

test('a sender that may not read hosts and rules learns none of this', async () => {
  const admin = ManagePort.open();
  await admin.must('PUT /v1/hosts/a', { addresses: ['10.0.0.1@red'], mapping: { all: '/none' } });
  const hook = await admin.withScopes({ addresses: ['red'] });
  const release = { do: [{ delete: '/v1/hosts/a/addresses/10.0.0.1@red' }] };
  const [asked, plain] = await Promise.all(
    ['?reach=true', ''].map((query) => hook.must(`POST /v1/batch-preview${query}`, release)),
  );
  expect(asked?.text).toBe(plain?.text);
  expect(await hook.status('PUT /v1/sessions-preview', {})).toBe(403);
});
