import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { encodeOldCommand } from '../../../../../kv-store/test/support/old-commands.ts';
import { hostNode } from '../../../support/host-calls.ts';

const [A, B, C] = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const RULES = [
  { path: '/nodes/web', mode: 1 },
  { path: '/nodes/web/key', mode: 0 },
];
const WEB = { addresses: [A], rules: RULES, data: { name: 'web', key: 'secret' } };
const FORCED = { overwrite: true, expose: true };

describe('a host', () => {
  test('is registered in one version, with all its parts', async () => {
    const { node, must, get } = hostNode();
    const bytes = gzipSync('#cloud-config\n');
    const cloudInit = { 'user-data': { base64: bytes.toString('base64') }, 'vendor-data': '' };
    const made = await must('PUT /v1/hosts/web', {
      ...WEB,
      addresses: [A, '2001:DB8::1@red'],
      cloudInit,
      session: 'reported',
    });
    expect(made.version).toBe(1);
    expect(made.body).toEqual({
      name: 'web',
      id: expect.stringMatching(/^h-[0-9a-f]{24}$/),
      instanceId: expect.stringMatching(/^i-[0-9a-f]{17}$/),
      session: 'reported',
      addresses: [A, '2001:db8::1@red'],
      networks: ['default', 'red'],
      mapping: { node: '/nodes/web' },
      rules: RULES,
      files: ['user-data', 'vendor-data'],
      differs: {},
    });
    expect((await must('GET /v1/hosts/web/files/user-data')).bytes).toEqual(bytes);
    expect(await node.json('/self', A)).toEqual({ node: { name: 'web' } });
    expect(await get('/v1/rule')).toEqual({ [A]: RULES });
    expect((await must('PUT /v1/hosts/web', made.body)).body).toEqual(made.body);
  });

  test('keeps its ids and the parts that a write leaves out, and gets new ids in its next life', async () => {
    const { must } = hostNode();
    const first = (await must('PUT /v1/hosts/web', WEB)).body;
    expect((await must('PUT /v1/hosts/web', WEB)).version).toBe(1);
    expect((await must('PUT /v1/hosts/web', { addresses: [B] })).body).toEqual({ ...first, addresses: [B] });
    await must('DELETE /v1/hosts/web');
    const second = (await must('PUT /v1/hosts/web', WEB)).body;
    expect(second.id).not.toBe(first.id);
    expect(second.instanceId).not.toBe(first.instanceId);
  });

  test('gives its rules to each new address, also after a time without one', async () => {
    const { node, must, get } = hostNode();
    await must('PUT /v1/hosts/web', { ...WEB, rules: null });
    await must('PUT /v1/rule', { [A]: RULES });
    await must(`DELETE /v1/hosts/web/addresses/${A}`);
    expect(await get('/v1/mapping')).toEqual({});
    for (const address of [B, C]) {
      await must(`PUT /v1/hosts/web/addresses/${address}`);
      expect(await node.json('/self', address)).toEqual({ node: { name: 'web' } });
    }
  });

  test('loses an address only by takeover, and a late release does not harm the new owner', async () => {
    const { must, get, refused } = hostNode();
    await must('PUT /v1/hosts/web', WEB);
    await must('PUT /v1/rule', { [C]: [] });
    await refused(409, /10.0.0.1 belongs to the host "web"/, 'PUT /v1/hosts/db', {
      addresses: [B, A],
      data: 'x',
    });
    await refused(409, /10.0.0.3 already has a mapping or rules/, 'PUT /v1/hosts/db', { addresses: [C] });
    await must('PUT /v1/hosts/db', { addresses: [A, C], takeOver: true });
    await must(`DELETE /v1/hosts/web/addresses/${A}`);
    expect((await get('/v1/hosts')).hosts).toMatchObject([
      { addresses: [A, C], rules: null },
      { addresses: [], rules: RULES },
    ]);
  });

  test('has an ETag that any change of its parts outdates, and that no other write does', async () => {
    const { call, must, refused } = hostNode();
    await must('PUT /v1/hosts/web', WEB, { 'if-none-match': '*' });
    await refused(412, /the host web exists/, 'PUT /v1/hosts/web', WEB, { 'if-none-match': '*' });
    for (const [line, body] of [
      ['PUT /v1/rule', { [A]: [] }],
      [`PUT /v1/mapping/${A}/more`, '/more'],
      ['PATCH /v1/hosts/web', { cloudInit: { 'user-data': 'x' } }],
      ['PATCH /v1/hosts/web', { session: 'off' }],
    ] as const) {
      const etag = (await must('GET /v1/hosts/web')).headers.get('etag') ?? '';
      await must('PUT /v1/hosts/other', { addresses: [], tenant: etag, takeData: true });
      expect((await call('GET /v1/hosts/web', undefined, { 'if-none-match': etag })).status).toBe(304);
      await must('PATCH /v1/hosts/web', {}, { 'if-match': etag });
      await must(line, body);
      await must('GET /v1/hosts/web', undefined, { 'if-none-match': etag });
      await refused(412, /the host web/, 'DELETE /v1/hosts/web', undefined, { 'if-match': etag });
    }
  });

  test('loses no edit of its data to a write with an older ETag', async () => {
    const { must, refused } = hostNode();
    const made = await must('PUT /v1/hosts/web', { addresses: [A] });
    const unchanged = { 'if-match': made.headers.get('etag') ?? '' };
    await must('PUT /v1/data/nodes/web-2', 'x');
    await must('PATCH /v1/hosts/web', { data: { by: 'ann' } }, unchanged);
    await refused(412, /nodes.web has changed/, 'PATCH /v1/hosts/web', { data: { by: 'bob' } }, unchanged);
    await refused(412, /nodes.web has changed/, 'DELETE /v1/hosts/web?data=true', undefined, unchanged);
    await must('PATCH /v1/hosts/web', { rules: [] }, unchanged);
  });

  test('is not made again by a retry', async () => {
    const { must, refused } = hostNode();
    const send = () => must('PUT /v1/hosts/web', { ...WEB, session: 'required' }, { 'idempotency-key': 'k' });
    expect((await send()).body).toEqual((await send()).body);
    await must('DELETE /v1/hosts/web?data=true');
    expect(await send()).toMatchObject({ version: 1, body: { type: 'OK' } });
    await refused(404, /no host is called "web"/, 'PATCH /v1/hosts/web', { data: 'x' });
  });

  test('says when its addresses differ, and loses one that the Metad API empties', async () => {
    const { must, get, refused } = hostNode();
    await must('PUT /v1/hosts/web', { ...WEB, addresses: [A, B] });
    await must(`DELETE /v1/rule?hosts=${B}`);
    const host = await get('/v1/hosts/web');
    expect(host.differs).toEqual({ [B]: { mapping: { node: '/nodes/web' }, rules: null } });
    await refused(400, /differ/, 'PUT /v1/hosts/web', host);
    const { version } = await must(`DELETE /v1/mapping/${B}`);
    expect((await get('/v1/hosts/web')).addresses).toEqual([A]);
    await must('POST /v1/undo', { version });
    expect(await get('/v1/hosts/web')).toEqual(host);
  });

  test.for([
    [{}, /addresses/],
    [{ addresses: ['10.0.0.300'] }, /"10.0.0.300" is not an address/],
    [{ addresses: ['10.0.0.0/24'] }, /v1.ranges/],
    [{ addresses: [`${A}@Red!`] }, /Red!/],
    [{ addresses: [A, `::ffff:${A}@default`] }, /10.0.0.1 occurs twice/],
    [{ addresses: Array.from({ length: 257 }, (_, i) => `::${i + 1}`) }, /at most 256/],
    [{ addresses: [], rule: [] }, /rule/],
    [{ addresses: [], name: 'db' }, /"db", but the URL path specifies web/],
    [{ addresses: [], mapping: { config: Array(17).fill('/a') } }, /config/],
    [{ addresses: [], cloudInit: { userdata: '' } }, /userdata/],
    [{ addresses: [], cloudInit: { 'user-data': { base64: '#cloud' } } }, /user-data.*base64/],
    [
      { addresses: [], cloudInit: { 'meta-data': 'instance-id: a' }, instanceId: 'b' },
      /instance-id that differs/,
    ],
    [{ addresses: [], instanceId: 'a\nb' }, /instanceId/],
  ] as const)('is refused with a message that matches $1', ([body, message]) =>
    hostNode().refused(400, message, 'PUT /v1/hosts/web', body),
  );

  test('can not multiply a large mapping by many addresses', () => {
    const addresses = Array.from({ length: 256 }, (_, i) => `10.0.1.${i}`);
    const mapping = Object.fromEntries(Array.from({ length: 800 }, (_, i) => [`k${i}`, '/a']));
    return hostNode().refused(413, /200000/, 'PUT /v1/hosts/web', { addresses, mapping });
  });
});

