import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import { type AddressInfo, connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { StreamExchange } from '../../../src/vm/gateways/requests/stream-exchange.ts';
import { NIC_HEADER } from '../../../src/vm/records/gateway-protocol.ts';
import { listening } from '../../support/listening.ts';
import { TestNode } from '../../support/test-node.ts';

const MB = 1_000_000;
const HEALTHY = '10.1.0.1';
const EVENTS = { accept: 'text/event-stream' };

/** A node whose memory for unsent responses holds `/big` once, but not twice. The kernel can't buffer that response. */
async function openNode() {
  const onRequest = vi.fn();
  const node = new TestNode({ maxSentBytes: 20 * MB }, { onRequest });
  for (const client of [HEALTHY, '127.0.0.1']) await node.allow(client, '/big');
  for (let n = 0; n < 12; n += 1) await node.write('PUT', `/v1/data/big/${n}`, 'x'.repeat(MB));
  return { node, onRequest, used: () => node.apps.budgets().transfers.sent.used };
}

async function stall(listener: http.RequestListener, path: string, accept = '*/*') {
  const { port } = await listening(listener);
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  onTestFinished(() => void socket.destroy());
  socket.pause().write(`GET ${path} HTTP/1.1\r\nHost: localhost\r\nAccept: ${accept}\r\n\r\n`);
}

async function stallHttp2({ apps }: TestNode, guestHeaders = {}) {
  const server = http2.createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const [connected, { port }] = [once(server, 'connection'), server.address() as AddressInfo];
  const session = http2.connect(`http://127.0.0.1:${port}`).on('error', () => undefined);
  const [socket] = await connected;
  server.on('stream', (stream: http2.ServerHttp2Stream, headers: http2.IncomingHttpHeaders) => {
    const request = { stream, headers, socket, port: { isDraining: false } };
    const exchange = new StreamExchange(request, apps.claimants.ofRequest);
    apps.metadata(Object.assign(exchange, { gatewayKey: undefined }), exchange);
  });
  // Other traffic on the connection is no progress of this stream.
  const traffic = (): void => {
    if (session.destroyed) return;
    const read = session.request({ ':path': '/favicon.ico' }).on('error', () => undefined);
    read.resume().on('close', () => setTimeout(traffic, 50));
  };
  traffic();
  onTestFinished(() => {
    session.destroy();
    server.close();
  });
  session.request({ ':path': '/big', ...guestHeaders }).on('error', () => undefined);
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  return () => void vi.useRealTimers();
});

const STALLS: Record<string, (node: TestNode) => Promise<void>> = {
  read: ({ apps }) => stall(apps.metadataListener, '/big'),
  stream: ({ apps }) => stall(apps.metadataListener, '/big', EVENTS.accept),
  'manage port': ({ apps }) => stall(apps.manage.listener, '/v1/data/big'),
  'HTTP/2': stallHttp2,
  'a guest behind a gateway': (node) => stallHttp2(node, { [NIC_HEADER]: '52:54:00:00:00:01' }),
};

test('a stalled client is disconnected early when other clients need its memory', async () => {
  const cases = [];
  for (const [name, begin] of Object.entries(STALLS)) cases.push({ name, begin, ...(await openNode()) });
  for (const { name, begin, node, onRequest, used } of cases) {
    await begin(node);
    await vi.waitFor(() => expect(used(), name).toBeGreaterThan(11 * MB), 10_000);
    await node.write('PUT', '/v1/data/big/0', 'y'.repeat(MB));
    expect((await node.metadata('/big?pretty=true', { client: HEALTHY })).status, name).toBe(503);
    expect(onRequest).toHaveBeenCalledWith(expect.objectContaining({ status: 503, isShed: true }));
  }
  for (const { name, node, used } of cases) {
    // Half a minute is not enough for the limit that applies while memory is plentiful.
    for (let second = 0; second < 30 && used() > 0; second += 1) {
      vi.advanceTimersByTime(1000);
      await sleep(20);
    }
    expect(used(), name).toBe(0);
    expect((await node.metadata('/big?pretty=true', { client: HEALTHY })).status, name).toBe(200);
  }
}, 60_000);

test('a stream that has received its large event may be idle again', async () => {
  const { node, used } = await openNode();
  const { server, port } = await listening(node.apps.metadataListener);
  const connected = once(server, 'connection');
  const request = http.get({ host: '127.0.0.1', port, path: '/big', headers: EVENTS });
  const [[socket], [response]] = await Promise.all([connected, once(request, 'response')]);
  await vi.waitFor(() => expect(used()).toBeGreaterThan(0), 10_000);
  response.on('error', () => undefined).resume();
  await vi.waitFor(() => expect(used()).toBe(0), 10_000);
  vi.advanceTimersByTime(120_000);
  expect(socket.destroyed).toBe(false);
});
