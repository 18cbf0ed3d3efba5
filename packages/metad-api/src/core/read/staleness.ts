import type { Replica } from '../replica.ts';
import type { Clock } from '../wait/deadlines.ts';
import { BarrierTime } from './barrier-time.ts';

/** The number of probes within `staleAfterMs`. Four in a row may fail, as in an election, before the node is stale. */
const PROBES_PER_BOUND = 5;

/** An election ends within this many intervals after the last successful probe. */
const PROBES_PER_ELECTION = 3;

/**
 * Limits the probes in progress. They overlap, so that a slow probe does not delay the next. With a stuck consensus
 * thread no probe ever finishes.
 */
const MAX_OPEN_PROBES = 32;

/**
 * How long a guest waits for a read barrier that it has not explicitly requested. A slower barrier is considered
 * failed.
 */
export const BARRIER_PATIENCE_MS = 4000;

/**
 * Tracks how old the state of this node may be. It passes a read barrier (Raft's ReadIndex) at regular intervals. These
 * barriers are called probes. Each successful barrier confirms that the state was up to date when the barrier began. A
 * plain read only compares two timestamps.
 *
 * A barrier needs a leader with a quorum, a connection to that leader, and all committed entries applied here. So any
 * cause of lag makes the barrier fail, and no cause needs a check of its own. Heartbeats would prove less: they also
 * reach a node that applies nothing, and a deposed leader still sends them. The probes run in the HTTP thread, so they
 * also notice a stuck consensus thread.
 */
export class Staleness {
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #staleAfterMs: number;
  readonly #startedAt: number;
  readonly #stopTimer: (() => void) | undefined;
  readonly #barrierTime: BarrierTime | undefined;
  readonly #listeners = new Set<() => void>();
  #provenAt = Number.NEGATIVE_INFINITY;
  #failedAt = Number.NEGATIVE_INFINITY;
  #timelyProofAt = Number.NEGATIVE_INFINITY;
  #openProbes = 0;

  /** Without `staleAfterMs` there are no probes, and a node that has caught up once is never stale. */
  constructor(replica: Replica, clock: Clock, staleAfterMs: number | undefined) {
    this.#replica = replica;
    this.#clock = clock;
    this.#staleAfterMs = staleAfterMs ?? Number.POSITIVE_INFINITY;
    this.#startedAt = clock.now();
    if (staleAfterMs === undefined) return;
    this.#barrierTime = new BarrierTime(clock);
    this.#stopTimer = clock.every(staleAfterMs / PROBES_PER_BOUND, () => this.#tick());
  }

  /** This node shows everything that was committed before this time of the clock. */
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
    return this.#clock.now() - Math.max(this.#provenAt, this.#startedAt);
  }

  /**
   * Whether the node has not caught up, or its last successful barrier is too old. This code runs for every read. It
   * reads the clock, because a process that was paused may get a request before its timers run.
   */
  get isStale(): boolean {
    return this.ageMs > this.#staleAfterMs || !this.#replica.status().caughtUp;
  }

  /**
   * Whether the last successful barrier is so recent that an election may still be in progress, and may soon produce a
   * new leader. Always false if probes are disabled.
   */
  get mayBeElecting(): boolean {
    const electionMs = (PROBES_PER_ELECTION * this.#staleAfterMs) / PROBES_PER_BOUND;
    return Number.isFinite(electionMs) && this.#clock.now() - this.#provenAt < electionMs;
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
    if (this.#clock.now() - begunAt < BARRIER_PATIENCE_MS) this.#timelyProofAt = this.#provenAt;
  }

  /** Calls `listener` with each probe while this node is stale, until the returned function is called. */
  whileStale(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  stop(): void {
    this.#stopTimer?.();
    this.#barrierTime?.stop();
  }

  #tick(): void {
    if (this.isStale) for (const listener of this.#listeners) listener();
    void this.#probe();
  }

  async #probe(): Promise<void> {
    if (this.#openProbes === MAX_OPEN_PROBES) return;
    const begunAt = this.#clock.now();
    const notePassed = this.#barrierTime?.begin();
    this.#openProbes += 1;
    const { type } = await this.#replica.readBarrier();
    this.#openProbes -= 1;
    if (type === 'ready') {
      notePassed?.();
      this.noteProof(begunAt);
    } else this.noteFailure(begunAt);
  }
}
