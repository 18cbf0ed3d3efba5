import {
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
  STATUS_CODES,
} from 'node:http';
import type { Socket } from 'node:net';
import {
  dropRest,
  headerOf,
  headersOf,
  noteTrailingBytes,
  type Problem,
  resetConnection,
  STATUS_OF,
  unavailable,
} from '@metad/metad-api/internal';
import { describeStartObstacle } from '../../process/vitals.ts';

// Responses that a port gives before a request reaches an app: to malformed requests, on refused connections, and while
// the node starts.

/** After a malformed request, a connection is closed when the node has written nothing to it for this long. */
const MAX_CLOSING_MS = 10_000;

/** HTTP status by error code of Node.js. All other errors are 400. */
const STATUS_OF_ERROR: ReadonlyMap<string | undefined, number> = new Map([
  ['HPE_HEADER_OVERFLOW', 431],
  ['HPE_CHUNK_EXTENSIONS_OVERFLOW', 413],
  ['ERR_HTTP_REQUEST_TIMEOUT', 408],
]);

/** The reasons for operators, by error code. The messages of Node.js may quote the request. */
const REASON_OF_ERROR: ReadonlyMap<string | undefined, string> = new Map([
  ['HPE_HEADER_OVERFLOW', 'the request line and the headers are too large'],
  ['ERR_HTTP_REQUEST_TIMEOUT', 'the request did not arrive in time'],
  ['HPE_INVALID_EOF_STATE', 'the connection ended in the middle of the request'],
  ['HPE_INVALID_METHOD', 'the request does not begin with an HTTP method'],
  ['HPE_INVALID_URL', 'the path has a character that must be percent-encoded'],
  ['HPE_INVALID_CONSTANT', 'the request line is malformed, for example because of a space in the path'],
  ['HPE_INVALID_VERSION', 'the request line has no valid HTTP version'],
  ['HPE_INVALID_HEADER_TOKEN', 'a header is malformed'],
]);

const SENDS_PROXY = 'the connection begins with a PROXY header; turn that protocol off in the load balancer';

/** The first bytes of other protocols that reach a port by mistake. */
const FOREIGN_STARTS = [
  ['PROXY ', SENDS_PROXY],
  ['\r\n\r\n\0\r\nQUIT\n', SENDS_PROXY],
  ['\x16\x03', 'the client speaks TLS, which this port does not expect'],
  ['PRI * HTTP/2', 'the client speaks HTTP/2, but this port supports only HTTP/1.1'],
] as const;

/** Called for each request that the HTTP server refuses before any app sees it. */
export type OnMalformed = (
  socket: Socket,
  refusal: { readonly status: number; readonly reason: string },
) => void;

type ClientError = NodeJS.ErrnoException & { readonly rawPacket?: Buffer };

/**
 * Returns why a request is malformed. Null if there was no request, as when a health check connects and then resets or
 * sends nothing.
 */
function explainMalformed({ code, rawPacket }: ClientError, socket: Socket): string | null {
  const hasSentRequest =
    code?.startsWith('HPE_') || (code === 'ERR_HTTP_REQUEST_TIMEOUT' && socket.bytesRead > 0);
  if (!hasSentRequest) return null;
  const start = rawPacket?.toString('latin1', 0, 16) ?? '';
  const foreign = FOREIGN_STARTS.find(([first]) => start.startsWith(first));
  return foreign?.[1] ?? REASON_OF_ERROR.get(code) ?? 'the request is not valid HTTP';
}

/**
 * Refuses an HTTP/1.1 request without a Host header, and returns whether it did. The option `requireHostHeader` of
 * Node.js would refuse it too, but without a callback.
 */
export function maybeRefuseHostless(
  request: IncomingMessage,
  response: ServerResponse,
  onMalformed?: OnMalformed,
): boolean {
  if (headerOf(request, 'host') !== undefined || request.httpVersion !== '1.1') return false;
  response.writeHead(400, ['Connection', 'close']).end();
  onMalformed?.(request.socket, {
    status: 400,
    reason: 'the request has no Host header, which HTTP/1.1 requires',
  });
  return true;
}

/**
 * Responds to a malformed request with 400 after the earlier responses on the connection are sent, and then closes the
 * connection. By default Node.js responds immediately, so a client would mistake the 400 for the response to its
 * earlier write.
 */
