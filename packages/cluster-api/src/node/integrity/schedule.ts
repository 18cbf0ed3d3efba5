/** The delay of the consistency check after a start or a snapshot. Nodes that start together are all up by then. */
const SETTLE_MS = 10_000;
/** The pause after a consistency check that produced no verdict about this node. */
const RETRY_MS = 5 * 60_000;
/** A consistency check is asked for a little early, so that it has begun when the interval ends. */
const EARLY = 0.98;
/** How late a consistency check may be before it is considered overdue. */
const GRACE_MS = 10 * 60_000;

/** Schedules this node's next consistency check. All times come from the monotonic clock. */
export class ComparisonSchedule {
  readonly #intervalMs: number;
  #dueAt = Number.POSITIVE_INFINITY;
  #overdueAt: number | null = null;
  #doubtedAt = Number.NEGATIVE_INFINITY;

  /** With an interval of 0, a consistency check is never due. */
  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** The node has rows that were not compared: it has started, or has installed a snapshot. */
  noteUnchecked(now: number): void {
    this.#dueAt = Math.min(this.#dueAt, now + Math.min(SETTLE_MS, this.#intervalMs));
  }

  /**
   * Schedules an early check after a sign of damage. A guest may be able to cause such signs, so at most one is
   * considered per `RETRY_MS`.
   */
  noteDoubt(now: number): void {
    if (now - this.#doubtedAt < RETRY_MS) return;
    this.#doubtedAt = now;
    this.noteUnchecked(now);
  }

  /**
   * The feature level allows consistency checks. The first one is overdue `GRACE_MS` after the first call of this
   * method.
   */
  noteAvailable(now: number): void {
    this.#overdueAt ??= now + GRACE_MS;
  }

  /** This node has hashed the rows that it had at `startedAt`. */
  noteHashed(startedAt: number): void {
    this.#dueAt = startedAt + Math.min(RETRY_MS, EARLY * this.#intervalMs);
  }

  /** A quorum has confirmed the rows that this node had at `startedAt`. */
  noteConfirmed(startedAt: number): void {
    this.#dueAt = startedAt + EARLY * this.#intervalMs;
    this.#overdueAt = startedAt + this.#intervalMs + GRACE_MS;
  }

  isDue(now: number): boolean {
    return this.#intervalMs > 0 && now >= this.#dueAt;
  }

  isOverdue(now: number): boolean {
    return this.#intervalMs > 0 && this.#overdueAt !== null && now > this.#overdueAt;
  }
}
