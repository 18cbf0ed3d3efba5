import { TENANT_RULE_LEVEL } from '@metad/kv-store/internal';
import { expect, test } from 'vitest';
import { hostNode } from '../../support/host-calls.ts';

const [BASE, WEB, HOST] = ['/v1/profiles/base', '/v1/profiles/web', '/v1/hosts/web-1'];
const client = '10.0.0.1';
const config = (text: string) => `#cloud-config\n${text}\n`;
const OWN_RULE = { path: '/nodes/web-1', mode: 1 };

/** A host with the profiles base and web. */
async function twoProfiles(host: object = {}) {
  const calls = hostNode();
  await calls.must(`PUT ${BASE}`, {
    cloudInit: {
      'user-data': config('base: 1'),
      'vendor-data': config('vendor: 1'),
      'meta-data': 'zone: a\nrole: none\nlimits: {cpu: 1, disk: 2}',
      'network_data.json': '{"links": []}',
    },
    data: { ntp: 'one', app: { port: '80', secret: 's' } },
  });
  await calls.must(`PUT ${WEB}`, {
    cloudInit: { 'user-data': config('web: 1'), 'meta-data': 'role: web\nlimits: {cpu: 2}' },
    data: { app: { port: '443' } },
  });
  await calls.must(`PUT ${HOST}`, { addresses: [client], profiles: ['base', 'web'], ...host });
  const guest = async (path: string) => {
    const response = await calls.node.metadata(path, { client, headers: { accept: 'application/json' } });
    return response.status === 200 ? await response.text() : response.status;
  };
  const json = async (path: string) => JSON.parse(String(await guest(path)));
  const warnings = async (...operations: object[]) =>
    (await calls.must('POST /v1/batch-preview', { do: operations, expose: true })).body.warnings;
  return { ...calls, guest, json, warnings };
}

test('the last file wins, the network files count as one, and meta-data is merged by its top-level keys', async () => {
  const { must, get, guest, json } = await twoProfiles();
  expect(await guest('/nocloud/user-data')).toBe(config('web: 1'));
  expect(await guest('/nocloud/vendor-data')).toBe(config('vendor: 1'));
  expect(await guest('/openstack/2018-08-27/network_data.json')).toBe('{"links": []}');
  const network = 'version: 2\nethernets: {eth0: {dhcp4: true}}';
  await must(`PATCH ${HOST}`, { cloudInit: { 'meta-data': 'zone: b', 'network-config': network } });
  expect(await json('/nocloud/meta-data')).toEqual({
    'instance-id': (await get(HOST)).instanceId,
    'local-hostname': 'web-1',
    hostname: 'web-1',
    zone: 'b',
    role: 'web',
    limits: { cpu: 2 },
  });
  expect(await guest('/openstack/2018-08-27/network_data.json')).toContain('eth0');
  const profileFiles = { 'meta-data': ['base', 'web'], 'user-data': ['web'], 'vendor-data': ['base'] };
  expect(await get(HOST)).toMatchObject({ files: ['meta-data', 'network-config'], profileFiles });
  expect((await get(`/v1/explain?ip=${client}&path=/nocloud/user-data`)).profileFiles).toEqual(profileFiles);
  await must(`PUT ${HOST}`, await get(HOST));
  await must(`PATCH ${HOST}`, { profiles: ['web', 'base'] });
  expect(await guest('/nocloud/user-data')).toBe(config('base: 1'));
});

test.for([
  [null, { ntp: 'one', app: { port: '443', secret: 's' } }],
  [[OWN_RULE], { ntp: 'one', app: { port: '443', secret: 's' } }],
  [[{ path: '/*/*/app/secret', mode: 0 }], { ntp: 'one', app: { port: '443' } }],
  [[{ path: '/profiles/web', mode: 0 }], { ntp: 'one', app: { port: '80', secret: 's' } }],
  [[{ path: '/profiles', mode: 0 }], 404],
  [[{ path: '/', mode: 0 }, OWN_RULE], 404],
] as const)('with the rules %j, a host reads %j', async ([rules, expected]) => {
  const { must, json, guest } = await twoProfiles({ rules });
  await must('PUT /v1/data/profiles/other', { a: '1' });
  expect(await json('/self/profile')).toEqual(expected);
  expect(await guest('/profiles/other')).toBe(404);
});

