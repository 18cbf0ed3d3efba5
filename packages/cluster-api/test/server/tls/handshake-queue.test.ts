import { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { HandshakeQueue } from '../../../src/server/tls/handshake-queue.ts';

function flood(count: number, maxWaitMs: number) {
  const begun: Socket[] = [];
  const queue = new HandshakeQueue((socket) => begun.push(socket), maxWaitMs);
  const sockets = Array.from({ length: count }, () => new Socket());
  for (const socket of sockets) queue.add(socket);
  return { begun, sockets };
}

test('a flood of handshakes leaves a turn to other connections after each few, and skips clients that are gone', async () => {
  const { begun, sockets } = flood(20, Number.POSITIVE_INFINITY);
  sockets[0]?.destroy(new Error('reset'));
  const counts = [begun.length];
  while (begun.length < 19) {
    await setImmediate();
    counts.push(begun.length);
  }
  expect(counts).toEqual([0, 8, 16, 19]);
  expect(begun.map((socket) => sockets.indexOf(socket) - 1)).toEqual([...begun.keys()]);
});

test('a client that has waited too long costs no handshake', async () => {
  const { begun, sockets } = flood(20, -1);
  await setImmediate();
  expect([begun, sockets.filter(({ destroyed }) => !destroyed)]).toEqual([[], []]);
});
