import { randomBytes } from 'node:crypto';
import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { agreedState, type ClusterState, useCluster } from '../../harness/cluster.ts';
import { json, type Reply, send } from '../../harness/http.ts';
import { sendRaw, sendRawAndEnd } from '../../harness/raw-socket.ts';

// Every invalid request gets an error that names the problem. After each test all nodes still run in the same
// term with unchanged data.

const cluster = useCluster();
const client = '192.0.2.7';
const MIB = 1024 * 1024;
let before: ClusterState;
let leader: number;
/** Where the nodes stood when their data was last compared. */
let compared: string;
// The address in requests that must be refused. Nothing listens there.
const UNUSED = `127.0.0.1:${(await cluster.ports(1))[0]}`;

beforeAll(async () => {
  await cluster.form(3);
  await cluster.manage(1, 'PUT', '/v1/data', { kept: 'as it is', tree: { leaf: 'value' } });
  await cluster.manage(1, 'PUT', '/v1/mapping', { [client]: { tree: '/tree' } });
  await cluster.manage(1, 'PUT', '/v1/rule', { [client]: [{ path: '/', mode: 1 }] });
  before = await agreedState(cluster);
  leader = await cluster.leader();
  compared = await positions();
});

/** The term and the ends of the log and of the applied entries, on each node. */
async function positions(): Promise<string> {
  const nodes = await Promise.all(cluster.ids.map((id) => cluster.metrics(id)));
  return nodes.map(({ Ok }) => [Ok.current_term, Ok.last_log_index, Ok.last_applied?.index]).join();
}

afterEach(async () => {
  expect(cluster.runningIds).toEqual([1, 2, 3]);
  // Only an entry of the log changes data.
  const current = await positions();
  if (current === compared) return;
  expect(await agreedState(cluster)).toEqual(before);
  compared = current;
});

function sendText(port: number, method: string, path: string, body?: string): Promise<Reply> {
  return send({ port, method, path, body, headers: { Accept: 'application/json' } });
}

const put = (key: unknown, value: unknown): string => JSON.stringify({ Put: { key, value } });
const deepPath = Array.from({ length: 65 }, (_, depth) => `d${depth}`).join('/');
const longPath = 'n'.repeat(3000);

test('a wait that is not "true" is answered at once, counted, and logged a few times', async () => {
  const values = ['%1B[2J%0A5m', ...Array.from({ length: 29 }, () => '5m'), 'false'];
  for (const value of values)
    expect((await cluster.metadata(1, `/kept?wait=${value}`, client)).status).toBe(200);
  expect((await cluster.manage(1, 'GET', '/metrics')).text).toMatch(/^metad_wait_ignored_total 30$/m);
  const lines = () => cluster.process(1).log.match(/ignored wait=\S+ from 192\.0\.2\.7(?=.*wait=true)/g);
  await expect.poll(lines).toHaveLength(10);
  expect(lines()?.[0]).toContain('wait=%1B%5B2J%0A5m ');
});

test('a long poll with an invalid prev_version gets a warning, which is also logged', async () => {
  const poll = (value: string) =>
    cluster.metadata(1, `/kept?wait=true&timeout=0.01&prev_version=${value}`, client);
  expect(await poll('undefined%0A')).toMatchObject({
    status: 200,
    headers: { 'x-metad-warning': expect.stringContaining('prev_version') },
  });
  for (const value of ['', '0', '1'])
    expect((await poll(value)).headers).not.toHaveProperty('x-metad-warning');
  await expect
    .poll(() => cluster.process(1).log.match(/ignored the parameter \S* from [\d.]+/g))
    .toEqual([`ignored the parameter prev_version from ${client}`]);
});

test('a long poll with an invalid version header gets a warning', async () => {
  const warningFor = async (value: string) => {
    const headers = { 'X-Forwarded-For': client, 'X-Metad-Version': value };
    const path = '/kept?wait=true&timeout=0.01';
    return (await send({ port: cluster.node(1).ports.metadata, path, headers })).headers['x-metad-warning'];
  };
  expect(await warningFor('undefined')).toContain('is not understood');
  for (const value of ['', '0', '1']) expect(await warningFor(value)).toBeUndefined();
});

