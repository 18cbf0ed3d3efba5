import type net from 'node:net';
import type { Cluster } from '../../harness/cluster.ts';
import { TcpProxy } from '../../harness/tcp-proxy.ts';
import { Link, LinkQueue } from './slow-link.ts';

/** The header that names the sender, in the HTTP upgrade request that starts a peer connection. */
const CALLER = /^x-metad-node: *(\d+)\r$/im;
const HEAD_END = '\r\n\r\n';
const MAX_HEAD_BYTES = 64 * 1024;

/**
 * Proxies between the nodes. Each direction between two nodes can be blocked, delayed or narrowed. A blocked proxy holds data
 * back, like a network that loses packets, but closes no connection. Connections can also be reset or refused.
 */
export class PeerNetwork {
  /** The number of connections that `refuse` has turned away. */
  refusals = 0;
  readonly #proxies = new Map<number, TcpProxy>();
  readonly #pipes = new Set<Pipe>();
  readonly #blocked = new Set<string>();
  readonly #refused = new Set<string>();
  readonly #lags = new Map<number, number>();
  readonly #delays = new Map<number, number>();
  readonly #bandwidths = new Map<number, number>();
  readonly #links = new Map<string, Link>();
  readonly #aliases = new Map<number, number>();

  /** Listens on `port` as the public address of node `id`, and forwards to its real port `target`. */
  async route(id: number, port: number, target: number): Promise<void> {
    const proxy = new TcpProxy({ port: target, noDelay: true }, (caller, connect) =>
      this.#accept(id, caller, connect),
    );
    this.#proxies.set(id, proxy);
    await proxy.listen(port);
  }

  /** Gives the later connections of an invited learner the name that it has in the test. */
  alias(id: number, name: number): void {
    this.#aliases.set(id, name);
  }

  /** Stops the proxy in front of a node. The connections that this node has dialled stay open. */
  async closeProxy(id: number): Promise<void> {
    await this.#proxy(id).close();
  }

  async openProxy(id: number): Promise<void> {
    await this.#proxy(id).listen();
  }

  /** Blocks data from one node to another. */
  block(from: number, to: number): void {
    this.#blocked.add(`${from}-${to}`);
    this.#update();
  }

  /** Delays all data to a node. */
  lag(to: number, ms: number): void {
    this.#lags.set(to, ms);
    this.#update();
  }

  /** Delays all data to and from a node, so a round trip takes twice this time. */
  delay(id: number, ms: number): void {
    this.#delays.set(id, ms);
    this.#update();
  }

  /** Limits the bandwidth between a node and each other node, in each direction. */
  narrow(id: number, bitsPerSecond: number): void {
    this.#bandwidths.set(id, bitsPerSecond);
    this.#update();
  }

  /** Blocks everything between the groups, in both directions. */
  part(...groups: readonly (readonly number[])[]): void {
    for (const group of groups) {
      const others = groups.filter((other) => other !== group).flat();
      for (const from of group) for (const to of others) this.block(from, to);
    }
  }

  /** Resets all connections between two nodes. Data that was held back is lost. */
  reset(one: number, other: number): void {
    for (const pipe of this.#pipes) {
      if ([one, other].every((id) => id === pipe.from || id === pipe.to)) pipe.reset();
    }
  }

  /** Resets all connections between two nodes, and each new one until `heal`. */
  refuse(one: number, other: number): void {
    this.#refused.add(`${one}-${other}`).add(`${other}-${one}`);
    this.reset(one, other);
  }

  /** Ends all faults of the links, and delivers the data that was held back. */
  heal(): void {
    this.#refused.clear();
    this.#blocked.clear();
    this.#lags.clear();
    this.#delays.clear();
    this.#bandwidths.clear();
    this.#update();
  }

  async close(): Promise<void> {
    for (const id of this.#proxies.keys()) await this.closeProxy(id);
  }

  #proxy(id: number) {
    const proxy = this.#proxies.get(id);
    if (!proxy) throw new Error(`node ${id} has no proxy`);
    return proxy;
  }

