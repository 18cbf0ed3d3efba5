import type net from 'node:net';
import { Link, LinkQueue } from '../../faults/causes/slow-link.ts';
import { reservePorts } from '../../harness/ports.ts';
import { TcpProxy } from '../../harness/tcp-proxy.ts';

/** The request header in which metad or etcd names the sending node. */
const SENDER = /^(?:x-metad-node|x-server-from): *(\w+)\r$/im;

export interface Peer {
  /** The port on which the node listens for its peers. */
  readonly peerPort: number;
  /** The node's id, as it appears in the sender header. */
  readonly id: string;
}

/** Proxies between the nodes of one cluster. They can hold back or slow down the data between nodes. */
export class Proxies {
  readonly #proxies: TcpProxy[] = [];
  #isCut: (sender: string | undefined, peerPort: number) => boolean = () => false;
  readonly #resets = new Set<() => void>();
  /** The slow links, by the sender of a connection and the port that it has connected to. */
  readonly #links = new Map<string, { readonly out: Link; readonly back: Link }>();
  #held: (() => void)[] = [];

  /** Starts a proxy for a node's peer port. Returns the port of the proxy. */
  async route(peerPort: number): Promise<number> {
    const [port = 0] = await reservePorts(1);
    const proxy = new TcpProxy({ port: peerPort, noDelay: true }, (caller, connect) =>
      this.#accept(caller, connect(), peerPort),
    );
    this.#proxies.push(await proxy.listen(port));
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

  /** Slows down the links between `peer` and each other node, in both directions. */
  slowDown(peer: Peer, all: readonly Peer[], fault: Partial<Link>): void {
    for (const other of all.filter((one) => one !== peer)) {
      const [out, back] = [Object.assign(new Link(), fault), Object.assign(new Link(), fault)];
      this.#links.set(`${peer.id}-${other.peerPort}`, { out, back });
      this.#links.set(`${other.id}-${peer.peerPort}`, { out: back, back: out });
    }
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
    for (const proxy of this.#proxies) proxy.stopListening();
  }

  #accept(caller: net.Socket, target: net.Socket, peerPort: number): void {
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
    const forward = (source: net.Socket, sink: net.Socket, way: 'out' | 'back'): void => {
      const healthy = new Link();
      const queue = new LinkQueue(
        () => this.#links.get(`${sender}-${peerPort}`)?.[way] ?? healthy,
        (packet) => {
          pass(() => sink.write(packet));
          if (!queue.isFull) source.resume();
        },
      );
      source.on('data', (chunk: Buffer) => {
        queue.push(chunk);
        if (queue.isFull) source.pause();
      });
      source.on('close', () => queue.end(() => pass(() => sink.destroySoon())));
      sink.on('close', () => queue.clear());
    };
    forward(caller, target, 'out');
    forward(target, caller, 'back');
  }
}
