// The client's transport in Node.js, on `node:http`. The client imports it as `#platform`. A bundler for browsers takes
// browser-platform.ts instead; see package.json.

import { randomUUID } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { addAbortSignal } from 'node:stream';
import { TLSSocket } from 'node:tls';
import {
  type ExchangeLimits,
  type ExchangeOptions,
  type NoAnswer,
  type NodeAnswer,
  noAnswer,
  type Outgoing,
  type Transport,
  type TransportOptions,
  tooLarge,
} from './exchange.ts';
import { lookupOptions, nodeAddresses } from './name-lookup.ts';
import { hasName } from './node-ring.ts';

/** Idle connections that are kept for later requests, per node. */
const MAX_IDLE_CONNECTIONS = 8;
/** Longer than the 5 s for which the resolver waits for a dead name server. */
const LOOKUP_TIMEOUT_MS = 6_000;
const MAX_DOWNLOAD_PAUSE_MS = 60_000;
/** A pause is counted in this many ticks of a timer, so that a stall of this process is treated as only one of them. */
const PAUSE_TICKS = 4;

/** The reason why the client itself gave up a request. */
class ExchangeError extends Error {}

export function createTransport({ tls }: TransportOptions): Transport {
  const keepAliveOptions = { keepAlive: true, maxFreeSockets: MAX_IDLE_CONNECTIONS };
  const httpAgent = new http.Agent(keepAliveOptions);
  const httpsAgent = new https.Agent({ ...keepAliveOptions, ...tls });
  // An agent keeps its connections by host name, but each address of a name needs its own.
  for (const agent of [httpAgent, httpsAgent]) {
    const nameOf = agent.getName.bind(agent);
    agent.getName = (options) => `${nameOf(options)}:${Object(options).nodeAddress}`;
  }
  // Any later request may open the connection that the next token is sent on.
  let hasSentToken = false;
  return {
    exchange(node, outgoing, options) {
      // One signal may abort any number of calls. Node.js would warn of a leak at the eleventh.
      setMaxListeners(Number.MAX_SAFE_INTEGER, ...options.signals);
      hasSentToken ||= 'authorization' in outgoing.headers || 'x-metad-token' in outgoing.headers;
      const isSecure = node.protocol === 'https:';
      const lookup = lookupOptions({
        timeoutMs: LOOKUP_TIMEOUT_MS,
        needsFreshAddress: hasSentToken && !isSecure,
        address: options.address,
      });
      const connection = {
        agent: isSecure ? httpsAgent : httpAgent,
        nodeAddress: options.address,
        ...lookup,
      };
      return exchange(connection, node, outgoing, options);
    },
    addressesOf: (node) => nodeAddresses(node.hostname, { timeoutMs: LOOKUP_TIMEOUT_MS }),
    close() {
      httpAgent.destroy();
      httpsAgent.destroy();
    },
  };
}

export function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}

export function randomKey(): string {
  return randomUUID();
}

