import { Socket } from 'node:net';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SocketTable } from '../../../src/api/ports/socket-table.ts';

test('a table of sockets acts like a Map', async () => {
  const step = fc.record({ which: fc.nat(5), value: fc.option(fc.nat()) });
  const property = fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
    const sockets = Array.from({ length: 6 }, () => new Socket());
    const [table, map] = [new SocketTable<number>(), new Map<Socket, number>()];
    for (const { which, value } of steps) {
      const socket = sockets[which] as Socket;
      for (const one of [table, map]) value === null ? one.delete(socket) : one.set(socket, value);
      expect(sockets.map((one) => table.get(one))).toEqual(sockets.map((one) => map.get(one)));
      expect(table.entries().map(([one, found]) => map.get(one) === found)).toEqual([...map].map(() => true));
    }
  });
  await fc.assert(property, { numRuns: 30 });
});
