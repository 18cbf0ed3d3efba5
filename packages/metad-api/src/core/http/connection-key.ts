import type { Socket } from 'node:net';

/**
 * The key is stored as a property of the socket, because each request of the metadata port reads it, and a WeakMap is
 * slower.
 */
const GATEWAY_KEY = Symbol('key of the gateway');

type MarkedSocket = Socket & { [GATEWAY_KEY]?: string };

/**
 * Marks a connection as a gateway's. From now on its peer address never identifies the client of a request, even if the
 * key is invalid.
 */
export function markAsGateway(socket: MarkedSocket, fingerprint: string): void {
  socket[GATEWAY_KEY] = fingerprint;
}

/**
 * Returns the fingerprint of the key with which a gateway's connection has authenticated. Undefined for all other
 * connections.
 */
export function gatewayKeyOf(socket: MarkedSocket): string | undefined {
  return socket[GATEWAY_KEY];
}
