import type { Socket } from 'node:net';
import type { SecureContextOptions, TLSSocket, Server as TlsServer } from 'node:tls';
import { fingerprintOf, GATEWAY_PROTOCOL } from '@metad/metad-api/internal/vm';
import type { Certificate } from '../../config/tls.ts';
import { queueHandshake, remoteEndpointOf, type SecondTlsServer } from '../../tls/handshakes.ts';

/**
 * A gateway that offers only this ALPN protocol is too old. It still gets a handshake, so that it can be told why it is
 * refused. After a failed handshake, it would advise its operator to upgrade the node.
 */
const REFUSED_PROTOCOL = 'metad-gateway/1';
/** The ALPN protocols of gateways, in order of preference. */
const PROTOCOLS = [GATEWAY_PROTOCOL, REFUSED_PROTOCOL];
/** The protocols as they are encoded in a ClientHello: the length, followed by the name. */
const OFFERS = PROTOCOLS.map((name) => Buffer.from(String.fromCharCode(name.length) + name));

/** Takes over gateway connections from the port on which they arrive. */
export interface GatewayReceiver {
  /** Called before the handshake. Returns false if the connection must be closed. */
  begin(socket: Socket): boolean;
  /**
   * Called after the handshake. `fingerprint` identifies the client's key, and is empty if the client presented no
   * certificate.
   */
  take(socket: Socket, secure: TLSSocket, fingerprint: string): void;
  /** Called instead of `take` if the gateway is too old. Such a gateway sends HTTP/1.1 requests. */
  refuseOld(secure: TLSSocket): void;
}

/**
 * The TLS server for gateways. It is separate from the port's own TLS server, because it always asks for a certificate,
 * which would make browsers prompt their users. It verifies no chain: the handshake proves that the client has the
 * private key, and the replicated state determines what that key may do.
 */
export class GatewayHandshakes implements SecondTlsServer {
  readonly #server: TlsServer;
  readonly #receiver: GatewayReceiver;
  readonly #timeoutMs: number;
  /**
   * The handshakes in progress, by the client's address and port. The TLS server doesn't say which plain socket it has
   * secured.
   */
  readonly #pending = new Map<string, Socket>();

  constructor(certificate: Certificate, receiver: GatewayReceiver, handshakeTimeout: number) {
    this.#receiver = receiver;
    this.#timeoutMs = handshakeTimeout;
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

  /** Looks for the protocol of gateways. A match outside the ALPN extension grants nothing: that handshake then fails. */
  accepts(clientHello: Buffer): boolean {
    return OFFERS.some((offer) => clientHello.includes(offer));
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
    queueHandshake(socket, this.#timeoutMs, () => this.#server.emit('connection', socket));
  }

  /** Replaces the certificate. Existing connections stay open, as they do on the metadata port. */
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
    if (secure.alpnProtocol === REFUSED_PROTOCOL) {
      this.#receiver.refuseOld(secure);
      return;
    }
    const publicKey = secure.getPeerX509Certificate()?.publicKey;
    this.#receiver.take(socket, secure, publicKey === undefined ? '' : fingerprintOf(publicKey));
  }
}

function contextOptions({ cert, key }: Certificate): SecureContextOptions {
  // An empty CA list avoids loading the system's CA certificates.
  return { minVersion: 'TLSv1.3', cert, key, ca: [] };
}