function exchange(
  connection: http.RequestOptions,
  node: URL,
  outgoing: Outgoing,
  options: ExchangeOptions,
): Promise<NodeAnswer | NoAnswer> {
  const { limits, signals } = options;
  const aborted = signals.find((signal) => signal.aborted);
  if (aborted !== undefined) return Promise.reject(aborted.reason);
  const request = open(connection, node, outgoing);
  const ended = new AbortController();
  const startedMs = performance.now();
  let isConnected = false;
  const giveUpAfter = (limitMs: number, reason: string): NodeJS.Timeout =>
    setTimeout(
      () => request.destroy(new ExchangeError(`${reason} within ${Math.round(limitMs)} ms`)),
      limitMs,
    );
  const leftMs = (): number => Math.max(outgoing.timeLimitMs - (performance.now() - startedMs), 1);
  const limitConnect = (limitMs: number): NodeJS.Timeout =>
    giveUpAfter(Math.min(limits.connectTimeoutMs, limitMs), 'did not accept a connection');
  // The lookup of a name has its own time limit, and the limit for the connection begins after it.
  let timer = hasName(node)
    ? giveUpAfter(outgoing.timeLimitMs, 'was not found in DNS')
    : limitConnect(outgoing.timeLimitMs);
  const resolved = (): void => {
    clearTimeout(timer);
    if (!ended.signal.aborted) timer = limitConnect(leftMs());
  };
  const connected = (): void => {
    isConnected = true;
    clearTimeout(timer);
    timer = giveUpAfter(leftMs(), 'did not send a complete response');
  };
  return new Promise<NodeAnswer | NoAnswer>((resolve, reject) => {
    for (const signal of signals) {
      const abort = (): void => {
        reject(signal.reason);
        request.destroy();
      };
      signal.addEventListener('abort', abort, { once: true, signal: ended.signal });
    }
    request.on('socket', (socket) => {
      if (request.reusedSocket) connected();
      else
        socket
          .once('lookup', resolved)
          .once(socket instanceof TLSSocket ? 'secureConnect' : 'connect', connected);
    });
    request.on('error', (cause) =>
      resolve({
        type: 'failed',
        reason: reasonOf(cause),
        cause,
        mayHaveArrived: isConnected,
        wasIdleClose: request.reusedSocket && codeOf(cause) === 'ECONNRESET',
      }),
    );
    request.on('response', (incoming) => {
      if (outgoing.isDownload && incoming.statusCode === 200) {
        const bodyFailure = watchBody(incoming, outgoing.maxPauseMs ?? MAX_DOWNLOAD_PAUSE_MS);
        const body = addAbortSignal(AbortSignal.any([...signals]), incoming);
        resolve({ type: 'answer', status: 200, headers: incoming.headers, text: '', body, bodyFailure });
        return;
      }
      if (outgoing.maxPauseMs !== undefined) watchBody(incoming, outgoing.maxPauseMs);
      collect(incoming, limits).then(resolve, (cause: unknown) => {
        request.destroy();
        resolve(noAnswer(`sent an incomplete response: ${reasonOf(cause)}`, true, cause));
      });
    });
    // With a string as the body, Node.js would encode the bytes of the headers as UTF-8 once more.
    request.end(outgoing.body === undefined ? undefined : Buffer.from(outgoing.body));
  }).finally(() => {
    clearTimeout(timer);
    ended.abort();
  });
}

function open(
  connection: http.RequestOptions,
  node: URL,
  { method, target, headers, body }: Outgoing,
): http.ClientRequest {
  const length = body === undefined ? {} : { 'content-length': String(Buffer.byteLength(body)) };
  const options = { ...connection, method, path: target, headers: { ...headers, ...length } };
  if (node.protocol !== 'https:') return http.request(node, options);
  // A final dot keeps the resolver from trying its search domains, but TLS does not allow the dot in a server's name.
  const name = node.hostname.endsWith('.') ? { servername: node.hostname.slice(0, -1) } : {};
  return https.request(node, { ...options, ...name });
}

/** Ends a body in which the node pauses for too long. Returns `NodeAnswer.bodyFailure`. */
function watchBody(incoming: http.IncomingMessage, maxPauseMs: number): () => string | null {
  const { socket } = incoming;
  let failure: string | null = null;
  let [bytes, quietTicks] = [socket.bytesRead, 0];
  const timer = setInterval(() => {
    // Unread data mean that the caller is slow, not the node.
    const isQuiet = socket.bytesRead === bytes && incoming.readableLength === 0 && !incoming.complete;
    [bytes, quietTicks] = [socket.bytesRead, isQuiet ? quietTicks + 1 : 0];
    if (quietTicks < PAUSE_TICKS) return;
    failure = `no data for ${Math.round(maxPauseMs)} ms`;
    incoming.destroy(new ExchangeError(failure));
  }, maxPauseMs / PAUSE_TICKS).unref();
  const noteClose = (): void => {
    if (!incoming.complete && !incoming.destroyed) failure = 'the connection was closed';
  };
  // It must run before the listener of Node.js, which destroys the body.
  socket.prependOnceListener('close', noteClose);
  incoming.once('close', () => {
    clearInterval(timer);
    socket.off('close', noteClose);
  });
  return () => failure;
}

async function collect(
  incoming: http.IncomingMessage,
  limits: ExchangeLimits,
): Promise<NodeAnswer | NoAnswer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of incoming) {
    bytes += chunk.length;
    // Leaving the loop closes the connection.
    if (bytes > limits.maxResponseBytes) return tooLarge(limits);
    chunks.push(chunk);
  }
  const whole = Buffer.concat(chunks);
  return {
    type: 'answer',
    status: incoming.statusCode ?? 0,
    headers: incoming.headers,
    text: whole.toString(),
    bytes: whole,
  };
}

function reasonOf(cause: unknown): string {
  if (!(cause instanceof Error)) return String(cause);
  // When no address of a DNS name can be reached, Node.js reports an error without a message.
  return cause.message || codeOf(cause) || cause.name;
}

function codeOf(cause: unknown): string | undefined {
  return cause instanceof Error && 'code' in cause ? String(cause.code) : undefined;
}