describe('the KV API', () => {
  const bad: readonly (readonly [what: string, body: string, status: number, reason: RegExp])[] = [
    ['cut JSON', '{"Put":{"key":"a"', 400, /JSON/i],
    ['an empty body', '', 400, /JSON/i],
    ['two documents', `${put('a', 'b')} ${put('c', 'd')}`, 400, /JSON/i],
    ['a list', '[]', 400, /./],
    ['an unknown verb', '{"Drop":{"key":"a"}}', 400, /./],
    ['both verbs at once', '{"Put":{"key":"a","value":"b"},"Del":{"key":"c"}}', 400, /./],
    ['no value', '{"Put":{"key":"a"}}', 400, /value/i],
    ['a number as key', put(1, 'a'), 400, /key/i],
    ['a number as value', put('a', 1), 400, /value/i],
    ['an object as value', put('a', {}), 400, /value/i],
    ['an empty key', put('', 'a'), 400, /key/i],
    ['the root as key', put('/', 'a'), 400, /key/i],
    ['an empty segment', put('a//b', 'a'), 400, /key/i],
    ['a trailing slash', put('a/', 'a'), 400, /key/i],
    ['a dot segment', put('a/./b', 'a'), 400, /key/i],
    ['a parent segment', put('../a', 'a'), 400, /key/i],
    ['half a surrogate pair in the key', '{"Put":{"key":"\\ud800","value":"a"}}', 400, /key/i],
    ['a key that is too deep', put(deepPath, 'a'), 400, /key/i],
    ['a key that is too long', put(longPath, 'a'), 400, /key/i],
    ['a value that is too long', put('a', 'x'.repeat(MIB + 1)), 413, /value/i],
    ['a body that is too long', put('a', 'x'.repeat(9 * MIB)), 413, /body/i],
  ];

  test.for(bad)('/write refuses %s', async ([, body, status, reason]) => {
    for (const id of [leader, ...cluster.ids.filter((other) => other !== leader).slice(0, 1)]) {
      const reply = await sendText(cluster.node(id).ports.cluster, 'POST', '/write', body);
      expect([reply.status, reply.text]).toEqual([status, '"Err"']);
      expect(reply.headers['x-metad-error']).toMatch(reason);
    }
  });

  test.for(['', '{', '{"key":"a"}', '1', '""', '"/"', '"a//b"', '["a"]'])(
    '/read refuses %s',
    async (body) => {
      const reply = await sendText(cluster.node(2).ports.cluster, 'POST', '/read', body);
      expect(reply.status).toBe(400);
      expect(json(reply)).toEqual({ err: { code: 400, message: expect.stringMatching(/./) } });
    },
  );
});

