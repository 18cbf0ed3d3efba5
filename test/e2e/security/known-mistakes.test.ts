import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import net from 'node:net';
import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { EventStreamClient } from '../../harness/event-stream.ts';
import { json, type Reply, send } from '../../harness/http.ts';
import { sendRaw } from '../../harness/raw-socket.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// Mistakes that led to security releases of similar programs; see README.md. After each test all nodes
// still run, agree, and have logged no error.

const TOKEN = randomBytes(32).toString('hex');
const BEARER = { Authorization: `Bearer ${TOKEN}` };
const CLIENT = '10.1.2.3';
const MIB = 1024 * 1024;
const PORTS = ['metadata', 'manage', 'cluster'] as const;

const cluster = useCluster();

beforeAll(async () => {
  for (const id of [1, 2]) await cluster.add(id);
  // Not for node 1: under its floods, a short limit would end valid requests.
  await cluster.add(3, '--header_timeout', '3s');
  await cluster.form(3, '--cluster_token', TOKEN, '--manage_token', TOKEN, '--log_level', 'debug');
  await written('PUT', '/v1/data', { a: { b: { secret: 'hidden' }, c: 'shown' } });
  await written('PUT', '/v1/mapping', { [CLIENT]: { all: '/', b: '/a/b' } });
  const rules = [
    { path: '/', mode: 1 },
    { path: '/a/b', mode: 0 },
  ];
  await written('PUT', '/v1/rule', { [CLIENT]: rules });
});

