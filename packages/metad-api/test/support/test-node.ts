import { isMacClient } from '@metad/kv-store/internal';
import { onTestFinished } from 'vitest';
import { waitFor } from '../../../../test/harness/wait-for.ts';
import { type Answer, wireFormOf } from '../../src/core/http/answer.ts';
import { type ApiRequest, accountOfPeer, type BudgetAccountOf } from '../../src/core/http/api-request.ts';
import { REQUEST_ID_HEADER } from '../../src/core/http/headers.ts';
import { urlOf } from '../../src/core/routing/node-listener.ts';
import { apiRequestOf } from '../../src/core/routing/web-request-adapter.ts';
import { scheduler } from '../../src/core/scheduler.ts';
import { DEFAULT_METAD_SETTINGS, type MetadSettings } from '../../src/core/settings.ts';
import type { Clock } from '../../src/core/wait/deadlines.ts';
import { createMetadApps, type MetadApps, type MetadDependencies } from '../../src/metad-apps.ts';
import { InProcessReplica } from './in-process-replica.ts';
import { GATEWAY_KEY, nicHeaders } from './test-gateway.ts';

const REAL_CLOCK = scheduler.clock;

/** A clock that advances only when a test says so. */
export class ManualClock implements Clock {
  #now = 1_000_000;
  readonly #timers = new Set<() => void>();

  get timerCount(): number {
    return this.#timers.size;
  }

  /** The number of timers once the idle watches have expired. */
  timersLater(): number {
    this.advance(30_100);
    return this.timerCount;
  }

  now(): number {
    return this.#now;
  }

  every(_intervalMs: number, run: () => void): () => void {
    this.#timers.add(run);
    return () => this.#timers.delete(run);
  }

