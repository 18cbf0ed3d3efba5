import { once } from 'node:events';
import net from 'node:net';

/** A port of 127.0.0.1, or a socket file. `noDelay` applies to both sides of the proxy. */
type Target = ({ port: number; localAddress?: string } | { path: string }) & { noDelay?: boolean };

/** Passes on the data of one client. `connect` opens a connection to the target. */
type Forward = (client: net.Socket, connect: () => net.Socket) => void;

/**
 * A TCP proxy on 127.0.0.1. It owns the listener and the sockets. `forward` decides how data, backpressure and the end of a
 * connection reach the other side, because each fault needs different rules.
 */
export class TcpProxy {
  readonly #server: net.Server;
  readonly #sockets = new Set<net.Socket>();
  #port = 0;

  constructor(target: Target, forward: Forward) {
    const connect = () => this.#track(net.connect({ host: '127.0.0.1', ...target }));
    this.#server = net.createServer({ noDelay: target.noDelay }, (client) =>
      forward(this.#track(client), connect),
    );
  }

  get port(): number {
    return this.#port;
  }

  /** Without an argument, the proxy uses its previous port, or any free port the first time. */
  async listen(port = this.#port): Promise<this> {
    await once(this.#server.listen(port, '127.0.0.1'), 'listening');
    this.#port = (this.#server.address() as net.AddressInfo).port;
    return this;
  }

  /** Closes all open connections, on both sides. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Refuses new connections, and leaves the existing ones open. */
  stopListening(): void {
    this.#server.close();
  }

  async close(): Promise<void> {
    this.cut();
    await once(this.#server.close(), 'close');
  }

  #track(socket: net.Socket): net.Socket {
    this.#sockets.add(socket);
    // The close event follows an error.
    return socket.on('error', () => socket.destroy()).on('close', () => this.#sockets.delete(socket));
  }
}
