import type { ServerHttp2Session, ServerOptions } from 'node:http2';
import type { Socket } from 'node:net';
import { type Problem, STATUS_OF } from '@metad/metad-api/internal';
import type { GatewayStream } from '@metad/metad-api/internal/vm';

// The HTTP/2 connections of gateways.

/**
 * A gateway that sends nothing between two checks is pinged. If it still sends nothing, its connection is closed, which
 * cancels its requests.
 */
const CHECK_EVERY_MS = 10_000;
/** After sending its last bytes, the node waits this long for the gateway to close the connection. */
const LINGER_MS = 1000;
/** A refused connection stays open this long, so that all requests that were queued for it receive the reason. */
const REFUSED_MS = 1000;

const NO_LIMIT = 2 ** 31 - 1;

/**
 * The options for an admitted gateway. Node.js applies its HTTP/2 limits to a whole connection, and closes it when one
 * is exceeded. All guests of a gateway share that connection, so one guest could abort the requests of the others.
 * Therefore these limits are lifted. Instead, the gateway limits each guest's requests, and the node limits each
 * guest's long polls and large bodies.
 */
const ADMITTED: ServerOptions = {
  // The gateway's flow control windows are sized for this number. For more streams, it opens another connection.
  settings: { maxConcurrentStreams: 4096 },
  maxSessionMemory: NO_LIMIT,
  maxSessionInvalidFrames: NO_LIMIT,
  maxSessionRejectedStreams: NO_LIMIT,
  streamResetBurst: NO_LIMIT,
  streamResetRate: NO_LIMIT,
};

/** The options for a refused connection. Its limits are tight, because anybody can open one. */
const REFUSED: ServerOptions = { settings: { maxConcurrentStreams: 100 }, maxSessionMemory: 1 };

const ignore = (): void => undefined;

function openSession(socket: Socket, options: ServerOptions): ServerHttp2Session {
  socket.setNoDelay(true);
  // Loaded on demand, like node:tls.
  const session = process.getBuiltinModule('node:http2').performServerHandshake(socket, options);
  // Each error also closes the session.
  return session.on('error', ignore);
}

/** All connections share one timer, because waking up costs more than a check. */
const checks = new Set<() => void>();
let checkTimer: NodeJS.Timeout | undefined;

function closeWhenSilent(socket: Socket, session: ServerHttp2Session): void {
  let [bytesRead, awaitsPong] = [-1, false];
  const check = (): void => {
    const isSilent = socket.bytesRead === bytesRead;
    if (isSilent && awaitsPong) socket.destroy();
    // A session that is closing cannot send a ping.
    else if (isSilent && !session.destroyed && !session.closed) session.ping(ignore);
    [bytesRead, awaitsPong] = [socket.bytesRead, isSilent];
  };
  if (checks.size === 0)
    checkTimer = setInterval(() => {
      for (const one of checks) one();
    }, CHECK_EVERY_MS);
  checks.add(check);
  socket.once('close', () => {
    checks.delete(check);
    if (checks.size === 0) clearInterval(checkTimer);
  });
}

/** Opens an HTTP/2 session on the socket, and passes each request to `handler`. */
export function serveSession(
  socket: Socket,
  port: GatewayStream['port'],
  handler: (request: GatewayStream) => void,
): ServerHttp2Session {
  const session = openSession(socket, ADMITTED);
  closeWhenSilent(socket, session);
  socket.once('finish', () => setTimeout(() => socket.destroy(), LINGER_MS).unref());
  return session.on('stream', (stream, headers) => {
    stream.on('error', ignore);
    handler({ stream, headers, socket, port });
  });
}

/** Rejects every request on the connection with `problem`, and then closes the connection. */
export function refuseSession(socket: Socket, problem: Problem): ServerHttp2Session {
  const session = openSession(socket, REFUSED);
  const timers = [
    setTimeout(() => session.close(), REFUSED_MS),
    setTimeout(() => socket.destroy(), 2 * REFUSED_MS),
  ];
  socket.once('close', () => timers.forEach(clearTimeout));
  return session.on('stream', (stream) => {
    stream.on('error', ignore).resume();
    if (stream.closed) return;
    stream.respond({ ':status': STATUS_OF[problem.reason], 'x-metad-error': problem.reason });
    if (!stream.writableEnded) stream.end(`${problem.message}\n`);
  });
}
