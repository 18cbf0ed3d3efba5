import http, { type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { connect, type WaysToConnect } from '../tls/connect.ts';

// A small HTTP client for a node's cluster port, used for joining, for asking a member for its status, and by metadctl.
// Unlike `fetch`, it can use a pre-shared key, and try several ways to connect.

/** No response began within `headersTimeoutMs`. */
export class HeadersTimeoutError extends Error {}

const HTTPS_PORT = 443;

export interface RequestOptions {
  readonly method: 'GET' | 'HEAD' | 'POST';
  readonly headers?: Readonly<Record<string, string>>;
  /** Maximum time until the response begins. */
  readonly headersTimeoutMs: number;
  /** Maximum pause within the response. */
  readonly silenceTimeoutMs: number;
  readonly signal: AbortSignal;
  /** The TLS settings to try, in order; see `connect`. Default: a plain connection. */
  readonly ways?: WaysToConnect;
}

/**
 * Sends a request on a new connection. Resolves when the response begins. The caller must read or destroy its body.
 * Rejects with a HeadersTimeoutError, an abort error, or the error of the connection.
 */
export async function sendRequest(url: URL, options: RequestOptions): Promise<IncomingMessage> {
  const { method, headers = {}, headersTimeoutMs, silenceTimeoutMs, signal, ways = [null] } = options;
  const deadline = new AbortController();
  const timeoutError = new HeadersTimeoutError(`no answer within ${headersTimeoutMs} ms`);
  using _timer = setTimeout(() => deadline.abort(timeoutError), headersTimeoutMs);
  const socket = await openConnection(url, ways, AbortSignal.any([signal, deadline.signal]));
  return await new Promise((resolve, reject) => {
    const createConnection = () => socket;
    const request = http.request(url, { protocol: 'http:', method, headers, signal, createConnection });
    deadline.signal.addEventListener('abort', () => request.destroy(timeoutError));
    request.on('error', reject);
    request.on('response', (response) => {
      response.setTimeout(silenceTimeoutMs, () => {
        response.destroy(new Error(`no data for ${silenceTimeoutMs} ms`));
      });
      resolve(response);
    });
    request.end();
  });
}

/** Connects to the host of the URL. If the signal is aborted first, rejects with its reason. */
function openConnection({ hostname, port }: URL, ways: WaysToConnect, signal: AbortSignal): Promise<Socket> {
  const host = hostname.replace(/^\[(.*)\]$/, '$1');
  return new Promise((resolve, reject) => {
    const giveUp = connect({ host, port: Number(port) || HTTPS_PORT }, ways, (outcome) => {
      signal.removeEventListener('abort', abort);
      if (outcome instanceof Error) reject(outcome);
      else resolve(outcome.socket);
    });
    function abort(): void {
      giveUp();
      reject(signal.reason);
    }
    signal.addEventListener('abort', abort);
  });
}

/** Reads at most the first `maxBytes` of a response. */
export async function readStart(body: AsyncIterable<Buffer>, maxBytes: number): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    chunks.push(chunk);
    bytes += chunk.byteLength;
    if (bytes >= maxBytes) break;
  }
  return Buffer.concat(chunks).toString('utf8', 0, maxBytes);
}
