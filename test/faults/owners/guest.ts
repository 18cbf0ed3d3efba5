import { randomInt } from 'node:crypto';
import http from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Reply, versionOf } from '../../harness/http.ts';
import type { Address, Grant, Sighting } from './oracle.ts';
import type { Run } from './platform.ts';

const PATHS = ['/self/node/secret', '/self', '/latest/user-data'];
const SECRET = /secret-[\w.-]+/g;
const EVENT_ID = /^id: (\d+)$/m;
const PAUSE_MS = 20;

/** A request on a cut-off node must not keep its guest from the others for long. */
const PATIENCE_MS = 1500;

/** Asks random nodes in one way, and records what it sees. It keeps its token until a node refuses it. */
export class Guest {
  readonly #run: Run;
  readonly #address: Address;
  readonly #kind: Sighting['kind'];
  #token: (Grant & { readonly text: string }) | null = null;

  constructor(run: Run, address: Address, kind: Sighting['kind']) {
    this.#run = run;
    this.#address = address;
    this.#kind = kind;
  }

  async live(): Promise<void> {
    while (!this.#run.signal.aborted) {
      if (this.#address.needsToken && this.#token === null) await this.#getToken();
      await this.#look();
      await sleep(PAUSE_MS);
    }
  }

  async #getToken(): Promise<void> {
    const headers = { 'X-Metad-Token-TTL-Seconds': 3600 };
    const reply = await this.#send({ method: 'PUT', path: '/latest/api/token', headers });
    if (reply?.status !== 200) return;
    this.#token = { text: reply.text, heldAt: performance.now() };
    this.#run.count('tokens');
  }

  async #look(): Promise<void> {
    const [kind, token, sentAt] = [this.#kind, this.#token, performance.now()];
    const reply = await this.#send({
      path: `${PATHS[randomInt(PATHS.length)]}${kind === 'wait' ? '?wait=true&timeout=1' : ''}`,
      headers: {
        ...(token && { 'X-Metad-Token': token.text }),
        ...(kind === 'event' && { Accept: 'text/event-stream' }),
      },
    });
    if (reply?.status === 401) this.#token = null;
    if (reply?.status === 503 && reply.headers['x-metad-stale']) this.#run.count('refused as stale');
    if (reply?.status !== 200 && reply?.status !== 404) return;
    const isMarked = reply.headers['x-metad-stale'] !== undefined;
    const grants = [{ heldAt: Number.POSITIVE_INFINITY }, ...(token ? [token] : [])];
    for (const { text, version } of statesIn(reply)) {
      const secret = [...new Set(text.match(SECRET))].join(' and ') || null;
      this.#address.sightings.push({ kind, node: reply.node, secret, version, isMarked, sentAt, grants });
      this.#run.count(secret === null ? `${kind}s without an owner` : `${kind}s`);
    }
  }

  async #send(request: http.RequestOptions): Promise<(Reply & { readonly node: number }) | null> {
    const { cluster, count } = this.#run;
    const { ip, network } = this.#address;
    const node = randomInt(cluster.ids.length) + 1;
    const reply = await collect({
      ...request,
      port: cluster.node(node).ports.metadata,
      headers: { ...request.headers, 'X-Forwarded-For': ip, 'X-Metad-Network': network },
    });
    count(reply === null ? 'no response' : `status ${reply.status}`);
    return reply && { ...reply, node };
  }
}

const isStream = ({ headers }: Pick<Reply, 'headers'>): boolean =>
  String(headers['content-type']).startsWith('text/event-stream');

/** Resolves to a complete response, or to the part of a stream that has arrived. Otherwise null. */
function collect(options: http.RequestOptions): Promise<Reply | null> {
  const signal = AbortSignal.timeout(PATIENCE_MS);
  return new Promise((resolve) => {
    let finish = (): void => resolve(null);
    const request = http.request({ ...options, host: '127.0.0.1', agent: false, signal }, (response) => {
      const reply = {
        status: response.statusCode ?? 0,
        headers: response.headers,
        headerNames: [],
        text: '',
      };
      finish = () => resolve(response.readableEnded || isStream(reply) ? reply : null);
      response.on('close', finish).on('data', (chunk) => {
        reply.text += chunk;
      });
    });
    request.on('error', () => finish()).end();
  });
}

function statesIn(reply: Reply): { text: string; version: number }[] {
  if (!isStream(reply)) return [{ text: reply.text, version: versionOf(reply) }];
  return reply.text
    .split('\n\n')
    .slice(0, -1)
    .filter((text) => /^data: /m.test(text) && EVENT_ID.test(text))
    .map((text) => ({ text, version: Number(EVENT_ID.exec(text)?.[1]) }));
}
