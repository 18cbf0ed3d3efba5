import { EventEmitter } from 'node:events';
import { get, type RequestListener, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { sendPieces } from '../../../src/core/http/node-http.ts';
import { scheduler } from '../../../src/core/scheduler.ts';
import { writeMany } from '../../support/large-tree.ts';
import { listening } from '../../support/listening.ts';
import { settle, TestNode } from '../../support/test-node.ts';

/** Enough for a busy machine. */
const LIMIT_MS = 30_000;
const PIECES = ['one', 'two', 'three'].map((text) => Buffer.from(text.padEnd(256 * 1024)));

/** A response whose client reads a piece on each `drain`. */
class SlowResponse extends EventEmitter {
  readonly written: string[] = [];
  isEnded = false;
  takes = false;
  readonly cork = vi.fn();
  readonly uncork = vi.fn();

  write(piece: Buffer): boolean {
    this.written.push(piece.toString().trim());
    return this.takes;
  }

  end(): void {
    this.isEnded = true;
  }
}

describe('the pieces of a body', () => {
  test('are sent as fast as the client reads', async () => {
    const response = new SlowResponse();
    sendPieces(response as unknown as ServerResponse, PIECES);
    await settle();
    expect(response.written).toEqual(['one']);
    response.emit('drain');
    await settle();
    expect(response.written).toEqual(['one', 'two']);
    response.takes = true;
    response.emit('drain');
    await settle();
    expect(response).toMatchObject({ written: ['one', 'two', 'three'], isEnded: true });
  });

  test('are written together if they are small', () => {
    const response = new SlowResponse();
    const pieces = ['{', 'one'.padEnd(256 * 1024), ',', 'two', '}'].map((text) => Buffer.from(text));
    sendPieces(response as unknown as ServerResponse, pieces);
    expect(response).toMatchObject({ written: ['{', 'one', ',', 'two', '}'], isEnded: true });
  });

  test('leave a turn of the event loop between two large pieces that use up their time', async () => {
    const response = new SlowResponse();
    const clock = vi.spyOn(scheduler.clock, 'now').mockImplementation(() => 2 * response.written.length);
    onTestFinished(() => clock.mockRestore());
    response.takes = true;
    sendPieces(response as unknown as ServerResponse, PIECES);
    expect(response.written).toEqual(['one']);
    await new Promise((resolve) => setImmediate(resolve));
    expect(response.written).toEqual(['one', 'two']);
  });
});

// One node for all, because its state takes long to write.
test('a large answer of each API is complete over a connection, and waits for a client that does not read', async () => {
  const node = new TestNode();
  // Some 30 MiB: more than the buffers of both sockets hold.
  writeMany(node, '/big', 'x'.repeat(5000));
  await node.allow('127.0.0.1', '/');
  const expected = Buffer.from(await (await node.manage('GET', '/v1/data/big')).arrayBuffer());
  for (const [listener, path] of [
    [node.apps.metadataListener, '/big'],
    [node.apps.manage.listener, '/v1/data/big'],
  ] as const) {
    await expectWaitAndRelease(listener, path);
    await expectComplete(listener, path, expected);
  }
});

async function expectComplete(listener: RequestListener, path: string, expected: Buffer): Promise<void> {
  const { port } = await listening(listener);
  const [length, body] = await new Promise<[string | undefined, Buffer]>((resolve, reject) => {
    get({ host: '127.0.0.1', port, path, agent: false }, (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('end', () => resolve([response.headers['content-length'], Buffer.concat(chunks)]));
      response.on('error', reject);
    });
  });
  expect(length, path).toBe(String(expected.length));
  expect(body.equals(expected), path).toBe(true);
}

/** The answer waits for a client that does not read, and is released when it leaves. */
async function expectWaitAndRelease(listener: RequestListener, path: string): Promise<void> {
  const { server, port } = await listening(listener);
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
  });
  const outgoing = get({ host: '127.0.0.1', port, path, agent: false }, (response) => response.pause());
  outgoing.on('error', () => undefined);
  await vi.waitFor(() => expect([...sockets][0]?.bytesWritten, path).toBeGreaterThan(100_000), LIMIT_MS);
  const [socket] = sockets;
  // At most one piece is buffered for this client.
  expect(socket?.writableLength, path).toBeLessThan(1024 * 1024);
  outgoing.destroy();
  await vi.waitFor(() => expect(sockets.size, path).toBe(0), LIMIT_MS);
}
