import type { Attempt, Connection } from './connection.ts';
import { type NodeAnswer, noAnswer, type Outgoing, type Signals } from './exchange.ts';
import { labelOf, pause, type RingNode } from './node-ring.ts';
import { HEALTH, type Health, type ProbeOptions } from './probes.ts';

/** How long a node may fail its probes during a read, before the call leaves it for a better one. */
export const READ_PATIENCE_MS = 4000;
/**
 * The same for a write or a download, which cost more to repeat. Within this time a stale node refuses a write by
 * itself, and then the outcome is known.
 */
export const WRITE_PATIENCE_MS = 7000;
/** If the replacement of a node stops responding too, the request itself is the likely cause. So it gets this much longer. */
const REPLACEMENT_FACTOR = 4;
/** A node may pass its probes and still never respond. After this many times the patience, a second node gets the request too. */
const OVERDUE_FACTOR = 4;
/** How long the node in use may take for a probe, before the others are probed too. */
const HEAD_START_MS = 1000;
const NO_ANSWER = 'does not respond';

/** How much the node that has sent a response knows about its cluster. Higher is better. */
export const KNOWLEDGE = {
  /** The node has no state, or none that can be trusted. */
  none: 0,
  /** It is a member, but disconnected from the leader. */
  outdated: 1,
  full: 2,
} as const;
export type Knowledge = (typeof KNOWLEDGE)[keyof typeof KNOWLEDGE];

export interface AttemptsOptions {
  readonly outgoing: Outgoing;
  readonly signal: AbortSignal | undefined;
  /** In the time of `performance.now()`. */
  readonly deadlineMs: number;
  /** It also limits each wait for probes. */
  readonly patienceMs: number;
  /** Whether two nodes may work on the request at once: it is a read, or has an idempotency key. */
  readonly isIdempotent?: boolean;
  /** For a request that each node serves from its own view: rates a successful response. */
  readonly knowledgeOf?: ((answer: NodeAnswer) => Knowledge) | undefined;
  /**
   * Makes it a guarded write: one that must reach neither a hung node, which would apply it on waking up, nor a node for
   * which this function rejects. It has no effect with one endpoint.
   */
  readonly guard?: ((endpoint: URL) => Promise<void>) | undefined;
}

/**
 * The attempts of one call. It keeps a single node from holding up the call: by hanging, or by responding from a state that
 * is empty or outdated. With one endpoint it sends no probe. Methods reject only with the reason of an aborted signal, or
 * of the guard.
 */
export class Attempts {
  readonly #connection: Connection;
  readonly #options: AttemptsOptions;
  #replacement: RingNode | null = null;
  #isFirst = true;
  #hasHedged = false;

  constructor(connection: Connection, options: AttemptsOptions) {
    this.#connection = connection;
    this.#options = options;
  }

  /** Whether two nodes have had the request at once. Then the response of one says nothing about the other. */
  get hasHedged(): boolean {
    return this.#hasHedged;
  }

  /** Moves the client to a current node, or else to one that responds. */
  async chooseNode(): Promise<void> {
    const connection = this.#connection;
    if (connection.size === 1) return;
    const node = connection.current;
    const options = this.#probeOptions();
    const limitMs = Math.min(HEAD_START_MS, options.limitMs);
    if ((await connection.probes.healthOf(node, { ...options, limitMs })) === HEALTH.current) return;
    const best = await connection.probes.findBest([node, ...connection.othersThan(node)], options);
    if (best !== null) connection.use(best.node);
  }

