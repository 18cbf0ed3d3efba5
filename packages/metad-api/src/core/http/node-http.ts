import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { scheduler } from '../scheduler.ts';
import { type Answer, type Body, CONNECTION_RESET, wireFormOf } from './answer.ts';
import type { ApiRequest, BodySource, BudgetAccountOf, EventSink, ResponseWriter } from './api-request.ts';
import type { BudgetAccount } from './budget.ts';
import { gatewayKeyOf } from './connection-key.ts';
import { METAD_HEADER, REQUEST_ID_HEADER } from './headers.ts';
import { dropRest, headerOf, lingerOnClose, nodeBody, onSocketClose } from './node-request.ts';

/**
 * Adapts a request of `node:http` and its response to `ApiRequest` and `ResponseWriter`. The metadata port uses this
 * class and not Hono, because the Web's Request and Response would cost more than most reads.
 */
export class NodeExchange implements ApiRequest, ResponseWriter {
  readonly method: string;
  readonly target: string;
  readonly network: string | undefined;
  readonly gatewayKey: string | undefined;
  readonly #incoming: IncomingMessage;
  readonly #outgoing: ServerResponse;
  readonly #accountOf: BudgetAccountOf;

  constructor(
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    accountOf: BudgetAccountOf,
    network?: string,
  ) {
    this.method = incoming.method ?? 'GET';
    this.target = incoming.url ?? '/';
    this.network = network;
    this.gatewayKey = gatewayKeyOf(incoming.socket);
    this.#incoming = incoming;
    this.#outgoing = outgoing;
    this.#accountOf = accountOf;
    // Node.js would send chunks to an HTTP/1.0 client with `TE: chunked`, which RFC 9112 forbids.
    if (incoming.httpVersionMinor === 0) outgoing.useChunkedEncodingByDefault = false;
  }

  get claimant(): BudgetAccount {
    return this.#accountOf(this);
  }

  get peerAddress(): string | undefined {
    return this.#incoming.socket.remoteAddress;
  }

  get socket(): Socket {
    return this.#incoming.socket;
  }

