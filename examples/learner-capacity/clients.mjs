import { connect } from 'node:net';
import { HOST } from './cluster.mjs';
import { addressOf } from './fleet.ts';

/**
 * Clients that send reads continuously, with one request at a time per connection. They implement only a
 * small part of HTTP on plain sockets, to leave the processors to the nodes.
 */
export class Clients {
  /** The reason of the first failed request, or null. */
  failure = null;
  #hosts;
  #answered = new Map();
  #sockets = new Set();

  /** @param {number} hosts Each request comes from a random one of them. */
  constructor(hosts) {
    this.#hosts = hosts;
  }

  /** Closes the existing connections, and opens new ones to these metadata ports in turns. */
  spread(ports, connections) {
    this.stop();
    for (let i = 0; i < connections; i += 1) this.#connect(ports[i % ports.length]);
  }

  /** The number of answers so far, of all nodes or of one. */
  answered(port = null) {
    if (port !== null) return this.#answered.get(port) ?? 0;
    return [...this.#answered.values()].reduce((sum, count) => sum + count, 0);
  }

  stop() {
    for (const socket of this.#sockets) socket.destroy();
    this.#sockets.clear();
  }

  #request() {
    const client = addressOf(Math.floor(Math.random() * this.#hosts));
    return `GET /self HTTP/1.1\r\nHost: ${HOST}\r\nAccept: application/json\r\nX-Forwarded-For: ${client}\r\n\r\n`;
  }

  #connect(port) {
    const socket = connect({ host: HOST, port, noDelay: true });
    this.#sockets.add(socket);
    let pending = '';
    socket.setEncoding('latin1');
    socket.on('connect', () => socket.write(this.#request()));
    socket.on('data', (text) => {
      pending += text;
      const length = answerLength(pending);
      if (length === null || pending.length < length) return;
      if (!pending.startsWith('HTTP/1.1 200 ')) this.failure ??= `node at ${port}: ${pending.slice(0, 200)}`;
      this.#answered.set(port, this.answered(port) + 1);
      pending = pending.slice(length);
      socket.write(this.#request());
    });
    socket.on('error', (error) => {
      this.failure ??= `node at ${port}: ${error.message}`;
    });
  }
}

/** The length of the first answer in a text, or null if its headers are incomplete. */
function answerLength(text) {
  const head = text.indexOf('\r\n\r\n');
  if (head < 0) return null;
  const [, body] = /^content-length: (\d+)/im.exec(text.slice(0, head)) ?? [];
  return head + 4 + Number(body ?? 0);
}