test('no write of the mapping drops the key, and no host has both', async () => {
  const { must, get, json, refused } = await twoProfiles();
  await must(`POST /v1/mapping/${client}`, { other: '/other' });
  expect(await json('/self/profile/ntp')).toBe('one');
  expect((await get(HOST)).mapping).toEqual({ other: '/other' });
  await refused(409, /mapping key "profile"/, `PUT /v1/mapping/${client}`, { profile: { a: '/a' } });
  await must(`PATCH ${HOST}`, { profiles: [], mapping: { profile: '/a' } });
  await refused(409, /mapping key "profile"/, `PATCH ${HOST}`, { profiles: ['web'] });
});

test('a change of a profile is one write and one undo, and wakes only those who see it', async () => {
  const { node, must, get, guest } = await twoProfiles();
  const hold = (path: string) => node.hold(`${path}?wait=true`, { client });
  const [file, data] = [await hold('/nocloud/user-data'), await hold('/self')];
  expect(await guest('/nocloud/user-data')).toBe(config('web: 1'));
  const { version } = await must(`PUT ${WEB}`, { cloudInit: { 'user-data': config('web: 2') } });
  expect([await file.isAnswered(), await data.isAnswered()]).toEqual([true, false]);
  expect(await guest('/nocloud/user-data')).toBe(config('web: 2'));
  expect((await get('/v1/history/web?tree=profile&limit=1')).changes).toMatchObject([{ version }]);
  expect((await get('/v1/history/profiles/web/user-data?limit=1')).changes).toMatchObject([{ version }]);
  expect((await get('/v1/readers/profiles/web/user-data')).readers).toMatchObject([{ host: 'web-1' }]);
  await must('POST /v1/undo', { version });
  expect(await guest('/nocloud/user-data')).toBe(config('web: 1'));
  await must(`PATCH ${HOST}`, { profiles: ['base'] });
  expect(await data.isAnswered()).toBe(true);
});

test('a host never has a profile that does not exist, not even by an undo', async () => {
  const { must, get, refused } = await twoProfiles();
  await refused(409, /no profile is called "wbe"/, `PATCH ${HOST}`, { profiles: ['wbe'] });
  await refused(409, /"web-1" has the profile "web"/, `DELETE ${WEB}`);
  const created = await must('PUT /v1/profiles/new', {});
  await must('PUT /v1/profiles/new', { cloudInit: { 'user-data': 'later' } });
  await must(`PATCH ${HOST}`, { profiles: ['new', 'web'] });
  await refused(409, /has the profile "new"/, 'POST /v1/undo', { version: created.version, overwrite: true });
  const left = await must(`PATCH ${HOST}`, { profiles: ['web'] });
  await must('POST /v1/undo', { version: created.version, overwrite: true });
  await refused(409, /no profile is called "new"/, 'POST /v1/undo', { version: left.version });
  await must('POST /v1/batch', {
    do: [
      { delete: WEB },
      { patch: HOST, value: { profiles: ['new'] } },
      { put: '/v1/profiles/new', value: {} },
    ],
  });
  expect((await get('/v1/profiles')).profiles).toMatchObject([
    { name: 'base', hosts: 0 },
    { name: 'new', hosts: 1, files: [] },
  ]);
  expect((await get('/v1/hosts?profile=new')).hosts).toMatchObject([{ name: 'web-1' }]);
  expect((await get('/v1/hosts?profile=base&search=web')).hosts).toEqual([]);
});

test('a key that an undo brings back is hidden, and blocks no write', async () => {
  const { must, json } = await twoProfiles({ profiles: [], mapping: { node: '/a', profile: '/b' } });
  const { version } = await must(`DELETE /v1/mapping/${client}/profile`);
  await must(`PATCH ${HOST}`, { profiles: ['base'] });
  await must('POST /v1/undo', { version, overwrite: true });
  await must(`PUT ${HOST}/addresses/10.0.0.2`);
  expect(await json('/self/profile/ntp')).toBe('one');
});

