import { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { scheduler } from '@metad/metad-api/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { queueHandshake } from '../../src/tls/handshakes.ts';

function flood(count: number, maxWaitMs: number) {
  const begun: Socket[] = [];
  const clock = vi.spyOn(scheduler.clock, 'now').mockImplementation(() => begun.length / 4);
  onTestFinished(() => clock.mockRestore());
  const sockets = Array.from({ length: count }, () => new Socket());
  for (const socket of sockets) queueHandshake(socket, maxWaitMs, () => begun.push(socket));
  return { begun, sockets };
}

test('a flood of handshakes leaves a turn to other connections after each few, and skips clients that are gone', async () => {
  // Earlier tests may have left a new connection for the next turn.
  await scheduler.wait('steps');
  await setImmediate();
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