test('hosts are listed in pages, and found by each index', async () => {
  const { must, get, refused } = hostNode();
  const names = ['a', 'a-1', 'a.2', 'b', 'c'];
  await must('POST /v1/batch', {
    do: names.map((name, i) => ({
      put: `/v1/hosts/${name}`,
      value: { addresses: [`10.0.0.${i}@n${i % 2}`], instanceId: `i/${name}` },
    })),
  });
  const list = async (query: string, cursor = ''): Promise<string[]> => {
    const page = await get(`/v1/hosts?limit=2&${query}&cursor=${cursor}`);
    return [
      ...page.hosts.map((host: { name: string }) => host.name),
      ...(page.cursor === null ? [] : await list(query, page.cursor)),
    ];
  };
  expect(await list('')).toEqual(names);
  expect(await list('prefix=a')).toEqual(['a', 'a-1', 'a.2']);
  expect(await list('network=n0')).toEqual(['a', 'a.2', 'c']);
  expect(await list('address=10.0.0.3@n1')).toEqual(['b']);
  expect(await list('address=10.0.0.3')).toEqual([]);
  expect(await list('instance_id=i/a')).toEqual(['a']);
  expect(await list('instance_id=i/a&network=n1')).toEqual([]);
  expect(await list(`id=${(await get('/v1/hosts/c')).id}`)).toEqual(['c']);
  for (const filter of ['address', 'id', 'instance_id', 'network'])
    await refused(400, /the value is empty/, `GET /v1/hosts?${filter}=`);
});

