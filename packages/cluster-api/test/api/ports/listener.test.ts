import { once } from 'node:events';
import { Agent, get, type Server, type ServerResponse } from 'node:http';
import { connect, type Socket } from 'node:net';
import { promisify } from 'node:util';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { waitFor } from '../../../../../test/harness/wait-for.ts';
import { LINUX_ONLY } from '../../../../../test/runner/skips.ts';
import { Connections } from '../../../src/api/ports/connections.ts';
import { listen } from '../../../src/api/ports/listener.ts';
import { ListenError, type ServerPort } from '../../../src/api/ports/server-port.ts';

const limits = { headerTimeoutMs: 9_000, requestTimeoutMs: 11_000 };
const open: ServerPort[] = [];
const agent = new Agent({ keepAlive: true, maxSockets: 1 });

afterEach(async () => {
  vi.useRealTimers();
  await Promise.all(open.splice(0).map((port) => port.close(0)));
});

async function start(
  handler: Parameters<typeof listen>[0]['handler'],
): Promise<{ opened: ServerPort; server: Server; port: number }> {
  const opened = await listen({
    setting: 'listen',
    address: { host: '127.0.0.1', port: 0 },
    handler,
    connections: new Connections(100),
    limits,
  });
  open.push(opened);
  return { opened, server: opened.server, port: opened.number };
}

function ask(port: number): Promise<{ status: number | undefined; connection: string | undefined }> {
  return new Promise((resolve, reject) => {
    get({ host: '127.0.0.1', port, agent }, (response) => {
      response.resume();
      response.on('end', () =>
        resolve({ status: response.statusCode, connection: response.headers.connection }),
      );
    }).on('error', reject);
  });
}

test('an error about a port in use has the setting and the address', async () => {
  const { port } = await start((_, response) => response.end());
  const taken = listen({
    setting: 'listen_manage',
    address: { host: '127.0.0.1', port },
    handler: () => undefined,
    connections: new Connections(100),
    limits,
  });
  await expect(taken).rejects.toThrow(ListenError);
  await expect(taken).rejects.toThrow(`127.0.0.1:${port} (--listen_manage): the port is already in use`);
});

test('a closed port stays closed', async () => {
  const { opened, server } = await start((_, response) => response.end());
  await Promise.all([opened.close(0), opened.accept(false), opened.accept(true)]);
  await opened.accept(true);
  expect(server.listening).toBe(false);
});

test('the server uses header_timeout and request_timeout', async () => {
  const { server } = await start((_, response) => response.end());
  expect(server).toMatchObject({ headersTimeout: 9_000, requestTimeout: 11_000 });
  // How often Node.js checks these timeouts.
  expect(server).toMatchObject({ connectionsCheckingInterval: 900 });
});

test('slow answers before a malformed request are sent, until the connection is idle', async () => {
  const responses: ServerResponse[] = [];
  const { server, port } = await start((_, response) => responses.push(response));
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'setTimeout', 'clearTimeout'] });
  const client = connect(port, '127.0.0.1').resume();
  client.write(`${'GET / HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(3)}\x01 is not HTTP\r\n\r\n`);
  const [, socket] = (await once(server, 'clientError')) as [Error, Socket];
  for (const index of [0, 1]) {
    await vi.waitUntil(() => responses[index], { timeout: 30_000 });
    responses[index]?.end('x');
    await once(client, 'data');
    vi.advanceTimersByTime(9_000);
    expect(socket.destroyed).toBe(false);
  }
  vi.advanceTimersByTime(20_000);
  expect(socket.destroyed).toBe(true);
});

test('an address of another machine is an error', async () => {
  const foreign = listen({
    setting: 'listen',
    address: { host: '192.0.2.1', port: 0 },
    handler: () => undefined,
    connections: new Connections(100),
    limits,
  });
  await expect(foreign).rejects.toThrow('this machine does not have that address');
});

test('closing does not wait for a client that keeps its connection busy', async () => {
  const { opened, port } = await start((_, response) => setImmediate(() => response.end('x')));
  expect(await ask(port)).toMatchObject({ status: 200, connection: 'keep-alive' });
  const busy = (async () => {
    for (;;) if ((await ask(port)).connection === 'close') return 'told to go';
  })();
  // The grace is much longer than the test: the answer closes the connection.
  await opened.close(3_600_000);
  expect(await busy.catch((error: NodeJS.ErrnoException) => error.code)).toMatch(
    /told to go|ECONNREFUSED|ECONNRESET/,
  );
});

