import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
} from 'node:http';
import type { Socket } from 'node:net';
import { continueOnRead, scheduler } from '@metad/metad-api/internal';
import type { NodeLimits } from '../../config/node-config.ts';
import type { CreateSecondTlsServer } from '../../tls/handshakes.ts';
import { SecureConnections, type ServerTls, TLS_REQUIRED } from '../../tls/server.ts';
import type { ListenAddress } from '../../user-input/address.ts';
import { type Connections, TimedResponse } from './connections.ts';
import { maybeRefuseHostless, type OnMalformed, refuseMalformed, tellProblem } from './refusals.ts';
import { runInScope } from './request-scope.ts';
import { type ListenSetting, ServerPort } from './server-port.ts';

/** Longer than the idle timeouts of common load balancers. Otherwise they would reuse a connection that is being closed. */
const KEEP_ALIVE_TIMEOUT_MS = 75_000;
/** How often to check for slow clients, as a fraction of the header timeout. */
const CLIENT_CHECK_SHARE = 0.1;

/**
 * Health probes are answered even on a refused connection. A metadata port has no probes, because these paths can be
 * data there.
 */
const PROBES: ReadonlySet<string | undefined> = new Set(['/ready', '/current', '/health']);
const NO_PROBES: ReadonlySet<string | undefined> = new Set();

/** Handles requests with an Upgrade header. */
export interface Upgrades {
  /**
   * Whether to upgrade. A declined request is answered as if it had no such header (RFC 9110, 7.8): curl and Java offer
   * HTTP/2 this way.
   */
  readonly accepts: (request: IncomingMessage) => boolean;
  readonly take: (request: IncomingMessage, socket: Socket, head: Buffer) => void;
}

/** The settings of one HTTP port, and the handler of its requests. */
export interface PortOptions {
  readonly setting: ListenSetting;
  readonly address: ListenAddress;
  /** For `network_listen`: the network of all clients. */
  readonly network?: string;
  readonly handler: RequestListener;
  readonly onMalformed?: OnMalformed;
  readonly connections: Connections;
  readonly upgrades?: Upgrades;
  /** Absent: no TLS. */
  readonly tls?: ServerTls;
  /** Used only if the port has a certificate. */
  readonly secondTlsServer?: CreateSecondTlsServer;
  /** `headerTimeoutMs` is at most `requestTimeoutMs`. */
  readonly limits: Pick<NodeLimits, 'headerTimeoutMs' | 'requestTimeoutMs'>;
}

/** Opens an HTTP port. All ports of a node are created here. Rejects with a ListenError when the address can't be used. */
export async function listen(options: PortOptions): Promise<ServerPort> {
  const { upgrades, connections } = options;
  const declined = new WeakSet<IncomingMessage>();
  const server = createPortServer(options.limits, (request) => {
    const isAccepted = upgrades?.accepts(request) ?? false;
    if (!isAccepted) declined.add(request);
    return isAccepted;
  });
  const secure = secureConnections(server, options);
  if (secure === null) server.on('connection', (socket: Socket) => connections.add(socket, options.network));
  server.on('connection', () => scheduler.noteConnection());
  const port = new ServerPort(server, { ...options, secure });
  const take = requestListener(port, options, declined);
  server.on('request', (request, response) => {
    if (maybeRefuseHostless(request, response, options.onMalformed)) return;
    if (port.delayed === null) take(request, response);
    else port.delayed.push(() => take(request, response));
  });
  continueOnRead(server);
  refuseMalformed(server, options.onMalformed);
  server.on('upgrade', (request, socket: Socket, head) => {
    if (connections.becomeLink(socket)) upgrades?.take(request, socket, head);
    else socket.destroy();
  });
  await port.accept(true);
  return port;
}

function createPortServer(
  limits: PortOptions['limits'],
  shouldUpgradeCallback: (request: IncomingMessage) => boolean,
): Server {
  const server = createServer({
    headersTimeout: limits.headerTimeoutMs,
    requestTimeout: limits.requestTimeoutMs,
    // By default Node.js checks these timeouts only twice a minute.
    connectionsCheckingInterval: Math.ceil(limits.headerTimeoutMs * CLIENT_CHECK_SHARE),
    keepAliveTimeout: KEEP_ALIVE_TIMEOUT_MS,
    noDelay: true,
    // See `maybeRefuseHostless`.
    requireHostHeader: false,
    // This skips the stream events for an empty body. Most requests have no body.
    optimizeEmptyRequests: true,
    shouldUpgradeCallback,
    ServerResponse: TimedResponse as typeof ServerResponse,
  });
  // A client that closes its half of the connection after a request still gets the response. By default Node.js drops
  // it.
  Object.assign(server, { httpAllowHalfOpen: true });
  return server;
}

/** Lets the server accept TLS connections, if the port has TLS. */
function secureConnections(
  server: Server,
  { tls, connections, limits, network, secondTlsServer }: PortOptions,
): SecureConnections | null {
  if (tls === undefined || tls.mode === 'off') return null;
  return new SecureConnections(server, {
    tls,
    secondTlsServer,
    connections: {
      add: (socket) => connections.add(socket, network),
      replace: (socket, secure) => connections.replace(socket, secure),
      refuse: (socket, problem) => connections.refuse(socket, problem),
    },
    handshakeTimeoutMs: limits.headerTimeoutMs,
  });
}

/** Rejects the requests on refused connections, and starts all other requests in order. */
function requestListener(
  port: ServerPort,
  { setting, connections, handler }: PortOptions,
  declined: WeakSet<IncomingMessage>,
): RequestListener {
  const probes = setting === 'listen' || setting === 'network_listen' ? NO_PROBES : PROBES;
  const begin: RequestListener = (request, response) => {
    // After a declined upgrade, Node.js drops the rest of the packet, which may contain further requests. So close the
    // connection: the client then sends those requests again.
    if (declined.has(request)) response.shouldKeepAlive = false;
    handler(request, response);
  };
  return (request, response) => {
    if (port.isDraining) response.shouldKeepAlive = false;
    const problem = connections.refusalOf(request.socket);
    if (problem !== null && (problem === TLS_REQUIRED || !probes.has(request.url?.split('?', 1)[0]))) {
      tellProblem(request, response, problem);
      return;
    }
    // A pipelined request starts only after the earlier responses are sent, which is when its response is assigned the
    // socket. By default Node.js starts it immediately, so a request without a body could overtake a preceding write.
    if (response.socket !== null) {
      runInScope(begin, request, response);
      return;
    }
    connections.pipelined.add(request.socket);
    // Begin one request in each turn of the event loop. Otherwise no other connection is served until all of them are
    // answered.
    response.once('socket', (socket) =>
      setImmediate(() => {
        connections.pipelined.remove(socket);
        if (!socket.destroyed) runInScope(begin, request, response);
      }),
    );
  };
}