test('an undo does not serve a profile whose name has passed to another tenant', async () => {
  const { node, must, guest } = await twoProfiles({ tenant: 'shop' });
  node.replica.applyAll([{ type: 'setFeatureLevel', level: TENANT_RULE_LEVEL }]);
  const { version } = await must(`DELETE ${HOST}`);
  await must(`DELETE ${WEB}`);
  await must(`PUT ${WEB}`, {
    tenant: 'bank',
    cloudInit: { 'user-data': config('bank: 1') },
    data: { pin: '1' },
  });
  await must('POST /v1/undo', { version, expose: true });
  expect([await guest('/self/profile/ntp'), await guest('/self/profile/pin')]).toEqual(['"one"', 404]);
  expect(await guest('/latest/user-data')).toBe(config('base: 1'));
});

test('a profile does not hide from the agent that its rules lock it out', async () => {
  const { json } = await twoProfiles({ rules: [] });
  expect(await json('/self?envelope=true')).toMatchObject({ access: 'forbidden' });
  expect(await json('/self/profile?envelope=true')).toMatchObject({ access: 'own' });
});

test('nor does a profile hide a lockout when it is the first key of the mapping', async () => {
  const { json } = await twoProfiles({ rules: [], mapping: { zone: '/shop' } });
  expect(await json('/self?envelope=true')).toMatchObject({ access: 'forbidden' });
});

test('giving profiles to a host that boots from the data warns', async () => {
  const data = { 'cloud-init': { 'meta-data': { 'instance-id': 'i-1' } } };
  const { warnings } = await twoProfiles({
    profiles: [],
    mapping: { 'cloud-init': '/nodes/web-1/cloud-init' },
    data,
  });
  expect(await warnings({ patch: HOST, value: { profiles: ['base'] } })).toContainEqual(
    expect.stringContaining("is ignored while one of the host's profiles"),
  );
});

test('an undo asks before it shows old data to a host that got the profile later', async () => {
  const { must, refused } = await twoProfiles({ profiles: ['web'] });
  const { version } = await must('DELETE /v1/data/profiles/base/app/secret');
  await must(`PATCH ${HOST}`, { profiles: ['base'] });
  await refused(412, /web-1/, 'POST /v1/undo', { version });
});