afterEach(async () => {
  expect(cluster.runningIds).toEqual([1, 2, 3]);
  const states = await Promise.all(cluster.ids.map((id) => ask(id, 'manage', 'GET', '/v1/data')));
  expect(new Set(states.map(({ status, text }) => `${status} ${text}`)).size).toBe(1);
  expect(states[0]?.status).toBe(200);
  for (const id of cluster.ids)
    expect(/^\{"level":"(?:error|fatal)".{0,500}/m.exec(cluster.process(id).log)?.[0]).toBeUndefined();
});

/** Sends a request with the token. */
function ask(
  id: number,
  port: 'manage' | 'cluster',
  method: string,
  path: string,
  body?: unknown,
): Promise<Reply> {
  const text = typeof body === 'string' || body === undefined ? body : JSON.stringify(body);
  const headers = { Accept: 'application/json', ...BEARER };
  return send({ port: cluster.node(id).ports[port], method, path, headers, body: text });
}

async function written(method: string, path: string, body?: unknown): Promise<void> {
  const { status, text } = await ask(1, 'manage', method, path, body);
  expect(status, text).toBe(200);
}

async function membership(): Promise<unknown> {
  const metrics = json(await ask(1, 'cluster', 'GET', '/metrics')) as {
    Ok: { membership_config: { membership: unknown } };
  };
  return metrics.Ok.membership_config.membership;
}

function residentMib(id: number): number {
  const pid = String(cluster.process(id).pid);
  return Number(execFileSync('ps', ['-o', 'rss=', '-p', pid], { encoding: 'utf8' })) / 1024;
}

describe('joining', () => {
  test("with a voter's id, address or both removes no voter", async () => {
    const before = await membership();
    const [unused = 0] = await cluster.ports(1);
    for (const [id, addr, status] of [
      [2, `127.0.0.1:${unused}`, 503],
      [9, cluster.node(2).addr, 409],
      [2, cluster.node(3).addr, 409],
    ] as const)
      expect((await ask(1, 'cluster', 'POST', '/add-learner', [id, addr])).status).toBe(status);
    await ask(1, 'cluster', 'POST', '/add-learner', [2, cluster.node(2).addr]);
    expect(await membership()).toEqual(before);
  });

  test('many times without the token takes no memory', { timeout: 600_000 }, async () => {
    const before = residentMib(1);
    const request = 'POST /join HTTP/1.1\r\nHost: localhost\r\nX-Metad-Challenge: ask\r\n\r\n';
    const last = request.replace('\r\n\r\n', '\r\nConnection: close\r\n\r\n');
    const replies = await Promise.all(
      Array.from({ length: 20 }, () => sendRaw(cluster.node(1).ports.cluster, request.repeat(500) + last)),
    );
    for (const reply of replies) expect(reply).toMatch(/HTTP\/1\.1 401 /);
    expect(residentMib(1) - before).toBeLessThan(150);
  });
});

describe('a rule for a path', () => {
  const hidden = [
    '/a/b',
    '/a/b/',
    '//a//b',
    '/a/./b',
    '/a/x/../b',
    '/a%2Fb',
    '/a%2fb',
    '/%61/%62',
    '/a/b%00',
  ];
  const leaves = [
    '/a/b/secret',
    '/a/b/secret/',
    '/a/b//secret',
    '/a/b/%73ecret',
    '/self/b',
    '/self/b/secret',
  ];
  const parents = ['/', '/a', '/a/', '//a', '/%61', '/self', '/self/all', '/self/all/a/', '/self//all%2Fa'];

  test.for([...hidden, ...leaves, ...parents])('holds for %s, in reads, waits and streams', async (path) => {
    const read = await cluster.metadata(1, path, CLIENT);
    const wait = await cluster.metadata(2, `${path}?wait=true&prev_version=1&timeout=1`, CLIENT);
    const stream = await EventStreamClient.open(cluster, { node: 3, path, client: CLIENT });
    const event = await waitUntil(() => stream.events[0], 'the first event');
    stream.close();
    const shown = parents.includes(path);
    expect(read.status).toBe(shown ? 200 : 404);
    expect([wait.status, wait.text]).toEqual([read.status, read.text]);
    expect(event.data).toEqual(shown ? json(read) : null);
    expect(read.text).not.toMatch(/secret|hidden/);
    if (shown) expect(read.text).toContain('shown');
  });

  test.for([
    ['::ffff:10.1.2.3', 200],
    ['::FFFF:a01:203', 200],
    ['0:0:0:0:0:ffff:0a01:0203', 200],
    ['[::ffff:10.1.2.3]:80', 200],
    ['010.001.002.003', 404],
    ['167838211', 404],
    ['0x0a010203', 404],
  ] as const)('holds for the client %s', async ([client, status]) => {
    const reply = await cluster.metadata(1, '/a', client);
    expect([reply.status, reply.text]).toEqual([status, status === 200 ? '{"c":"shown"}' : reply.text]);
    expect((await cluster.metadata(1, '/a/b/secret', client)).status).toBe(404);
  });
});

describe('names that mean something elsewhere', () => {
  test.for(['..', '.', '', '../../x', '/etc/passwd', '..%2f..%2fx'])(
    'the key %j stays in the tree',
    async (key) => {
      await ask(1, 'manage', 'PUT', '/v1/data/keys', { [key]: 'k' });
      await ask(1, 'manage', 'PUT', `/v1/data/keys/${key}`, 'k');
      const read = await ask(2, 'manage', 'GET', '/v1/data');
      expect(json(read)).toMatchObject({ a: { b: { secret: 'hidden' }, c: 'shown' } });
      await ask(1, 'manage', 'DELETE', '/v1/data/keys');
    },
  );

  test('headers, parameters and keys of any name are harmless', async () => {
    const request = (path: string) =>
      `GET ${path}?__proto__=1&constructor=2 HTTP/1.1\r\nHost: localhost\r\n__proto__: x\r\n__proto__: y\r\n` +
      `Authorization: Bearer ${TOKEN}\r\nConnection: close\r\n\r\n`;
    const { ports } = cluster.node(1);
    expect(await sendRaw(ports.metadata, request('/self'))).toMatch(/^HTTP\/1\.1 404 /);
    expect(await sendRaw(ports.manage, request('/v1/data'))).toMatch(/^HTTP\/1\.1 200 /);
    expect(await sendRaw(ports.cluster, request('/metrics'))).toMatch(/^HTTP\/1\.1 200 /);
    await written('PUT', '/v1/data/names', '{"__proto__":{"x":"1"},"constructor":"2"}');
    expect((await ask(2, 'manage', 'GET', '/v1/data/names')).text).toBe(
      '{"__proto__":{"x":"1"},"constructor":"2"}',
    );
    await written('PUT', '/v1/data', '{"__proto__":{"x":"1"}}');
    expect((await ask(2, 'manage', 'GET', '/v1/data/__proto__')).text).toBe('{"x":"1"}');
  });
});

/** With their statuses. Discovery is missing while identity is off. */
const OPEN_ROUTES: Record<string, number> = {
  '/health': 200,
  '/ready': 200,
  '/current': 200,
  '/.well-known/openid-configuration': 404,
  '/.well-known/jwks.json': 200,
};

test('every route of the manage and the cluster port needs the token', async () => {
  const before = await membership();
  for (const port of ['manage', 'cluster'] as const) {
    const { paths } = json(await ask(1, port, 'GET', '/openapi.json')) as { paths: Record<string, object> };
    const routes = Object.entries(paths).flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => [method.toUpperCase(), path.replace(/\{\w+\}/, 'a')] as const),
    );
    expect(routes.length).toBeGreaterThan(10);
    for (const [method, path] of routes)
      for (const headers of [{}, { Authorization: 'Bearer wrong' }]) {
        const reply = await send({ port: cluster.node(1).ports[port], method, path, headers });
        expect(reply.status, `${method} ${path} of the ${port} port`).toBe(OPEN_ROUTES[path] ?? 401);
      }
  }
  expect(await membership()).toEqual(before);
});