  advance(ms: number): void {
    this.#now += ms;
    for (const run of [...this.#timers]) run();
  }
}

/**
 * Stops the scheduler's clock until the test ends. On a slow machine, the scheduler would otherwise queue reads, and a
 * jump of a `ManualClock` would make them late.
 */
export function stopSchedulerClock(): void {
  scheduler.clock = { now: () => 0 };
  onTestFinished(() => {
    scheduler.clock = REAL_CLOCK;
  });
}

export interface Sent {
  readonly client?: string;
  readonly method?: string;
  readonly headers?: Record<string, string>;
  readonly body?: unknown;
  readonly rawBody?: string | Uint8Array<ArrayBuffer> | ReadableStream<Uint8Array>;
  readonly signal?: AbortSignal;
}

export interface NodeParts extends Partial<MetadDependencies> {
  /** The state to start with, from `storedOnce`. Default: an empty one. */
  readonly stored?: Uint8Array;
}

/** Both APIs of one node, in this process. */
export class TestNode {
  readonly replica: InProcessReplica;
  readonly clock = new ManualClock();
  readonly apps: MetadApps;

  constructor(settings: Partial<MetadSettings> = {}, { stored, ...more }: NodeParts = {}) {
    this.replica = new InProcessReplica(stored);
    this.apps = createMetadApps({
      replica: this.replica,
      settings: { ...DEFAULT_METAD_SETTINGS, ...settings },
      clock: this.clock,
      barrierSpacingMs: 0,
      ...more,
    });
    // The number of tasks in a turn must not depend on the speed of this machine.
    scheduler.clock = this.clock;
    onTestFinished(async () => {
      // Waits that end now must not read the state, because it is closed next.
      this.replica.caughtUp = false;
      this.apps.stop();
      this.replica.close();
      // The test may have ended within a turn of the scheduler, which needs its clock.
      await new Promise((resolve) => setImmediate(resolve));
      scheduler.clock = REAL_CLOCK;
    });
  }

  /** `path` is sent unchanged, as on the request line. */
  async metadata(path: string, sent: Sent = {}): Promise<Response> {
    return askMetadata(this.apps, path, sent);
  }

  async manage(method: string, path: string, body?: unknown, sent: Sent = {}): Promise<Response> {
    return askManage(this.apps, path, { ...sent, method, body });
  }

  /** Sends a write that must succeed. Resolves to the version of the answer. */
  async write(method: string, path: string, body?: unknown): Promise<number> {
    const response = await this.manage(method, path, body);
    if (response.status !== 200) throw new Error(`${method} ${path}: ${await response.text()}`);
    return versionOf(response);
  }

  /** Sets the rules of a client, so that it may read these paths only. */
  async allow(client: string, ...paths: string[]): Promise<number> {
    return this.write('POST', '/v1/rule', { [client]: paths.map((path) => ({ path, mode: 1 })) });
  }

  async json(path: string, client?: string): Promise<unknown> {
    const sent = { headers: JSON_TYPE, ...(client === undefined ? {} : { client }) };
    return (await this.metadata(path, sent)).json();
  }

  /** Sends a request, and resolves when it is held. */
  async hold(path: string, sent: Sent = {}): Promise<Held> {
    const before = this.apps.waiters();
    const held = new Held(this.metadata(path, { headers: JSON_TYPE, ...sent }));
    await waitFor(() => {
      if (this.apps.waiters() <= before) throw new Error(`${path} is not held`);
    });
    return held;
  }
}

/** A request in flight. */
export class Held {
  readonly response: Promise<Response>;
  #isAnswered = false;

  constructor(response: Promise<Response>) {
    this.response = response;
    void response.then(() => {
      this.#isAnswered = true;
    });
  }

  /** Whether the request is answered, after all pending turns of the event loop have run. */
  async isAnswered(): Promise<boolean> {
    await settle();
    return this.#isAnswered;
  }

  async json(): Promise<unknown> {
    return (await this.response).json();
  }
}

export const JSON_TYPE = { accept: 'application/json' };
export const NOT_FOUND = { code: 404, message: 'Not found', type: 'ERROR' };

export function versionOf(response: Response): number {
  return Number(response.headers.get('x-metad-version') ?? Number.NaN);
}

/** Runs all pending turns of the event loop. */
export async function settle(): Promise<void> {
  for (let turn = 0; turn < 5; turn += 1) await new Promise((resolve) => setImmediate(resolve));
}

/** Sends a request to the metadata API and resolves to its answer. Rejects when the answer is a stream. */
export function askMetadata(apps: MetadApps, path: string, sent: Sent = {}): Promise<Response> {
  const { promise: answered, resolve, reject } = Promise.withResolvers<Response>();
  apps.metadata(requestOf(path, sent, { accountOf: apps.claimants.ofRequest, whenAnswered: answered }), {
    answer: (answer, requestId) => resolve(responseOf(answer, requestId, sent)),
    open() {
      reject(new Error(`${path} is a stream`));
      throw new Error(`${path} is a stream`);
    },
  });
  return answered;
}

export function askManage(apps: MetadApps, path: string, sent: Sent): Promise<Response> {
  const { promise: answered, resolve, reject } = Promise.withResolvers<Response>();
  const http = requestOf(path, { client: '127.0.0.1', ...sent }, { whenAnswered: answered });
  const { method = 'GET', headers = {} } = sent;
  Promise.resolve(apps.manage.app.request(urlOf(http), { method, headers }, { http })).then(resolve, reject);
  return answered;
}

/** A request without a socket. `path` is separate, because the URL of a Web Request would be normalized. */
export function requestOf(
  path: string,
  sent: Sent,
  more: { readonly accountOf?: BudgetAccountOf; readonly whenAnswered?: Promise<unknown> } = {},
): ApiRequest {
  const { client = '10.1.0.1' } = sent;
  if (!isMacClient(client)) {
    const { accountOf = accountOfPeer, whenAnswered } = more;
    const request = Object.assign(apiRequestOf(webRequestOf(sent), path, whenAnswered), {
      peerAddress: client,
    });
    return Object.defineProperty(request, 'claimant', { get: () => accountOf(request) });
  }
  const relayed = { ...sent, client: '192.0.2.9', headers: { ...sent.headers, ...nicHeaders(client) } };
  return Object.assign(requestOf(path, relayed, more), { gatewayKey: GATEWAY_KEY });
}

/** A real Request takes longer to make than most answers, so only a body gets one. */
function webRequestOf({
  method = 'GET',
  headers = {},
  body,
  rawBody,
  signal = new AbortController().signal,
}: Sent) {
  const payload = rawBody ?? (body === undefined ? undefined : JSON.stringify(body));
  if (payload === undefined) return { method, headers: new Headers(headers), signal, body: null };
  const init = { method, headers, signal, body: payload, duplex: 'half' as const };
  return new Request('http://localhost/', init);
}

/** As with `node:http`, the answer to HEAD has no body. */
export function responseOf(answer: Answer, requestId: string, { method }: Sent = {}): Response {
  const { fields, body } = wireFormOf(answer);
  const headers: [string, string][] = [[REQUEST_ID_HEADER, requestId]];
  for (let i = 0; i + 1 < fields.length; i += 2) headers.push([fields[i] ?? '', fields[i + 1] ?? '']);
  const response = new Response(null, { status: answer.status, headers });
  if (answer.status === 304 || method === 'HEAD') return response;
  return withBody(response, typeof body === 'string' ? Buffer.from(body) : Buffer.concat([body].flat()));
}

const UTF8 = new TextDecoder();

/** The body can be read only as a whole. That saves a Web stream, which takes longer to make than most answers. */
function withBody(response: Response, bytes: Uint8Array): Response {
  return Object.defineProperties(response, {
    bytes: { value: async () => new Uint8Array(bytes) },
    arrayBuffer: { value: async () => new Uint8Array(bytes).buffer },
    text: { value: async () => UTF8.decode(bytes) },
    json: { value: async () => JSON.parse(UTF8.decode(bytes)) },
  });
}