test.for([
  ['/v1/profiles/a,b', {}, /name of a profile/],
  [WEB, { cloudInit: { 'meta-data': 'instance-id: i-1' } }, /can't have instance-id/],
  [WEB, { cloudInit: { 'meta-data': 'local-hostname: a' } }, /can't have local-hostname/],
  [WEB, { cloudInit: { 'meta-data': 'hostname: a' } }, /can't have hostname/],
  [WEB, { mapping: {} }, /mapping/],
  [HOST, { addresses: [], profiles: ['web', 'web'] }, /twice/],
  [HOST, { addresses: [], profiles: Array.from({ length: 17 }, (_, i) => `p${i}`) }, /at most 16/],
] as const)('PUT %s refuses %j', async ([target, body, message]) => {
  await hostNode().refused(400, message, `PUT ${target}`, body);
});

test('boot files of profiles, and the profiles of a host with an identity, need an admin', async () => {
  const { must, as } = await twoProfiles();
  const [writer, operator] = [
    await as({ read: true, write: true }),
    await as({ read: true, write: true, rules: true }),
  ];
  const { version } = await must(`PUT ${WEB}`, { cloudInit: {} });
  expect((await writer(`PATCH ${HOST}`, { profiles: ['web'] })).status).toBe(403);
  expect((await writer(`PUT ${WEB}`, { data: { a: '1' } })).status).toBe(200);
  expect((await writer('PUT /v1/profiles/new', { data: { a: '1' } })).status).toBe(403);
  expect((await writer(`PUT ${WEB}`, { tenant: 'a' })).status).toBe(403);
  expect((await operator(`PUT ${WEB}`, { cloudInit: {} })).status).toBe(403);
  expect((await operator('POST /v1/undo', { version })).status).toBe(403);
  const changed = await operator(`PATCH ${HOST}`, { profiles: ['web'] });
  expect((await writer('POST /v1/undo', { version: changed.version })).status).toBe(403);
  expect((await operator(`DELETE ${BASE}`)).status).toBe(403);
  await must(`PATCH ${HOST}`, { identity: { audiences: ['a'] } });
  expect((await operator(`PATCH ${HOST}`, { profiles: [] })).status).toBe(403);
  const reader = await as({ read: ['/nodes'], rules: true });
  expect((await reader(`GET ${BASE}/files/user-data`)).status).toBe(403);
});

test('writes warn of what sharing does', async () => {
  const { must, get, warnings } = await twoProfiles({ tenant: 'shop' });
  const put = (target: string, value: object) => warnings({ put: target, value });
  const matching = (...patterns: RegExp[]) => patterns.map((one) => expect.stringMatching(one));
  expect(await put(WEB, { cloudInit: { 'user-data': 'a: b' } })).toEqual(
    matching(/only at a VM's first boot/, /^user-data: /),
  );
  const faulty = { put: '/v1/profiles/faulty', value: { cloudInit: { 'user-data': 'a: b' } } };
  const user = (name: string) => ({
    put: `/v1/hosts/${name}`,
    value: { addresses: [], profiles: ['faulty'], cloudInit: { 'meta-data': `a: ${name}` } },
  });
  expect(await warnings(faulty, user('one'), user('two'))).toEqual(
    matching(/^"\/profiles\/faulty": user-data: /),
  );
  await must('PUT /v1/data/profiles/old', { a: '1' });
  expect(await put('/v1/profiles/old', {})).toEqual(matching(/already contains data/));
  const network = 'version: 2\nethernets: {eth0: {addresses: [10.0.0.5/24]}}';
  expect(await put('/v1/profiles/new', { cloudInit: { 'network-config': network } })).toContainEqual(
    expect.stringMatching(/static address/),
  );
  await must(`PUT ${BASE}`, {
    cloudInit: { 'vendor-data': config('runcmd:\n  # first\n  - a\npackages: [a]') },
  });
  const cloudInit = { 'user-data': `## template: jinja\n${config('runcmd: [b]')}` };
  const clash = matching(/^vendor-data: cloud-init ignores this file's runcmd.*\(from the profile "base"\)$/);
  expect(await put('/v1/hosts/c', { addresses: [], profiles: ['base'], cloudInit })).toEqual(clash);
  await must(`PATCH ${HOST}`, { cloudInit });
  expect((await get(HOST)).warnings).toEqual(clash);
});

test("a host's long name is no fault of its profile", async () => {
  const { warnings } = await twoProfiles();
  const host = (name: string) => ({
    put: `/v1/hosts/${name.repeat(64)}`,
    value: { addresses: [], profiles: ['web'] },
  });
  const tooLong = expect.stringMatching(/set a shorter local-hostname$/);
  expect(await warnings(host('a'), host('b'))).toEqual([tooLong, tooLong]);
});

test.for([
  ['/nodes', true],
  ['/profiles/base', true],
  ['/profiles/web/cloud-init/user-data', false],
  ['/profiles/web/user-data', false],
  ['/profiles/web/vendor-data', true],
  ['/profiles', false],
  ['/', false],
] as const)('after an erase of %s, the old file of a profile is kept: %s', async ([path, isKept]) => {
  const { must, call, get } = await twoProfiles();
  const { version } = await must(`PUT ${WEB}`, { cloudInit: { 'user-data': config('web: 2') } });
  const [{ records }] = (await get('/v1/history?limit=1')).changes;
  const { sha256 } = records.find((one: { path: string }) => one.path === '/profiles/web/user-data').before;
  await must('POST /v1/erase', { path });
  expect((await call(`GET ${WEB}/files/user-data/sha256/${sha256}`)).status).toBe(isKept ? 200 : 404);
  expect((await call('POST /v1/undo', { version })).status).toBe(isKept ? 200 : 410);
});

test('If-Match covers the files and the data of a profile', async () => {
  const { must, call } = await twoProfiles();
  for (const [target, change] of [
    [WEB, { cloudInit: {} }],
    ['/v1/data/profiles/web', { a: '1' }],
  ] as const) {
    const headers = { 'if-match': (await must(`GET ${WEB}`)).headers.get('etag') ?? '' };
    await must(`PUT ${target}`, change);
    expect((await call(`PUT ${WEB}`, { data: {} }, headers)).status).toBe(412);
  }
});
