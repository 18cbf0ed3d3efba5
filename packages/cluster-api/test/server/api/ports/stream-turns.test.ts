import { once } from 'node:events';
import { connect } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type GatewayStream, QUERY_HEADER } from '@metad/metad-api/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Connections } from '../../../../src/server/api/ports/connections.ts';
import { listen } from '../../../../src/server/api/ports/listener.ts';
import { inTurns } from '../../../../src/server/api/ports/stream-turns.ts';

test('a flood is handled in turns and in order, without abandoned requests, and after probes', async () => {
  const handled: unknown[] = [];
  const take = inTurns(
    ({ stream }) => handled.push(stream.id),
    () => 0,
  );
  const streams = Array.from({ length: 1000 }, (_, id) => ({ id, destroyed: false }));
  const send = (stream: object, headers = {}) => take({ stream, headers } as GatewayStream);
  for (const stream of streams) send(stream);
  send({ id: 'probe' }, { [QUERY_HEADER]: 'status' });
  expect([handled.pop(), handled.length]).toEqual(['probe', 128]);
  for (const stream of streams.splice(200, 500)) stream.destroyed = true;
  await nextTurn();
  expect(handled.length).toBe(256);
  send({ id: 'late' });
  for (let i = 0; i < 3; i += 1) await nextTurn();
  send({ id: 'at once' });
  expect(handled).toEqual([...streams.map(({ id }) => id), 'late', 'at once']);
});

test.each([
  { waiting: 0, expected: [0, 0, 0, 0] },
  { waiting: 40, expected: [0, 34, 40, 40] },
  { waiting: 1000, expected: [0, 34, 68, 102] },
])(
  '$waiting waiting connections get up to about half of the time during a flood',
  async ({ waiting, expected }) => {
    // A request takes 1 ms, and a handshake 4 ms. Like Node.js, the loop below accepts one connection in each turn.
    let [handled, accepted] = [0, 0];
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => handled + 4 * accepted);
    onTestFinished(() => clock.mockRestore());
    const acceptedBeforeTurn: number[] = [];
    const take = inTurns(
      () => {
        if (handled % 128 === 0) acceptedBeforeTurn.push(accepted);
        handled += 1;
      },
      () => accepted,
    );
    for (let i = 0; i < 512; i += 1) take({ stream: {}, headers: {} } as GatewayStream);
    while (handled < 512) {
      accepted = Math.min(accepted + 1, waiting);
      await nextTurn();
    }
    expect(acceptedBeforeTurn).toEqual(expected);
  },
);

test('a flood does not keep a real port from accepting its waiting connections', async () => {
  const port = await listen({
    setting: 'listen',
    address: { host: '127.0.0.1', port: 0 },
    handler: vi.fn(),
    connections: new Connections(1000),
    limits: { headerTimeoutMs: 10_000, requestTimeoutMs: 60_000 },
  });
  onTestFinished(() => port.close(0));
  let [handled, accepted] = [0, 0];
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => handled);
  onTestFinished(() => clock.mockRestore());
  port.server.on('connection', () => (accepted += 1));
  for (let i = 0; i < 40; i += 1) connect(port.number, '127.0.0.1').on('error', vi.fn());
  await once(port.server, 'connection');
  const take = inTurns(() => (handled += 1));
  for (let i = 0; i < 1280; i += 1) take({ stream: {}, headers: {} } as GatewayStream);
  while (handled < 1280) await nextTurn();
  expect(accepted).toBe(40);
});
