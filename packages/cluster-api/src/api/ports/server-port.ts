import type { Server } from 'node:http';
import type { Http2Session } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import type { SecureConnections, ServerTls } from '../../tls/server.ts';
import { formatAddress, type ListenAddress } from '../../user-input/address.ts';
import type { Connections } from './connections.ts';

/**
 * The connections that may wait to be accepted. A burst of clients overflows Node.js's default of 511, and each further
 * client then waits a second or more until it repeats its SYN.
 */
const ACCEPT_QUEUE = 4096;
/** How often a closing port closes idle connections. */
const IDLE_CHECK_MS = 50;
/** How long a closing port waits for the first request of a connection. */
const FIRST_REQUEST_MS = 250;
/** Maximum time that a closing port continues to accept connections. */
const ACCEPTING_MS = 500;
/** How often a closing port checks for new connections. */
const ACCEPT_CHECK_MS = 5;
/** After this many checks without a new connection, the accept queue is considered empty. */
const QUIET_CHECKS = 4;

/** A port can't be opened. The message has the address and its setting. */
export class ListenError extends Error {
  override readonly name = 'ListenError';
}

/** The setting with the address of a port. */
export type ListenSetting = 'listen' | 'network_listen' | 'listen_manage' | 'listen_cluster';

/** One HTTP port of a node. `listen` in listener.ts creates it. */
export class ServerPort {
  readonly server: Server;
  readonly #setting: ListenSetting;
  readonly #host: string | null;
  readonly #connections: Connections;
  readonly #secure: SecureConnections | null;
  /** The open connections that another port has accepted for this one. */
  readonly #adopted = new Set<Socket>();
  readonly #sessions = new Set<Http2Session>();
  #number: number;
  #isAccepting = false;
  #isDraining = false;
  #isClosing = false;
  #delayed: (() => void)[] | null = null;

  constructor(
    server: Server,
    options: {
      readonly setting: ListenSetting;
      readonly address: ListenAddress;
      readonly connections: Connections;
      /** null: this port has no TLS. */
      readonly secure: SecureConnections | null;
    },
  ) {
    this.server = server;
    this.#setting = options.setting;
    this.#host = options.address.host;
    this.#number = options.address.port;
    this.#connections = options.connections;
    this.#secure = options.secure;
  }

  /** The port number. With 0 in the setting, the system chooses one when the port opens. */
  get number(): number {
    return this.#number;
  }

  /** Whether the port takes new connections. */
  get isAccepting(): boolean {
    return this.#isAccepting;
  }

  /**
   * Makes `close` wait for a connection that another port has accepted. This port's HTTP server tracks only the
   * connections that it accepted itself.
   */
  adopt(socket: Socket): void {
    this.#adopted.add(socket);
    socket.once('close', () => this.#adopted.delete(socket));
  }

  /** Makes `close` end the HTTP/2 session of an adopted connection gracefully, so that open streams can finish. */
  adoptSession(session: Http2Session): void {
    if (this.#isClosing) session.close();
    this.#sessions.add(session);
    session.once('close', () => this.#sessions.delete(session));
  }

  /** Whether to close each connection after its next response. */
  get isDraining(): boolean {
    return this.#isDraining;
  }

  /**
   * While the port closes: the requests that wait until it has accepted all pending connections. Null: a request can
   * begin at once.
   */
  get delayed(): (() => void)[] | null {
    return this.#delayed;
  }

  /**
   * Accepts or refuses new connections from now on. Open connections stay. Rejects with a ListenError when the address can't
   * be used. Does nothing once the port is being closed.
   */
  async accept(shouldAccept: boolean): Promise<void> {
    if (this.#isClosing || this.#isAccepting === shouldAccept) return;
    this.#isAccepting = shouldAccept;
    if (shouldAccept) await this.#listen();
    else this.server.close();
  }

  /** Applies new certificates and keys, and rechecks open connections. This does not enable TLS on a plain port. */
  reload(tls: ServerTls): void {
    this.#secure?.set(tls);
  }

  /** Keeps serving, but closes each connection after its next response. */
  drain(): void {
    this.#isDraining = true;
  }

  /**
   * Closes the port. Open requests have `graceMs` to finish. Each connection is closed after its next response, or when
   * it is idle.
   */
  async close(graceMs: number): Promise<void> {
    this.#isClosing = true;
    this.drain();
    for (const session of this.#sessions) session.close();
    await this.#acceptAll(Math.min(ACCEPTING_MS, graceMs));
    const { server } = this;
    const idle = setInterval(() => server.closeIdleConnections(), IDLE_CHECK_MS);
    const grace = setTimeout(() => {
      server.closeAllConnections();
      for (const socket of this.#adopted) socket.destroy();
    }, graceMs);
    // The first request of a new connection may still arrive.
    const unused = setTimeout(() => this.#connections.closeUnused(), Math.min(FIRST_REQUEST_MS, graceMs));
    this.#isAccepting = false;
    await new Promise<void>((resolve) => {
      server.close(() => resolve());
      this.#beginDelayed();
    });
    await Promise.all([...this.#adopted].map((socket) => new Promise((done) => socket.once('close', done))));
    clearInterval(idle);
    clearTimeout(grace);
    clearTimeout(unused);
  }

  #listen(): Promise<void> {
    const { server } = this;
    const address = { port: this.#number, ...(this.#host === null ? {} : { host: this.#host }) };
    return new Promise((resolve, reject) => {
      const fail = (error: NodeJS.ErrnoException): void => {
        const where = `${formatAddress({ host: this.#host, port: this.#number })} (--${this.#setting})`;
        reject(new ListenError(explainListenError(where, error)));
      };
      server.once('error', fail);
      server.listen({ ...address, backlog: ACCEPT_QUEUE }, () => {
        server.off('error', fail);
        this.#number = (server.address() as AddressInfo).port;
        // `accept(false)` may have been called in the meantime.
        if (!this.#isAccepting) server.close();
        resolve();
      });
    });
  }

  /**
   * Waits until no connection is waiting to be accepted: the system would reset it when the port closes. Clients that
   * reconnect after each response would never let the queue become empty, so new requests are delayed until then.
   */
  async #acceptAll(maxMs: number): Promise<void> {
    const deadline = performance.now() + maxMs;
    // Counts checks instead of time: a blocked thread accepts no connections.
    let quietChecks = 0;
    const onConnection = (): void => {
      quietChecks = 0;
    };
    this.#delayed = [];
    this.server.on('connection', onConnection);
    await new Promise<void>((resolve) => {
      const timer = setInterval(() => {
        quietChecks += 1;
        if (quietChecks <= QUIET_CHECKS && performance.now() < deadline) return;
        clearInterval(timer);
        resolve();
      }, ACCEPT_CHECK_MS);
    });
    this.server.off('connection', onConnection);
  }

  #beginDelayed(): void {
    const delayed = this.#delayed ?? [];
    this.#delayed = null;
    for (const begin of delayed) begin();
  }
}

function explainListenError(where: string, error: NodeJS.ErrnoException): string {
  switch (error.code) {
    case 'EADDRINUSE':
      return `cannot listen on ${where}: the port is already in use`;
    case 'EACCES':
      return `cannot listen on ${where}: this user has no permission to open the port`;
    case 'EADDRNOTAVAIL':
      return `cannot listen on ${where}: this machine does not have that address`;
    default:
      return `cannot listen on ${where}: ${error.message}`;
  }
}
