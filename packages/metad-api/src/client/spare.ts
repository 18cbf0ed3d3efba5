import { type Attempt, type Connection, isIdleClose, retryAfterMs } from './connection.ts';
import type { Outgoing, Signals } from './exchange.ts';
import { pause, type RingNode } from './node-ring.ts';

/** The leader has each change first. Without this time, the watches of healthy followers would all move to it. */
const GRACE_MS = 50;
/** A node that was of no use gets no spare request for this time. A wait that ends sooner was not held. */
const REST_MS = 500;

export type SpareVerdict = 'news' | 'unchanged' | 'unusable';

export interface Race {
  readonly outgoing: Outgoing;
  /** If `outgoing` is a wait: a plain read, which precedes it. A hung node looks like one that holds a wait. */
  readonly probe: Outgoing | null;
  /** Time until the spare request. Infinity: there is none. */
  readonly delayMs: number;
  readonly judge: (attempt: Attempt) => SpareVerdict;
  readonly signal: AbortSignal | undefined;
  /** Called with the node in use if the spare wins. */
  readonly onLeave: (node: RingNode) => void;
}

/** Repeats the open request of a watch on a second node, because the node in use may be hung or cut off. */
export class Spare {
  readonly #connection: Connection;
  /** Separate from the times in the ring: a refused spare must not delay a fail-over, or another call. */
  readonly #restsUntilMs = new Map<RingNode, number>();

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /**
   * Like `Connection.ask`. If another node has news while the node in use is silent, returns that attempt, and the client
   * goes on with that node. No request or timer outlives the call.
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
      this.#findNews(node, race, signals),
    ]).finally(() => ended.abort());
    if (attempt.node !== node) {
      this.#rest(node);
      connection.use(attempt.node);
      race.onLeave(node);
    }
    return attempt;
  }

  async #findNews(first: RingNode, race: Race, signals: Signals): Promise<Attempt> {
    const sleep = (ms: number) => pause(Math.max(ms, 0), this.#connection.signals(signals));
    const restEndMs = (node: RingNode) => this.#restsUntilMs.get(node) ?? 0;
    await sleep(race.delayMs);
    for (;;) {
      // Nodes that have failed come last, also after their rest: finding a dead node again can take seconds.
      const [node] = this.#connection.alternativesTo(first).sort((a, b) => restEndMs(a) - restEndMs(b));
      await sleep(node === undefined ? REST_MS : restEndMs(node) - performance.now());
      const news = node === undefined ? null : await this.#follow(node, race, signals);
      if (news === null) continue;
      await sleep(GRACE_MS);
      return news;
    }
  }

  /** Asks one node until it has news. Returns null as soon as the node is of no use. */
  async #follow(node: RingNode, race: Race, signals: Signals): Promise<Attempt | null> {
    // The race may end before a silent node times out. The next race must then prefer another node.
    this.#rest(node);
    let outgoing = race.probe ?? race.outgoing;
    for (;;) {
      const askedMs = performance.now();
      const attempt = await this.#connection.ask(outgoing, signals, node);
      if (isIdleClose(attempt)) continue;
      const verdict = race.judge(attempt);
      const isProbe = outgoing === race.probe;
      const isQuick = performance.now() - askedMs < REST_MS;
      if (verdict === 'unusable' || (verdict === 'unchanged' && isQuick && !isProbe)) {
        this.#rest(node, retryAfterMs(attempt));
        return null;
      }
      this.#restsUntilMs.delete(node);
      if (verdict === 'news' && !isProbe) return attempt;
      outgoing = race.outgoing;
    }
  }

  #rest(node: RingNode, ms = 0): void {
    this.#restsUntilMs.set(node, performance.now() + Math.max(ms, REST_MS));
  }
}
