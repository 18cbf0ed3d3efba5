import { setTimeout as sleep } from 'node:timers/promises';
import { type Reply, send } from '../../harness/http.ts';

/** In practice no timeout, like the real client. */
const NO_TIMEOUT_MS = 600_000;
const MAX_CONNECTION_ERRORS = 3;
/**
 * Confd pauses for two seconds after an error, and for one, two, four and eight seconds while it looks for a
 * node.
 */
const PAUSE_MS = 100;

interface Connection {
  readonly port: number;
  /** The version of its last answer to a wait, or 0 if there was none. */
  waitIndex: number;
  errors: number;
}

export interface ConfdOptions {
  readonly ports: readonly number[];
  /** The path that it waits on. */
  readonly prefix: string;
  /** The keys that its template needs. If one is missing, it renders nothing. */
  readonly keys: readonly string[];
  readonly signal: AbortSignal;
}

/**
 * Behaves like confd with metad as its backend, in watch mode. It waits for any change below its prefix,
 * ignores the answer, and then reads its keys one by one. It sends a version only to the node that returned
 * it, and 0 to a new node. It ignores the status of reads, and treats every status except 200 as an error of
 * a wait. After three failed connections it changes to the next node that answers anything.
 */
export class ConfdClient {
  /** The rendered values, without repetitions. */
  readonly rendered: Readonly<Record<string, string>>[] = [];
  readonly ended: Promise<void>;
  readonly #options: ConfdOptions;
  readonly #connections: readonly Connection[];
  #turn = 0;
  #isWaiting = false;

  constructor(options: ConfdOptions) {
    this.#options = options;
    this.#connections = options.ports.map((port) => ({ port, waitIndex: 0, errors: 0 }));
    this.ended = this.#run();
  }

  /** The metadata port of the node that it waits on, or null if it is not waiting. */
  get waitingOn(): number | null {
    return this.#isWaiting ? this.#current.port : null;
  }

  get #current(): Connection {
    const connection = this.#connections[this.#turn % this.#connections.length];
    if (connection === undefined) throw new Error('there are no nodes');
    return connection;
  }

  async #run(): Promise<void> {
    const { signal } = this.#options;
    let lastIndex = 0;
    while (!signal.aborted) {
      const index = await this.#watchPrefix(lastIndex);
      if (index === null) await sleep(PAUSE_MS);
      else {
        lastIndex = index;
        await this.#process();
      }
    }
  }

  /** Returns the next version to wait after, or null after an error. */
  async #watchPrefix(lastIndex: number): Promise<number | null> {
    if (this.#current.errors >= MAX_CONNECTION_ERRORS) await this.#selectConnection();
    const connection = this.#current;
    if (lastIndex === 0) {
      connection.waitIndex = 1;
      return 1;
    }
    const version = connection.waitIndex === 0 ? 0 : lastIndex;
    this.#isWaiting = true;
    const reply = await this.#get(`${this.#options.prefix}?wait=true&prev_version=${version}`);
    this.#isWaiting = false;
    if (reply === null) return null;
    if (reply.status !== 200) return null;
    connection.waitIndex = Number(reply.headers['x-metad-version']);
    return connection.waitIndex;
  }

  async #process(): Promise<void> {
    const values = new Map<string, string>();
    for (const key of this.#options.keys) {
      const reply = await this.#get(key);
      if (reply === null) return;
      // confd fails on a body that is not JSON, as that of a 503.
      if (!reply.headers['content-type']?.includes('json')) return;
      walk(key, JSON.parse(reply.text), values);
    }
    // A template that needs a missing value fails, and the file is not changed.
    if (!this.#options.keys.every((key) => values.has(key))) return;
    const last = JSON.stringify(this.rendered.at(-1));
    const next = Object.fromEntries(values);
    if (JSON.stringify(next) !== last) this.rendered.push(next);
  }

  async #selectConnection(): Promise<void> {
    for (let step = 0; step < this.#connections.length; step += 1) {
      this.#turn += 1;
      if ((await this.#get('/')) === null) continue;
      this.#current.errors = 0;
      return;
    }
  }

  /** Returns null if there is no answer. */
  async #get(path: string): Promise<Reply | null> {
    const connection = this.#current;
    const { signal } = this.#options;
    try {
      const headers = { Accept: 'application/json', 'User-Agent': 'Go-http-client/1.1' };
      return await send({ port: connection.port, path, headers, timeoutMs: NO_TIMEOUT_MS, signal });
    } catch (error) {
      if (!(error instanceof Error) || !('code' in error)) throw error;
      connection.errors += 1;
      return null;
    }
  }
}

function walk(path: string, document: unknown, values: Map<string, string>): void {
  if (typeof document === 'object' && document !== null) {
    for (const [name, member] of Object.entries(document)) walk(`${path}/${name}`, member, values);
  } else values.set(path, String(document));
}
