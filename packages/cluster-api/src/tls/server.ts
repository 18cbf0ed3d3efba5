import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import type { SecureContextOptions, TLSSocket, TlsOptions, Server as TlsServer } from 'node:tls';
import { badRequest, type Problem } from '@metad/metad-api/internal';
import { clientNameIn } from '../certificates/names.ts';
import type { PortTls } from '../config/tls.ts';
import {
  AdmittedConnections,
  handshakeOf,
  type TlsHandshake,
  type TlsPolicy,
} from './admitted-connections.ts';
import {
  type CreateSecondTlsServer,
  queueHandshake,
  remoteEndpointOf,
  type SecondTlsServer,
} from './handshakes.ts';
import { PresentedCertificates } from './presented-certificate.ts';

/** The first byte of every TLS connection. No HTTP request begins with it. */
const TLS_HANDSHAKE = 0x16;
/** A TLS record begins with its type, its version and the length of its content, which is at most `MAX_RECORD_BYTES`. */
const RECORD_HEADER_BYTES = 5;
const MAX_RECORD_BYTES = 16_384;

/** The response to a plain request on a port with the mode `only`. */
export const TLS_REQUIRED = badRequest('this port accepts only TLS: use https://');

/** The TLS settings of a listening port: its own certificate, and the clients that it admits. */
export interface ServerTls extends PortTls, TlsPolicy {}

/** Counts and limits the connections of a port; see `Connections`. */
interface ConnectionLimit {
  add(socket: Socket): void;
  /** Reports that the requests of `socket` arrive through its TLS socket from now on. */
  replace(socket: Socket, secure: Socket): void;
  /** Rejects each request on the connection with `problem`. */
  refuse(socket: Socket, problem: Problem): void;
}

/** A TLS handshake in progress. It keeps the settings with which it began, even if a reload replaces them. */
interface PendingHandshake {
  readonly plain: Socket;
  readonly tls: ServerTls;
  readonly certificates: PresentedCertificates;
}

/**
 * Lets an HTTP server accept TLS connections beside plain ones, or instead of them. The first byte of a connection
 * tells which kind it is. The HTTP server remains the one that listens, so it is closed like a server without TLS.
 */
export class SecureConnections {
  readonly #server: TlsServer;
  readonly #admitted = new AdmittedConnections(() => this.#tls);
  readonly #keyNames = new WeakMap<TLSSocket, readonly string[]>();
  readonly #second: SecondTlsServer | null;
  #tls: ServerTls;
  #certificates: PresentedCertificates;

  constructor(
    http: Server,
    options: {
      readonly tls: ServerTls;
      readonly connections: ConnectionLimit;
      readonly secondTlsServer?: CreateSecondTlsServer | undefined;
      /** Time limit for the first byte of a connection, and again for its handshake. */
      readonly handshakeTimeoutMs: number;
    },
  ) {
    const { connections, secondTlsServer, handshakeTimeoutMs } = options;
    const { certificate } = options.tls;
    this.#second = secondTlsServer && certificate ? secondTlsServer(certificate, handshakeTimeoutMs) : null;
    this.#tls = options.tls;
    this.#certificates = new PresentedCertificates(options.tls.ca);
    this.#server = createTlsServer(options.tls, handshakeTimeoutMs, (socket, name) =>
      this.#findKey(socket, name),
    );
    // Remove the HTTP server's own listener. It is called later: with the TLS socket after a handshake, or with the
    // plain socket once its first byte shows that it is not TLS.
    const [serve] = http.listeners('connection');
    if (serve === undefined) throw new Error('the HTTP server has no connection listener');
    http.removeAllListeners('connection');

