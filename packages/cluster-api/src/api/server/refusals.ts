import {
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
  STATUS_CODES,
} from 'node:http';
import type { Socket } from 'node:net';
import { dropRest, headersOf, type Problem, STATUS_OF, unavailable } from '@metad/metad-api';

/** After a malformed request, a connection is closed when it has sent nothing for this long. */
const MAX_CLOSING_MS = 10_000;

/** HTTP status by error code of Node.js. All other errors are 400. */
const STATUS_OF_ERROR: ReadonlyMap<string | undefined, number> = new Map([
  ['HPE_HEADER_OVERFLOW', 431],
  ['HPE_CHUNK_EXTENSIONS_OVERFLOW', 413],
  ['ERR_HTTP_REQUEST_TIMEOUT', 408],
]);

/**
 * Answers malformed requests with 400, after the earlier requests of the connection are answered. Then closes the connection.
 * By default Node.js answers at once, and a client would take the 400 for the answer to its earlier write.
 */
export function refuseMalformed(server: Server): void {
  const newest = new WeakMap<Socket, ServerResponse>();
  const refused = new WeakSet<Socket>();
  server.on('request', (request, response) => newest.set(request.socket, response));
  // Without this listener, Node.js answers these requests itself, and `newest` would miss them.
  server.on('checkExpectation', (request, response) => {
    newest.set(request.socket, response);
    response.writeHead(417).end();
  });
  server.on('clientError', (error: NodeJS.ErrnoException, socket: Socket) => {
    // Each further packet of the connection is another error.
    if (refused.has(socket)) return;
    refused.add(socket);
    closeWhenSilent(socket);
    whenInTurn(newest.get(socket), (isAnswered) => {
      const status = STATUS_OF_ERROR.get(error.code) ?? 400;
      const head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\n\r\n`;
      // `destroy` would reset the connection if the client still sends, and the client might lose its answers.
      if (socket.writable) socket.end(isAnswered ? '' : head);
    });
  });
}

/** A busy node can need longer than one period for the answers to the earlier requests. */
function closeWhenSilent(socket: Socket): void {
  let written = socket.bytesWritten;
  const timer = setInterval(() => {
    if (socket.bytesWritten === written) socket.destroy();
    written = socket.bytesWritten;
  }, MAX_CLOSING_MS);
  socket.once('close', () => clearInterval(timer));
}

/**
 * Calls `refuse` when all requests before the malformed one are answered. `isAnswered` says whether the malformed request
 * itself already has an answer, which is possible when its body is malformed. `newest` is the response to the last request
 * with complete headers.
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
 * Resets connections to the metadata port until the node serves. An answer would be wrong: clients may take any answer for
 * data, and try another node only after a connection error.
 */
export const resetWhileStarting: RequestListener = ({ socket }) => {
  socket.resetAndDestroy();
};

/** Answers 503 on the other ports until the node serves. */
export const answerStarting: RequestListener = (request, response) => {
  tellProblem(request, response, unavailable('this node is starting: try again in a moment'));
};

/**
 * Answers with a problem as plain text, and closes the connection. First reads the rest of the request: otherwise a client
 * that is still sending gets a reset instead of the answer.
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