describe('bodies', () => {
  test('without a token are refused before they are read, and take no memory', async () => {
    const chunk = Buffer.concat([Buffer.from(`${(8 * MIB).toString(16)}\r\n`), Buffer.alloc(8 * MIB, 'x')]);
    for (const [port, line] of [
      ['metadata', 'POST /a'],
      ['manage', 'PUT /v1/data'],
      ['cluster', 'POST /write'],
    ] as const) {
      const head = `${line} HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n`;
      const before = residentMib(1);
      const sockets = Array.from({ length: 50 }, () => net.connect(cluster.node(1).ports[port], '127.0.0.1'));
      const answers = sockets.map(async (socket) => {
        socket.on('error', () => undefined).write(head);
        socket.write(chunk);
        const [answer] = await once(socket, 'data');
        return String(answer).slice(0, 12);
      });
      expect(new Set(await Promise.all(answers))).toEqual(
        new Set([port === 'metadata' ? 'HTTP/1.1 405' : 'HTTP/1.1 401']),
      );
      expect(residentMib(1) - before, `${port} port`).toBeLessThan(200);
      for (const socket of sockets) socket.destroy();
    }
  });

  test.for([
    ['huge', 'Content-Length: 99999999999999999999999', 400],
    ['negative', 'Content-Length: -1', 400],
    ['doubled', 'Content-Length: 3\r\nContent-Length: 4', 400],
    ['repeated', 'Content-Length: 3\r\nContent-Length: 3', 400],
    ['signed', 'Content-Length: +3', 400],
    ['given with chunks', 'Content-Length: 3\r\nTransfer-Encoding: chunked', 400],
  ] as const)('a length that is %s is refused, and hides no second request', async ([, header, status]) => {
    const smuggled = `PUT /v1/data/smuggled HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${TOKEN}\r\nContent-Length: 3\r\n\r\n"x"`;
    for (const port of PORTS) {
      const head = `PUT /v1/data/b HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer ${TOKEN}\r\n${header}\r\n\r\n`;
      const reply = await sendRaw(cluster.node(1).ports[port], `${head}0\r\n\r\n${smuggled}`);
      expect([...reply.matchAll(/^HTTP\/1\.1 (\d+)/gm)].map(([, code]) => Number(code))).toEqual([status]);
    }
    expect((await ask(1, 'manage', 'GET', '/v1/data/smuggled')).status).toBe(404);
  });

  test('a DELETE is refused if its chunks have content, and applied if they have none', async () => {
    await written('PUT', '/v1/data/chunks', { a: '1', b: '2' });
    const head = `HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer ${TOKEN}\r\n`;
    const statusesAfter = async (chunks: string) => {
      const deletion = `DELETE /v1/data/chunks ${head}Transfer-Encoding: chunked\r\n\r\n${chunks}0\r\n\r\n`;
      const next = `GET /health ${head}Connection: close\r\n\r\n`;
      const reply = await sendRaw(cluster.node(1).ports.manage, deletion + next);
      const { status } = await ask(1, 'manage', 'GET', '/v1/data/chunks/b');
      return [...[...reply.matchAll(/HTTP\/1\.1 (\d+)/g)].map(([, code]) => Number(code)), status];
    };
    expect(await statusesAfter('5\r\n["a"]\r\n')).toEqual([400, 200, 200]);
    expect(await statusesAfter('')).toEqual([200, 200, 404]);
  });

  test('a DELETE is refused if its body has neither a length nor chunks', async () => {
    await written('PUT', '/v1/data/unframed', { a: '1', b: '2' });
    const head = `DELETE /v1/data/unframed HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer ${TOKEN}\r\n`;
    for (const connection of ['keep-alive', 'close']) {
      const request = `${head}Connection: ${connection}\r\n\r\n{"subs":["a"]}`;
      const reply = await sendRaw(cluster.node(1).ports.manage, request);
      expect(reply).toMatch(/^HTTP\/1\.1 400.*takes no body/s);
    }
    // With this header, Node.js sends the body only after the node has responded.
    expect(await sendRaw(cluster.node(1).ports.manage, `${head}Expect: 100-continue\r\n\r\n`)).toMatch(
      /^HTTP\/1\.1 400.*takes no body/s,
    );
    expect((await ask(1, 'manage', 'GET', '/v1/data/unframed/b')).status).toBe(200);
  });

  const many = (item: (index: number) => string): string =>
    Array.from({ length: 150_000 }, (_, i) => item(i)).join();
  test.for([
    ['brackets', '['.repeat(8 * MIB - 10), [400, 400, 400, 400, 400]],
    ['keys', `{${many((i) => `"${i}":1`)}}`, [413, 400, 400, 413, 413]],
    ['equal keys', `{${many(() => '"a":1.0')}}`, [200, 400, 400, 413, 413]],
    ['numbers', `[${many(() => '1e1')}]`, [413, 400, 400, 413, 413]],
    ['escapes', `{"a":"${'\\u0000'.repeat(1_300_000)}"}`, [413, 400, 400, 400, 400]],
  ] as const)('with a great many %s are answered, and stop no node', async ([, body, statuses]) => {
    const expected = statuses.values();
    for (const [port, method, path] of [
      ['manage', 'PUT', '/v1/data/complex'],
      ['manage', 'POST', '/v1/batch'],
      ['manage', 'PUT', '/v1/rule'],
      ['cluster', 'POST', '/write'],
      ['cluster', 'POST', '/add-learner'],
    ] as const) {
      const { status, text } = await ask(1, port, method, path, body);
      expect(status, `${path}: ${text.slice(0, 300)}`).toBe(expected.next().value);
    }
    await written('DELETE', '/v1/data/complex');
  });

  test('that are malformed are not in the logs, nor is a wrong token', async () => {
    const marker = randomBytes(8).toString('hex');
    const bodies = [`{"password":"${marker}`, `x${marker}`];
    for (const [port, method, path] of [
      ['manage', 'PUT', '/v1/data/a'],
      ['manage', 'POST', '/v1/batch'],
      ['manage', 'PUT', '/v1/mapping'],
      ['manage', 'PUT', '/v1/rule'],
      ['cluster', 'POST', '/write'],
      ['cluster', 'POST', '/add-learner'],
    ] as const)
      for (const body of bodies) {
        expect((await ask(1, port, method, path, body)).status).toBe(400);
        const headers = { Authorization: `Bearer ${marker}` };
        await send({ port: cluster.node(1).ports[port], method, path, headers, body });
      }
    for (const port of PORTS) await sendRaw(cluster.node(1).ports[port], `${marker} ${marker}\r\n\r\n`);
    for (const id of cluster.ids)
      for (const secret of [marker, TOKEN]) expect(cluster.process(id).log.includes(secret)).toBe(false);
  });
});

