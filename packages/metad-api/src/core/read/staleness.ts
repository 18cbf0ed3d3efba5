import { BARRIER_LEASE_MS, type Replica } from '../replica.ts';
import type { Clock } from '../wait/deadlines.ts';
import { BarrierTime } from './barrier-time.ts';

/** The number of probes within `staleAfterMs`. Four in a row may fail, as in an election, before the node is stale. */
const PROBES_PER_BOUND = 5;

/** An election ends within this many intervals after the last successful probe. */
const PROBES_PER_ELECTION = 3;

/**
 * Limits the probes of each kind in progress. They overlap, so that a slow probe does not delay the next. With a stuck consensus
 * thread no probe ever finishes.
 */
const MAX_OPEN_PROBES = 32;

/**
 * How long a guest waits for a read barrier that it has not explicitly requested. A slower barrier is considered
 * failed.
 */
export const BARRIER_PATIENCE_MS = 4000;

/**
 * Limits `confirm` while no barrier finishes, as during a very large write. The limit is checked with each probe, and
 * gateways give up after 8 seconds.
 */
const MAX_CONFIRM_MS = 7000;

/** What the state must include for a request: all writes, or only those that have taken an address from its owner. */
export type Needs = 'writes' | 'releases';

/** A call of `confirm` that is still waiting. */
interface Confirmation {
  readonly begunAt: number;
  readonly needs: Needs;
  readonly resolve: (isConfirmed: boolean) => void;
}

/**
 * Tracks how old the state of this node may be. It passes a read barrier (Raft's ReadIndex) at regular intervals. These
 * barriers are called probes. Each successful barrier confirms that the state was up to date when the barrier began. A
 * plain read only compares two timestamps.
 *
 * A barrier needs a leader with a quorum, a connection to that leader, and all committed entries applied here. So any
 * cause of lag makes the barrier fail, and no cause needs a check of its own. Heartbeats would prove less: they also
 * reach a node that applies nothing, and a deposed leader still sends them. The probes run in the HTTP thread, so they
 * also notice a stuck consensus thread.
 *
 * While a probe is overdue, the node also passes release barriers. These renew the lease under which the node serves
 * guests by their address, but leave the node stale.
 */
export class Staleness {
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #staleAfterMs: number;
  /** How long a successful barrier confirms the state. */
  readonly #leaseMs: number;
  readonly #startedAt: number;
  readonly #stopTimer: (() => void) | undefined;
  readonly #barrierTime: BarrierTime | undefined;
  readonly #listeners = new Set<() => void>();
  readonly #confirmations = new Set<Confirmation>();
  #leaderSeenAt = Number.NEGATIVE_INFINITY;
  #provenAt = Number.NEGATIVE_INFINITY;
  /** When the last successful release barrier began. */
  #releasesProvenAt = Number.NEGATIVE_INFINITY;
  #failedAt = Number.NEGATIVE_INFINITY;
  #timelyProofAt = Number.NEGATIVE_INFINITY;
  #openProbes = 0;
  #openReleaseProbes = 0;

  /** Without `staleAfterMs` there are no probes, and a node that has caught up once is never stale. */
  constructor(replica: Replica, clock: Clock, staleAfterMs: number | undefined) {
    this.#replica = replica;
    this.#clock = clock;
    this.#staleAfterMs = staleAfterMs ?? Number.POSITIVE_INFINITY;
    this.#leaseMs =
      staleAfterMs === undefined ? Number.POSITIVE_INFINITY : Math.min(staleAfterMs, BARRIER_LEASE_MS);
    this.#startedAt = this.now();
    if (staleAfterMs === undefined) return;
    this.#barrierTime = new BarrierTime(clock);
    this.#stopTimer = clock.every(staleAfterMs / PROBES_PER_BOUND, () => this.#tick());
  }

