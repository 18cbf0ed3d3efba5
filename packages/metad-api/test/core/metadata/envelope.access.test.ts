import { writeOf } from '@metad/kv-store';
import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { expect, test } from 'vitest';
import { envelopeOf } from '../../support/followers.ts';
import { TestNode, versionOf } from '../../support/test-node.ts';

const WEB = { addresses: ['10.1.0.1'], mapping: { role: '/roles/web' } };
const allow = (...paths: string[]) => paths.map((path) => ({ path, mode: 1 }));

async function startNode(): Promise<TestNode> {
  const node = new TestNode();
  node.replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
  await node.write('PUT', '/v1/data', { roles: { web: { port: '80' } }, app: { motd: 'hello' } });
  return node;
}

/** The access at each path. Each is read twice, the second time from the cache. */
async function accessAt(node: TestNode, ...paths: string[]): Promise<string[]> {
  const readAll = () =>
    Promise.all(
      paths.map(async (path) => (await envelopeOf(await node.metadata(`${path}?envelope=true`))).access),
    );
  const first = await readAll();
  expect(await readAll()).toEqual(first);
  return first;
}

async function holdAt(node: TestNode, path: string, envelope = true) {
  const since = versionOf(await node.metadata(path));
  return node.hold(`${path}?envelope=${envelope}&wait=true&prev_version=${since}`);
}

test.for([
  { name: 'no rules', host: {}, expected: ['own', 'own', 'own'] },
  { name: 'a part of its target', host: { rules: allow('/roles/*/none') }, expected: ['own', 'own', 'own'] },
  {
    name: 'a typing error',
    host: { rules: allow('/role/web') },
    expected: ['forbidden', 'forbidden', 'forbidden'],
  },
  {
    name: 'only other paths',
    host: { rules: allow('/app') },
    expected: ['forbidden', 'forbidden', 'forbidden'],
  },
  { name: 'no mapping', host: { mapping: {}, rules: allow('/app') }, expected: ['forbidden', 'own', 'own'] },
  {
    name: 'no mapping and empty rules',
    host: { mapping: {}, rules: [] },
    expected: ['forbidden', 'forbidden', 'forbidden'],
  },
  { name: 'nothing', host: { mapping: {} }, expected: ['none', 'none', 'none'] },
  {
    name: 'boot files and empty rules',
    host: { rules: [], cloudInit: { 'user-data': '#!/bin/sh\n' } },
    expected: ['forbidden', 'forbidden', 'own'],
  },
])('the access of a host with $name', async ({ host, expected }) => {
  const node = await startNode();
  await node.write('PUT', '/v1/hosts/web', { ...WEB, ...host });
  expect(await accessAt(node, '/self', '/app', '/nocloud/user-data')).toEqual(expected);
});

test('the access follows the grant, and never the data', async () => {
  const node = await startNode();
  const access = () => accessAt(node, '/self/role', '/app');
  expect(await access()).toEqual(['none', 'none']);
  await node.write('PUT', '/v1/ranges/10.1.0.0/24', { mapping: WEB.mapping });
  expect(await access()).toEqual(['range', 'range']);
  await node.write('PUT', '/v1/hosts/web', WEB);
  expect(await access()).toEqual(['own', 'own']);
  await node.write('DELETE', '/v1/data/roles');
  expect(await access()).toEqual(['own', 'own']);
  await node.write('DELETE', '/v1/hosts/web');
  expect(await access()).toEqual(['range', 'range']);
  await node.write('PUT', '/v1/ranges/10.1.0.0/24', { mapping: WEB.mapping, rules: [] });
  expect(await access()).toEqual(['forbidden', 'forbidden']);
});

test('a state that is ahead of the published changes has its own access', async () => {
  const node = await startNode();
  await node.write('PUT', '/v1/hosts/web', WEB);
  expect(await accessAt(node, '/self', '/app')).toEqual(['own', 'own']);
  node.replica.holdBack();
  node.replica.applyAll([writeOf([{ type: 'setRules', rules: [['10.1.0.1', []]] }])]);
  expect(await accessAt(node, '/self', '/app')).toEqual(['forbidden', 'forbidden']);
});

test('a large answer has the access too', async () => {
  const node = await startNode();
  const values = Object.fromEntries(Array.from({ length: 20_000 }, (_, i) => [`key${i}`, 'value']));
  await node.write('PUT', '/v1/data/roles/web', values);
  await node.write('PUT', '/v1/hosts/web', WEB);
  await node.write('PUT', '/v1/ranges/10.1.0.0/24', { mapping: WEB.mapping });
  // Both guests share one read.
  const responses = await Promise.all(
    ['10.1.0.1', '10.1.0.2'].map((client) => node.metadata('/self/role?envelope=true', { client })),
  );
  const envelopes = await Promise.all(responses.map(envelopeOf));
  expect(envelopes.map(({ access }) => access)).toEqual(['own', 'range']);
});

test.for([
  { change: 'a rule', patch: { rules: allow('/app') } },
  { change: 'the mapping', patch: { mapping: { role: '/roles/db' } } },
])('$change that alters only the access ends only the long polls with an envelope', async ({ patch }) => {
  const node = await startNode();
  await node.write('PUT', '/v1/hosts/web', { ...WEB, rules: allow('/app', '/roles/web') });
  const [held] = [await holdAt(node, '/app'), await holdAt(node, '/app', false)];
  const etag = (await node.metadata('/app?envelope=true')).headers.get('etag') ?? '';
  const version = await node.write('PATCH', '/v1/hosts/web', patch);
  const expected = { version, stale: false, access: 'forbidden', value: { motd: 'hello' } };
  expect(await held.json()).toEqual(expected);
  expect(node.apps.waiters()).toBe(1);
  // A client that was not waiting learns of it too.
  const late = await node.metadata(`/app?envelope=true&wait=true&prev_version=${version - 1}`);
  const revalidated = await node.metadata('/app?envelope=true', { headers: { 'if-none-match': etag } });
  expect([await late.json(), await revalidated.json()]).toEqual([expected, expected]);
});

test('a long poll ends when a guest of a range gets a host with the same data', async () => {
  const node = await startNode();
  await node.write('PUT', '/v1/ranges/10.1.0.0/24', { mapping: WEB.mapping });
  const held = await holdAt(node, '/self');
  await node.write('PUT', '/v1/hosts/web', WEB);
  expect(await held.json()).toMatchObject({ access: 'own', value: { role: { port: '80' } } });
});

test('the 404 of a handover says that it shows no state', async () => {
  const node = await startNode();
  await node.write('PUT', '/v1/hosts/web', WEB);
  const held = await holdAt(node, '/self');
  const version = await node.write('DELETE', '/v1/hosts/web');
  expect(await held.json()).toEqual({ version: version - 1, stale: false, access: 'changed', value: null });
  const next = await node.metadata(`/self?envelope=true&wait=true&prev_version=${version - 1}`);
  expect(await next.json()).toEqual({ version, stale: false, access: 'none', value: null });
});
