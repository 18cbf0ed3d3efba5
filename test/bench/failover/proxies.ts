import { once } from 'node:events';
import net from 'node:net';
import { reservePorts } from '../../harness/ports.ts';

/** The request header in which metad or etcd names the sending node. */
const SENDER = /^(?:x-metad-node|x-server-from): *(\w+)\r$/im;

export interface Peer {
  /** The port on which the node listens for its peers. */
  readonly peerPort: number;
  /** The node's id, as it appears in the sender header. */
  readonly id: string;
}

/** Proxies between the nodes of one cluster. They can hold back all data of one node, or between two. */
export class Proxies {
  readonly #servers: net.Server[] = [];
  #isCut: (sender: string | undefined, peerPort: number) => boolean = () => false;
  readonly #resets = new Set<() => void>();
  #held: (() => void)[] = [];

  /** Starts a proxy for a node's peer port. Returns the port of the proxy. */
  async route(peerPort: number): Promise<number> {
    const [port = 0] = await reservePorts(1);
    const server = net.createServer({ noDelay: true }, (caller) => this.#accept(caller, peerPort));
    this.#servers.push(server);
    await once(server.listen(port, '127.0.0.1'), 'listening');
    return port;
  }

  cut(peer: Peer): void {
    this.#isCut = (sender, peerPort) => peer.peerPort === peerPort || peer.id === sender;
  }

  cutBetween(one: Peer, other: Peer): void {
    this.#isCut = (sender, peerPort) =>
      (one.id === sender && other.peerPort === peerPort) ||
      (other.id === sender && one.peerPort === peerPort);
  }

  /** Closes the connections that are cut. */
  reset(): void {
    for (const reset of this.#resets) reset();
  }

  /** Delivers everything that was held back, in its original order. */
  heal(): void {
    this.#isCut = () => false;
    for (const deliver of this.#held.splice(0)) deliver();
  }

  close(): void {
    for (const server of this.#servers) server.close();
  }

  #accept(caller: net.Socket, peerPort: number): void {
    const target = net.connect({ port: peerPort, host: '127.0.0.1', noDelay: true });
    let sender: string | undefined;
    // The first request is not enough: etcd reuses the connections of its anonymous health checks for Raft.
    caller.on('data', (chunk) => {
      sender ??= SENDER.exec(chunk.toString('latin1'))?.[1];
    });
    const pass = (deliver: () => void): void => {
      if (this.#isCut(sender, peerPort)) this.#held.push(deliver);
      else deliver();
    };
    const reset = (): void => {
      if (this.#isCut(sender, peerPort)) for (const socket of [caller, target]) socket.destroy();
    };
    this.#resets.add(reset);
    caller.on('close', () => this.#resets.delete(reset));
    const forward = (source: net.Socket, sink: net.Socket): void => {
      source.on('data', (chunk) => pass(() => sink.write(chunk)));
      source.on('close', () => pass(() => sink.destroySoon()));
      // The close event follows.
      source.on('error', () => undefined);
    };
    forward(caller, target);
    forward(target, caller);
  }
}
