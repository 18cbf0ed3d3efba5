import { once } from 'node:events';
import net from 'node:net';
import type { Link } from '../../faults/causes/slow-link.ts';
import { Proxies } from '../failover/proxies.ts';

/** Heartbeats are smaller. They can add up to any amount while the leader prepares a snapshot. */
const MIN_BULK_BYTES = 1024;
/** The larger packets before and after a transfer, such as handshakes, stay below this size. */
const EDGE_BYTES = 32 * 1024;

/** The line to a distant site. It records the data that it carries, in both directions. */
export class Line {
  readonly link: Partial<Link>;
  bytes = 0;
  #bulkBytes = 0;
  readonly #bitsPerSecond: number;
  readonly #packets: { readonly at: number; readonly total: number }[] = [];

  constructor(megabitsPerSecond: number, roundTripMs: number) {
    this.#bitsPerSecond = megabitsPerSecond * 1e6;
    this.link = {
      bitsPerSecond: this.#bitsPerSecond,
      delayMs: roundTripMs / 2,
      onDelivered: (bytes) => {
        this.bytes += bytes;
        if (bytes < MIN_BULK_BYTES) return;
        this.#bulkBytes += bytes;
        this.#packets.push({ at: performance.now(), total: this.#bulkBytes });
      },
    };
  }

  /** The percentage of the bandwidth that was used from the start of the transfer to its end. */
  get usedPercent(): number | undefined {
    const first = this.#packets.find(({ total }) => total >= EDGE_BYTES);
    const last = this.#packets.find(({ total }) => total >= this.#bulkBytes - EDGE_BYTES);
    if (first === undefined || last === undefined || last.at <= first.at) return undefined;
    return (100 * (last.total - first.total) * 8000) / (last.at - first.at) / this.#bitsPerSecond;
  }
}

/** Sends data over one plain connection, to show how much of the line the relay itself can fill. */
export async function sendBare(line: Line, bytes: number): Promise<void> {
  await using server = net.createServer((socket) => socket.resume()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const receiver = { id: '2', peerPort: (server.address() as net.AddressInfo).port };
  const proxies = new Proxies();
  proxies.slowDown(receiver, [{ id: '1', peerPort: 0 }], line.link);
  const sender = net.connect(await proxies.route(receiver.peerPort), '127.0.0.1');
  sender.write('x-metad-node: 1\r\n');
  sender.end(Buffer.alloc(bytes));
  const [socket] = await once(server, 'connection');
  await once(socket, 'close');
  proxies.close();
}