test('a batch applies its operations in order, or none of them', async () => {
  const { must, get, refused } = hostNode();
  const operations = [
    { put: '/v1/hosts/web', value: { addresses: [A], data: 'x' } },
    { put: '/v1/rule', value: { [A]: RULES } },
    { put: `/v1/hosts/web/addresses/${B}` },
  ];
  await refused(409, /10.0.0.2 belongs/, 'POST /v1/batch', {
    do: [...operations, { put: '/v1/hosts/db', value: { addresses: [B] } }],
  });
  await must('POST /v1/batch', { if: [{ tree: 'host', path: '/web', absent: true }], do: operations });
  expect(await get('/v1/rule')).toEqual({ [A]: RULES, [B]: RULES });
  await refused(412, /if\[0\]/, 'POST /v1/batch', {
    if: [{ tree: 'rule', path: `/${A}`, absent: true }],
    do: operations,
  });
});

describe('an undo', () => {
  test('brings a removed host back whole', async () => {
    const { must, get } = hostNode();
    const { body } = await must('PUT /v1/hosts/web', {
      ...WEB,
      session: 'required',
      cloudInit: { 'user-data': '#!/bin/sh' },
    });
    await must('POST /v1/undo', { version: (await must('DELETE /v1/hosts/web?data=true')).version });
    expect((await get(`/v1/hosts?id=${body.id}`)).hosts).toEqual([body]);
    expect(await get('/v1/data/nodes/web')).toEqual(WEB.data);
  });

  test('never takes an address from its new owner, nor changes what that one sees', async () => {
    const { must, refused } = hostNode();
    await must('PUT /v1/hosts/web', WEB);
    await must(`PUT /v1/mapping/${A}/more`, '/more');
    await must('DELETE /v1/hosts/web');
    await must('PUT /v1/hosts/db', { addresses: [A] });
    await must('PUT /v1/hosts/last', { addresses: [A], takeOver: true });
    for (const version of [1, 2, 3, 4])
      await refused(409, /belongs to the host "last"/, 'POST /v1/undo', { version, ...FORCED });
  });

  test.for([
    ['DELETE /v1/hosts/web', undefined],
    ['PATCH /v1/hosts/web', { addresses: [B] }],
  ] as const)('of a mapping gives nothing to an address that is free after %s', async ([line, body]) => {
    const { must, get, refused } = hostNode();
    await must('PUT /v1/hosts/web', { ...WEB, mapping: { node: '/nodes/web', key: '/nodes/web/key' } });
    const { version } = await must(`DELETE /v1/mapping/${A}/key`);
    const freed = await must(line, body);
    await refused(409, /"web" was removed or its addresses changed/, 'POST /v1/undo', { version, ...FORCED });
    await must('POST /v1/undo', { version: freed.version });
    await must('POST /v1/undo', { version });
    expect((await get('/v1/hosts/web')).mapping).toHaveProperty('key');
  });

  test('of a registration needs consent to remove what the host got later', async () => {
    const { must, get, refused } = hostNode();
    await must('PUT /v1/hosts/web', WEB);
    await must('PATCH /v1/hosts/web', { addresses: [A, B], cloudInit: { 'user-data': 'x' } });
    await refused(412, /the host web has changed/, 'POST /v1/undo', { version: 1 });
    await must('POST /v1/undo', { version: 1, ...FORCED });
    expect([await get('/v1/mapping'), await get('/v1/rule')]).toEqual([{}, {}]);
    expect((await must('PUT /v1/hosts/web', { addresses: [] })).body.files).toEqual([]);
    await refused(409, /was removed/, 'POST /v1/undo', { version: 2, ...FORCED });
  });
});