export function refuseMalformed(server: Server, onMalformed?: OnMalformed): void {
  const refused = new WeakSet<Socket>();
  server.on('request', noteNewest);
  // Without this listener, Node.js answers these requests itself, and `NEWEST` would miss them.
  server.on('checkExpectation', (request, response) => {
    noteNewest(request, response);
    if (maybeRefuseHostless(request, response, onMalformed)) return;
    response.writeHead(417).end();
    onMalformed?.(request.socket, { status: 417, reason: 'the Expect header is not 100-continue' });
  });
  server.on('clientError', (error: ClientError, socket: TrackedSocket) => {
    // Each further packet of the connection is another error.
    if (refused.has(socket)) return;
    refused.add(socket);
    closeWhenIdle(socket);
    if (socket[NEWEST] && error.rawPacket) noteTrailingBytes(socket[NEWEST].req, error.rawPacket);
    const status = STATUS_OF_ERROR.get(error.code) ?? 400;
    // A request whose body is malformed has reached its handler, which reports it.
    const reason = socket[NEWEST]?.req.complete === false ? null : explainMalformed(error, socket);
    if (reason !== null) onMalformed?.(socket, { status, reason });
    whenInTurn(socket[NEWEST], (isAnswered) => {
      const head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\n\r\n`;
      // `destroy` would reset the connection if the client still sends, and the client might lose its responses.
      if (socket.writable) socket.end(isAnswered ? '' : head);
    });
  });
}

/**
 * The key under which a socket keeps the response to its last request. As the value of a WeakMap, the response would
 * keep its closed socket alive until a full garbage collection.
 */
const NEWEST = Symbol('newest response');

type TrackedSocket = Socket & { [NEWEST]?: ServerResponse };

function noteNewest({ socket }: { readonly socket: TrackedSocket }, response: ServerResponse): void {
  socket[NEWEST] = response;
}

/**
 * Destroys the socket once nothing was written to it for a whole period. A fixed deadline would not do: a busy node can
 * need longer to answer the earlier requests.
 */
function closeWhenIdle(socket: Socket): void {
  let written = socket.bytesWritten;
  const timer = setInterval(() => {
    if (socket.bytesWritten === written) socket.destroy();
    written = socket.bytesWritten;
  }, MAX_CLOSING_MS);
  socket.once('close', () => clearInterval(timer));
}

/**
 * Calls `refuse` when all requests before the malformed one are answered. `isAnswered` says whether the malformed
 * request itself already has a response, which is possible when its body is malformed. `newest` is the response to the
 * last request with complete headers.
 *
 * If that request is complete, the malformed request is a later one, which waits until `newest` is finished. Otherwise
 * the body of that request is the malformed part, and its turn comes when `newest` gets the socket.
 */
function whenInTurn(newest: ServerResponse | undefined, refuse: (isAnswered: boolean) => void): void {
  if (newest === undefined) refuse(false);
  else if (newest.req.complete) {
    if (newest.writableFinished) refuse(false);
    else newest.once('finish', () => refuse(false));
  } else if (newest.socket !== null || newest.headersSent) refuse(newest.headersSent);
  else newest.once('socket', () => refuse(false));
}

/**
 * Resets connections to the metadata port until the node is ready. An error response would be harmful, because clients
 * may treat any response as data, and try another node only after a connection error.
 */
export const resetWhileStarting: RequestListener = ({ socket }) => {
  resetConnection(socket);
};

/** Responds with 503 on the manage and cluster ports until the node is ready. */
export const answerStarting: RequestListener = (request, response) => {
  tellProblem(
    request,
    response,
    unavailable(`this node is starting: ${describeStartObstacle() ?? 'try again in a moment'}`),
  );
};

/**
 * Responds with a problem as plain text, and closes the connection. First reads the rest of the request: otherwise a
 * client that is still sending gets a reset instead of the response.
 */
export function tellProblem(request: IncomingMessage, response: ServerResponse, problem: Problem): void {
  const text = `${problem.message}\n`;
  response.shouldKeepAlive = false;
  response.writeHead(STATUS_OF[problem.reason], {
    'Content-Type': 'text/plain; charset=utf-8',
    'Content-Length': Buffer.byteLength(text),
    'X-Metad-Error': problem.reason,
    ...headersOf(problem),
  });
  response.write(text);
  if (request.readableEnded) response.end();
  else dropRest(request.once('end', () => response.end()));
}
