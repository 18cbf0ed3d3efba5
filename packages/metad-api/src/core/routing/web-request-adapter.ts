import type { Socket } from 'node:net';
import { type ApiRequest, accountOfPeer, type BodySource } from '../http/api-request.ts';
import { METAD_HEADER } from '../http/headers.ts';
import { sentMarkOf } from '../http/node-http.ts';

/**
 * Adapts a Web Request to an `ApiRequest`, for requests that don't come from a `node:http` server, such as those of
 * `app.request()`. `whenAnswered` settles when the response is complete; without it, the listeners of `onDone` are never
 * called. `socket` is the connection, if its client is to be disconnected when it stops reading.
 */
export function apiRequestOf(
  request: Pick<Request, 'method' | 'headers' | 'signal' | 'body'>,
  target: string,
  whenAnswered?: Promise<unknown>,
  socket?: Socket | null,
): ApiRequest {
  const { method, headers, signal } = request;
  return {
    method,
    target,
    peerAddress: undefined,
    socket: null,
    body: webBody(request),
    get claimant() {
      return accountOfPeer(this);
    },
    header: (name) => headers.get(name) ?? undefined,
    metadHeaderBeyond: (known) =>
      request.headers.keys().find((name) => METAD_HEADER.test(name) && !known.has(name)),
    // "Gone" means that the client has disconnected, which a Web Request reports by aborting its signal.
    onGone(listener) {
      if (signal.aborted) listener();
      else signal.addEventListener('abort', listener, { once: true });
      return () => signal.removeEventListener('abort', listener);
    },
    onDone: (listener) => void whenAnswered?.then(listener, listener),
    sentMark: () => (socket ? sentMarkOf(socket) : 0),
    disconnect: () => socket?.destroy(),
  };
}

/**
 * Adapts the body of a Web Request. `announced` is the length in bytes that the client has declared, or 0. The body
 * ends as `brokenOff` if reading it fails, as after a disconnect.
 */
export function webBody(request: Pick<Request, 'headers' | 'body'>): BodySource {
  return {
    announced: Number(request.headers.get('content-length') ?? 0),
    awaitsContinue: false,
    async read(sink) {
      try {
        for await (const chunk of request.body ?? []) if (!sink.take(chunk)) break;
      } catch {
        return sink.end('brokenOff');
      }
      sink.end('read');
    },
  };
}

export function targetOf({ url }: Request): string {
  const { pathname, search } = new URL(url);
  return pathname + search;
}