test('closing resets no connection, even when clients reconnect after each answer', async () => {
  let answers = 0;
  const { opened, port } = await start((_, response) => {
    answers += 1;
    response.end('x');
  });
  const reconnect = async (): Promise<string> => {
    for (;;) {
      const code = await new Promise<string | null>((resolve) => {
        const request = get({ host: '127.0.0.1', port, agent: false }, (response) => {
          response.resume().on('end', () => resolve(null));
        });
        request.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
      });
      if (code !== null) return code;
    }
  };
  const clients = Array.from({ length: 30 }, reconnect);
  await vi.waitUntil(() => answers >= 100, { timeout: 30_000 });
  await opened.close(3_600_000);
  expect(new Set(await Promise.all(clients))).toEqual(new Set(['ECONNREFUSED']));
});

test('closing does not wait for a connection without a request', async () => {
  const { opened, server, port } = await start((_, response) => response.end('x'));
  const unused = connect(port, '127.0.0.1');
  await new Promise((resolve) => server.once('connection', resolve));
  await opened.close(3_600_000);
  unused.destroy();
});

test('a port that closes cannot be opened again', async () => {
  const { opened, port } = await start((_, response) => response.end('x'));
  const closed = opened.close(3_600_000);
  await opened.accept(true);
  await closed;
  await opened.accept(true);
  await expect(ask(port)).rejects.toMatchObject({ code: 'ECONNREFUSED' });
});

test('closing lets an open request end', async () => {
  let release = (): void => undefined;
  const { opened, server, port } = await start((_, response) => {
    release = () => response.end('x');
  });
  const open = ask(port);
  await new Promise((resolve) => server.once('request', resolve));
  const closed = opened.close(3_600_000);
  release();
  expect((await open).status).toBe(200);
  await closed;
});

/** Sends a text on a new connection, and returns everything that the server sends until it closes the connection. */
async function exchange(port: number, text: string, localAddress = '127.0.0.1'): Promise<string> {
  const socket = connect({ host: '127.0.0.1', port, localAddress });
  socket.end(text);
  let answer = '';
  for await (const chunk of socket) answer += String(chunk);
  return answer;
}

test('a pipelined request begins when the earlier one is answered', async () => {
  const begun: string[] = [];
  const { port } = await start(async (request, response) => {
    begun.push(`${request.method} begins`);
    for await (const chunk of request) begun.push(String(chunk));
    begun.push(`${request.method} ends`);
    response.end();
  });
  const put = 'PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\nb';
  const answer = await exchange(port, `${put}DELETE / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`);
  expect(answer.match(/HTTP\/1\.1 200/g)).toHaveLength(2);
  expect(begun).toEqual(['PUT begins', 'b', 'PUT ends', 'DELETE begins', 'DELETE ends']);
});

test('the server stops reading from a client that pipelines too many requests', async () => {
  let answerFirst = (): void => undefined;
  let answered = 0;
  const { port, server } = await start((request, response) => {
    answered += 1;
    if (request.url === '/first') answerFirst = () => response.end();
    else response.end();
  });
  const accepted = once(server, 'connection') as Promise<[Socket]>;
  const client = connect({ host: '127.0.0.1', port }).resume();
  // In all, four times what the server may read ahead.
  const ahead = 'GET / HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(1000);
  client.write('GET /first HTTP/1.1\r\nHost: x\r\n\r\n');
  for (let i = 0; i < 10; i += 1) client.write(ahead);
  const [connection] = await accepted;
  await waitFor(() => expect(connection.isPaused()).toBe(true));
  expect(connection.bytesRead).toBeLessThanOrEqual(64 * 1024);
  expect(answered).toBe(1);
  answerFirst();
  await vi.waitFor(() => expect(answered).toBe(10_001), 60_000);
  client.destroy();
});

test('a request with a declined upgrade is answered as usual', async () => {
  const opened = await listen({
    setting: 'listen_cluster',
    address: { host: '127.0.0.1', port: 0 },
    handler: async (request, response) => {
      let body = '';
      for await (const chunk of request) body += String(chunk);
      response.end(`${request.method} ${request.url} ${request.headers['x-own']} ${body};`);
    },
    upgrades: { accepts: () => false, take: () => expect.unreachable() },
    connections: new Connections(100),
    limits,
  });
  open.push(opened);
  const { number: port } = opened;
  const offer = 'Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n';
  const post = `POST /a?b HTTP/1.1\r\nHost: x\r\nX-Own: own\r\n${offer}Content-Length: 3\r\n\r\none`;
  // The pipelined request is lost, so the answer closes the connection.
  expect(await exchange(port, `${post}GET /c HTTP/1.1\r\nHost: x\r\n\r\n`)).toMatch(
    /^HTTP\/1\.1 200 .*Connection: close.*POST \/a\?b own one;$/s,
  );
  expect(await exchange(port, `GET /d HTTP/1.1\r\nHost: x\r\n${offer}\r\n`)).toMatch(/ 200 .*GET \/d /s);
});

