import { once } from 'node:events';
import net from 'node:net';
import type { Cluster } from './cluster.ts';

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
  readonly #servers: net.Server[] = [];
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
      const server = net.createServer((client) => this.#tap(client, node.ports.cluster));
      this.#servers.push(server);
      server.listen(ports[index], '127.0.0.1');
      await once(server, 'listening');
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
    for (const { client, server } of this.connections) {
      client.destroy();
      server.destroy();
    }
  }

  async close(): Promise<void> {
    this.cut();
    for (const server of this.#servers) {
      server.close();
      await once(server, 'close');
    }
  }

  #tap(client: net.Socket, port: number): void {
    const server = net.connect(port, '127.0.0.1');
    const sent: Buffer[] = [];
    this.connections.push({ sent, client, server });
    for (const [from, to] of [
      [client, server],
      [server, client],
    ] as const) {
      from.on('data', (chunk) => {
        this.#heard.push(chunk);
        if (from === client) sent.push(chunk);
        if (to.writable) to.write(chunk);
      });
      // The close event follows.
      from.on('error', () => from.destroy());
      from.on('close', () => to.destroy());
    }
  }
}
