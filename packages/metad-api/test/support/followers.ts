import { expect, vi } from 'vitest';
import { MetadClient } from '../../src/client/index.ts';
import type { MetadApps } from '../../src/metad-apps.ts';
import { listening } from './listening.ts';
import { askMetadata, JSON_TYPE, type Sent, settle, versionOf } from './test-node.ts';
import { TestStream } from './test-stream.ts';

export const KINDS = ['long poll', 'long poll with ETag', 'envelope', 'ETag', 'SSE', 'typed client'] as const;
export type Kind = (typeof KINDS)[number];

/** More requests of one follower between two checks are a loop. */
const MAX_REQUESTS = 50;

interface Envelope {
  readonly version: number;
  readonly access: string;
  readonly value: unknown;
}

interface Follower {
  readonly kind: Kind;
  readonly path: string;
  readonly sent: Sent;
  /** The contents that it has believed, oldest first. Null: missing. */
  readonly seen: unknown[];
  /** The last `access` that a follower of envelopes has seen. */
  access?: string;
  requests: number;
  /** Brings `seen` up to date, if it does not follow by itself. */
  look?: () => Promise<void>;
}

/**
 * Clients that follow versions, as the documents tell them to. `check` compares what they believe with a plain read. No time
 * passes meanwhile, so no time-out hides a missed change.
 */
export class Followers {
  readonly #node: { readonly apps: MetadApps };
  readonly #all: Follower[] = [];
  readonly #running: Promise<void>[] = [];
  readonly #stopped = new AbortController();
  #gate: PromiseWithResolvers<void> | null = null;
  /** Wakes each follower that can't read at all, for lack of a session token. */
  readonly #refused = new Set<() => void>();
  #fault: unknown = null;

  /** A test may replace `node.apps`, as a restart does. It must hold no other request open. */
  constructor(node: { readonly apps: MetadApps }) {
    this.#node = node;
  }

