// A program that dns.test.ts runs inside its own network namespace. It has the name servers, and a relay in front of
// each node's cluster port. A request to http://127.0.0.1:8053/COMMAND changes them.

import { createSocket } from 'node:dgram';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { pipeline } from 'node:stream';

/** The address of each node's relay, by the first label of its name. */
const addresses = new Map<string, string>();
const relays = new Map<string, Server>();
const sockets = new Set<Socket>();
/** The first name servers, up to this number, drop all queries. */
let deadServers = 0;

function place(id: string, address: string): void {
  relays.get(id)?.close();
  addresses.set(`n${id}`, address);
  const relay = createServer({ noDelay: true }, (near) => {
    sockets.add(near.on('close', () => sockets.delete(near)));
    pipeline(near, connect({ host: `127.0.0.${id}`, port: 21_000, noDelay: true }), near, () => undefined);
  });
  relays.set(id, relay.listen(21_001, address));
}

function respond(query: Buffer): Buffer {
  const questionEnd = query.indexOf(0, 12) + 5;
  const address = addresses.get(query.toString('latin1', 13, 13 + query.readUInt8(12)));
  const isTypeA = query.readUInt16BE(questionEnd - 4) === 1;
  const record =
    address && isTypeA ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...address.split('.').map(Number)] : [];
  const header = [0x81, address ? 0x80 : 0x83, 0, 1, 0, record.length > 0 ? 1 : 0, 0, 0, 0, 0];
  return Buffer.from([...query.subarray(0, 2), ...header, ...query.subarray(12, questionEnd), ...record]);
}

for (const number of [1, 2]) {
  const server = createSocket('udp4', (query, { port, address }) => {
    if (number > deadServers) server.send(respond(query), port, address);
  });
  server.bind(53, `127.0.53.${number}`);
}
for (const id of ['1', '2', '3']) place(id, `127.0.1.${id}`);

createHttpServer(({ url = '' }, response) => {
  const [, command, argument = ''] = url.split('/');
  if (command === 'dead') deadServers = Number(argument);
  if (command === 'move') place(argument, `127.0.2.${argument}`);
  if (command === 'rename') addresses.delete(`n${argument}`);
  if (command === 'reset') for (const socket of sockets) socket.resetAndDestroy();
  response.end();
}).listen(8053, '127.0.0.1');
