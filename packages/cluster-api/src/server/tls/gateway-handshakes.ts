import type { Socket } from 'node:net';
import type { SecureContextOptions, TLSSocket, Server as TlsServer } from 'node:tls';
import { fingerprintOf, GATEWAY_PROTOCOL, MULTIPLEXED_PROTOCOL } from '@metad/metad-api/internal';
import type { Certificate } from '../config/tls.ts';
import { HandshakeQueue } from './handshake-queue.ts';

/** The preferred one first. */
const PROTOCOLS = [MULTIPLEXED_PROTOCOL, GATEWAY_PROTOCOL];
/** As they stand in a ClientHello: the length, then the name. */
const OFFERS = PROTOCOLS.map((name) => Buffer.from(String.fromCharCode(name.length) + name));

/** Takes the connections of gateways away from the port at which they arrive. */
export interface GatewayReceiver {
  /** Called before the handshake. Returns false if the connection must be closed. */
  begin(socket: Socket): boolean;
  /** Called after the handshake. `fingerprint` is that of the client's key; empty if it has shown no certificate. */
  take(socket: Socket, secure: TLSSocket, fingerprint: string): void;
}

/**
 * Whether the first TLS record of a connection offers the protocol of gateways. A match outside the ALPN extension
 * grants nothing: that handshake then fails.
 */
export function isFromGateway(clientHello: Buffer): boolean {
  return OFFERS.some((offer) => clientHello.includes(offer));
}

/**
 * The TLS server for gateways. It is apart from that of the port, because it always asks for a certificate, which would
 * make browsers prompt their users. It verifies no chain: the handshake proves that the client has the private key, and
 * the state says what that key may do.
 */
export class GatewayHandshakes {
  readonly #server: TlsServer;
  readonly #receiver: GatewayReceiver;
  readonly #queue: HandshakeQueue;
  /** By the client's address and port. The TLS server doesn't say which plain socket it has secured. */
  readonly #pending = new Map<string, Socket>();

  constructor(certificate: Certificate, receiver: GatewayReceiver, handshakeTimeout: number) {
    this.#receiver = receiver;
    this.#queue = new HandshakeQueue((socket) => this.#server.emit('connection', socket), handshakeTimeout);
    this.#server = process.getBuiltinModule('node:tls').createServer({
      ...contextOptions(certificate),
      handshakeTimeout,
      ALPNProtocols: PROTOCOLS,
      requestCert: true,
      rejectUnauthorized: false,
    });
    this.#server.on('secureConnection', (secure) => this.#finish(secure));
    this.#server.on('tlsClientError', (_error, failed) => failed.destroy());
  }

  start(socket: Socket): void {
    if (!this.#receiver.begin(socket)) {
      socket.destroy();
      return;
    }
    const client = remoteEndpointOf(socket);
    this.#pending.set(client, socket);
    socket.once('close', () => {
      if (this.#pending.get(client) === socket) this.#pending.delete(client);
    });
    socket.allowHalfOpen = false;
    this.#queue.add(socket);
  }

  /** Open connections stay, as on the metadata port. */
  setCertificate(certificate: Certificate): void {
    this.#server.setSecureContext(contextOptions(certificate));
  }

  #finish(secure: TLSSocket): void {
    const client = remoteEndpointOf(secure);
    const socket = this.#pending.get(client);
    this.#pending.delete(client);
    if (socket === undefined || !PROTOCOLS.includes(secure.alpnProtocol || '')) {
      secure.destroy();
      return;
    }
    const publicKey = secure.getPeerX509Certificate()?.publicKey;
    this.#receiver.take(socket, secure, publicKey === undefined ? '' : fingerprintOf(publicKey));
  }
}

function contextOptions({ cert, key }: Certificate): SecureContextOptions {
  // An empty list of authorities saves loading those of the system.
  return { minVersion: 'TLSv1.3', cert, key, ca: [] };
}

export function remoteEndpointOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
