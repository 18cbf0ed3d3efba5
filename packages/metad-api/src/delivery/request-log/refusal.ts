import type { RefusalCause } from '../../client/delivery-guests.ts';

/** A guest counts as served or refused for this long after its last request. */
export const RECENT_MS = 10 * 60_000;
/** A refusal counts once the guest has had this long to get a session token, or to ask another node. */
const GRACE_MS = 5000;
/**
 * These causes count only if the guest keeps asking, and only for `TRANSIENT_RECENT_MS` after its last request. A guest
 * may not renew an expired token until its next read, and a machine that was removed may still be shutting down.
 */
const TRANSIENT: ReadonlySet<RefusalCause> = new Set(['tokenInvalid', 'unregistered']);
const TRANSIENT_RECENT_MS = 60_000;

/** The time of something that has not happened. */
export const NEVER = -1;

/**
 * When one node last served a registered address, and whether it has refused it since. Times are those of the node's
 * `Clock`.
 */
export interface GuestStatus {
  servedAt: number;
  /** Null if the address has not been refused since it was last served. */
  refusal: Refusal | null;
}

/** The refusals of one address since this node last served it. */
export class Refusal {
  /** The cause of the last refusal. */
  cause: RefusalCause;
  /** The number of long polls and streams that are open, but will get no data. */
  open = 0;
  /** The time of the last refusal. */
  #last: number;
  /**
   * The times of two refusals that are at least `GRACE_MS` apart. Both advance as more refusals arrive. For a guest
   * that keeps asking, `#last` is never `GRACE_MS` old, but `#earlier` is.
   */
  #earlier = NEVER;
  #later: number;

  constructor(cause: RefusalCause, now: number) {
    this.cause = cause;
    this.#last = now;
    this.#later = now;
  }

  repeat(now: number): void {
    this.#last = now;
    if (now - this.#later >= GRACE_MS) [this.#earlier, this.#later] = [this.#later, now];
  }

  /**
   * Returns the time of the latest lasting refusal, or `NEVER`. A refusal is lasting once it is `GRACE_MS` old. The
   * guest counts as refused unless some node has served it after that time.
   * - An open request that gets no data is refused all the time.
   * - A transient cause needs two refusals that are `GRACE_MS` apart, and ends soon after the last one.
   * - For any other cause, one refusal counts until it is `RECENT_MS` old.
   */
  lastingAt(now: number): number {
    if (this.open > 0) return now - this.#later >= GRACE_MS ? now - GRACE_MS : this.#earlier;
    if (TRANSIENT.has(this.cause)) return now - this.#last < TRANSIENT_RECENT_MS ? this.#earlier : NEVER;
    if (now - this.#last >= RECENT_MS) return NEVER;
    return [this.#last, this.#later].find((time) => now - time >= GRACE_MS) ?? this.#earlier;
  }
}
