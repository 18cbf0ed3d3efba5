import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import type { SecureContextOptions, TLSSocket, TlsOptions, Server as TlsServer } from 'node:tls';
import { badRequest, type Problem } from '@metad/metad-api';
import { clientNameIn } from '../../common/certificates/names.ts';
import type { PortTls } from '../config/tls.ts';
import { AdmittedConnections, type Handshake, handshakeOf, type TlsPolicy } from './admitted.ts';
import { ShownCertificates } from './shown-certificate.ts';

/** The first byte of every TLS connection. No HTTP request begins with it. */
const TLS_HANDSHAKE = 0x16;

/** Why a port with the mode `only` answers no plain request. */
export const TLS_REQUIRED = badRequest('this port accepts only TLS: use https://');

/** What a port with TLS shows to its clients, and asks of them. */
export interface ServerTls extends PortTls, TlsPolicy {}

/** Counts and limits the connections of a port; see `Connections`. */
interface ConnectionLimit {
  add(socket: Socket): void;
  /** From now on, requests arrive through another socket. */
  replace(socket: Socket, secure: Socket): void;
  /** Answers each request of the connection with a problem. */
  refuse(socket: Socket, problem: Problem): void;
}

/** A handshake goes on with the settings of its beginning, even if a reload replaces them. */
interface BegunHandshake {
  readonly plain: Socket;
  readonly tls: ServerTls;
  readonly certificates: ShownCertificates;
}

/**
 * Lets an HTTP server accept TLS connections beside plain ones, or instead of them. The server itself goes on listening,
 * so that it is closed like any other.
 */
export class SecureConnections {
  readonly #server: TlsServer;
  readonly #admitted = new AdmittedConnections(() => this.#tls);
  readonly #keyNames = new WeakMap<TLSSocket, readonly string[]>();
  #tls: ServerTls;
  #certificates: ShownCertificates;

  constructor(
    http: Server,
    options: {
      readonly tls: ServerTls;
      readonly connections: ConnectionLimit;
      /** For the first byte, and again for the handshake. */
      readonly handshakeTimeoutMs: number;
    },
  ) {
    const { connections, handshakeTimeoutMs } = options;
    this.#tls = options.tls;
    this.#certificates = new ShownCertificates(options.tls.ca);
    this.#server = createTlsServer(options.tls, handshakeTimeoutMs, (socket, name) =>
      this.#findKey(socket, name),
    );
    const [serve] = http.listeners('connection');
    if (serve === undefined) throw new Error('an HTTP server serves its connections by a listener');
    http.removeAllListeners('connection');

    /** By their clients' addresses: the TLS server doesn't say which connection it has secured. */
    const handshakes = new Map<string, BegunHandshake>();
    this.#server.on('secureConnection', (secure) => {
      const client = clientOf(secure);
      const begun = handshakes.get(client);
      handshakes.delete(client);
      if (begun === undefined || !this.#admitted.add(secure, this.#conclude(secure, begun)))
        return secure.destroy();
      secure.allowHalfOpen = true;
      connections.replace(begun.plain, secure);
      return serve.call(http, secure);
    });
    // Node.js leaves a connection whose handshake fails or takes too long to this listener.
    this.#server.on('tlsClientError', (_error, failed) => failed.destroy());
    const secure = (socket: Socket): void => {
      const client = clientOf(socket);
      handshakes.set(client, { plain: socket, tls: this.#tls, certificates: this.#certificates });
      socket.once('close', () => {
        // The client may use its port again by now.
        if (handshakes.get(client)?.plain === socket) handshakes.delete(client);
      });
      // A client that leaves during the handshake waits for no answer. After it, HTTP decides.
      socket.allowHalfOpen = false;
      this.#server.emit('connection', socket);
    };
    http.on('connection', (socket: Socket) => {
      connections.add(socket);
      whenFirstByteArrives(socket, handshakeTimeoutMs, (byte) => {
        if (byte === TLS_HANDSHAKE) return secure(socket);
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
    this.#certificates = new ShownCertificates(tls.ca);
    // A new context has new ticket keys, so no earlier session can be resumed.
    this.#server.setSecureContext(contextOptions(tls));
    Object.assign(this.#server, { requestCert: tls.ca !== null });
    this.#admitted.review();
  }

  #findKey(socket: TLSSocket, name: string): Buffer | null {
    const found = this.#tls.sharedKeys.find((known) => known.name === name);
    if (found !== undefined) this.#keyNames.set(socket, [name]);
    return found?.key ?? null;
  }

  #conclude(secure: TLSSocket, { tls, certificates }: BegunHandshake): Handshake {
    const verified = certificates.read(secure);
    // A resumed session can outlive its certificate. Like any client with an invalid one, it then needs a token.
    const shown = verified?.isTrusted(this.#tls.ca) ? verified : null;
    // A resumed session does not say from which key it comes.
    const possibleKeys = tls.certificate === null ? tls.sharedKeys : [];
    return {
      shown,
      clientName: clientNameIn(shown?.leaf.subjectAltName ?? ''),
      own: tls.certificate?.cert ?? null,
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
    ALPNProtocols: ['http/1.1'],
    // What a certificate allows is decided by each request.
    requestCert: tls.ca !== null,
    rejectUnauthorized: false,
    pskCallback: findKey,
  };
  // Loaded only here: it takes 30 ms, which every start of a node would pay for.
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

/** The byte can still be read afterwards, and the socket is paused. A client that sends nothing in time gets 408. */
function whenFirstByteArrives(
  socket: Socket,
  timeoutMs: number,
  proceed: (byte: number | undefined) => void,
) {
  const giveUp = (): void => void socket.destroy();
  const refuse = (): void => void socket.end(REQUEST_TIMEOUT, giveUp);
  socket.setTimeout(timeoutMs, refuse);
  socket.on('error', giveUp);
  socket.on('end', giveUp);
  socket.once('data', (chunk: Buffer) => {
    socket.setTimeout(0, refuse);
    socket.off('error', giveUp);
    socket.off('end', giveUp);
    socket.pause();
    socket.unshift(chunk);
    proceed(chunk[0]);
  });
}

/** Returns the name in the certificate of a client, or null unless that certificate is trusted now. */
export function clientNameOf(socket: Socket | null): string | null {
  const handshake = socket && handshakeOf(socket);
  return handshake?.shown?.isTrusted() ? handshake.clientName : null;
}

function clientOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
