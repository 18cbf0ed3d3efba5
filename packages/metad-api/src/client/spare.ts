import { READ_PATIENCE_MS } from './attempts.ts';
import { type Attempt, type Connection, isIdleClose, retryAfterMs } from './connection.ts';
import type { Outgoing, Signals } from './exchange.ts';
import { pause, type RingNode } from './node-ring.ts';
import { HEALTH } from './probes.ts';

/**
 * How long the node in use may lag behind the second node. The leader has each change first, so without this time all watches
 * on healthy followers would move to the leader.
 */
const GRACE_MS = 50;
/** While a plain read is pending, its node is probed at this interval, and has this long to respond. */
const PROBE_MS = 700;
/**
 * A node that has failed a spare request gets no other one for this time. A long poll that ends sooner without a change is
 * treated as such a failure.
 */
const COOL_DOWN_MS = 500;

/** Like `COOL_DOWN_MS`, for a node that does not accept the watch's base. Each attempt downloads the whole content. */
const RESENT_COOL_DOWN_MS = 30_000;

/** What the response of the second node shows. `resent`: the unchanged content, although a patch was requested. */
export type SpareVerdict = 'changed' | 'unchanged' | 'resent' | 'unusable';

/** One request of a watch, which goes to the node in use and later also to a second node. */
export interface Race {
  readonly outgoing: Outgoing;
  /**
   * If `outgoing` is a long poll: a plain read that the second node must serve first. Without it, a hung node could not be
   * told from one that holds the long poll.
   */
  readonly probe: Outgoing | null;
  /** Time until the spare request. Infinity: there is none. */
  readonly delayMs: number;
  readonly classify: (attempt: Attempt) => SpareVerdict;
  readonly signal: AbortSignal | undefined;
  /** Called with the node in use if the spare wins. */
  readonly onLeave: (node: RingNode) => void;
}

/**
 * Hedges the long poll of a watch: after a delay, sends the same request to a second node as a spare. The node in use may be
 * hung or cut off, and the client can't tell that from a path without changes.
 */
export class Spare {
  readonly #connection: Connection;
  /** Separate from the times in the ring: a refused spare must not delay a failover, or another call. */
  readonly #coolsDownUntilMs = new WeakMap<RingNode, number>();

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /**
   * Like `Connection.ask`. If another node reports a change while the node in use does not respond, returns that attempt,
   * and the client goes on with that node. No request or timer outlives the call.
   */
  async ask(race: Race): Promise<Attempt> {
    const connection = this.#connection;
    const { outgoing, delayMs, signal } = race;
    if (connection.size === 1 || delayMs >= outgoing.timeLimitMs) return connection.ask(outgoing, signal);
    const node = connection.current;
    const ended = new AbortController();
    const signals = signal === undefined ? [ended.signal] : [signal, ended.signal];
    const attempt = await Promise.race([
      connection.ask(outgoing, signals, node),
      this.#findChange(node, race, signals),
    ]).finally(() => ended.abort());
    if (attempt.node !== node) {
      this.#coolDown(node);
      connection.use(attempt.node);
      race.onLeave(node);
    }
    return attempt;
  }

  async #findChange(first: RingNode, race: Race, signals: Signals): Promise<Attempt> {
    const sleep = (ms: number) => pause(Math.max(ms, 0), this.#connection.signals(signals));
    const coolDownEndMs = (node: RingNode) => this.#coolsDownUntilMs.get(node) ?? 0;
    await sleep(race.delayMs);
    if (race.probe === null) await this.#whileQueued(first, this.#connection.signals(signals));
    for (;;) {
      // Nodes that have failed come last, also after their cool-down: finding a dead node again can take seconds.
      const [node] = this.#connection
        .alternativesTo(first)
        .sort((a, b) => coolDownEndMs(a) - coolDownEndMs(b));
      await sleep(node === undefined ? COOL_DOWN_MS : coolDownEndMs(node) - performance.now());
      const change = node === undefined ? null : await this.#follow(node, race, signals);
      if (change === null) continue;
      await sleep(GRACE_MS);
      return change;
    }
  }

  /**
   * Delays the spare of a plain read while its node passes its probes. The read is then probably queued, and a spare would
   * double the load when the nodes are busiest.
   */
  async #whileQueued(node: RingNode, signals: Signals): Promise<void> {
    for (const endMs = performance.now() + READ_PATIENCE_MS; performance.now() < endMs;) {
      const health = await this.#connection.probes.healthOf(node, { limitMs: PROBE_MS, signals });
      if (health !== HEALTH.current) return;
      await pause(PROBE_MS, signals);
    }
  }

  /**
   * Queries one node until it reports a change. Returns null as soon as the node fails, is stale, or does not hold the long
   * poll.
   */
  async #follow(node: RingNode, race: Race, signals: Signals): Promise<Attempt | null> {
    // The race may end before a hung node times out. The next race must then prefer another node.
    this.#coolDown(node);
    let outgoing = race.probe ?? race.outgoing;
    for (;;) {
      const askedMs = performance.now();
      const attempt = await this.#connection.ask(outgoing, signals, node);
      if (isIdleClose(attempt)) continue;
      const verdict = race.classify(attempt);
      const isProbe = outgoing === race.probe;
      const hasEndedEarly = performance.now() - askedMs < COOL_DOWN_MS;
      if (verdict === 'unusable' || (verdict !== 'changed' && hasEndedEarly && !isProbe)) {
        this.#coolDown(node, verdict === 'resent' ? RESENT_COOL_DOWN_MS : retryAfterMs(attempt));
        return null;
      }
      this.#coolsDownUntilMs.delete(node);
      if (verdict === 'changed' && !isProbe) return attempt;
      outgoing = race.outgoing;
    }
  }

  #coolDown(node: RingNode, ms = 0): void {
    this.#coolsDownUntilMs.set(node, performance.now() + Math.max(ms, COOL_DOWN_MS));
  }
}
