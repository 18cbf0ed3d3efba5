import type { Version } from '@metad/kv-store';
import type { ApiRequest } from '../http/api-request.ts';
import { DAMAGED, notReached, type Problem, STOPPING, unavailable } from '../http/problem.ts';
import { type Consistency, type Demand, readDemand } from '../http/query-options.ts';
import { refusesStale, STALE } from '../http/stale.ts';
import type { Replica, ReplicaStatus } from '../replica.ts';
import { NOT_SERVING, servingOf } from '../serving.ts';
import type { CatchUp } from '../wait/catch-up.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import type { Clock } from '../wait/deadlines.ts';
import type { WaitEnd } from '../wait/watch.ts';
import type { Staleness } from './staleness.ts';

/** A read barrier in progress. */
interface Barrier {
  readonly begunAt: number;
  readonly outcome: Promise<Problem | null>;
}

/** The result of a freshness check: a problem, or null on success. It is a promise only if a read barrier is needed. */
export type FreshnessResult = Problem | null | Promise<Problem | null>;

/** Runs the check `next` once `first` has succeeded. It creates no promise unless one of the checks does. */
export function checkInTurn(first: FreshnessResult, next: () => FreshnessResult): FreshnessResult {
  return first instanceof Promise ? first.then((problem) => problem ?? next()) : (first ?? next());
}

/** Returns how many seconds the responses to a client may lag behind the leader, if the operator has set a limit. */
export type MaxLagOf = (client: string) => number | null | undefined;

/** A stream that opened on a stale node ends after this time, because another node may be current by then. */
const STALE_STREAM_MS = 30_000;

/**
 * A long poll that began on a stale node ends after this time. It is shorter than for a stream, because the client of a
 * long poll can try other nodes and still keep using this node.
 */
const STALE_WAIT_MS = 5000;

/**
 * Returns the reason why this node cannot serve reads now, or null if it can. A node that has not caught up must not
 * return "not found", because the data may exist and not have arrived yet.
 */
export function findServingProblem(status: ReplicaStatus): Problem | null {
  const { reason } = servingOf(status);
  return reason === undefined ? null : { reason: 'notServing', message: NOT_SERVING[reason] };
}

/**
 * Ensures that the next read is as fresh as the request demands.
 *
 * A read barrier proves that this node shows everything that was committed before the barrier began.
 * `consistency=linearizable` passes a new barrier. `max_lag=S`, and the `maxLag` of a network, accept a barrier that
 * began in the last S seconds.
 */
export class Freshness {
  readonly #replica: Replica;
  readonly #feed: ChangeFeed;
  readonly #catchUp: CatchUp;
  readonly #clock: Clock;
  readonly #staleness: Staleness;
  readonly #maxLagOf: MaxLagOf | undefined;
  #barrier: Barrier | null = null;

  constructor(parts: {
    readonly replica: Replica;
    readonly feed: ChangeFeed;
    readonly catchUp: CatchUp;
    readonly clock: Clock;
    readonly staleness: Staleness;
    readonly maxLagOf?: MaxLagOf | undefined;
  }) {
    this.#replica = parts.replica;
    this.#feed = parts.feed;
    this.#catchUp = parts.catchUp;
    this.#clock = parts.clock;
    this.#staleness = parts.staleness;
    this.#maxLagOf = parts.maxLagOf;
  }