describe('mappings of release 0.2.0', () => {
  test('become hosts that keep their instance id and their session mode', async () => {
    const {
      node: { replica },
      raise,
      must,
      get,
      refused,
    } = hostNode({ level: 2 });
    replica.encode = encodeOldCommand;
    replica.allowHiding();
    await must('PUT /v1/data/nodes/web/cloud-init/meta-data/instance-id', 'web');
    const node = '/nodes/web';
    await must('PUT /v1/mapping', {
      [A]: { node },
      [B]: { node, 'cloud-init': `${node}/cloud-init` },
      [C]: { all: '/' },
    });
    await must('PUT /v1/sessions', { clients: { [A]: 'required', [B]: 'required' } });
    await refused(503, /not been converted/, 'GET /v1/hosts');
    raise(9);
    expect((await get('/v1/hosts?instance_id=web')).hosts).toMatchObject([
      { addresses: [A, B], differs: { [B]: {} } },
    ]);
    expect((await get('/v1/clients')).clients).toEqual([{ address: C, mapping: { all: '/' }, rules: null }]);
    await must('PUT /v1/data/nodes/web/cloud-init/meta-data/instance-id', 'web-2');
    const moved = await must('PUT /v1/hosts/web', {
      addresses: ['10.0.0.9'],
      cloudInit: { 'user-data': '' },
    });
    expect(moved.body).toMatchObject({ instanceId: 'web-2', session: 'required' });
    expect((await get('/v1/sessions')).clients).toEqual({});
  });

  test('still make, move and remove hosts, but never join a registered one', async () => {
    const { must, get } = hostNode();
    await must(`PUT /v1/mapping/${A}`, { node: '/nodes/old' });
    const { id } = await get('/v1/hosts/old');
    await must('POST /v1/mapping', { [B]: { node: '/nodes/old' } });
    expect(await get('/v1/hosts/old')).toMatchObject({ id, addresses: [B] });
    await must('PUT /v1/hosts/web', WEB);
    await must(`PUT /v1/mapping/${B}/node`, '/nodes/web');
    expect((await get('/v1/hosts')).hosts).toMatchObject([{ name: 'web', addresses: [A] }]);
  });

  test("give a registered host's address to another machine, without the host's boot files", async () => {
    const { node, must, get } = hostNode();
    await must('PUT /v1/hosts/web', { ...WEB, addresses: [A, B], cloudInit: { 'user-data': 'secret' } });
    await must(`POST /v1/mapping/${A}`, { node: '/nodes/web', more: '/more' });
    await must(`POST /v1/mapping/${B}`, { node: '/nodes/next' });
    expect((await get('/v1/hosts')).hosts).toMatchObject([{ addresses: [B], files: [] }, { addresses: [A] }]);
    expect((await node.metadata('/latest/user-data', { client: B })).status).toBe(404);
  });

  test('are found by the instance id of a seed that they get later', async () => {
    const { must, get } = hostNode();
    await must(`PUT /v1/mapping/${A}`, { node: '/nodes/old' });
    await must('PUT /v1/data/seed', { id: 'one', 'meta-data': { 'instance-id': 'two' } });
    for (const [id, seed] of [
      ['one', { 'meta-data': { a: '/a', 'instance-id': '/seed/id' } }],
      ['two', '/seed'],
    ]) {
      await must(`POST /v1/mapping/${A}/cloud-init`, seed);
      expect((await get(`/v1/hosts?instance_id=${id}`)).hosts).toMatchObject([{ instanceId: id }]);
    }
  });
});

