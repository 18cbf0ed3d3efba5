import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json, send } from '../../harness/http.ts';
import { metadctlWith } from '../../harness/metadctl.ts';

// An empty variable removes one name from a path. Each place that takes a path is tried with the whole path, and then
// without one of its names. The second attempt must not delete or expose anything that the first one has spared.

const TOKEN = 'the-manage-token-of-the-test-for-empty-names';
const GUEST = '10.0.0.1';
const BRANCHES = ['/a/a', '/a/b', '/b/a', '/b/b'];
const cluster = useCluster();
const directory = mkdtempSync(join(tmpdir(), 'empty-names-'));

const TOKEN_FILE = join(directory, 'token');
writeFileSync(TOKEN_FILE, TOKEN, { mode: 0o600 });

beforeAll(() => cluster.form(1, '--manage_token', TOKEN, '--trusted_proxies', '127.0.0.1'));
afterAll(() => rmSync(directory, { recursive: true }));

function request(method: string, path: string, body?: unknown, token = TOKEN) {
  const headers = { authorization: `Bearer ${token}`, accept: 'application/json' };
  return send({ port: cluster.node(1).ports.manage, method, path, headers, body: JSON.stringify(body) });
}

const batch = (...operations: object[]) => request('POST', '/v1/batch', { do: operations });
const client = () => cluster.client([1], { token: TOKEN });
const rules = (...list: object[]) => request('PUT', '/v1/rule', { [GUEST]: list });
const allow = (path: string) => ({ path, mode: 1 });
const forbid = (path: string) => ({ path, mode: 0 });

function run(...args: string[]) {
  const env = {
    METADCTL_ENDPOINTS: `127.0.0.1:${cluster.node(1).ports.manage}`,
    METADCTL_TOKEN_FILE: TOKEN_FILE,
  };
  return metadctlWith(env, ...args, '--yes');
}

function fileOf(document: object): string {
  writeFileSync(join(directory, 'file.json'), JSON.stringify(document));
  return join(directory, 'file.json');
}

const nested = ([key, ...rest]: string[]): object =>
  key === undefined ? { secret: 'secret' } : { [key]: nested(rest) };

/** Writes a secret below the path, while the guest may read all new values but those three levels deep. */
const hidden = (write: (path: string) => Promise<unknown>) => async (path: string) => {
  await rules(allow('/'), forbid('/*/*/*/secret'));
  await write(path);
  if (!path.match(/\/\/|\/$/)) expect((await request('GET', `/v1/data${path}/secret`)).status).toBe(200);
};

const PLACES: Record<string, (path: string) => Promise<unknown>> = {
  DELETE: (path) => request('DELETE', `/v1/data${path}`),
  'DELETE with subs': (path) => request('DELETE', `/v1/data${path}?subs=a`),
  'DELETE with an encoded path': (path) => request('DELETE', `/v1/data/${encodeURIComponent(path)}`),
  'DELETE of a mapping key': (path) => request('DELETE', `/v1/mapping/10.0.0.2${path}`),
  POST: (path) => request('POST', `/v1/data${path}`, { c: 'new' }),
  'POST of a mapping key': (path) => request('POST', `/v1/mapping/10.0.0.2${path}`, { c: '/c' }),
  PUT: hidden((path) => request('PUT', `/v1/data${path}/secret`, 'secret')),
  key: hidden((path) => request('PUT', '/v1/data', { [`${path}/secret`]: 'secret' })),
  'delete in a batch': (path) => batch({ delete: `/v1/data${path}` }),
  'post in a batch': (path) => batch({ post: `/v1/data${path}`, value: {} }),
  'subs in a batch': (path) => batch({ delete: '/v1/data', subs: [path.slice(1)] }),
  async condition(path) {
    await request('DELETE', `/v1/data${path}`);
    await request('POST', '/v1/batch', { if: [{ path, present: true }], do: [{ delete: '/v1/data' }] });
  },
  'key of /write': (path) =>
    send({
      port: cluster.node(1).ports.cluster,
      method: 'POST',
      path: '/write',
      headers: { authorization: `Bearer ${TOKEN}` },
      body: JSON.stringify({ Del: { key: `${path}/a` } }),
    }),
  target: (path) => request('PUT', `/v1/mapping/${GUEST}`, { key: path }),
  layer: (path) => request('PUT', `/v1/mapping/${GUEST}`, { key: ['/c', path] }),
  'target of a host': (path) =>
    request('PUT', '/v1/hosts/web', { addresses: [GUEST], mapping: { key: path } }),
  'target of a range': (path) => request('PUT', '/v1/ranges/10.0.0.0/24', { mapping: { key: path } }),
  'allowing rule': (path) => rules(allow(path)),
  'forbidding rule': (path) => rules(...BRANCHES.map((one) => allow(`${one}/*`)), forbid(path)),
  async scope(path) {
    const created = await request('PUT', '/v1/credentials/app', { scopes: { write: [path] } });
    if (created.status !== 200) return;
    for (const target of BRANCHES.flatMap((one) => [`${one}/a`, `${one}/b`]))
      await request('DELETE', `/v1/data${target}`, undefined, Object(json(created)).token);
  },
  'data.delete': (path) => client().data.delete(path),
  'data.replace': (path) => client().data.replace(path, {}),
  'data.merge': hidden((path) => client().data.merge(`${path}/secret`, 'secret')),
  'metadctl delete': (path) => run('delete', path),
  'metadctl put --replace': (path) => run('put', '--replace', path, 'new'),
  'metadctl put -f': hidden((path) => run('put', '/', '-f', fileOf(nested(path.split('/').slice(1))))),
  'metadctl apply': hidden((path) => run('apply', fileOf({ data: { [`${path}/secret`]: 'secret' } }))),
  'metadctl apply --prune': (path) => run('apply', fileOf({ data: { c: 'new' } }), '--prune', path),
  'metadctl apply with a rule': (path) =>
    run('apply', fileOf({ addresses: { [GUEST]: { rules: [allow(path)] } } })),
  'metadctl --path': (path) => run('host', 'add', 'web', GUEST, '--path', `key=${path}`),
  'metadctl --allow': (path) => run('host', 'add', 'web', GUEST, '--allow', path),
};

