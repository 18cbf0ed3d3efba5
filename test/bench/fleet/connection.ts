import { connect, type Socket } from 'node:net';
import { responseLength } from '../programs/http-messages.mjs';

/** The only address that the nodes of a benchmark trust as a proxy. */
export const PROXY = '127.0.0.1';

/** A connection of a load generator. It parses no more of a response than its length. */
export class Connection {
  readonly #socket: Socket;
  #pending: Buffer | null = null;
  #response: PromiseWithResolvers<Buffer> | null = null;

  constructor(port: number, localAddress = PROXY) {
    // A bound socket could not reuse the ports of closed connections.
    const source = localAddress === PROXY ? {} : { localAddress };
    this.#socket = connect({ host: '127.0.0.1', port, ...source, noDelay: true });
    this.#socket.on('data', (chunk: Buffer) => {
      const received = this.#pending === null ? chunk : Buffer.concat([this.#pending, chunk]);
      const isComplete = responseLength(received) > 0;
      this.#pending = isComplete ? null : received;
      if (isComplete) this.#response?.resolve(received);
    });
    this.#socket.on('error', (error) => this.#response?.reject(error));
  }

  ask(request: string): Promise<Buffer> {
    if (this.#socket.errored) return Promise.reject(this.#socket.errored);
    this.#socket.write(request);
    this.#response = Promise.withResolvers();
    return this.#response.promise;
  }

  close(): void {
    this.#socket.end();
  }
}

export function isSuccess(response: Buffer): boolean {
  return response.toString('latin1', 9, 12) === '200';
}
