import type { Socket } from 'node:net';
import { scheduler } from '@metad/metad-api/internal';
import type { Certificate } from '../config/tls.ts';

/** A second TLS server on a port. It takes over the connections of another protocol before their handshakes. */
export interface SecondTlsServer {
  /** Whether the connection that begins with this TLS record belongs to this server. */
  accepts(clientHello: Buffer): boolean;
  start(socket: Socket): void;
  setCertificate(certificate: Certificate): void;
}

export type CreateSecondTlsServer = (certificate: Certificate, handshakeTimeoutMs: number) => SecondTlsServer;

/**
 * Calls `begin` when the scheduler has time for the handshake of a paused connection, which takes about a millisecond.
 * The port's connection limit bounds the number of waiting handshakes.
 */
export function queueHandshake(socket: Socket, maxWaitMs: number, begin: (socket: Socket) => void): void {
  const deadline = performance.now() + maxWaitMs;
  socket.on('error', () => socket.destroy());
  scheduler.add('handshakes', () => {
    if (socket.destroyed || performance.now() > deadline) socket.destroy();
    else begin(socket);
  });
}

export function remoteEndpointOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
