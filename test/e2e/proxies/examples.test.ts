import { once } from 'node:events';
import net from 'node:net';
import { afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { EXAMPLES, type ExampleProxy, findObstacle, startProxy } from '../../harness/example-proxy.ts';
import { type Request, send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const cluster = useCluster();
const FLAGS = ['--trusted_proxies', '127.0.0.1', '--catch_up_wait', '100ms'];
const [GUEST, NEIGHBOR] = ['127.0.1.1', '127.0.1.2'];
const MAX_CONNECTIONS_PER_CLIENT = 1000;

beforeAll(async () => {
  await cluster.form(3, ...FLAGS);
  await cluster.manage(1, 'PUT', '/v1/data', { guest: 'guest', neighbor: 'neighbor' });
  await cluster.manage(1, 'PUT', '/v1/mapping', {
    [GUEST]: { name: '/guest' },
    [NEIGHBOR]: { name: '/neighbor' },
  });
  await cluster.manage(1, 'PUT', '/v1/sessions', { default: 'reported' });
  const settings = await cluster.manage(1, 'PUT', '/v1/networks/default', { holdUnregistered: true });
  expect(settings.status).toBe(200);
  await cluster.converged();
});

/** The sum of the series that begin with this text, on all nodes. */
async function total(start: string): Promise<number> {
  const pages = await Promise.all(cluster.runningIds.map((id) => cluster.manage(id, 'GET', '/metrics')));
  const lines = pages.flatMap(({ text }) => text.split('\n')).filter((line) => line.startsWith(start));
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

/** Enough reads to reach each worker of the proxy and each node. */
const SERVED = Array.from({ length: 24 }, () => 'guest');

async function guestReads(port: number): Promise<string[]> {
  const texts: string[] = [];
  while (texts.length < SERVED.length)
    texts.push((await send({ port, path: '/self/name', from: GUEST })).text);
  return texts;
}

describe.each(EXAMPLES)('behind $file', (example) => {
  const obstacle = findObstacle(example);
  let proxy: ExampleProxy;

  beforeEach(async ({ skip }) => {
    if (obstacle !== null) skip(obstacle);
    proxy = await startProxy(example, cluster);
  });
  afterEach(() => proxy?.stop());

  const ask = (from: string, request: Partial<Request> = {}) =>
    send({ port: proxy.port, path: '/self/name', from, ...request });

  async function expectGuestServed(): Promise<void> {
    expect(await guestReads(proxy.port)).toEqual(SERVED);
  }

  test('an unregistered guest gets its 503 from one node, which counts no error', async () => {
    const counts = () =>
      Promise.all(
        [
          'metad_unregistered_requests_total',
          'metad_http_requests_total{app="metadata",route="unregistered"',
        ].map(total),
      );
    const [before = 0] = await counts();
    expect(await ask('127.0.1.9', { path: '/openstack' })).toMatchObject({
      status: 503,
      headers: { 'x-metad-unregistered': 'true', 'retry-after': '1', 'x-metad-version': expect.any(String) },
    });
    expect(await counts()).toEqual([before + 1, 0]);
  });

  /** Sends the text on connections of the neighbor, and keeps them open. */
  async function occupy(count: number, text: string): Promise<void> {
    const sockets: net.Socket[] = [];
    onTestFinished(() => {
      for (const socket of sockets) socket.destroy();
    });
    while (sockets.length < count) {
      const socket = net.connect({ host: '127.0.0.1', port: proxy.port, localAddress: NEIGHBOR });
      sockets.push(socket.on('error', () => socket.destroy()));
      await once(socket, 'connect');
      socket.write(text);
    }
  }

  test('requests that fail on every node affect no other client', async () => {
    const failing = Array.from({ length: 24 }, () => ask(NEIGHBOR, { path: '/self?min_version=99999999' }));
    for (const { status } of await Promise.all(failing)) expect(status).toBe(503);
    const unused = `127.0.0.1:${(await cluster.ports(1))[0]}`;
    await occupy(6, `CONNECT ${unused} HTTP/1.1\r\nHost: ${unused}\r\n\r\n`);
    await occupy(6, 'UNKNOWN / HTTP/1.1\r\nHost: metad\r\n\r\n');
    await expectGuestServed();
  });

  test('unfinished requests affect no other client', async () => {
    await occupy(300, 'GET /self HTTP/1.1\r\nHost: me');
    await occupy(300, 'PUT /self HTTP/1.1\r\nHost: metad\r\nContent-Length: 100\r\n\r\nx');
    await expectGuestServed();
  });

  test('a client with too many waits gets 429, and others are served', async () => {
    await occupy(
      MAX_CONNECTIONS_PER_CLIENT,
      'GET /self?wait=true&timeout=600 HTTP/1.1\r\nHost: metad\r\n\r\n',
    );
    await waitUntil(async () => (await total('metad_waiters ')) === MAX_CONNECTIONS_PER_CLIENT, 'all waits');
    const { status, headers } = await ask(NEIGHBOR);
    expect([status, headers['retry-after']]).toEqual([429, '1']);
    await expectGuestServed();
  });

  test("a client's own X-Forwarded-For gets no data and no session token", async () => {
    const askToken = (headers: object) =>
      ask(GUEST, {
        method: 'PUT',
        path: '/latest/api/token',
        headers: { 'X-Metad-Token-TTL-Seconds': 60, ...headers },
      });
    expect((await askToken({})).status).toBe(200);
    for (const claim of [NEIGHBOR, GUEST, '127.0.0.1', '', ',', ['', NEIGHBOR]]) {
      const headers = { 'X-Forwarded-For': claim };
      expect((await askToken(headers)).status, `"${claim}"`).toBe(403);
      expect((await ask(GUEST, { headers })).status, `"${claim}"`).toBe(403);
      expect((await ask('127.0.0.1', { headers })).status).toBe(404);
    }
  });

  if (example.program === 'haproxy') {
    test('health checks are not counted as reads without a token', async () => {
      const requests = () => total('metad_http_requests_total{app="metadata",route="/*"');
      const withoutToken = await total('metad_reads_without_token_total');
      const before = await requests();
      await waitUntil(async () => (await requests()) > before, 'a health check');
      expect(await total('metad_reads_without_token_total')).toBe(withoutToken);
    });
  }
});

describe('when a node is killed', () => {
  const texts = new Map<string, readonly unknown[]>();

  // All proxies are asked at once, before their health checks notice the kill.
  beforeAll(async () => {
    const examples = EXAMPLES.filter((example) => findObstacle(example) === null);
    const proxies = await Promise.all(
      examples.map(async (example) => ({ ...example, ...(await startProxy(example, cluster)) })),
    );
    try {
      const before = await Promise.all(proxies.map(({ port }) => guestReads(port)));
      await cluster.kill9(((await cluster.leader()) % 3) + 1);
      const after = await Promise.all(proxies.map(({ port }) => guestReads(port)));
      for (const [i, { file }] of proxies.entries()) texts.set(file, [before[i], after[i]]);
    } finally {
      await Promise.all(proxies.map(({ stop }) => stop()));
    }
  });

  test.for(EXAMPLES)('reads go on behind $file', (example, { skip }) => {
    if (!texts.has(example.file)) skip(String(findObstacle(example)));
    expect(texts.get(example.file)).toEqual([SERVED, SERVED]);
  });
});
