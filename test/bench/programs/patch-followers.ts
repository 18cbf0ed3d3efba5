// Follows `/self` with a stream of patches from each address, until its input ends. Prints the number of events.

import { once } from 'node:events';
import { connect } from 'node:net';

export interface FollowersJob {
  readonly port: number;
  readonly addresses: readonly string[];
}

const REQUEST = 'GET /self?patch=true HTTP/1.1\r\nHost: metad\r\nAccept: text/event-stream\r\n\r\n';

const { port, addresses }: FollowersJob = JSON.parse(process.argv[2] ?? '');
const ended = once(process.stdin.resume(), 'end');
let events = 0;
for (const localAddress of addresses) {
  const socket = connect({ host: '127.0.0.1', port, localAddress }).setEncoding('latin1').unref();
  socket.write(REQUEST);
  const [head] = await once(socket, 'data');
  if (!head.startsWith('HTTP/1.1 200')) throw new Error(`${localAddress} got no stream: ${head}`);
  socket.on('data', (text: string) => {
    events += text.split('\nevent: ').length - 1;
  });
}
process.stderr.write('ready\n');
await ended;
console.log(events);