describe('scopes', () => {
  const write = ['/nodes/web'];
  test.for([
    [{ mapping: { all: '/' } }, { write }, { rules: true }],
    [{ data: 'x' }, { rules: true, write: ['/nodes/db'] }, { write }],
    [{ cloudInit: { 'user-data': 'x' } }, { rules: true }, { write }],
    [{ instanceId: 'other' }, { rules: true }, { rules: true, write }],
    [{ session: 'off' }, { rules: true, write: ['/'] }, { admin: true }],
  ] as const)('%j is refused with %j: alone, in a batch and in an undo', async ([value, few, enough]) => {
    const { must, as } = hostNode();
    await must('PUT /v1/hosts/web', WEB);
    const [weak, strong] = [await as(few), await as(enough)];
    expect((await weak('PATCH /v1/hosts/web', value)).status).toBe(403);
    expect((await weak('POST /v1/batch', { do: [{ patch: '/v1/hosts/web', value }] })).status).toBe(403);
    const { status, version, body } = await strong('PATCH /v1/hosts/web', value);
    expect([status, 'mapping' in body]).toEqual([200, 'rules' in enough || 'admin' in enough]);
    expect((await weak('POST /v1/undo', { version })).status).toBe(403);
    expect((await strong('POST /v1/undo', { version })).status).toBe(200);
  });

  test('a host can be written back with its session mode, which only an admin sets', async () => {
    const { must, as } = hostNode();
    const { body } = await must('PUT /v1/hosts/web', { ...WEB, session: 'required' });
    await must('PUT /v1/sessions', { clients: { [A]: 'reported' } });
    const platform = await as({ rules: true });
    expect((await platform('PUT /v1/hosts/web', { ...body, rules: [] })).body).toEqual({
      ...body,
      rules: [],
    });
    expect((await must('GET /v1/sessions')).body.clients).toEqual({ [A]: 'reported' });
    expect((await platform('PUT /v1/hosts/web', { ...body, session: null })).status).toBe(403);
    const rebuild = [{ delete: '/v1/hosts/web' }, { put: '/v1/hosts/web', value: body }];
    expect((await platform('POST /v1/batch', { do: rebuild })).status).toBe(403);
  });

  test('a DHCP hook binds free addresses of its network to hosts of its network, and nothing else', async () => {
    const { must, as } = hostNode();
    await must('PUT /v1/hosts/web', { addresses: [], networks: ['red'] });
    await must('PUT /v1/hosts/db', { addresses: [`${B}@red`] });
    await must('PUT /v1/hosts/foreign', { addresses: [`${A}@blue`], cloudInit: { 'user-data': 'x' } });
    const hook = await as({ addresses: ['/red'] });
    for (const [line, status] of [
      [`PUT /v1/hosts/web/addresses/${A}@red`, 200],
      [`DELETE /v1/hosts/web/addresses/${A}@red`, 200],
      [`PUT /v1/hosts/web/addresses/${B}@red`, 409],
      [`PUT /v1/hosts/web/addresses/${B}@red?take_over=true`, 403],
      [`PUT /v1/hosts/web/addresses/${A}`, 403],
      [`PUT /v1/hosts/foreign/addresses/${A}@red`, 404],
      [`DELETE /v1/hosts/foreign/addresses/${A}@blue`, 403],
      ['DELETE /v1/hosts/web', 403],
      ['GET /v1/hosts/web', 403],
    ] as const)
      expect([line, (await hook(line)).status]).toEqual([line, status]);
    for (const item of [
      { put: `/v1/hosts/web/addresses/${B}@red`, value: { takeOver: true } },
      { patch: '/v1/hosts/web', value: {} },
    ])
      expect((await hook('POST /v1/batch', { do: [item] })).status).toBe(403);
    const reader = await as({ rules: true, read: ['/nodes/web'] });
    expect((await reader('GET /v1/hosts/foreign/files/user-data')).status).toBe(403);
  });
});