describe('the cluster API', () => {
  test.for([
    ['/add-learner', '', /JSON|\[ID/i],
    ['/add-learner', `[2, "${UNUSED}"`, /JSON/i],
    ['/add-learner', '[2]', /\[ID/],
    ['/add-learner', `["2", "${UNUSED}"]`, /\[ID|id/],
    ['/add-learner', `[0, "${UNUSED}"]`, /id/i],
    ['/add-learner', `[1.5, "${UNUSED}"]`, /id/i],
    ['/add-learner', '[4, "no port"]', /HOST:PORT/],
    ['/add-learner', '[4, "127.0.0.1:99999"]', /port/i],
    ['/change-membership', '{}', /list/],
    ['/change-membership', '["1"]', /id|number/],
    ['/change-membership', '[-1]', /id/],
    ['/change-membership', '[1, 2', /JSON/i],
  ] as const)('%s refuses %s', async ([path, body, reason]) => {
    const reply = await sendText(cluster.node(3).ports.cluster, 'POST', path, body);
    expect(reply.status).toBe(400);
    expect(json(reply)).toEqual({ Err: { APIError: expect.anything() } });
    expect(reply.text).toMatch(reason);
  });

  test('unknown paths and methods', async () => {
    const port = cluster.node(1).ports.cluster;
    expect((await sendText(port, 'GET', '/nothing')).status).toBe(404);
    for (const [method, path] of [
      ['GET', '/write'],
      ['POST', '/read-all'],
      ['DELETE', '/metrics'],
      ['PUT', '/read'],
    ] as const) {
      const reply = await sendText(port, method, path, '{}');
      expect(reply.status, `${method} ${path}`).toBe(405);
      expect(reply.headers.allow, `${method} ${path}`).toBeDefined();
    }
  });
});

describe('the manage API', () => {
  const error = (code: number, message: RegExp): unknown => ({
    code,
    type: 'ERROR',
    message: expect.stringMatching(message),
  });

  test.for([
    ['cut JSON', 'PUT', '/v1/data', '{"a":', 400, /^invalid json/],
    ['an empty body', 'POST', '/v1/data', '', 400, /^invalid json/],
    ['a leaf for the root', 'POST', '/v1/data', '"x"', 400, /./],
    ['a path that is too deep', 'PUT', `/v1/data/${deepPath}`, '"x"', 400, /path/i],
    ['a path that is too long', 'PUT', `/v1/data/${longPath}`, '"x"', 414, /path/i],
    ['a key that is too long', 'PUT', '/v1/data/a', JSON.stringify({ [longPath]: 'x' }), 400, /path|key/i],
    [
      'a value that is too long',
      'PUT',
      '/v1/data/a',
      JSON.stringify({ b: 'x'.repeat(MIB + 1) }),
      413,
      /value/i,
    ],
    [
      'a body that is too long',
      'PUT',
      '/v1/data/a',
      JSON.stringify({ b: 'x'.repeat(9 * MIB) }),
      413,
      /body/i,
    ],
    ['deeply nested lists', 'PUT', '/v1/data/a', `${'['.repeat(100_000)}${']'.repeat(100_000)}`, 400, /./],
    ['a broken escape', 'PUT', '/v1/data/%zz', '"x"', 400, /./],
    ['a mapping of an invalid address', 'PUT', '/v1/mapping', '{"no address":{"a":"/b"}}', 400, /ip/i],
    ['a mapping to an invalid path', 'PUT', '/v1/mapping', '{"10.0.0.1":{"a":"b"}}', 400, /path/i],
    ['a mapping that is a list', 'PUT', '/v1/mapping', '[]', 400, /object/i],
    ['rules that are not a list', 'POST', '/v1/rule', '{"10.0.0.1":{"path":"/"}}', 400, /^invalid json/],
    ['an unknown rule mode', 'POST', '/v1/rule', '{"10.0.0.1":[{"path":"/","mode":7}]}', 400, /7/],
    ['an unknown method', 'PATCH', '/v1/data', '{}', 405, /./],
    ['an unknown path', 'GET', '/v2/data', undefined, 404, /./],
  ] as const)('refuses %s', async ([, method, path, body, status, message]) => {
    const reply = await sendText(cluster.node(2).ports.manage, method, path, body);
    expect(reply.status, reply.text.slice(0, 300)).toBe(status);
    expect(json(reply)).toEqual(error(status, message));
  });
});

test.for([
  ['manage', 'PUT /v1/data/a'],
  ['cluster', 'POST /write'],
  ['cluster', 'POST /read'],
] as const)('the %s port refuses a too long body of %s before the client sends it', async ([port, line]) => {
  const head = `${line} HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: ${9 * MIB}\r\n\r\n`;
  expect(await sendRaw(cluster.node(2).ports[port], head)).toMatch(/^HTTP\/1\.1 413 /);
});

describe('a large body', () => {
  const keys = (count: number) => Array.from({ length: count }, (_, i) => `"${i.toString(36)}":1`).join();
  const post = (port: 'manage' | 'cluster', path: string, body: string) =>
    send({ port: cluster.node(1).ports[port], method: 'POST', path, body });

  // These bodies lack their end, so a node that parsed them first would answer 400.
  test.for([
    ['manage', '/v1/data', () => `{${keys(800_000)}`],
    ['manage', '/v1/mapping', () => `[${`{${keys(1000)}},`.repeat(300)}`],
    ['manage', '/v1/rule', () => `[${'{},'.repeat(300_000)}`],
    ['manage', '/v1/batch', () => `[${'[[[[[[[[[[1]]]]]]]]]],'.repeat(80_000)}`],
    ['manage', '/v1/undo', () => `{${keys(6000)}`],
    ['manage', '/v1/cluster/moved', () => `{${keys(6000)}`],
    ['cluster', '/write', () => `{${keys(6000)}`],
    ['cluster', '/read', () => `{${keys(6000)}`],
    ['cluster', '/change-membership', () => `{${keys(6000)}`],
  ] as const)('%s %s refuses too many parts before it parses them', async ([port, path, body]) => {
    expect((await post(port, path, body())).status).toBe(413);
  });

  test('a write that repeats a long path is refused before its last key is looked at', async () => {
    const reply = await post('manage', '/v1/data/a', `{"${'p'.repeat(2000)}":{${keys(20_000)}},"../out":1}`);
    expect([reply.status, reply.text]).toEqual([413, expect.stringContaining('stored with its full path')]);
  });

  test('an error quotes only the start of a long name', async () => {
    const { status, text } = await post('manage', '/v1/undo', `{"version":1,"${'k'.repeat(1_000_000)}":1}`);
    expect(status).toBe(400);
    expect(text.length).toBeLessThan(5000);
  });
});

describe('the metadata API', () => {
  test.for(['POST', 'PUT', 'DELETE', 'PATCH', 'OPTIONS'])('refuses %s', async (method) => {
    const reply = await sendText(cluster.node(1).ports.metadata, method, '/tree', '{}');
    expect([reply.status, reply.headers.allow]).toEqual([405, 'GET, HEAD']);
  });

  test('refuses a broken escape, an over-long path and over-long headers', async () => {
    const get = (path: string, headers: Record<string, string> = {}) =>
      cluster.metadata(1, path, client, headers);
    expect((await get('/%zz')).status).toBe(400);
    expect((await get(`/${longPath}`)).status).toBe(414);
    expect((await get(`/${deepPath}`)).status).toBe(400);
    expect((await get(`/${'n'.repeat(20_000)}`)).status).toBe(431);
    expect((await get('/', { 'X-Long': 'x'.repeat(20_000) })).status).toBe(431);
  });

  test('ignores or refuses invalid parameters and headers', async () => {
    const get = (path: string, headers: Record<string, string> = {}) =>
      cluster.metadata(1, path, client, headers);
    expect((await get('/tree?prev_version=-1')).status).toBe(200);
    expect((await get('/tree?timeout=abc')).status).toBe(200);
    expect((await get('/tree?min_version=x')).status).toBe(400);
    expect((await get('/tree?prev_version=-1&timeout=abc&min_version=x')).status).toBe(400);
    expect((await get('/tree?consistency=maybe')).status).toBe(400);
    expect((await get('/tree', { 'X-Metad-Version': 'garbage' })).status).toBe(200);
    expect((await get('/tree', { Accept: ';;;,,,q=' })).status).toBe(200);
    expect((await cluster.metadata(1, '/tree', 'no address')).status).toBe(404);
  });
});

describe('every port', () => {
  const ports = ['metadata', 'manage', 'cluster'] as const;

  test.for(ports)('%s closes a connection that does not speak HTTP', async (port) => {
    // The first byte starts neither a request nor a TLS handshake.
    const noise = Buffer.concat([Buffer.of(1), randomBytes(4095)]);
    for (const id of cluster.ids) {
      expect(await sendRaw(cluster.node(id).ports[port], noise)).toMatch(/^HTTP\/1\.1 400 /);
    }
  });

  test.for(ports)('%s answers the valid requests before an invalid one', async (port) => {
    const plain = port === 'manage' ? 'GET /v1/data/kept' : 'GET /metrics';
    const asked = ['', 'Expect: a miracle\r\n'].map(
      (header) => `${plain} HTTP/1.1\r\nHost: localhost\r\n${header}\r\n`,
    );
    const reply = await sendRaw(cluster.node(2).ports[port], `${asked.join('')}\x01\r\n\r\n`);
    const statuses = [...reply.matchAll(/HTTP\/1\.1 (\d{3}) /g)].map(([, status]) => status);
    // The metadata port has no such path.
    expect(statuses).toEqual([port === 'metadata' ? '404' : '200', '417', '400']);
  });

  test.for(ports)('%s does not upgrade to an unknown protocol', async (port) => {
    const upgrade = 'GET / HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: bogus\r\n\r\n';
    // The server ignores the upgrade header, answers the request and keeps the connection.
    const reply = await sendRawAndEnd(cluster.node(1).ports[port], upgrade);
    expect(reply.split(' ', 2)).toEqual(['HTTP/1.1', '404']);
    expect(reply).not.toContain('101 Switching');
  });

  test.for(ports)('%s survives clients that disconnect during a request', async (port) => {
    const heads = [
      'POST /write HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\n{"Put"',
      'GET / HT',
      'PUT /v1/data HTTP/1.1\r\n',
    ];
    for (const head of heads) {
      const controller = new AbortController();
      const leaving = send({
        port: cluster.node(1).ports[port],
        path: '/',
        body: head,
        signal: controller.signal,
      });
      controller.abort();
      await expect(leaving).rejects.toThrow(/abort/i);
    }
  });
});

test('after all of this, every node serves the same data as before', async () => {
  expect(await agreedState(cluster)).toEqual(before);
});
