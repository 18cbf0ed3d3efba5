import type { Signals } from './exchange.ts';

/** A node that the client may use. */
export interface RingNode {
  readonly url: URL;
  /** Set if the name in `url` stands for several nodes. */
  readonly address: string | undefined;
  /** The client starts at the node with the lowest rank. */
  readonly rank: number;
  /** The node is not used before this time of `performance.now()`, as its `Retry-After` requires. */
  notBeforeMs: number;
  /** Before this time, the node is not queried in place of a stale or hung one, because it has failed lately. */
  coolsDownUntilMs: number;
}

/** The nodes of a cluster. The client uses one until it fails or is stale, then the next. */
export class NodeRing {
  /** One node for each configured URL. It is in the ring unless its name has several addresses. */
  readonly endpoints: readonly RingNode[];
  readonly #isRandom: boolean;
  #nodes: readonly RingNode[];
  /** The index of the node in use. */
  #turn: number;

  /** Throws a TypeError when the list is empty, or an endpoint is not an http or https URL. */
  constructor(endpoints: readonly string[], startAt: 'random' | 'first') {
    if (!Array.isArray(endpoints)) throw new TypeError('endpoints: expected an array of URLs');
    if (endpoints.length === 0)
      throw new TypeError('endpoints: the list is empty; specify at least one node');
    this.#isRandom = startAt !== 'first';
    this.endpoints = endpoints.map((endpoint) => this.#newNode(parseEndpoint(endpoint)));
    this.#nodes = this.endpoints;
    this.#turn = this.#nodes.indexOf(this.#favorite);
  }

  /**
   * Replaces the nodes of an endpoint. If a new node has the lowest rank, the client moves to it. Of all clients, each
   * new node therefore gets an equal share, and no other client moves (rendezvous hashing).
   */
  setAddresses(endpoint: RingNode, addresses: readonly string[]): void {
    const [old, current] = [this.#nodes, this.#at(this.#turn)];
    const nodesOf = ({ url }: RingNode) => old.filter((node) => node.url === url);
    const nodeAt = (address: string) =>
      nodesOf(endpoint).find((node) => node.address === address) ?? this.#newNode(endpoint.url, address);
    const own = addresses.length < 2 ? [endpoint] : addresses.map(nodeAt).sort((a, b) => a.rank - b.rank);
    this.#nodes = this.endpoints.flatMap((one) => (one === endpoint ? own : nodesOf(one)));
    const stays = this.has(current) && (!this.#isRandom || old.includes(this.#favorite));
    this.use(stays ? current : this.#favorite);
  }

  has(node: RingNode): boolean {
    return this.#nodes.includes(node);
  }

  get #favorite(): RingNode {
    return this.#nodes.reduce((best, node) => (node.rank < best.rank ? node : best));
  }

  #newNode(url: URL, address?: string): RingNode {
    return { url, address, rank: this.#isRandom ? Math.random() : 0, notBeforeMs: 0, coolsDownUntilMs: 0 };
  }

  get size(): number {
    return this.#nodes.length;
  }

  /** The current node. While its `Retry-After` lasts, the next node that is available. */
  next(nowMs: number): RingNode {
    const inOrder = this.#nodes.map((_, step) => this.#at(this.#turn + step));
    const available = inOrder.find(({ notBeforeMs }) => notBeforeMs <= nowMs);
    return available ?? inOrder.reduce((best, node) => (node.notBeforeMs < best.notBeforeMs ? node : best));
  }

  /** Switches to the node after the failed one. Does nothing if another call has already switched. */
  moveOn(failed: RingNode, times: { readonly nowMs: number; readonly notBeforeMs: number }): void {
    const isNext = this.next(times.nowMs) === failed;
    failed.notBeforeMs = Math.max(failed.notBeforeMs, times.notBeforeMs);
    if (isNext) this.#turn = (this.#nodes.indexOf(failed) + 1) % this.#nodes.length;
  }

  /** The other nodes, in the order in which they follow this one. */
  othersThan(node: RingNode): RingNode[] {
    const turn = Math.max(this.#nodes.indexOf(node), 0);
    return this.#nodes.map((_, step) => this.#at(turn + step)).filter((other) => other !== node);
  }

  /** Those of the other nodes that may be queried now. */
  alternativesTo(node: RingNode, nowMs: number): RingNode[] {
    return this.othersThan(node).filter(
      ({ notBeforeMs, coolsDownUntilMs }) => Math.max(notBeforeMs, coolsDownUntilMs) <= nowMs,
    );
  }

  use(node: RingNode): void {
    if (this.has(node)) this.#turn = this.#nodes.indexOf(node);
  }

  #at(turn: number): RingNode {
    const node = this.#nodes[turn % this.#nodes.length];
    if (node === undefined) throw new Error('bug: the list of nodes is empty');
    return node;
  }
}

/** Whether the URL has a DNS name. The parser of URLs has already normalized an IP address. */
export function hasName({ hostname }: URL): boolean {
  return !/^\[|^[\d.]+$/.test(hostname);
}

/** The node in a message. */
export function labelOf({ url, address }: RingNode): string {
  return address === undefined ? url.origin : `${url.origin} (${address})`;
}

function parseEndpoint(endpoint: string): URL {
  const url = URL.canParse(endpoint) ? new URL(endpoint) : null;
  if (url === null || !/^https?:$/.test(url.protocol)) {
    throw new TypeError(
      `endpoints: ${JSON.stringify(endpoint)} is not an http or https URL; write one such as http://10.0.0.1:8080`,
    );
  }
  if (url.search !== '' || url.hash !== '' || url.username !== '' || url.password !== '') {
    // The URL may hold a password, so it is not shown.
    throw new TypeError(
      'endpoints: a URL has a query, a fragment, a user name or a password; remove that part of the URL',
    );
  }
  return url;
}

/** The limits of the pause after failures. */
export interface Backoff {
  readonly firstMs: number;
  readonly maxMs: number;
}

/** When a node stops, its clients move to the next one over this time, not all at once. */
const FAIL_OVER_SPREAD_MS = 100;

/**
 * The pause after this many failures in a row. Each node is tried once almost without a pause. After that the pause
 * doubles with each failure, and up to half of it is random.
 */
export function pauseAfterMs(failures: number, nodes: number, { firstMs, maxMs }: Backoff): number {
  if (failures < nodes) return Math.random() * Math.min(FAIL_OVER_SPREAD_MS, firstMs);
  const longestMs = Math.min(maxMs, firstMs * 2 ** Math.min(failures - nodes, 20));
  return longestMs * (0.5 + Math.random() / 2);
}

/** A timer with a longer delay would fire immediately. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

/** Waits for this time. Rejects with the signal's reason as soon as one of the signals is aborted. */
export function pause(ms: number, signals: Signals): Promise<void> {
  const aborted = signals.find((signal) => signal.aborted);
  if (aborted !== undefined) return Promise.reject(aborted.reason);
  const ended = new AbortController();
  return new Promise<void>((resolve, reject) => {
    const timer = setTimeout(resolve, Math.min(ms, MAX_TIMER_MS));
    for (const signal of signals) {
      const abort = (): void => {
        clearTimeout(timer);
        reject(signal.reason);
      };
      signal.addEventListener('abort', abort, { once: true, signal: ended.signal });
    }
  }).finally(() => ended.abort());
}