    /**
     * The handshakes in progress, by the client's address and port. The TLS server doesn't say which plain socket it
     * has secured.
     */
    const handshakes = new Map<string, PendingHandshake>();
    this.#server.on('secureConnection', (secure) => {
      const client = remoteEndpointOf(secure);
      const pending = handshakes.get(client);
      handshakes.delete(client);
      if (pending === undefined || !this.#admitted.add(secure, this.#describeHandshake(secure, pending)))
        return secure.destroy();
      secure.allowHalfOpen = true;
      connections.replace(pending.plain, secure);
      return serve.call(http, secure);
    });
    // Node.js does not close a connection whose handshake fails or times out, so this listener must.
    this.#server.on('tlsClientError', (_error, failed) => failed.destroy());
    const startTls = (socket: Socket): void => {
      const client = remoteEndpointOf(socket);
      handshakes.set(client, { plain: socket, tls: this.#tls, certificates: this.#certificates });
      socket.once('close', () => {
        // The client may already have opened a new connection from the same port.
        if (handshakes.get(client)?.plain === socket) handshakes.delete(client);
      });
      // A client that closes its side during the handshake expects no response. Half-open connections are allowed again
      // afterwards, for HTTP.
      socket.allowHalfOpen = false;
      this.#server.emit('connection', socket);
    };
    http.on('connection', (socket: Socket) => {
      connections.add(socket);
      const isEnough = this.#second === null ? () => true : isPlainOrWholeRecord;
      whenStartArrives(socket, { timeoutMs: handshakeTimeoutMs, isEnough }, (start) => {
        if (start[0] === TLS_HANDSHAKE)
          return this.#second?.accepts(start)
            ? this.#second.start(socket)
            : queueHandshake(socket, handshakeTimeoutMs, startTls);
        if (!this.#admitted.add(socket, null)) connections.refuse(socket, TLS_REQUIRED);
        serve.call(http, socket);
        return socket.resume();
      });
    });
  }

  /** Applies new settings, and closes the connections that they would not admit. Only a restart turns TLS off. */
  set(wanted: ServerTls): void {
    const { mode, certificate } = wanted.mode === 'off' ? this.#tls : wanted;
    const tls = { ...wanted, mode, certificate };
    this.#tls = tls;
    this.#certificates = new PresentedCertificates(tls.ca);
    // A new context has new ticket keys, so no earlier session can be resumed.
    this.#server.setSecureContext(contextOptions(tls));
    Object.assign(this.#server, { requestCert: tls.ca !== null });
    if (certificate !== null) this.#second?.setCertificate(certificate);
    this.#admitted.review();
  }

  #findKey(socket: TLSSocket, name: string): Buffer | null {
    const found = this.#tls.sharedKeys.find((known) => known.name === name);
    if (found !== undefined) this.#keyNames.set(socket, [name]);
    return found?.key ?? null;
  }

  #describeHandshake(secure: TLSSocket, { tls, certificates }: PendingHandshake): TlsHandshake {
    const verified = certificates.read(secure);
    // A resumed session can outlive its certificate. Its client is then treated as having no certificate, and needs a
    // bearer token.
    const presented = verified?.isTrusted(this.#tls.ca) ? verified : null;
    // A resumed session does not tell which shared key it came from. On a port without a certificate, the session is
    // assumed to depend on all keys.
    const possibleKeys = tls.certificate === null ? tls.sharedKeys : [];
    return {
      presented,
      clientName: clientNameIn(presented?.leaf.subjectAltName ?? ''),
      ownCertificate: tls.certificate?.cert ?? null,
      keyNames: this.#keyNames.get(secure) ?? possibleKeys.map(({ name }) => name),
    };
  }
}

function createTlsServer(
  tls: ServerTls,
  handshakeTimeout: number,
  findKey: (socket: TLSSocket, name: string) => Buffer | null,
): TlsServer {
  const options: TlsOptions = {
    ...contextOptions(tls),
    handshakeTimeout,
    ALPNProtocols: ['http/1.1', 'http/1.0'],
    // The handshake rejects no client certificate. Each request checks what the certificate allows.
    requestCert: tls.ca !== null,
    rejectUnauthorized: false,
    pskCallback: findKey,
  };
  // node:tls is loaded on demand. Loading takes 30 ms, which would otherwise delay every start of a node.
  return process.getBuiltinModule('node:tls').createServer(options);
}

function contextOptions({ certificate, ca }: ServerTls): SecureContextOptions {
  return {
    minVersion: 'TLSv1.2',
    ...(certificate === null ? {} : { cert: certificate.cert, key: certificate.key }),
    ...(ca === null ? {} : { ca }),
  };
}

const REQUEST_TIMEOUT = 'HTTP/1.1 408 Request Timeout\r\nConnection: close\r\n\r\n';

/** The first TLS record has the ClientHello. With a post-quantum key share, it needs more than one packet. */
function isPlainOrWholeRecord(start: Buffer): boolean {
  if (start[0] !== TLS_HANDSHAKE) return true;
  if (start.length < RECORD_HEADER_BYTES) return false;
  const length = start.readUInt16BE(RECORD_HEADER_BYTES - 2);
  return length > MAX_RECORD_BYTES || start.length >= RECORD_HEADER_BYTES + length;
}

/**
 * Calls `proceed` with the first bytes of a connection as soon as `isEnough` accepts them, without consuming them. The
 * socket is paused then. A client that does not send them in time gets 408.
 */
function whenStartArrives(
  socket: Socket,
  { timeoutMs, isEnough }: { readonly timeoutMs: number; readonly isEnough: (start: Buffer) => boolean },
  proceed: (start: Buffer) => void,
) {
  const giveUp = (): void => void socket.destroy();
  // One deadline covers all bytes. An idle timeout would let a client hold the connection by sending them one by one.
  const timer = setTimeout(() => socket.end(REQUEST_TIMEOUT, giveUp), timeoutMs);
  const stopTimer = (): void => clearTimeout(timer);
  let start: Buffer | null = null;
  const onData = (chunk: Buffer): void => {
    start = start === null ? chunk : Buffer.concat([start, chunk]);
    if (!isEnough(start)) return;
    stopTimer();
    socket.off('error', giveUp).off('end', giveUp).off('close', stopTimer).off('data', onData);
    socket.pause();
    socket.unshift(start);
    proceed(start);
  };
  socket.on('error', giveUp).on('end', giveUp).on('close', stopTimer).on('data', onData);
}

/** Returns the name in the certificate of a client, or null unless that certificate is trusted now. */
export function clientNameOf(socket: Socket | null): string | null {
  const handshake = socket && handshakeOf(socket);
  return handshake?.presented?.isTrusted() ? handshake.clientName : null;
}
