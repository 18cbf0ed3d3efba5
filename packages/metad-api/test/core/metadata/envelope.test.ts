import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { expect, test } from 'vitest';
import { JSON_TYPE, settle, TestNode, versionOf } from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';

const BINARY = Buffer.from([0xff, 0, 0x80]).toString('base64');

async function startNode(): Promise<TestNode> {
  const node = new TestNode({}, { staleAfterMs: 5000, servesStale: () => true });
  node.replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
  await node.write('PUT', '/v1/data', { app: { motd: 'two\nlines\t🔑', secret: 's' }, other: 'o' });
  await node.write('PUT', '/v1/hosts/web', {
    addresses: ['10.1.0.1'],
    mapping: { app: '/app' },
    rules: [
      { path: '/app', mode: 1 },
      { path: '/app/secret', mode: 0 },
    ],
    cloudInit: { 'user-data': '#!/bin/sh\necho "ü"\n', 'vendor-data': { base64: BINARY } },
  });
  expect(await node.json('/self/app')).toEqual({ motd: 'two\nlines\t🔑' });
  return node;
}

async function opened(response: Response): Promise<unknown> {
  const text = await response.text();
  const { version, stale, access, value, ...rest } = JSON.parse(text);
  expect(response.headers.get('content-type')).toMatch(/^application\/json/);
  expect(response.headers.get('x-metad-envelope')).toBe('true');
  expect(Number(response.headers.get('content-length'))).toBe(Buffer.byteLength(text));
  expect([version, stale, rest]).toEqual([versionOf(response), response.headers.has('x-metad-stale'), {}]);
  expect(access).toMatch(/^(?:own|none)$/);
  return value;
}

test.for([
  '/',
  '/self',
  '/self/app',
  '/self/app/motd',
  '/app',
  '/app/secret',
  '/other',
  '/none',
  '/self/none',
])('%s has the status and the value of the plain answer, whatever the client accepts', async (path) => {
  const node = await startNode();
  for (const client of ['10.1.0.1', '10.9.9.9']) {
    const plain = await node.metadata(path, { client, headers: JSON_TYPE });
    const expected = [plain.status, plain.ok ? await plain.json() : null];
    for (const accept of ['*/*', 'application/yaml', 'application/json'])
      for (const more of ['', '&pretty=true']) {
        const response = await node.metadata(`${path}?envelope=true${more}`, { client, headers: { accept } });
        expect([response.status, await opened(response)]).toEqual(expected);
      }
  }
});

test('a forbidden value looks like a missing one', async () => {
  const node = await startNode();
  const seen = async (path: string) => {
    const response = await node.metadata(`${path}?envelope=true`);
    response.headers.delete('x-metad-requestid');
    return [response.status, [...response.headers], await response.text()];
  };
  expect(await seen('/self/app/secret')).toEqual(await seen('/self/app/none'));
});

test('a cached value gets the present version and staleness, also if it is large', async () => {
  const node = await startNode();
  const large = 'ü'.repeat(100_000);
  await node.write('PUT', '/v1/data/app', { large });
  const read = async () => {
    const responses = await Promise.all(
      ['/self/app/motd', '/self/app/large'].map((path) => node.metadata(`${path}?envelope=true`)),
    );
    expect(await Promise.all(responses.map(opened))).toEqual(['two\nlines\t🔑', large]);
    return responses.map((one) => `${versionOf(one)} ${one.headers.has('x-metad-stale')}`);
  };
  await read();
  const version = await node.write('PUT', '/v1/data', { other: 'new' });
  expect(await read()).toEqual([`${version} false`, `${version} false`]);
  node.replica.barrier = { type: 'unavailable', message: 'no quorum' };
  for (let second = 0; second < 8; second += 1) {
    node.clock.advance(1000);
    await settle();
  }
  expect(await read()).toEqual([`${version} true`, `${version} true`]);
});

test('a long poll ends with the change, and with the version of a deletion', async () => {
  const node = await startNode();
  const since = versionOf(await node.metadata('/self'));
  const held = await node.hold(`/self/app/motd?envelope=true&wait=true&prev_version=${since}`, {
    headers: {},
  });
  const version = await node.write('DELETE', '/v1/data/app/motd');
  expect([(await held.response).status, await held.json()]).toEqual([
    404,
    { version, stale: false, access: 'own', value: null },
  ]);
});

test('a boot file is a string or base64, and stays bytes for others', async () => {
  const node = await startNode();
  const read = async (file: string) => opened(await node.metadata(`/nocloud/${file}?envelope=true`));
  for (let round = 0; round < 2; round += 1) {
    expect(await read('user-data')).toBe('#!/bin/sh\necho "ü"\n');
    expect(await read('vendor-data')).toEqual({ base64: BINARY });
    const plain = await node.metadata('/nocloud/user-data', { headers: JSON_TYPE });
    expect(await plain.text()).toBe('#!/bin/sh\necho "ü"\n');
  }
});

test('other errors, a 304 and streams stay as they are', async () => {
  const node = await startNode();
  const seen = async (query: string, sent = {}) => {
    const response = await node.metadata(`/self?${query}`, sent);
    return [response.status, await response.text()];
  };
  expect(await seen('envelope=true&consistency=x')).toEqual(await seen('consistency=x'));
  expect(await seen('envelope=true', { method: 'DELETE' })).toEqual(await seen('', { method: 'DELETE' }));
  expect(await seen('envelope=false')).toEqual(await seen(''));
  expect(await seen('envelope=yes')).toEqual([400, expect.stringContaining('"true" or "false"')]);
  const etag = (await node.metadata('/self?envelope=true')).headers.get('etag');
  expect(await seen('envelope=true', { headers: { 'if-none-match': etag } })).toEqual([304, '']);
  for (const value of ['true', 'yes']) {
    const stream = await TestStream.open(node, `/self/app/motd?envelope=${value}`);
    expect((await stream.events()).map(({ data }) => data)).toEqual(['two\nlines\t🔑']);
    stream.destroy();
  }
});
