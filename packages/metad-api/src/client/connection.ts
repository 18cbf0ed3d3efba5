import type https from 'node:https';
import { createTransport } from '#platform';
import { AMOUNT, HEADERS, oneOf, TLS } from './checks.ts';
import type { ExchangeLimits, NoAnswer, NodeAnswer, Outgoing, Signals, Transport } from './exchange.ts';
import { MetadError } from './metad-error.ts';
import {
  type Backoff,
  hasName,
  labelOf,
  MAX_TIMER_MS,
  NodeRing,
  pause,
  pauseAfterMs,
  type RingNode,
} from './node-ring.ts';
import { type Port, Probes } from './probes.ts';
import type { Session } from './session.ts';

/** Options of both clients. */
export interface ConnectionOptions {
  /**
   * URLs of the nodes, such as `http://10.0.0.1:8080`. If a URL has a path, that path is used as a prefix for every
   * request. In Node.js, a DNS name stands for all its addresses. The client stays with one node, and switches to the next if that node fails or becomes stale (has not
   * recently confirmed that it has every write).
   */
  readonly endpoints: readonly string[];
  /** Which of the `endpoints` to use first. The default is `random`, which spreads clients over all nodes. */
  readonly startAt?: 'random' | 'first' | undefined;
  /** Time limit for each call, including retries. */
  readonly timeoutMs?: number | undefined;
  /**
   * How long the client waits for a node's response before it tries the next node. For a long poll, the poll's waiting
   * time is added to this limit. The client may switch sooner if the node does not respond to a health check.
   */
  readonly attemptTimeoutMs?: number | undefined;
  /** Time limit for connecting to one node, after the DNS lookup; then the next node is tried. Default 3 seconds. */
  readonly connectTimeoutMs?: number | undefined;
  /** Maximum size of a response. Default 64 MiB. */
  readonly maxResponseBytes?: number | undefined;
  /**
   * How long the client waits before it retries, once a request has failed on every node. The delay doubles with each
   * further failure, up to `maxBackoffMs`. Default 200 ms.
   */
  readonly firstBackoffMs?: number | undefined;
  /** Maximum pause between attempts. Default 5 seconds. */
  readonly maxBackoffMs?: number | undefined;
  /** Additional HTTP headers, which are sent with every request. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** TLS settings for `https` endpoints: the CA certificates to trust, and the client's own certificate. */
  readonly tls?: Pick<https.AgentOptions, 'ca' | 'cert' | 'key' | 'servername'> | undefined;
}

export const CONNECTION_RULES = {
  startAt: oneOf('random', 'first'),
  attemptTimeoutMs: AMOUNT,
  connectTimeoutMs: AMOUNT,
  maxResponseBytes: AMOUNT,
  firstBackoffMs: AMOUNT,
  maxBackoffMs: AMOUNT,
  headers: HEADERS,
  tls: TLS,
};

const DEFAULT_CONNECT_TIMEOUT_MS = 3000;
const DEFAULT_MAX_RESPONSE_BYTES = 64 * 1024 * 1024;
const DEFAULT_FIRST_BACKOFF_MS = 200;
const DEFAULT_MAX_BACKOFF_MS = 5000;
/** Limit for `Retry-After`: a node that specifies a longer time is tried again after this one. */
const MAX_RETRY_AFTER_MS = 30_000;
const RESOLVE_EVERY_MS = 60_000;
/** How long the first calls wait for the addresses, so that a slow lookup of one name does not block the other endpoints. */
const FIRST_LOOKUP_MS = 300;

export interface Attempt {
  readonly node: RingNode;
  readonly result: NodeAnswer | NoAnswer;
  /** Set if the request was held back, because the node does not respond to its probe. */
  readonly wasSkipped?: true;
  /** Set if a wiped or stale node has refused the credential, which it may not know, and other nodes don't respond. */
  readonly isDoubtedDenial?: true;
}

/**
 * Whether the node closed an idle keep-alive connection just as it was used again. That is not a failure, so the same node is
 * tried again at once. These retries can't go on for ever, because each one uses up a keep-alive connection.
 */
export function isIdleClose({ result }: Attempt): boolean {
  return result.type === 'failed' && result.wasIdleClose;
}

/** The connections of one client to the nodes. It decides which node is used next. */
export class Connection {
  readonly port: Port;
  readonly probes: Probes;
  readonly #ring: NodeRing;
  readonly #limits: ExchangeLimits;
  readonly #backoff: Backoff;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #session: Session | null;
  readonly #transport: Transport;
  readonly #closing = new AbortController();
  /** The newest version in any response so far. */
  #version = 0;
  #resolveAtMs = 0;
  #firstLookup: Promise<unknown> | undefined;

