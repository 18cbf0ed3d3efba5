// The client's transport in a browser, on `fetch`. Bundlers resolve `#platform` to this file instead of node-platform.ts, so
// both have the same exports.

import {
  type ExchangeOptions,
  type NoAnswer,
  type NodeAnswer,
  noAnswer,
  type Outgoing,
  type Transport,
  tooLarge,
} from './exchange.ts';

/** The browser owns the connections and their TLS, so `tls` and `connectTimeoutMs` have no effect. There are no downloads. */
export function createTransport(): Transport {
  return { exchange, close: () => undefined };
}

async function exchange(
  node: URL,
  { method, target, headers, body, timeLimitMs }: Outgoing,
  { limits, signals }: ExchangeOptions,
): Promise<NodeAnswer | NoAnswer> {
  const timeout = AbortSignal.timeout(Math.ceil(timeLimitMs));
  try {
    const response = await fetch(node.origin + target, {
      method,
      headers,
      body: body ?? null,
      // Responses contain secrets, which must not reach the browser's disk.
      cache: 'no-store',
      // Redirects are not followed, as in Node.js: their target would receive the token.
      redirect: 'error',
      signal: AbortSignal.any([...signals, timeout]),
    });
    const bytes = await collect(response, limits.maxResponseBytes);
    if (bytes === null) return tooLarge(limits);
    // By default the decoder drops a byte order mark, which is a part of a boot file.
    const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
    return {
      type: 'answer',
      status: response.status,
      headers: Object.fromEntries(response.headers),
      text,
      bytes,
    };
  } catch (cause) {
    for (const signal of signals) signal.throwIfAborted();
    const reason = timeout.aborted
      ? `did not send a complete response within ${Math.round(timeLimitMs)} ms`
      : cause instanceof Error
        ? cause.message
        : String(cause);
    // A browser does not tell whether it had a connection.
    return noAnswer(reason, true, cause);
  }
}

/** Returns null if the body exceeds `maxBytes`. It uses a reader, because Firefox logs an error for each pipe that is aborted. */
async function collect({ body }: Response, maxBytes: number): Promise<Uint8Array | null> {
  if (body === null) return new Uint8Array();
  const reader = body.getReader();
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  for (let bytes = 0; ;) {
    const { done, value } = await reader.read();
    if (done) return new Uint8Array(await new Blob(chunks).arrayBuffer());
    chunks.push(value);
    bytes += value.length;
    if (bytes <= maxBytes) continue;
    await reader.cancel();
    return null;
  }
}

export function toBase64(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
}

/** `crypto.randomUUID` is missing on pages without TLS. */
export function randomKey(): string {
  return toBase64(crypto.getRandomValues(new Uint8Array(18)));
}
