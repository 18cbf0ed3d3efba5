import { type Agent, get } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

/** The time after which metad-agent gives up a read. */
export const PATIENCE_MS = 8000;

export interface Request {
  readonly port: number;
  readonly path: string;
  /** The source address. */
  readonly address: string;
  /** Default: a new connection. */
  readonly agent?: Agent;
  readonly signal?: AbortSignal;
}

export interface Response {
  /** 0 if no complete response has arrived. */
  readonly status: number;
  readonly bytes: number;
  readonly version?: string | undefined;
  readonly retryAfterMs?: number | undefined;
}

/** Sends a `GET`, and discards the body of the response. */
export function request({ port, path, address, agent, signal }: Request): Promise<Response> {
  const headers = { Accept: 'application/json' };
  const options = { host: '127.0.0.1', port, path, headers, localAddress: address, agent: agent ?? false };
  return new Promise((resolve) => {
    const fail = (): void => resolve({ status: 0, bytes: 0 });
    get({ ...options, ...(signal && { signal }) }, (response) => {
      const retryAfter = response.headers['retry-after'];
      let bytes = 0;
      response.on('data', (piece: Buffer) => {
        bytes += piece.length;
      });
      response.on('error', fail).on('end', () =>
        resolve({
          status: response.statusCode ?? 0,
          bytes,
          version: response.headers['x-metad-version']?.toString(),
          retryAfterMs: retryAfter === undefined ? undefined : 1000 * Number(retryAfter),
        }),
      );
    }).on('error', fail);
  });
}

/** Clients that repeat each request until it succeeds, or until they are stopped. */
export class Clients {
  refused = 0;
  abandoned = 0;
  /** Requests with any other outcome than success, refusal or timeout. */
  failed = 0;
  readonly #minBytes: number;
  readonly #open = new Set<AbortController>();
  #isStopped = false;

  /** A response below `minBytes` cannot contain all values. */
  constructor(minBytes: number) {
    this.#minBytes = minBytes;
  }

  /** Returns null if the clients have been stopped. */
  async read(what: Request, patienceMs = PATIENCE_MS): Promise<Response | null> {
    while (!this.#isStopped) {
      const attempt = new AbortController();
      const timer = setTimeout(() => attempt.abort(), patienceMs);
      this.#open.add(attempt);
      const response = await request({ ...what, signal: attempt.signal });
      this.#open.delete(attempt);
      clearTimeout(timer);
      if (this.#isStopped) break;
      if (response.status === 200) {
        if (response.bytes >= this.#minBytes) return response;
        throw new Error(
          `${what.address} received ${response.bytes} bytes instead of at least ${this.#minBytes}`,
        );
      }
      if (attempt.signal.aborted) this.abandoned += 1;
      else {
        this[response.retryAfterMs === undefined ? 'failed' : 'refused'] += 1;
        await sleep(response.retryAfterMs ?? 1000);
      }
    }
    return null;
  }

  stop(): void {
    this.#isStopped = true;
    for (const attempt of this.#open) attempt.abort();
  }
}
