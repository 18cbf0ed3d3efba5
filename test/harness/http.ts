import http from 'node:http';

/** A request on its own connection, so that no test depends on connections of earlier ones. */
export interface Request {
  readonly port: number;
  readonly path: string;
  readonly method?: string | undefined;
  /** The address of the client. Linux has all of 127.0.0.0/8. */
  readonly from?: string | undefined;
  readonly headers?: http.OutgoingHttpHeaders | undefined;
  readonly body?: string | Buffer | undefined;
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Only the start of a longer body is kept. */
  readonly maxBytes?: number | undefined;
  /** Called when the whole request has been passed to the kernel. */
  readonly onSent?: (() => void) | undefined;
}

export interface Reply {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  /** The header names as sent, in their original case. */
  readonly headerNames: readonly string[];
  readonly text: string;
}

const REPLY_TIMEOUT_MS = 30_000;

/**
 * Rejects if there is no complete answer: the connection was refused or closed, or silent for `timeoutMs`.
 */
export function send(request: Request): Promise<Reply> {
  const { port, path, method = 'GET', headers = {}, body, timeoutMs = REPLY_TIMEOUT_MS, signal } = request;
  const length = body === undefined ? {} : { 'Content-Length': Buffer.byteLength(body) };
  return new Promise((resolve, reject) => {
    const options = {
      host: '127.0.0.1',
      port,
      path,
      method,
      headers: { ...headers, ...length },
      agent: false,
      localAddress: request.from,
    };
    const outgoing = http.request({ ...options, ...(signal && { signal }) }, (incoming) => {
      collect(incoming, request.maxBytes).then(resolve, reject);
    });
    outgoing.setTimeout(timeoutMs, () => {
      outgoing.destroy(new Error(`${method} ${path} on port ${port}: no answer within ${timeoutMs} ms`));
    });
    outgoing.on('error', reject);
    if (request.onSent) outgoing.on('finish', request.onSent);
    outgoing.end(body);
  });
}

async function collect(incoming: http.IncomingMessage, maxBytes = Number.POSITIVE_INFINITY): Promise<Reply> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of incoming) {
    if (bytes < maxBytes) chunks.push(chunk);
    bytes += chunk.length;
  }
  return {
    status: incoming.statusCode ?? 0,
    headers: incoming.headers,
    headerNames: incoming.rawHeaders.filter((_, index) => index % 2 === 0),
    text: Buffer.concat(chunks).toString('utf8'),
  };
}

/** Parses the body as JSON. Throws with the status and the body if it is invalid. */
export function json(reply: Reply): unknown {
  try {
    return JSON.parse(reply.text);
  } catch (cause) {
    throw new Error(`not JSON: ${reply.status} ${reply.text.slice(0, 300)}`, { cause });
  }
}

/** The version in the headers of an answer. Throws if there is none. */
export function versionOf(reply: Reply): number {
  const value = reply.headers['x-metad-version'];
  if (typeof value !== 'string' || !/^\d+$/.test(value)) {
    throw new Error(`no X-Metad-Version in the answer ${reply.status} ${reply.text.slice(0, 300)}`);
  }
  return Number(value);
}
