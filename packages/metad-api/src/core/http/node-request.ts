import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import { type CompactSet, itemsOf, withItem, withoutItem } from '../compact-set.ts';
import type { BodySource } from './api-request.ts';

const CASE_BIT = 0x20;

/**
 * Returns a header of a Node.js request. `name` is in lower case. Repeated headers are joined by commas.
 *
 * Searches `rawHeaders`, because the getter `headers` first builds an object of all headers. That takes longer than most
 * reads of metadata.
 */
export function headerOf(incoming: IncomingMessage, name: string): string | undefined {
  const { rawHeaders } = incoming;
  const last = name.length - 1;
  let found: string | undefined;
  for (let i = 0; i < rawHeaders.length; i += 2) {
    const field = rawHeaders[i];
    // Compare the length and the last letter first, to avoid `toLowerCase`. The length alone is not enough: several of
    // our names are as long as X-Forwarded-For.
    if (field?.length !== name.length || (field.charCodeAt(last) ^ name.charCodeAt(last)) & ~CASE_BIT)
      continue;
    if (field.toLowerCase() !== name) continue;
    // Not every header may be joined. Node.js knows which ones.
    if (found !== undefined) return joined(incoming.headers[name]);
    found = rawHeaders[i + 1];
  }
  return found;
}

function joined(value: string | string[] | undefined): string | undefined {
  return Array.isArray(value) ? value.join(', ') : value;
}

/** Requests whose clients wait for `100 Continue` before they send the body, with the function that sends it. */
const pendingContinues = new WeakMap<IncomingMessage, () => void>();

/**
 * Sends `100 Continue` only when a handler reads the body. By default Node.js sends it at once, and clients then send
 * bodies that are refused.
 */
export function continueOnRead(server: Server): void {
  server.on('checkContinue', (incoming, outgoing) => {
    const { shouldKeepAlive } = outgoing;
    // Without `100 Continue`, the next bytes may be this body or another request. So the connection must close.
    outgoing.shouldKeepAlive = false;
    pendingContinues.set(incoming, () => {
      outgoing.shouldKeepAlive = shouldKeepAlive;
      outgoing.writeContinue();
    });
    server.emit('request', incoming, outgoing);
  });
}

/** Sends `100 Continue` if the client still waits for it. */
export function sendContinue(incoming: IncomingMessage): void {
  pendingContinues.get(incoming)?.();
  pendingContinues.delete(incoming);
}

const unframedBodies = new WeakMap<IncomingMessage, Uint8Array>();

/**
 * Reports malformed bytes that follow a request. The `http.request` of Node.js sends the body of a DELETE like that, with
 * neither a length nor chunks. They are passed on as its body, so that the route refuses it instead of deleting too much.
 */
export function noteTrailingBytes(incoming: IncomingMessage, bytes: Uint8Array): void {
  if (incoming.method === 'DELETE') unframedBodies.set(incoming, bytes);
}

/** The body of a Node.js request. A Web Request would cost more than many writes do. */
export function nodeBody(incoming: IncomingMessage): BodySource {
  return {
    announced: Number(headerOf(incoming, 'content-length') ?? 0),
    awaitsContinue: pendingContinues.has(incoming),
    read(sink) {
      sendContinue(incoming);
      let hasEnded = false;
      const end = (): void => {
        if (hasEnded) return;
        hasEnded = true;
        sink.end(incoming.readableEnded ? 'read' : 'brokenOff');
      };
      // A request without a body has already ended, but the parser has yet to see the rest of its packet.
      if (incoming.readableEnded)
        return queueMicrotask(() => {
          const unframed = unframedBodies.get(incoming);
          if (unframed !== undefined) sink.take(unframed);
          end();
        });
      const onData = (chunk: Uint8Array): void => {
        if (sink.take(chunk)) return;
        incoming.pause().off('data', onData);
        hasEnded = true;
        sink.end('read');
      };
      // Every request emits `close` last, even if its connection breaks.
      incoming.on('data', onData).on('end', end).on('close', end);
    },
  };
}

const MAX_DROPPED_BYTES = 64 * 1024 * 1024;
const MAX_DROPPING_MS = 5_000;

/**
 * Reads and discards the rest of a body after the response has been sent. The connection can then carry the next
 * request, and a client that sends the whole body before it reads gets its response. Closes the connection after 64 MiB
 * or 5 seconds.
 */
export function dropRest(incoming: IncomingMessage): void {
  if (incoming.destroyed) return;
  let bytes = 0;
  const onData = (chunk: Uint8Array): void => {
    bytes += chunk.byteLength;
    if (bytes > MAX_DROPPED_BYTES) giveUp();
  };
  const stop = (): void => {
    clearTimeout(timer);
    incoming.off('data', onData).off('end', stop).off('close', stop);
  };
  const giveUp = (): void => {
    stop();
    incoming.socket.destroySoon();
  };
  const timer = setTimeout(giveUp, MAX_DROPPING_MS).unref();
  incoming.on('data', onData).on('end', stop).on('close', stop);
  incoming.resume();
}

/**
 * Closes a connection without keep-alive in stages (RFC 9112, section 9.6). Node.js calls `destroySoon` after the
 * response, so a client that is still sending its body would get a reset instead of the response. `dropRest` must
 * follow, and limits the delay.
 */
export function lingerOnClose(incoming: IncomingMessage): void {
  const { socket } = incoming;
  socket.destroySoon = () => {
    Reflect.deleteProperty(socket, 'destroySoon');
    if (incoming.complete) return socket.destroySoon();
    socket.end();
    incoming.once('end', () => socket.destroySoon());
  };
}

/** A property of the socket, because each long poll sets it twice, and a WeakMap is slower. */
const CLOSE_LISTENERS = Symbol('listeners for the end of the connection');

type WatchedSocket = Socket & { [CLOSE_LISTENERS]?: CompactSet<() => void> };

/**
 * Calls `listener` when the connection closes, or at once if it is closed. Returns a function that removes the
 * listener.
 *
 * Listens to the socket, because a pipelined response that waits for the one before it gets no `close` event. All
 * requests of a connection share one listener on the socket.
 *
 * Call it only for requests that stay open for a long time. While there are listeners, a client that closes its sending
 * half is considered disconnected: when a client disconnects, the server usually sees only this half-close.
 */
export function onSocketClose(socket: WatchedSocket, listener: () => void): () => void {
  if (socket.readableEnded) socket.destroy();
  if (socket.destroyed) {
    listener();
    return () => undefined;
  }
  if (socket[CLOSE_LISTENERS] === undefined) socket.on('end', closeIfWatched).on('close', notifyListeners);
  socket[CLOSE_LISTENERS] = withItem(listenersOf(socket), listener);
  return () => {
    socket[CLOSE_LISTENERS] = withoutItem(listenersOf(socket), listener);
  };
}

function listenersOf(socket: WatchedSocket): CompactSet<() => void> {
  return socket[CLOSE_LISTENERS] ?? null;
}

function closeIfWatched(this: Socket): void {
  if (listenersOf(this) !== null) this.destroy();
}

function notifyListeners(this: Socket): void {
  for (const listener of itemsOf(listenersOf(this))) listener();
}
