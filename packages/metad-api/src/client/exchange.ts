import http from 'node:http';
import https from 'node:https';
import { addAbortSignal, type Readable } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { MetadError } from './metad-error.ts';

/** One request to one node. */
export interface Outgoing {
  readonly method: string;
  /** Path and query, encoded for the request line. */
  readonly target: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
  /** Time limit from the start to the last byte of the answer. For a download, to its first byte. */
  readonly timeLimitMs: number;
  /** Whether the caller reads the body of a successful answer. */
  readonly isDownload?: boolean;
}

export interface ExchangeLimits {
  readonly connectTimeoutMs: number;
  readonly maxResponseBytes: number;
}

export interface NodeAnswer {
  readonly type: 'answer';
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly text: string;
  readonly bytes?: Uint8Array;
  /** The body of a download. The caller must read or destroy it. */
  readonly body?: Readable;
}

/** The attempt got no answer, or only part of one. */
export interface NoAnswer {
  readonly type: 'failed';
  readonly reason: string;
  readonly cause: unknown;
  /** Whether the node may have received the request, and may have done it. */
  readonly mayHaveArrived: boolean;
  /** Whether the node closed an idle kept connection just as it was used again. That is not a failure of the node. */
  readonly wasKeptConnection: boolean;
}

/** Maximum pause within a download. */
const SILENCE_MS = 60_000;

/** The reason why the client itself gave up a request. */
class ExchangeError extends Error {}

/** Any of them aborts the request. Their listeners are removed when it ends. */
export type Signals = readonly AbortSignal[];

/**
 * Sends a request and reads the whole answer. Failures of the network and of the node are returned. Rejects only with
 * the reason of an aborted signal, and then closes the connection.
 */
export function exchange(
  agent: http.Agent,
  node: URL,
  outgoing: Outgoing,
  options: { readonly limits: ExchangeLimits; readonly signals: Signals },
): Promise<NodeAnswer | NoAnswer> {
  const { limits, signals } = options;
  const aborted = signals.find((signal) => signal.aborted);
  if (aborted !== undefined) return Promise.reject(aborted.reason);
  const request = open(agent, node, outgoing);
  const ended = new AbortController();
  const startedMs = performance.now();
  let isConnected = false;
  const giveUpAfter = (limitMs: number, reason: string): NodeJS.Timeout =>
    setTimeout(
      () => request.destroy(new ExchangeError(`${reason} within ${Math.round(limitMs)} ms`)),
      limitMs,
    );
  let timer = giveUpAfter(
    Math.min(limits.connectTimeoutMs, outgoing.timeLimitMs),
    'did not accept a connection',
  );
  const connected = (): void => {
    isConnected = true;
    clearTimeout(timer);
    const leftMs = outgoing.timeLimitMs - (performance.now() - startedMs);
    timer = giveUpAfter(Math.max(leftMs, 1), 'did not send a complete answer');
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
      else socket.once(socket instanceof TLSSocket ? 'secureConnect' : 'connect', connected);
    });
    request.on('error', (cause) =>
      resolve({
        type: 'failed',
        reason: reasonOf(cause),
        cause,
        mayHaveArrived: isConnected,
        wasKeptConnection: request.reusedSocket && codeOf(cause) === 'ECONNRESET',
      }),
    );
    request.on('response', (incoming) => {
      if (outgoing.isDownload && incoming.statusCode === 200) {
        const { headers } = incoming;
        resolve({ type: 'answer', status: 200, headers, text: '', body: guarded(incoming, signals) });
        return;
      }
      collect(incoming, limits.maxResponseBytes).then(resolve, (cause: unknown) => {
        request.destroy();
        const reason = `sent an incomplete answer: ${reasonOf(cause)}`;
        resolve({ type: 'failed', reason, cause, mayHaveArrived: true, wasKeptConnection: false });
      });
    });
    // With a string as the body, Node.js would encode the bytes of the headers as UTF-8 once more.
    request.end(outgoing.body === undefined ? undefined : Buffer.from(outgoing.body));
  }).finally(() => {
    clearTimeout(timer);
    ended.abort();
  });
}

function open(agent: http.Agent, node: URL, { method, target, headers, body }: Outgoing): http.ClientRequest {
  const length = body === undefined ? {} : { 'content-length': String(Buffer.byteLength(body)) };
  const options = { agent, method, path: target, headers: { ...headers, ...length } };
  return node.protocol === 'https:' ? https.request(node, options) : http.request(node, options);
}

/** Ends the body when a signal is aborted, or when the node sends nothing for a while. */
function guarded(incoming: http.IncomingMessage, signals: Signals): Readable {
  incoming.setTimeout(SILENCE_MS, () =>
    incoming.destroy(new ExchangeError(`no data for ${SILENCE_MS / 1000} s`)),
  );
  return addAbortSignal(AbortSignal.any([...signals]), incoming);
}

async function collect(incoming: http.IncomingMessage, maxBytes: number): Promise<NodeAnswer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of incoming) {
    bytes += chunk.length;
    if (bytes > maxBytes) throw new ExchangeError(`it is larger than maxResponseBytes (${maxBytes})`);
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
  // When no address of a host name can be reached, Node.js reports an error without a message.
  return cause.message || codeOf(cause) || cause.name;
}

function codeOf(cause: unknown): string | undefined {
  return cause instanceof Error && 'code' in cause ? String(cause.code) : undefined;
}

/** Query parameters; those that are undefined or null are left out. */
export type Query = Readonly<Record<string, string | number | null | undefined>>;

/** Builds the target for a path below `prefix`. Names may contain anything but a slash. */
export function targetOf(prefix: string, path: string, query: Query = {}): string {
  const names = path.split('/').filter((name) => name !== '');
  if (names.some((name) => name === '.' || name === '..')) {
    throw new MetadError('invalid', `${JSON.stringify(path)} is not a valid path: it contains "." or ".."`);
  }
  const encoded = names.map((name) => `/${encodeURIComponent(name.toWellFormed())}`).join('');
  return `${prefix}${encoded}` === '' ? `/${searchOf(query)}` : `${prefix}${encoded}${searchOf(query)}`;
}

/** Builds a parameter that lists names. Throws when a name contains a comma, which separates them. */
export function nameList(names: readonly string[]): string {
  const invalid = names.find((name) => name.includes(','));
  if (invalid === undefined) return names.join(',');
  throw new MetadError(
    'invalid',
    `${JSON.stringify(invalid)} contains a comma, which separates names in a list`,
  );
}

function searchOf(query: Query): string {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined && value !== null) search.set(name, String(value));
  }
  return search.size === 0 ? '' : `?${search}`;
}