test.for<[number, object]>([
  [400, { do: [] }],
  [400, { do: [null] }],
  [400, { do: [{}] }],
  [400, { do: [{ put: '/v1/batch', value: { do: [] } }] }],
  [400, { do: [{ put: '/v1/data/../mapping', value: 'x' }] }],
  [400, { do: [{ put: '/v1/data', value: 'x' }] }],
  [400, { do: [{ put: '/v1/data/%zz', value: 'x' }] }],
  [400, { do: [{ delete: '/v1/data/odd', subs: ['', '/', '..'] }] }],
  [400, { do: [{ delete: '/v1/rule', hosts: ['', 'no address'] }] }],
  [200, { do: [{ put: '/v1/data/odd/\ud800', value: '\ud800' }] }],
  [200, { do: [{ delete: '/v1/data/odd', subs: ['\ud800'] }] }],
  [400, { do: [{ delete: '/v1/rule', hosts: ['\ud800'] }] }],
  [
    412,
    {
      if: [{ path: '/\ud800', equals: '\ud800' }],
      do: [{ put: '/v1/mapping/10.0.0.1/\ud800', value: '/\ud800' }],
    },
  ],
  [400, { do: Array.from({ length: 1001 }, () => ({ delete: '/v1/data/odd' })) }],
  [412, { if: [{ path: '/odd', version: Number.MAX_SAFE_INTEGER }], do: [{ delete: '/v1/data/odd' }] }],
  [400, { if: [{ path: '/odd', version: 1e300 }], do: [{ delete: '/v1/data/odd' }] }],
  [
    200,
    {
      do: [
        { put: '/v1/data/odd', value: 'leaf' },
        { put: '/v1/data/odd/below', value: { '.': {} } },
        { delete: '/v1/data/odd' },
      ],
    },
  ],
])('an odd batch stops no node: %#', async ([expected, batch]) => {
  const { status, text } = await ask(2, 'manage', 'POST', '/v1/batch', batch);
  expect(status, text).toBe(expected);
  await written('PUT', '/v1/data/after', 1);
});

describe('connections', () => {
  test('that begin a TLS handshake and go no further are closed', async () => {
    const { cluster: port } = cluster.node(3).ports;
    const hello = Buffer.from([0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3]);
    const silent = net.connect({ host: '127.0.0.1', port });
    const leaving = net.connect({ host: '127.0.0.1', port });
    silent.write(hello);
    leaving.end(hello);
    await Promise.all([silent, leaving].map((socket) => once(socket.resume(), 'close')));
  });
});