  /**
   * Discards the request body, for requests that take none. An unread body would stay in memory as long as the request.
   */
  dropBody(): void {
    if (!this.#incoming.readableEnded) dropRest(this.#incoming);
  }

  get body(): BodySource {
    return nodeBody(this.#incoming);
  }

  header(name: string): string | undefined {
    return headerOf(this.#incoming, name);
  }

  metadHeaderBeyond(known: ReadonlySet<string>): string | undefined {
    const { rawHeaders } = this.#incoming;
    for (let i = 0; i < rawHeaders.length; i += 2) {
      const field = rawHeaders[i];
      // Most names fail the first test, which avoids `toLowerCase`.
      const name = field?.[1] === '-' || field?.[1] === '_' ? field.toLowerCase() : '';
      if (METAD_HEADER.test(name) && !known.has(name)) return name;
    }
    return undefined;
  }

  onGone(listener: () => void): () => void {
    return onSocketClose(this.#incoming.socket, listener);
  }

  onDone(listener: () => void): void {
    if (this.#outgoing.closed) queueMicrotask(listener);
    else this.#outgoing.once('close', listener);
  }

  sentMark(): number {
    return sentMarkOf(this.socket);
  }

  disconnect(): void {
    this.socket.destroy();
  }

  answer(answer: Answer, requestId: string): void {
    if (answer === CONNECTION_RESET) {
      resetConnection(this.#incoming.socket);
      return;
    }
    const { method } = this;
    const { fields, body } = wireFormOf(answer);
    // Node.js writes a flat list faster than an object.
    this.#outgoing.writeHead(answer.status, [...fields, REQUEST_ID_HEADER, requestId]);
    if (method === 'HEAD') this.#outgoing.end();
    else sendBody(this.#outgoing, body, answer.length);
    if (method === 'GET' || method === 'HEAD' || this.#incoming.complete) return;
    if (!this.#outgoing.shouldKeepAlive) lingerOnClose(this.#incoming);
    dropRest(this.#incoming);
  }

  open(opening: readonly string[], requestId: string): EventSink {
    const outgoing = this.#outgoing.writeHead(200, [...opening, REQUEST_ID_HEADER, requestId]);
    // HTTP/1.0 has no chunks, and a pipelined response has no socket until the previous response has ended.
    if (!outgoing.chunkedEncoding || outgoing.socket === null) return new NodeSink(outgoing);
    outgoing.flushHeaders();
    return new ChunkedSink(outgoing, outgoing.socket);
  }
}

/**
 * Closes a connection without a response. Node.js can't reset a TLS connection, and throws an error on such an attempt.
 */
export function resetConnection(socket: Socket): void {
  if ('encrypted' in socket) socket.destroy();
  else socket.resetAndDestroy();
}

/** Like the timeout of a socket, this reads the handle's queue: nothing public shows the progress within one write. */
export function sentMarkOf(
  socket: Socket & { readonly _handle?: { readonly writeQueueSize: number } },
): number {
  return socket.bytesWritten - socket.writableLength - (socket._handle?.writeQueueSize ?? 0);
}

export function sendBody(outgoing: Writable, body: Body | Buffer, length: number): void {
  // ASCII needs no encoding.
  if (typeof body === 'string') outgoing.end(body, body.length === length ? 'latin1' : 'utf8');
  else if (Buffer.isBuffer(body)) outgoing.end(body);
  else sendPieces(outgoing, body);
}

/** Pieces are written together up to this size, because each write is a system call. */
const BYTES_PER_BATCH = 384 * 1024;

/** Returns the pieces that are written in each task of the scheduler. */
export function inBatches<T extends string | Buffer>(pieces: readonly T[]): T[][] {
  const batches: T[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const piece of pieces) {
    if (bytes + piece.length > BYTES_PER_BATCH) {
      batches.push([]);
      bytes = 0;
    }
    batches.at(-1)?.push(piece);
    bytes += piece.length;
  }
  return batches;
}

/** Sends the pieces as fast as the client reads, one batch in each task, and ends the response. */
export function sendPieces(outgoing: Writable, pieces: readonly Buffer[]): void {
  const batches = inBatches(pieces).reverse();
  const send = (): void => {
    let isWritable = true;
    outgoing.cork();
    for (const piece of batches.pop() ?? []) isWritable = outgoing.write(piece);
    // `end` also uncorks.
    if (batches.length === 0) return void outgoing.end();
    outgoing.uncork();
    // A fast socket emits `drain` in the same turn of the event loop, so other requests would not run in between.
    if (isWritable) sendLater();
    else outgoing.once('drain', sendLater);
  };
  const sendLater = (): void => void scheduler.wait('sends').then(send);
  send();
}

export class NodeSink implements EventSink {
  readonly #outgoing: Writable;

  constructor(outgoing: Writable) {
    this.#outgoing = outgoing;
  }

  write(chunk: string | Buffer): boolean {
    return this.#outgoing.write(chunk);
  }

  onceWritable(listener: () => void): void {
    this.#outgoing.once('drain', listener);
  }

  end(): void {
    this.#outgoing.end();
  }

  destroy(): void {
    this.#outgoing.destroy();
  }
}

/** Writes the chunks of a response to its socket. `ServerResponse.write` would add about an eighth to the cost of an event. */
class ChunkedSink extends NodeSink {
  readonly #outgoing: ServerResponse;
  readonly #socket: Socket;

  constructor(outgoing: ServerResponse, socket: Socket) {
    super(outgoing);
    this.#outgoing = outgoing;
    this.#socket = socket;
  }

  override write(chunk: string | Buffer): boolean {
    const socket = this.#socket;
    if (this.#outgoing.writableEnded || !socket.writable) return false;
    // An empty chunk would end the response.
    if (chunk.length === 0) return true;
    const size = `${Buffer.byteLength(chunk).toString(16)}\r\n`;
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(uncork, socket);
    }
    if (typeof chunk === 'string') return socket.write(`${size}${chunk}\r\n`);
    socket.write(size);
    socket.write(chunk);
    return socket.write('\r\n');
  }

  override onceWritable(listener: () => void): void {
    this.#socket.once('drain', listener);
  }
}

function uncork(socket: Socket): void {
  socket.uncork();
}
