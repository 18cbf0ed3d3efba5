import { setImmediate as nextTurn } from 'node:timers/promises';
import { type GatewayStream, QUERY_HEADER } from '@metad/metad-api/internal';
import { expect, test } from 'vitest';
import { inTurns } from '../../../../src/server/api/ports/stream-turns.ts';

test('a flood is handled in turns and in order, without abandoned requests, and after probes', async () => {
  const handled: unknown[] = [];
  const take = inTurns(({ stream }) => handled.push(stream.id));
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