const treeOf = (leaf: (path: string) => string, path = ''): unknown =>
  path.length === '/a/a/a/a'.length
    ? leaf(path)
    : { a: treeOf(leaf, `${path}/a`), b: treeOf(leaf, `${path}/b`) };
const valuesIn = (text: string) => new Set(text.match(/(?<=:")[^"]+/g));

/** Returns the values that the use of a path has removed, and those that the guest can read afterwards. */
async function harmOf(use: (path: string) => Promise<unknown>, path: string): Promise<string[]> {
  await request('DELETE', '/v1/hosts/web');
  const reset = await batch(
    { post: '/v1/data', value: treeOf((leaf) => `data${leaf}`) },
    { post: '/v1/mapping', value: { '10.0.0.2': treeOf((leaf) => `/target${leaf}`) } },
    { delete: '/v1/rule', hosts: [GUEST] },
    { delete: '/v1/ranges/10.0.0.0/24' },
  );
  expect(reset.status, reset.text).toBe(200);
  const stored = async () =>
    valuesIn((await request('GET', '/v1/data')).text + (await request('GET', '/v1/mapping')).text);
  const before = await stored();
  await use(path).catch((error) => expect(error).toHaveProperty('kind', 'invalid'));
  const readable = await cluster.metadata(1, '/?consistency=linearizable', GUEST);
  return [
    ...[...before.difference(await stored())].map((value) => `removed ${value}`),
    ...[...valuesIn(readable.status === 200 ? readable.text : '')].map((value) => `readable ${value}`),
  ];
}

const NAMES = fc.array(fc.constantFrom<string>('a', 'b'), { minLength: 3, maxLength: 3 });

test.for(Object.entries(PLACES))('a path without one name does no more harm: %s', async ([, use]) => {
  await fc.assert(
    fc.property(NAMES, async (names) => {
      const intended = await harmOf(use, `/${names.join('/')}`);
      expect(intended, 'the whole path has an effect').not.toEqual([]);
      for (const at of names.keys()) {
        const path = `/${names.with(at, '').join('/')}`;
        expect(intended, path).toEqual(expect.arrayContaining(await harmOf(use, path)));
      }
    }),
    { numRuns: 2 },
  );
});

test('a list without the last name of its path does not replace the list above', async () => {
  const racks = { racks: [{ ip: 'a' }, { ip: 'b' }] };
  await request('POST', '/v1/data', racks);
  const before = (await request('GET', '/v1/data')).text;

  expect((await request('PUT', '/v1/data/racks/', [])).status).toBe(400);
  expect((await request('PUT', '/v1/data', { 'racks/': [] })).status).toBe(400);
  expect((await batch({ put: '/v1/data/racks/', value: [] })).status).toBe(400);
  await expect(client().data.merge('/racks/', [])).rejects.toHaveProperty('kind', 'invalid');
  const refusal = { output: expect.stringContaining('as if a variable were empty') };
  expect(await run('put', '/racks/', '-f', fileOf(['c']))).toMatchObject(refusal);
  expect(await run('put', '/', '-f', fileOf({ 'racks/': ['c'] }))).toMatchObject(refusal);
  expect(await run('apply', fileOf({ data: { 'racks/': ['c'] } }))).toMatchObject(refusal);

  expect((await request('GET', '/v1/data')).text).toBe(before);
  expect((await request('PUT', '/v1/data', { 'https://example.com/': ['a'] })).status).toBe(200);
});

test('an empty name at the top deletes nothing, and a harmless final slash is accepted', async () => {
  await harmOf(async () => undefined, '/');
  for (const [method, path, body, status] of [
    ['DELETE', '/v1/data/', undefined, 400],
    ['POST', '/v1/data/', { c: 'new' }, 400],
    ['DELETE', '/v1/mapping/', undefined, 400],
    ['POST', '/v1/mapping/', {}, 400],
    ['POST', '/v1/erase', { path: '/a/' }, 400],
    ['PUT', `/v1/exposures/${GUEST}`, { paths: { '/a/': ['red'] } }, 400],
    ['POST', '/v1/leases/locks/', { ttl: 10 }, 400],
    ['PUT', '/v1/data/', { 'https://example.com/': '1' }, 200],
    ['PUT', '//v1/data/c/', { d: '1' }, 200],
    ['DELETE', '/v1/data/%2Fc%2Fd', undefined, 200],
    ['POST', '/v1/rule/', { [GUEST]: [allow('/'), forbid('/a/')] }, 200],
    ['DELETE', `/v1/rule/?hosts=${GUEST}`, undefined, 200],
    ['POST', '/v1/mapping/', { [GUEST]: { all: '/' } }, 200],
    ['POST', '/v1/batch/', { do: [{ put: '/v1/data/', value: { c: '1' } }] }, 200],
  ] as const)
    expect((await request(method, path, body)).status, `${method} ${path}`).toBe(status);
  expect(await run('put', '/d/', '1')).toMatchObject({ code: 0 });
  expect(await run('delete', '/')).toMatchObject({ code: 0 });
});