  /** The clock for the age of barriers. It includes suspends, during which other nodes may have committed writes. */
  now(): number {
    const now = this.#clock.now();
    return now + (this.#clock.suspendedMs?.(now) ?? 0);
  }

  /** This node shows everything that was committed before this time of `now`. */
  get provenAt(): number {
    return this.#provenAt;
  }

  /** See {@link BarrierTime}. Undefined without probes. */
  get barrierMs(): number | undefined {
    return this.#barrierTime?.ms;
  }

  /**
   * The time since the last successful barrier began. Before the first successful barrier, it is the time since
   * startup.
   */
  get ageMs(): number {
    return this.now() - Math.max(this.#provenAt, this.#startedAt);
  }

  /**
   * Whether the node has not caught up, or its last successful barrier is too old. This code runs for every read. It
   * reads the clock, because a process that was paused may get a request before its timers run.
   */
  get isStale(): boolean {
    return this.ageMs > this.#staleAfterMs || !this.#replica.status().caughtUp;
  }

  /**
   * Whether the lease of a successful barrier is still valid, or this node needs none. Unlike `isStale`, it gives a node
   * that has just started no time to pass its first barrier.
   */
  isConfirmed(needs: Needs, time = this.now()): boolean {
    const provenAt = needs === 'writes' ? this.#provenAt : Math.max(this.#provenAt, this.#releasesProvenAt);
    return time - provenAt <= this.#leaseMs || this.#replica.hasAllWrites?.() === true;
  }

  /**
   * Waits for a successful barrier whose lease includes the time of the call, however long that barrier takes.
   * Resolves to false if a later barrier fails, and at once if this node has had no leader for longer than an election
   * takes. The calls share the probes, so guests cause no load on the leader.
   */
  async confirm(needs: Needs): Promise<boolean> {
    if (this.#hasLostLeader) return false;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    this.#confirmations.add({ begunAt: this.now(), needs, resolve });
    if (this.#openProbes === 0) void this.#probe();
    if (needs === 'releases' && this.#openReleaseProbes === 0) void this.#probeReleases();
    return await promise;
  }

  get #hasLostLeader(): boolean {
    return !this.#replica.status().hasLeader && this.now() - this.#leaderSeenAt > this.#staleAfterMs;
  }

  /**
   * Whether the last successful barrier is so recent that an election may still be in progress, and may soon produce a
   * new leader. Always false if probes are disabled.
   */
  get mayBeElecting(): boolean {
    const electionMs = (PROBES_PER_ELECTION * this.#staleAfterMs) / PROBES_PER_BOUND;
    return Number.isFinite(electionMs) && this.now() - this.#provenAt < electionMs;
  }

  /**
   * Whether the most recently finished barrier failed or was too slow. Always false if probes are disabled, because
   * only a probe could clear this condition.
   */
  get hasLastBarrierFailed(): boolean {
    return this.#stopTimer !== undefined && this.#failedAt > this.#timelyProofAt;
  }

  /** Records that a read barrier which began at this time has failed. */
  noteFailure(begunAt: number): void {
    this.#failedAt = Math.max(this.#failedAt, begunAt);
  }

  /** Records that a read barrier which began at this time has succeeded. */
  noteProof(begunAt: number): void {
    this.#provenAt = Math.max(this.#provenAt, begunAt);
    if (this.now() - begunAt < BARRIER_PATIENCE_MS) this.#timelyProofAt = this.#provenAt;
  }

  /** Calls `listener` with each probe while this node is stale, until the returned function is called. */
  whileStale(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  stop(): void {
    this.#stopTimer?.();
    this.#barrierTime?.stop();
    this.#settleConfirmations(Number.POSITIVE_INFINITY);
  }

  /** Resolves the calls of `confirm` that have their proof, and fails the others if they began by `failsUntil`. */
  #settleConfirmations(failsUntil: number): void {
    for (const confirmation of this.#confirmations) {
      const isConfirmed = this.isConfirmed(confirmation.needs, confirmation.begunAt);
      if (!isConfirmed && confirmation.begunAt > failsUntil) continue;
      this.#confirmations.delete(confirmation);
      confirmation.resolve(isConfirmed);
    }
  }

  #tick(): void {
    const now = this.now();
    if (this.#replica.status().hasLeader) this.#leaderSeenAt = now;
    this.#settleConfirmations(this.#hasLostLeader ? now : now - MAX_CONFIRM_MS);
    if (this.isStale) for (const listener of this.#listeners) listener();
    if (this.#openProbes > 0) void this.#probeReleases();
    void this.#probe();
  }

  async #probeReleases(): Promise<void> {
    if (this.#replica.releaseBarrier === undefined || this.#openReleaseProbes === MAX_OPEN_PROBES) return;
    const begunAt = this.now();
    this.#openReleaseProbes += 1;
    const { type } = await this.#replica.releaseBarrier();
    this.#openReleaseProbes -= 1;
    if (type !== 'ready') return;
    this.#releasesProvenAt = Math.max(this.#releasesProvenAt, begunAt);
    this.#settleConfirmations(Number.NEGATIVE_INFINITY);
  }

  async #probe(): Promise<void> {
    if (this.#openProbes === MAX_OPEN_PROBES) return;
    const begunAt = this.now();
    const notePassed = this.#barrierTime?.begin();
    this.#openProbes += 1;
    const { type } = await this.#replica.readBarrier();
    this.#openProbes -= 1;
    if (type === 'ready') {
      notePassed?.();
      this.noteProof(begunAt);
    } else this.noteFailure(begunAt);
    this.#settleConfirmations(begunAt);
  }
}