  #update(): void {
    for (const pipe of this.#pipes) {
      const ends = [pipe.from, pipe.to];
      pipe.link.delayMs = Math.max(
        this.#lags.get(pipe.to) ?? 0,
        ...ends.map((id) => this.#delays.get(id) ?? 0),
      );
      pipe.link.bitsPerSecond = Math.min(...ends.flatMap((id) => this.#bandwidths.get(id) ?? []));
      pipe.queue.advance();
      pipe.setOpen(!this.#blocked.has(`${pipe.from}-${pipe.to}`));
    }
  }

  #way(from: number, to: number): Way {
    const link = this.#links.get(`${from}-${to}`) ?? new Link();
    this.#links.set(`${from}-${to}`, link);
    return { from, to, link };
  }

  /** The request's headers tell which node connects. */
  #accept(to: number, caller: net.Socket, connect: () => net.Socket): void {
    let head = Buffer.alloc(0);
    const collect = (chunk: Buffer): void => {
      head = Buffer.concat([head, chunk]);
      if (!head.includes(HEAD_END) && head.length < MAX_HEAD_BYTES) return;
      caller.off('data', collect);
      caller.pause();
      const id = Number(CALLER.exec(head.toString('latin1'))?.[1] ?? 0);
      const from = this.#aliases.get(id) ?? id;
      if (this.#refused.has(`${from}-${to}`)) {
        this.refusals += 1;
        caller.resetAndDestroy();
      } else this.#join(from, to, caller, connect(), head);
    };
    caller.on('data', collect);
  }

  #join(from: number, to: number, caller: net.Socket, target: net.Socket, head: Buffer): void {
    const pipes = [
      new Pipe(this.#way(from, to), caller, target, head),
      new Pipe(this.#way(to, from), target, caller, Buffer.alloc(0)),
    ] as const;
    const end = (): void => {
      for (const pipe of pipes) {
        this.#pipes.delete(pipe);
        pipe.queue.clear();
      }
      caller.destroy();
      target.destroy();
    };
    caller.on('close', () => pipes[0].queue.end(end));
    target.on('close', () => pipes[1].queue.end(end));
    for (const pipe of pipes) this.#pipes.add(pipe);
    this.#update();
  }
}

interface Way {
  readonly from: number;
  readonly to: number;
  readonly link: Link;
}

/** One direction of a connection. */
class Pipe {
  readonly from: number;
  readonly to: number;
  readonly link: Link;
  readonly queue: LinkQueue;
  readonly #source: net.Socket;
  readonly #sink: net.Socket;
  #head: Buffer;

  constructor(way: Way, source: net.Socket, sink: net.Socket, head: Buffer) {
    this.from = way.from;
    this.to = way.to;
    this.link = way.link;
    this.queue = new LinkQueue(
      () => this.link,
      (packet) => {
        if (sink.write(packet)) this.#flow();
        else source.pause();
      },
    );
    this.#source = source;
    this.#sink = sink;
    this.#head = head;
    source.pause();
    source.on('data', (chunk: Buffer) => {
      this.queue.push(chunk);
      if (this.queue.isFull) source.pause();
    });
    sink.on('drain', () => this.#flow());
  }

  #open = false;

  setOpen(open: boolean): void {
    this.#open = open;
    if (open) this.#flow();
    else this.#source.pause();
  }

  reset(): void {
    if (!this.#source.destroyed) this.#source.resetAndDestroy();
  }

  #flow(): void {
    if (!this.#open) return;
    if (this.#head.length > 0) this.#sink.write(this.#head);
    this.#head = Buffer.alloc(0);
    if (!this.queue.isFull) this.#source.resume();
  }
}

/**
 * Forms a cluster of three nodes that reach each other only through the proxies. Clients reach them directly.
 */
export async function formBehind(cluster: Cluster, network: PeerNetwork, ...flags: string[]): Promise<void> {
  await addBehind(cluster, network, ...flags);
  for (const id of cluster.ids) cluster.launch(id);
  for (const id of cluster.ids) await cluster.ready(id);
}

/** Like `formBehind`, but does not start the nodes. */
export async function addBehind(cluster: Cluster, network: PeerNetwork, ...flags: string[]): Promise<void> {
  const ids = [1, 2, 3];
  const ports = await cluster.ports(ids.length);
  const members = ids.map((id, index) => `${id}=127.0.0.1:${ports[index]}`).join(',');
  for (const [index, id] of ids.entries()) {
    const node = await cluster.add(id, '--initial_cluster', members, ...flags);
    await network.route(id, ports[index] ?? 0, node.ports.cluster);
  }
}
