import { isStale } from './answer.ts';
import type { NoAnswer, NodeAnswer, Outgoing, Signals } from './exchange.ts';
import { pause, type RingNode } from './node-ring.ts';

export type Port = 'metadata' | 'manage';

/** What a probe shows of a node. Higher is better. */
export const HEALTH = {
  /** It is down or hangs. */
  unresponsive: 0,
  /** It is cut off, wiped or quarantined, or the cluster has no quorum. */
  notCurrent: 1,
  current: 2,
} as const;
export type Health = (typeof HEALTH)[keyof typeof HEALTH];

/** A node responds to a probe from memory, so even a busy one needs far less. */
const PROBE_LIMIT_MS = 5000;
/** Probes use the same paths as the health checks of load balancers, which need no token. */
const TARGETS = { metadata: '/favicon.ico', manage: '/current' } as const;

export interface ProbeOptions {
  /** A node that has not responded by then is treated as unresponsive. */
  readonly limitMs: number;
  readonly signals: Signals;
}

type Send = (node: RingNode, outgoing: Outgoing) => Promise<NodeAnswer | NoAnswer>;

/**
 * Checks whether nodes are current. The time of a request can't tell a hung node from one that works on a large request,
 * but a probe beside it can. Methods reject only with the reason of an aborted signal.
 */
export class Probes {
  readonly #port: Port;
  readonly #send: Send;
  /** All calls of a client share one probe per node, so that probes don't flood a slow node. */
  readonly #pending = new Map<RingNode, Promise<Health>>();

  constructor(port: Port, send: Send) {
    this.#port = port;
    this.#send = send;
  }

  async healthOf(node: RingNode, { limitMs, signals }: ProbeOptions): Promise<Health> {
    const pending = this.#pending.get(node) ?? this.#probe(node).finally(() => this.#pending.delete(node));
    this.#pending.set(node, pending);
    const ended = new AbortController();
    const limit = pause(limitMs, [...signals, ended.signal]).then(() => HEALTH.unresponsive);
    return await Promise.race([pending, limit]).finally(() => ended.abort());
  }

  /**
   * Probes these nodes at once. Returns the first that proves current, or else the first in the list that responds at all.
   * Null: none responds.
   */
  async findBest(
    nodes: readonly RingNode[],
    options: ProbeOptions,
  ): Promise<{ readonly node: RingNode; readonly health: Health } | null> {
    const ended = new AbortController();
    const signals = [...options.signals, ended.signal];
    const results = nodes.map(async (node) => ({
      node,
      health: await this.healthOf(node, { ...options, signals }),
    }));
    const all = Promise.all(results).then((found) =>
      found.find(({ health }) => health > HEALTH.unresponsive),
    );
    const current = results.map((result) =>
      result.then((one) => (one.health === HEALTH.current ? one : all)),
    );
    return (await Promise.race([...current, all]).finally(() => ended.abort())) ?? null;
  }

  async #probe(node: RingNode): Promise<Health> {
    const outgoing = { method: 'GET', target: TARGETS[this.#port], headers: {}, timeLimitMs: PROBE_LIMIT_MS };
    let result = await this.#send(node, outgoing);
    while (result.type === 'failed' && result.wasIdleClose) result = await this.#send(node, outgoing);
    // A proxy returns 502 or 504 for a node that does not.
    if (result.type === 'failed' || result.status === 502 || result.status === 504)
      return HEALTH.unresponsive;
    const isCurrent =
      this.#port === 'manage' ? result.status === 200 : result.status < 500 && !isStale(result);
    return isCurrent ? HEALTH.current : HEALTH.notCurrent;
  }
}
