import { once } from 'node:events';
import { connect } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { scheduler } from '@metad/metad-api/internal';
import { type GatewayStream, QUERY_HEADER } from '@metad/metad-api/internal/vm';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Connections } from '../../../src/api/ports/connections.ts';
import { listen } from '../../../src/api/ports/listener.ts';
import { serveInTurn } from '../../../src/vm/gateways/hand-over.ts';

/** Each request takes `ms` on the scheduler's clock. */
async function slowHandler(ms: number) {
  // Earlier tests may have left a new connection for the next turn.
  await scheduler.wait('steps');
  await nextTurn();
  const handled: unknown[] = [];
  const clock = vi.spyOn(scheduler.clock, 'now').mockImplementation(() => ms * handled.length);
  onTestFinished(() => clock.mockRestore());
  const send = (stream: object, headers = {}) =>
    serveInTurn((request) => handled.push(request.stream.id), { stream, headers } as GatewayStream);
  return { handled, send };
}

test('a flood is handled in turns and in order, without abandoned requests, after probes and boot files', async () => {
  const { handled, send } = await slowHandler(0.125);
  const streams = Array.from({ length: 1000 }, (_, id) => ({ id, destroyed: false }));
  for (const stream of streams) send(stream);
  send({ id: 'probe' }, { [QUERY_HEADER]: 'status' });
  expect([handled.pop(), handled.length]).toEqual(['probe', 40]);
  send({ id: 'boot' }, { ':path': '/latest/user-data' });
  for (const stream of streams.splice(200, 500)) stream.destroyed = true;
  await nextTurn();
  expect([handled.indexOf('boot'), handled.length]).toEqual([40, 81]);
  send({ id: 'late' });
  while (!handled.includes('late')) await nextTurn();
  send({ id: 'at once' });
  expect(handled.toSpliced(40, 1)).toEqual([...streams.map(({ id }) => id), 'late', 'at once']);
});

test('a flood does not keep a real port from accepting its waiting connections', async () => {
  const port = await listen({
    setting: 'listen',
    address: { host: '127.0.0.1', port: 0 },
    handler: vi.fn(),
    connections: new Connections(1000),
    limits: { headerTimeoutMs: 10_000, requestTimeoutMs: 60_000 },
  });
  onTestFinished(() => port.close(0));
  const { handled, send } = await slowHandler(0.125);
  let accepted = 0;
  port.server.on('connection', () => (accepted += 1));
  for (let i = 0; i < 40; i += 1) connect(port.number, '127.0.0.1').on('error', vi.fn());
  await once(port.server, 'connection');
  // Full turns would handle these requests before a third of the connections is accepted.
  for (let i = 0; i < 200; i += 1) send({});
  while (handled.length < 200) await nextTurn();
  expect(accepted).toBe(40);
});
