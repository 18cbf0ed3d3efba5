import type { Socket } from 'node:net';

/** Each handshake blocks the thread for about a millisecond. */
const PER_TURN = 8;

/**
 * Begins only a few TLS handshakes in each turn of the event loop. Thousands of them at once would block the thread for
 * seconds, and established connections would get no response.
 */
export class HandshakeQueue {
  readonly #begin: (socket: Socket) => void;
  readonly #maxWaitMs: number;
  /** The waiting sockets, each with its time of arrival. The port's connection limit bounds their number. */
  readonly #waiting = new Map<Socket, number>();
  #isScheduled = false;

  constructor(begin: (socket: Socket) => void, maxWaitMs: number) {
    this.#begin = begin;
    this.#maxWaitMs = maxWaitMs;
  }

  /** Queues a paused connection whose first bytes have arrived. */
  add(socket: Socket): void {
    socket.on('error', () => socket.destroy());
    this.#waiting.set(socket, performance.now());
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    this.#isScheduled = true;
    setImmediate(() => this.#turn());
  }

  #turn(): void {
    let begun = 0;
    for (const [socket, arrivedAt] of this.#waiting) {
      if (begun === PER_TURN) break;
      this.#waiting.delete(socket);
      if (socket.destroyed || performance.now() - arrivedAt > this.#maxWaitMs) socket.destroy();
      else {
        begun += 1;
        this.#begin(socket);
      }
    }
    this.#isScheduled = false;
    this.#schedule();
  }
}