describe('a client with too many connections', () => {
  /** Maximum for one client, of 100 connections. */
  const SHARE = 38;

  /** Opens a port that never answers `/held`, and all connections that one client can have. Each sends a text. */
  async function crowded(text: string): Promise<{ port: number; leave: () => void }> {
    const { server, port } = await start((request, response) => {
      if (request.url !== '/held') response.end('served');
    });
    const held = Array.from({ length: SHARE }, () => connect(port, '127.0.0.1').on('error', () => undefined));
    for (const socket of held) socket.write(text);
    await waitFor(async () => expect(await promisify(server.getConnections).call(server)).toBe(SHARE));
    return {
      port,
      leave: () => {
        // After closing only one half, a client could still wait for the answer, which never comes here.
        for (const socket of held) socket.resetAndDestroy();
      },
    };
  }

  const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`;

  test('gets 429, and other clients are served', LINUX_ONLY, async () => {
    const { port, leave } = await crowded(get('/held'));
    // The server reads a large request completely first, because a client may not read before it has sent everything.
    const body = 'x'.repeat(1024 * 1024);
    const post = `POST / HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
    for (const request of [get('/'), post]) {
      expect(await exchange(port, request)).toMatch(
        /^HTTP\/1\.1 429 .*text\/plain.*Retry-After: 1.*too many connections\n$/s,
      );
    }
    expect(await exchange(port, get('/'), '127.0.0.2')).toMatch(/served$/);
    leave();
    await waitFor(async () => expect(await exchange(port, get('/'))).toMatch(/served$/));
  });

  test('loses connections without a complete request', async () => {
    const { port, leave } = await crowded('GET /half');
    await vi.waitFor(async () => expect(await exchange(port, get('/'))).toMatch(/served$/), 10_000);
    leave();
  });

  test('keeps the connections that it has just used, and loses them once they are idle', async () => {
    const now = vi.spyOn(performance, 'now').mockReturnValue(1e6);
    onTestFinished(() => now.mockRestore());
    const { port } = await start((_, response) => response.end('served'));
    const pool = Array.from({ length: SHARE }, () => connect(port, '127.0.0.1'));
    const useAll = () => Promise.all(pool.map((socket) => socket.write(get('/')) && once(socket, 'data')));
    await useAll();
    now.mockReturnValue(1e6 + 5000);
    await useAll();
    expect(await exchange(port, get('/'))).toContain(' 429 ');
    await useAll();
    now.mockReturnValue(1e6 + 6000);
    const closed = pool.map((socket) => once(socket, 'close'));
    expect(await exchange(port, get('/'))).toMatch(/served$/);
    await Promise.all(closed);
  });

  test('can still open a link as another node', async () => {
    const opened = await listen({
      setting: 'listen_cluster',
      address: { host: '127.0.0.1', port: 0 },
      handler: () => undefined,
      upgrades: { accepts: () => true, take: (_request, socket) => void socket.end('linked') },
      connections: new Connections(100),
      limits,
    });
    open.push(opened);
    const { number: port } = opened;
    const held = Array.from({ length: SHARE }, () => connect(port, '127.0.0.1').on('error', () => undefined));
    for (const socket of held) socket.write(get('/held'));
    await waitFor(async () => expect(await exchange(port, get('/'))).toContain(' 429 '));
    const upgrade = 'GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: peer\r\n\r\n';
    expect(await exchange(port, upgrade)).toBe('linked');
    for (const socket of held) socket.destroy();
  });

  test('cannot block other clients with further connections', LINUX_ONLY, async () => {
    const { port, leave } = await crowded(get('/held'));
    const unused = Array.from({ length: 200 }, () => connect(port, '127.0.0.1').on('error', () => undefined));
    await Promise.all(unused.slice(0, 100).map((socket) => once(socket, 'close')));
    expect(await exchange(port, get('/'), '127.0.0.2')).toMatch(/served$/);
    for (const socket of unused) socket.destroy();
    leave();
  });
});
