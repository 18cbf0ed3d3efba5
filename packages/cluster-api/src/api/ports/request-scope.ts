import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { StoreError } from '@metad/kv-store';
import { AssertionError } from '@metad/raft-core';

// Finds the request that caused an uncaught exception, so that a bug in one request closes one connection and does not
// terminate the process.

/**
 * The connection or the HTTP/2 stream of the current request. It is also available in the request's timers, promises
 * and event handlers.
 */
const connections = new AsyncLocalStorage<{ destroy(): void }>();

/**
 * All requests on a connection share one scope, because entering an existing scope is cheaper than creating one. In a
 * WeakMap, the scope would keep its closed socket alive until a full garbage collection.
 */
const SCOPE = Symbol('scope of the connection');

/** Runs the listener so that `failRequest` can find the request of an exception. */
export function runInScope(
  listener: RequestListener,
  request: IncomingMessage,
  response: ServerResponse,
): void {
  const socket: Socket & { [SCOPE]?: AsyncResource } = request.socket;
  socket[SCOPE] ??= connections.run(socket, () => new AsyncResource('Connection'));
  socket[SCOPE].runInAsyncScope(run, undefined, listener, request, response);
}

export function runStreamInScope<Request extends { readonly stream: { destroy(): void } }>(
  listener: (request: Request) => void,
  request: Request,
): void {
  connections.run(request.stream, run, listener, request, undefined);
}

/**
 * Runs work that a request triggers but does not own. An exception in its timers or promises is not attributed to the
 * request.
 */
export function outsideRequest(work: () => void): void {
  connections.exit(work);
}

function run<In, Out>(listener: (request: In, response: Out) => void, request: In, response: Out): void {
  try {
    listener(request, response);
  } catch (error) {
    // An exception that leaves this function would lose the scope.
    queueMicrotask(() => {
      throw error;
    });
  }
}

/**
 * Handles an uncaught exception. If it belongs to a request, closes the request's connection (with HTTP/2, only its
 * stream) and returns true. Returns false for exceptions outside of requests, and for broken invariants and storage
 * errors anywhere. The caller then decides whether the process must exit.
 */
export function failRequest(error: unknown): boolean {
  return !(error instanceof StoreError || error instanceof AssertionError) && closeRequest();
}

/** Closes the connection or the stream of the current request. Returns false outside of requests. */
export function closeRequest(): boolean {
  const socket = connections.getStore();
  socket?.destroy();
  return socket !== undefined;
}