  /** Without a session, requests have no session token. */
  constructor(options: ConnectionOptions, session: Session | null = null, port: Port = 'metadata') {
    this.port = port;
    this.probes = new Probes(port, (node, outgoing) => this.#send(node, outgoing, undefined));
    this.#session = session;
    this.#ring = new NodeRing(options.endpoints, options.startAt ?? 'random');
    this.#limits = {
      connectTimeoutMs: options.connectTimeoutMs ?? DEFAULT_CONNECT_TIMEOUT_MS,
      maxResponseBytes: options.maxResponseBytes ?? DEFAULT_MAX_RESPONSE_BYTES,
    };
    this.#backoff = {
      firstMs: options.firstBackoffMs ?? DEFAULT_FIRST_BACKOFF_MS,
      maxMs: options.maxBackoffMs ?? DEFAULT_MAX_BACKOFF_MS,
    };
    this.#headers = options.headers ?? {};
    this.#transport = createTransport(options);
  }

  /** Aborted when the client is closed. */
  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  get version(): number {
    return this.#version;
  }

  noteVersion(version: number): void {
    this.#version = Math.max(this.#version, version);
  }

  /**
   * Lowers the newest known version to `version`, because a new cluster has replaced the old one and counts from the start.
   * Does nothing if the known version is no longer `newest`: then another call has noticed first.
   */
  beginAnew(newest: number, version: number): void {
    if (this.#version === newest) this.#version = version;
  }

  /**
   * Updates the nodes from DNS, if that is due. Only the first lookup is awaited. After a failed lookup, the nodes stay
   * as they are, and the next connection reports the failure. No timer runs, so an idle client sends no queries.
   */
  async resolveNames(): Promise<void> {
    if (performance.now() >= this.#resolveAtMs) {
      this.#resolveAtMs = performance.now() + RESOLVE_EVERY_MS;
      const lookups = this.#ring.endpoints.map(async (endpoint) => {
        const addresses = hasName(endpoint.url) && (await this.#transport.addressesOf?.(endpoint.url));
        if (addresses) this.#ring.setAddresses(endpoint, addresses);
      });
      const [all, ended] = [Promise.allSettled(lookups), new AbortController()];
      this.#firstLookup ??= Promise.race([all, pause(FIRST_LOOKUP_MS, [ended.signal])]).then(() =>
        ended.abort(),
      );
    }
    await this.#firstLookup;
  }

  /** False once DNS no longer lists the node. */
  has(node: RingNode): boolean {
    return this.#ring.has(node);
  }

  /** The node in use. */
  get current(): RingNode {
    return this.#ring.next(performance.now());
  }

  /** Sends one request, by default to the node in use. Rejects only with the reason of an aborted signal. */
  async ask(
    outgoing: Outgoing,
    signal: AbortSignal | Signals | undefined,
    node = this.current,
  ): Promise<Attempt> {
    const send = (request: Outgoing) => this.#send(node, request, signal);
    return { node, result: await (this.#session?.ask(outgoing, send) ?? send(outgoing)) };
  }

  #send(
    { url, address }: RingNode,
    request: Outgoing,
    signal: AbortSignal | Signals | undefined,
  ): Promise<NodeAnswer | NoAnswer> {
    const target = url.pathname.replace(/\/$/, '') + request.target;
    const headers = { ...this.#headers, ...request.headers };
    const timeLimitMs = Math.min(request.timeLimitMs, MAX_TIMER_MS);
    const options = { limits: this.#limits, signals: this.signals(signal), address };
    return this.#transport.exchange(url, { ...request, target, headers, timeLimitMs }, options);
  }

  /** The number of nodes. */
  get size(): number {
    return this.#ring.size;
  }

  /** Switches to another node after a failed attempt, and respects `Retry-After`. */
  moveOn(attempt: Attempt): void {
    // Every node would tell this guest to wait for its registration.
    if (attempt.result.type === 'answer' && attempt.result.headers['x-metad-unregistered'] !== undefined)
      return;
    const nowMs = performance.now();
    const waitMs = retryAfterMs(attempt);
    this.#ring.moveOn(attempt.node, { nowMs, notBeforeMs: waitMs === 0 ? 0 : nowMs + waitMs });
  }

  /** Adds a node at which a request can never succeed to `hopeless`. Throws once no other node is left. */
  giveUp(node: RingNode, reason: string, hopeless: Set<RingNode>): void {
    hopeless.add(node);
    if (this.othersThan(node).every((other) => hopeless.has(other)))
      throw new MetadError('invalid', `${labelOf(node)}: ${reason}`);
  }

  /** All other nodes, whether or not they have failed lately. */
  othersThan(node: RingNode): RingNode[] {
    return this.#ring.othersThan(node);
  }

  /** The nodes that may be queried in place of this one. */
  alternativesTo(node: RingNode): RingNode[] {
    return this.#ring.alternativesTo(node, performance.now());
  }

  /** Excludes the node of a failed attempt from `alternativesTo` for `ms`, or for its `Retry-After` if that is longer. */
  coolDown(attempt: Attempt, ms: number): void {
    const requestedMs = retryAfterMs(attempt);
    attempt.node.coolsDownUntilMs =
      performance.now() + Math.min(Math.max(ms, requestedMs), MAX_RETRY_AFTER_MS);
  }

  /** Sends the next requests to this node. */
  use(node: RingNode): void {
    this.#ring.use(node);
  }

  /** The pause after this many failures in a row. */
  pauseMs(failures: number): number {
    const nowMs = performance.now();
    const backoffMs = pauseAfterMs(failures, this.#ring.size, this.#backoff);
    return Math.max(backoffMs, this.#ring.next(nowMs).notBeforeMs - nowMs);
  }

  signals(signal: AbortSignal | Signals | undefined): AbortSignal[] {
    return [signal ?? [], this.closed].flat();
  }

  /** Aborts every call and closes every connection. */
  close(): void {
    this.#closing.abort(new MetadError('unavailable', 'the client is closed'));
    this.#transport.close();
  }
}

/** Reads seconds only: metad never sends a date. */
export function retryAfterMs({ result }: Attempt): number {
  const header = result.type === 'answer' ? result.headers['retry-after'] : undefined;
  const seconds = header !== undefined && /^\d{1,9}$/.test(header) ? Number(header) : 0;
  return Math.min(seconds * 1000, MAX_RETRY_AFTER_MS);
}