  /** Returns the contents that the new follower will have believed. */
  add(kind: Kind, path: string, sent: Sent): readonly unknown[] {
    const follower: Follower = { kind, path, sent, seen: [], requests: 0 };
    this.#all.push(follower);
    this.#running.push(
      this.#follow(follower).catch((error: unknown) => {
        this.#fault ??= error;
      }),
    );
    return follower.seen;
  }

  /** Until the next check, a follower whose request ends sends no new one. */
  delay(): void {
    this.#gate ??= Promise.withResolvers();
  }

  async check(): Promise<void> {
    this.#open();
    const held = this.#all.filter(({ kind }) => kind !== 'ETag').length;
    const isIdle = () => this.#node.apps.waiters() + this.#refused.size === held;
    await settle();
    await vi.waitUntil(
      async () => {
        const wasIdle = isIdle();
        await settle();
        return this.#fault !== null || (wasIdle && isIdle());
      },
      { timeout: 30_000, interval: 1 },
    );
    if (this.#fault !== null) throw this.#fault;
    for (const follower of this.#all) {
      const { kind, path, sent, seen } = follower;
      follower.requests = 0;
      const plain = await this.#ask(follower, path);
      if (isRefusal(plain)) continue;
      await follower.look?.();
      expect(seen.at(-1), `${kind} of ${JSON.stringify(sent)} at ${path}`).toEqual(await contentOf(plain));
      if (kind !== 'envelope') continue;
      const { access } = await envelopeOf(await this.#ask(follower, `${path}?envelope=true`));
      expect(follower.access, `access of ${JSON.stringify(sent)} at ${path}`).toBe(access);
    }
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    this.#open();
    await Promise.all(this.#running);
  }

  async #follow(follower: Follower): Promise<void> {
    if (follower.kind === 'SSE') return this.#stream(follower);
    if (follower.kind === 'typed client') return this.#watch(follower);
    if (follower.kind === 'envelope') return this.#pollEnvelopes(follower);
    const poll = this.#poller(follower);
    if (follower.kind === 'ETag') follower.look = poll;
    else while (!this.#stopped.signal.aborted) await poll();
  }

  /** Returns a function that sends the next request, with the version of the last response. */
  #poller(follower: Follower): () => Promise<void> {
    const { kind, path, seen } = follower;
    let version: number | null = null;
    return async () => {
      await this.#mayAsk(follower);
      const query =
        version === null || kind === 'ETag' ? '' : `?wait=true&timeout=600&prev_version=${version}`;
      const tag = version === null || kind === 'long poll' ? {} : { 'if-none-match': `"${version}.json"` };
      const response = await this.#ask(follower, path + query, tag);
      expect(versionOf(response)).toBeGreaterThanOrEqual(version ?? 0);
      version = versionOf(response);
      if (isRefusal(response)) await this.#restIfRefused(follower);
      else if (response.status === 200 || response.status === 404) seen.push(await contentOf(response));
    };
  }

  /** It sees no header, as behind Neutron's proxy. */
  async #pollEnvelopes(follower: Follower): Promise<void> {
    let wait = '';
    while (!this.#stopped.signal.aborted) {
      await this.#mayAsk(follower);
      const response = await this.#ask(follower, `${follower.path}?envelope=true${wait}`, { accept: '*/*' });
      if (isRefusal(response)) await this.#restIfRefused(follower);
      if (response.status !== 200 && response.status !== 404) continue;
      const { version, access, value } = await envelopeOf(response);
      expect(version).toBe(versionOf(response));
      follower.seen.push(value);
      follower.access = access;
      wait = `&wait=true&timeout=600&prev_version=${version}`;
    }
  }

  /** It ignores an empty `id`, as some libraries do. */
  async #stream(follower: Follower): Promise<void> {
    const { path, seen } = follower;
    let lastId: string | undefined;
    while (!this.#stopped.signal.aborted) {
      await this.#mayAsk(follower);
      const sent = await this.#sent(follower, lastId === undefined ? {} : { 'last-event-id': lastId });
      const stream = await TestStream.open(this.#node, path, sent).catch((error) => {
        if (!isRefusal(error.cause)) throw error;
        return this.#restIfRefused(follower);
      });
      if (stream === undefined) continue;
      let taken = 0;
      follower.look = async () => {
        const events = (await stream.events()).filter(({ event }) => event !== 'stopping');
        seen.push(...events.slice(taken).map(({ data }) => data));
        taken = events.length;
      };
      const leave = () => stream.destroy();
      this.#stopped.signal.addEventListener('abort', leave);
      if (!this.#stopped.signal.aborted) await stream.closed;
      this.#stopped.signal.removeEventListener('abort', leave);
      await follower.look();
      lastId = stream.lastId ?? lastId;
    }
  }

  /** The client needs a socket. A server passes its requests on, as those of the follower. */
  async #watch(follower: Follower): Promise<void> {
    const { server, port } = await listening(async ({ url = '', headers }, outgoing) => {
      try {
        const response = await this.#passOn(follower, url, Object(headers));
        outgoing.writeHead(response.status, [...response.headers].flat()).end(await response.bytes());
      } catch (error) {
        this.#fault ??= error;
      }
    });
    // A request that the client gives up would stay in `#passOn`, and be counted twice.
    const patience = { attemptTimeoutMs: 600_000, firstBackoffMs: 1, maxBackoffMs: 50 };
    const client = new MetadClient({ endpoints: [`http://127.0.0.1:${port}`], ...patience });
    try {
      for await (const state of client.watch(follower.path, {
        signal: this.#stopped.signal,
        waitSeconds: 600,
      }))
        follower.seen.push(state.found ? state.value : null);
    } finally {
      client.close();
      server.close();
    }
  }

  async #mayAsk(follower: Follower): Promise<void> {
    await this.#gate?.promise;
    follower.requests += 1;
    if (follower.requests > MAX_REQUESTS)
      throw new Error(`${follower.kind} of ${JSON.stringify(follower.sent)} spins`);
  }

  #open(): void {
    this.#gate?.resolve();
    this.#gate = null;
    for (const wake of this.#refused) wake();
    this.#refused.clear();
  }

  /** Repeats a refused request, as the client would with a session of its own. */
  async #passOn(follower: Follower, url: string, headers: Record<string, string>): Promise<Response> {
    for (;;) {
      await this.#mayAsk(follower);
      const response = await this.#ask(follower, url, headers);
      if (!isRefusal(response) || this.#stopped.signal.aborted) return response;
      await this.#restIfRefused(follower);
    }
  }

  async #restIfRefused(follower: Follower): Promise<undefined> {
    if (!isRefusal(await this.#ask(follower, follower.path)) || this.#stopped.signal.aborted) return;
    await new Promise<void>((resolve) => this.#refused.add(resolve));
  }

  async #ask(follower: Follower, url: string, headers: Record<string, string> = {}): Promise<Response> {
    return askMetadata(this.#node.apps, url, await this.#sent(follower, { ...JSON_TYPE, ...headers }));
  }

  /** Each request has a new session token, if the node issues one. */
  async #sent({ sent }: Follower, more: Record<string, string>): Promise<Sent> {
    const forToken = {
      ...sent,
      method: 'PUT',
      headers: { ...sent.headers, 'x-metad-token-ttl-seconds': '600' },
    };
    const issued = await askMetadata(this.#node.apps, '/latest/api/token', forToken);
    const token = issued.ok ? { 'x-metad-token': await issued.text() } : {};
    return { ...sent, headers: { ...more, ...sent.headers, ...token }, signal: this.#stopped.signal };
  }
}

export function envelopeOf(response: Response): Promise<Envelope> {
  return response.json() as Promise<Envelope>;
}

function isRefusal({ status }: { readonly status: number }): boolean {
  return status === 401 || status === 403;
}

/** The body as an event or the typed client shows it. A boot file is plain text. */
async function contentOf(response: Response): Promise<unknown> {
  if (response.status === 404) return null;
  expect(response.status).toBe(200);
  return response.headers.get('content-type')?.includes('json') ? response.json() : response.text();
}