  /** See {@link findServingProblem}. */
  findProblem(): Problem | null {
    return findServingProblem(this.#replica.status());
  }

  /** Whether the state is from before this node's start and may be out of date. */
  get isLastState(): boolean {
    return servingOf(this.#replica.status()).state === 'lastKnown';
  }

  /** Whether this node has not recently confirmed with the leader that it is up to date. */
  get isStale(): boolean {
    return this.#staleness.isStale;
  }

  /** How long a request waits for a read barrier at this node. Undefined if the node does not measure that. */
  get barrierMs(): number | undefined {
    return this.#staleness.barrierMs;
  }

  /** Whether this node is damaged or in quarantine. */
  get isUntrusted(): boolean {
    const { reason } = servingOf(this.#replica.status());
    return reason === 'damaged' || reason === 'quarantined';
  }

  /** Returns the refusal for all guests if rows are lost or hidden, because access rules may be among them. */
  findLostRows(): Problem | null {
    return this.#replica.status().lacksRows ? DAMAGED : null;
  }

  /** Whether clients should go to another node. */
  get isStopping(): boolean {
    return this.#replica.status().isStopping === true;
  }

  /** Enforces the `maxLag` of the client's network, and `X-Metad-Stale: refuse`. This code runs for every read. */
  admit(request: ApiRequest, client: string | null): FreshnessResult {
    if (refusesStale(request) && this.isStale) return this.findProblem() ?? STALE;
    const maxLagMs = this.#lagLimitMs(client, null);
    return maxLagMs === null ? null : this.ensureLag(maxLagMs);
  }

  /** Waits until this node's state is as fresh as the request demands. Returns a problem, or null on success. */
  ensure(request: ApiRequest, query: URLSearchParams | null, fallback: Consistency): FreshnessResult {
    const demand = readDemand(query, fallback, request.header('x-metad-version'));
    return demand.type === 'problem' ? demand.problem : this.meet(demand.value, request);
  }

  /** Like `ensure`, for a request whose options are already parsed. */
  meet({ consistency, minVersion, maxLagMs }: Demand, request: ApiRequest): FreshnessResult {
    const fresh = consistency === 'linearizable' ? this.passBarrier() : this.ensureLag(maxLagMs);
    if (minVersion === null || minVersion <= this.#feed.version) return fresh;
    return checkInTurn(fresh, () => this.ensureVersion(minVersion, request, consistency));
  }

  /**
   * Waits for a limited time until this node reaches `version`. Returns a problem, or null on success. After the barrier of
   * a linearizable request this node has all versions that exist, so it does not wait for a later one.
   */
  async ensureVersion(
    version: Version,
    request: ApiRequest,
    consistency: Consistency,
  ): Promise<Problem | null> {
    const newest = this.#feed.version;
    if (consistency === 'linearizable' && version > newest) {
      const summary = `the requested version does not exist yet: the newest is ${newest}`;
      return { ...unavailable(`there is no version ${version} yet: the newest is ${newest}`), summary };
    }
    const outcome = await this.#catchUp.reaches(version, request);
    if (outcome === 'reached') return null;
    return outcome === 'stopped' ? STOPPING : notReached(version);
  }

  /**
   * Repeats the checks of `meet` at the end of a long poll. A change that ends the long poll is newer than the
   * request, so the response is linearizable. After a timeout a read barrier is needed: perhaps nothing arrived because
   * this node is partitioned from the leader.
   */
  meetAfterWait(
    { consistency, maxLagMs }: Demand,
    end: Extract<WaitEnd, 'changed' | 'timedOut'>,
  ): FreshnessResult {
    const needsBarrier = consistency === 'linearizable' && end === 'timedOut';
    return needsBarrier ? this.passBarrier() : this.ensureLag(maxLagMs);
  }

  /**
   * Ensures that this node shows everything that was committed `maxLagMs` ago or earlier. With null, only checks that
   * the node can serve reads at all. The check uses a read barrier, which all requests within that time share. It does
   * not depend on the clock of another node.
   */
  ensureLag(maxLagMs: number | null): FreshnessResult {
    const problem = this.findProblem();
    if (problem !== null || maxLagMs === null) return problem;
    const oldest = this.#staleness.now() - maxLagMs;
    if (this.#staleness.provenAt >= oldest) return null;
    if (!this.#replica.status().hasLeader && !this.#staleness.mayBeElecting)
      return unavailable(
        `this node has no leader and may be more than ${maxLagMs} ms behind, which is the maximum allowed lag; try another node`,
      );
    const barrier = this.#barrier;
    return barrier !== null && barrier.begunAt >= oldest ? barrier.outcome : this.passBarrier();
  }

  /**
   * Returns the check that a stream runs before each event and heartbeat. A stream's headers can't change, so a stream
   * that opened without `X-Metad-Stale` ends when this node becomes stale.
   */
  streamCheck(client: string | null, maxLagMs: number | null): () => FreshnessResult {
    const staleUntil = this.#clock.now() + (this.isStale ? STALE_STREAM_MS : 0);
    return () =>
      this.isStale && this.#clock.now() >= staleUntil
        ? STALE
        : (this.findLostRows() ?? this.ensureLag(this.#lagLimitMs(client, maxLagMs)));
  }

  /**
   * Calls `end` when a long poll should end because this node is stale, until the returned function is called. Its client may
   * then look for a current node.
   */
  watchStaleness(end: () => void): () => void {
    const staleUntil = this.#clock.now() + (this.isStale ? STALE_WAIT_MS : 0);
    return this.#staleness.whileStale(() => {
      if (this.#clock.now() >= staleUntil) end();
    });
  }

  /** Returns the lower of the request's `max_lag` and the `maxLag` of the client's network; null if neither is set. */
  #lagLimitMs(client: string | null, requestedMs: number | null): number | null {
    const seconds = client === null ? null : (this.#maxLagOf?.(client) ?? null);
    return seconds === null ? requestedMs : Math.min(seconds * 1000, requestedMs ?? Number.POSITIVE_INFINITY);
  }

  /** Waits until this node shows everything that was committed before the call. Returns a problem, or null on success. */
  passBarrier(): Promise<Problem | null> {
    const begunAt = this.#staleness.now();
    const outcome: Promise<Problem | null> = this.#passBarrier(begunAt).finally(() => {
      if (this.#barrier?.outcome === outcome) this.#barrier = null;
    });
    this.#barrier = { begunAt, outcome };
    return outcome;
  }

  async #passBarrier(begunAt: number): Promise<Problem | null> {
    const barrier = await this.#replica.readBarrier();
    if (barrier.type === 'unavailable') return this.findProblem() ?? unavailable(barrier.message);
    this.#staleness.noteProof(begunAt);
    // The state may be ahead of the published changes. This read makes its version known to the feed.
    this.#feed.read(() => undefined);
    return null;
  }
}
