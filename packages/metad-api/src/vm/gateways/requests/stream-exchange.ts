import type { IncomingHttpHeaders, OutgoingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { type Answer, CONNECTION_RESET, wireFormOf } from '../../../core/http/answer.ts';
import type {
  ApiRequest,
  BodySource,
  BudgetAccountOf,
  EventSink,
  ResponseWriter,
} from '../../../core/http/api-request.ts';
import type { BudgetAccount } from '../../../core/http/budget.ts';
import { gatewayKeyOf } from '../../../core/http/connection-key.ts';
import { REQUEST_ID_HEADER } from '../../../core/http/headers.ts';
import { NodeSink, sendBody } from '../../../core/http/node-http.ts';
import { DRAINING_HEADER, NIC_HEADER } from '../../records/gateway-protocol.ts';
import { paced, UNPACED_BYTES } from './paced-stream.ts';

/** One request on the HTTP/2 connection of a gateway. */
export interface GatewayStream {
  readonly stream: ServerHttp2Stream;
  readonly headers: IncomingHttpHeaders;
  /** The connection, which `admitGateway` has marked. */
  readonly socket: Socket;
  readonly port: { readonly isDraining: boolean };
}

/** Like `NodeExchange`, for an HTTP/2 stream. Where that class closes the connection, this one resets only its stream. */
export class StreamExchange implements ApiRequest, ResponseWriter {
  readonly method: string;
  readonly target: string;
  readonly gatewayKey: string;
  readonly socket: Socket;
  readonly sharesConnection = true;
  readonly #stream: ServerHttp2Stream;
  readonly #headers: IncomingHttpHeaders;
  readonly #port: GatewayStream['port'];
  readonly #accountOf: BudgetAccountOf;
  #sentSlices = 0;

  constructor({ stream, headers, socket, port }: GatewayStream, accountOf: BudgetAccountOf) {
    this.method = headers[':method'] ?? 'GET';
    this.target = headers[':path'] ?? '/';
    this.gatewayKey = gatewayKeyOf(socket) ?? '';
    this.socket = socket;
    this.#stream = stream;
    this.#headers = headers;
    this.#port = port;
    this.#accountOf = accountOf;
  }

  get claimant(): BudgetAccount {
    const { name, rank } = this.#accountOf(this);
    return { name, rank, sharesConnection: true };
  }

  get peerAddress(): string | undefined {
    return this.socket.remoteAddress;
  }

  get body(): BodySource {
    const stream = this.#stream;
    return {
      announced: Number(this.header('content-length') ?? 0),
      awaitsContinue: false,
      read(sink) {
        const end = (isWhole: boolean): void => {
          stream.off('data', onData).off('end', onEnd).off('close', onEnd);
          sink.end(isWhole ? 'read' : 'brokenOff');
        };
        const onData = (chunk: Uint8Array): unknown => sink.take(chunk) || end(true);
        // A stream that is reset may emit `end` too.
        const onEnd = (): void => end(!stream.closed);
        if (stream.closed) end(false);
        else stream.on('data', onData).on('end', onEnd).on('close', onEnd);
      },
    };
  }

  header(name: string): string | undefined {
    return this.#headers[name]?.toString();
  }

  onGone(listener: () => void): () => void {
    if (this.#stream.destroyed) listener();
    else this.#stream.on('close', listener);
    return () => this.#stream.off('close', listener);
  }

  onDone(listener: () => void): void {
    if (this.#stream.destroyed) queueMicrotask(listener);
    else this.#stream.once('close', listener);
  }

  sentMark(): number {
    return this.#sentSlices;
  }

  disconnect(): void {
    this.#stream.destroy();
  }

  answer(answer: Answer, requestId: string): void {
    const stream = this.#stream;
    if (stream.destroyed || stream.closed) return;
    if (answer === CONNECTION_RESET) {
      // Reset the stream only after the end of the request body. `#respond` says why.
      if (stream.endAfterHeaders || stream.readableEnded) stream.destroy();
      else stream.resume().once('end', () => stream.destroy());
      return;
    }
    const { fields, body } = wireFormOf(answer);
    this.#respond(answer.status, fields, requestId);
    // Node.js has ended the response to a HEAD request, and one with the status 304.
    if (!stream.writableEnded)
      sendBody(answer.length > UNPACED_BYTES ? this.#paced() : stream, body, answer.length);
  }

  open(fields: readonly string[], requestId: string): EventSink {
    if (!this.#stream.destroyed && !this.#stream.closed) this.#respond(200, fields, requestId);
    return new NodeSink(this.#paced());
  }

  /** The gateway's own streams are not paced. */
  #paced(): Writable {
    const nic = this.header(NIC_HEADER);
    const count = (): void => {
      this.#sentSlices += 1;
    };
    return nic === undefined ? this.#stream.on('drain', count) : paced(this.#stream, nic, count);
  }

  #respond(status: number, fields: readonly string[], requestId: string): void {
    const list = [':status', status, REQUEST_ID_HEADER, requestId];
    // HTTP/2 forbids that header.
    for (let i = 0; i < fields.length; i += 2)
      if (fields[i] !== 'Connection') list.push(fields[i] ?? '', fields[i + 1] ?? '');
    if (this.#port.isDraining) list.push(DRAINING_HEADER, '1');
    this.#stream.respond(list as unknown as OutgoingHttpHeaders);
    // Node.js would reset a stream with an unread body. Frames that then arrive for it count against the whole connection.
    if (!this.#stream.endAfterHeaders) this.#stream.resume();
  }
}
