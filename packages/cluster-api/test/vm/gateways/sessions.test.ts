import { once } from 'node:events';
import http2 from 'node:http2';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { serveSession } from '../../../src/vm/gateways/sessions.ts';

async function openSession() {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const gateway = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => undefined);
  const [socket] = (await once(server, 'connection')) as [Socket];
  const closed = new Promise((done) => socket.once('close', done));
  onTestFinished(async () => {
    gateway.destroy();
    await closed;
    server.close();
    vi.useRealTimers();
  });
  serveSession(socket, { isDraining: false }, ({ stream }) => stream.respond({}, { endStream: true }));
  return { gateway, socket };
}

test('closes the connection of a gateway that does not answer a ping', async () => {
  const { socket } = await openSession();
  vi.advanceTimersByTime(20_000);
  expect(socket.destroyed).toBe(false);
  vi.advanceTimersByTime(10_000);
  expect(socket.destroyed).toBe(true);
});

test('keeps that of a gateway that does', async () => {
  const { gateway, socket } = await openSession();
  const client = http2
    .connect('http://node', { createConnection: () => gateway })
    .on('error', () => undefined);
  await once(client, 'remoteSettings');
  for (let round = 0; round < 3; round += 1) {
    vi.advanceTimersByTime(20_000);
    await once(client, 'ping');
    // The node reads the pong before this request.
    await once(client.request(), 'response');
  }
  expect(socket.destroyed).toBe(false);
});