  /** Like `Connection.ask`. The result may come from another node, and the client then goes on with that one. */
  async send(node = this.#connection.current, outgoing = this.#options.outgoing): Promise<Attempt> {
    return this.confirm(await this.#sendWatched(node, outgoing), outgoing);
  }

  /**
   * If the node knows too little for its response to be trusted, queries the others, and returns the best response. A wiped
   * or stale node does not know a credential that the cluster has, so its 401 or 403 is not final. It has not applied the
   * request either, so a write can be sent again. If a node that may know better does not respond, the attempt has failed.
   */
  async confirm(first: Attempt, outgoing = this.#options.outgoing): Promise<Attempt> {
    const connection = this.#connection;
    if (connection.size === 1 || connection.port !== 'manage') return first;
    let best = { attempt: first, knowledge: await this.#rate(first) };
    let others = connection.othersThan(first.node);
    while (best.knowledge < KNOWLEDGE.full) {
      const next = await connection.probes.findBest(others, this.#probeOptions());
      if (next === null) break;
      const attempt = await this.#sendWatched(next.node, outgoing);
      others = others.filter((node) => node !== next.node);
      // Only a success can replace an outdated response. An error can replace only that of a node that knows nothing.
      const isSuccess = attempt.result.type === 'answer' && attempt.result.status === 200;
      if (!isSuccess && best.knowledge > KNOWLEDGE.none) continue;
      const knowledge = await this.#rate(attempt);
      if (knowledge > best.knowledge) best = { attempt, knowledge };
    }
    if (best.attempt !== first) connection.use(best.attempt.node);
    const isDoubted = best.knowledge === KNOWLEDGE.none && isDenial(best.attempt) && others.length > 0;
    return isDoubted ? doubtedDenial(best.attempt.node, others) : best.attempt;
  }

  async #rate({ node, result }: Attempt): Promise<Knowledge> {
    if (result.type === 'failed') return KNOWLEDGE.full;
    if (result.status === 200) return this.#options.knowledgeOf?.(result) ?? KNOWLEDGE.full;
    if (!isDenial({ node, result })) return KNOWLEDGE.full;
    const health = await this.#connection.probes.healthOf(node, this.#probeOptions());
    return health === HEALTH.current ? KNOWLEDGE.full : KNOWLEDGE.none;
  }

  /** Sends the request to one node. It fails early if the node fails its probes, and another node does better. */
  async #sendWatched(node: RingNode, request: Outgoing): Promise<Attempt> {
    const connection = this.#connection;
    const { signal, deadlineMs } = this.#options;
    if (connection.size > 1 && !(await this.#admits(node)))
      return { node, result: noAnswer(NO_ANSWER, false), wasSkipped: true };
    const timeLimitMs = Math.max(1, Math.min(request.timeLimitMs, deadlineMs - performance.now()));
    if (connection.size === 1) return connection.ask({ ...request, timeLimitMs }, signal, node);
    const patienceMs = this.#options.patienceMs * (node === this.#replacement ? REPLACEMENT_FACTOR : 1);
    // Each request has its own signal, because the body of a download outlives the watch.
    const [left, hedge, ended] = [new AbortController(), new AbortController(), new AbortController()];
    const signalsOf = (own: AbortController) => (signal === undefined ? [own.signal] : [signal, own.signal]);
    const limited = { maxPauseMs: patienceMs, ...request, timeLimitMs };
    const mayHedge = this.#options.isIdempotent && connection.port === 'manage';
    const outcome = await Promise.race([
      connection.ask(limited, signalsOf(left), node),
      this.#findReplacement(node, patienceMs, connection.signals(ended.signal)),
      ...(mayHedge ? [this.#hedge(node, limited, connection.signals(signalsOf(hedge)))] : []),
    ])
      .catch((error: unknown) => {
        for (const own of [left, hedge]) own.abort();
        // Otherwise a caller whose signal is shorter than the patience would never leave a node that hangs.
        if (signal?.reason?.name === 'TimeoutError')
          connection.moveOn({ node, result: noAnswer(NO_ANSWER, true) });
        throw error;
      })
      .finally(() => ended.abort());
    if ('result' in outcome) {
      (outcome.node === node ? hedge : left).abort();
      if (outcome.node !== node) connection.use(outcome.node);
      return outcome;
    }
    for (const own of [left, hedge]) own.abort();
    this.#replacement = outcome.replacement;
    connection.use(outcome.replacement);
    const reason =
      outcome.health === HEALTH.unresponsive
        ? NO_ANSWER
        : 'the request was canceled, because a health probe showed that the node is stale and could return old data';
    return { node, result: noAnswer(reason, true) };
  }

  /**
   * Sends an overdue request to another current node. The first one keeps it, because it may only be slow. So this never
   * resolves unless the second one does better.
   */
  async #hedge(first: RingNode, request: Outgoing, signals: Signals): Promise<Attempt> {
    const connection = this.#connection;
    await pause(Math.min(request.timeLimitMs / 2, this.#options.patienceMs * OVERDUE_FACTOR), signals);
    const options = { ...this.#probeOptions(), signals };
    const best = await connection.probes.findBest(connection.othersThan(first), options);
    if (best?.health === HEALTH.current && (await this.#passesGuard(best.node))) {
      for (const one of signals) one.throwIfAborted();
      this.#hasHedged = true;
      const attempt = await connection.ask(request, signals, best.node);
      if (attempt.result.type === 'answer' && attempt.result.status < 500 && attempt.result.status !== 429)
        return attempt;
    }
    return await new Promise<never>(() => undefined);
  }

  /** Whether the guard accepts a second node. Its refusal does not end the call: the first node may still respond. */
  async #passesGuard({ url }: RingNode): Promise<boolean> {
    const [verdict] = await Promise.allSettled([this.#options.guard?.(url)]);
    return verdict.status === 'fulfilled';
  }

  async #admits(node: RingNode): Promise<boolean> {
    const { guard } = this.#options;
    if (guard === undefined) return true;
    // `chooseNode` has probed the first one. If no node responds, the request is sent anyway, and shows the cause.
    const needsProbe = !this.#isFirst;
    this.#isFirst = false;
    const { probes } = this.#connection;
    if (needsProbe && (await probes.healthOf(node, this.#probeOptions())) === HEALTH.unresponsive)
      return false;
    await guard(node.url);
    return true;
  }

  /** Probes a node until it has not been current for `patienceMs`, and another node is better. */
  async #findReplacement(
    node: RingNode,
    patienceMs: number,
    signals: Signals,
  ): Promise<{ readonly replacement: RingNode; readonly health: Health }> {
    const { probes } = this.#connection;
    const stepMs = patienceMs / 4;
    // The wait ends one step before `patienceMs`, which leaves time for the final probes of all nodes below.
    const nextEndMs = () => performance.now() + patienceMs - stepMs;
    for (let endMs = nextEndMs(); ;) {
      await pause(stepMs, signals);
      const limitMs = Math.max(endMs - performance.now(), stepMs) + 1;
      if ((await probes.healthOf(node, { limitMs, signals })) === HEALTH.current) endMs = nextEndMs();
      if (performance.now() < endMs) continue;
      // The node is probed once more beside the others, because it may be this process that has stalled.
      const [health, best] = await Promise.all([
        probes.healthOf(node, { limitMs: stepMs, signals }),
        probes.findBest(this.#connection.othersThan(node), { ...this.#probeOptions(), signals }),
      ]);
      if (best !== null && best.health > health) return { replacement: best.node, health };
    }
  }

  #probeOptions(): ProbeOptions {
    const { patienceMs, deadlineMs, signal } = this.#options;
    const limitMs = Math.max(1, Math.min(patienceMs, deadlineMs - performance.now()));
    return { limitMs, signals: this.#connection.signals(signal) };
  }
}

function isDenial({ result }: Attempt): boolean {
  return result.type === 'answer' && (result.status === 401 || result.status === 403);
}

function doubtedDenial(node: RingNode, unresponsive: readonly RingNode[]): Attempt {
  const origins = unresponsive.map(labelOf).join(', ');
  const reason = `the node denied access, but it may not know the credential, because it has lost its data or its contact with the leader. The denial could not be confirmed: no response from ${origins}`;
  return { node, result: noAnswer(reason, false), isDoubtedDenial: true };
}
