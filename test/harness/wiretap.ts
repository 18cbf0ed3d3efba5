import type net from 'node:net';
import type { Cluster } from './cluster.ts';
import { TcpProxy } from './tcp-proxy.ts';

/** One connection through a wiretap. */
interface Tapped {
  /** Everything that the client has sent. */
  readonly sent: Buffer[];
  readonly client: net.Socket;
  readonly server: net.Socket;
}

/** An attacker on the network between the nodes: reads all that they send, and can change it. */
export class Wiretap {
  readonly connections: Tapped[] = [];
  readonly #proxies: TcpProxy[] = [];
  readonly #heard: Buffer[] = [];

  /** Everything that was sent, in both directions. */
  get heard(): Buffer {
    return Buffer.concat(this.#heard);
  }

  /** Forms a cluster of three nodes that reach each other only through this attacker. */
  async form(cluster: Cluster, flagsOf: (id: number) => readonly string[]): Promise<void> {
    const ids = [1, 2, 3];
    const ports = await cluster.ports(ids.length);
    const members = ids.map((id, index) => `${id}=127.0.0.1:${ports[index]}`).join(',');
    for (const [index, id] of ids.entries()) {
      const node = await cluster.add(id, '--initial_cluster', members, ...flagsOf(id));
      const proxy = new TcpProxy({ port: node.ports.cluster }, (client, connect) =>
        this.#tap(client, connect()),
      );
      this.#proxies.push(await proxy.listen(ports[index]));
    }
    for (const id of ids) cluster.launch(id);
    for (const id of ids) await cluster.ready(id);
  }

  /** Sends data of the attacker to both ends of every open connection. */
  inject(data: Buffer): void {
    for (const { client, server } of this.connections) {
      if (client.writable) client.write(data);
      if (server.writable) server.write(data);
    }
  }

  /** Cuts every open connection. */
  cut(): void {
    for (const proxy of this.#proxies) proxy.cut();
  }

  async close(): Promise<void> {
    await Promise.all(this.#proxies.map((proxy) => proxy.close()));
  }

  #tap(client: net.Socket, server: net.Socket): void {
    const sent: Buffer[] = [];
    this.connections.push({ sent, client, server });
    for (const [from, to] of [
      [client, server],
      [server, client],
    ] as const) {
      from.on('data', (chunk: Buffer) => {
        this.#heard.push(chunk);
        if (from === client) sent.push(chunk);
        if (to.writable) to.write(chunk);
      });
      from.on('close', () => to.destroy());
    }
  }
}
