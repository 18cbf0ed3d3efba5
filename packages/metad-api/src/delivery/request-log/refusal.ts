import type { RefusalCause } from '../../client/delivery-guests.ts';

/** A guest counts as served or refused for this long after its last request. */
export const RECENT_MS = 10 * 60_000;
/** A refusal counts once the guest has had this long to get a token, or to ask another node. */
const GRACE_MS = 5000;
/** A guest may renew its token only for its next read, and a machine that was removed may still be shutting down. */
const PASSING: ReadonlySet<RefusalCause> = new Set(['tokenInvalid', 'unregistered']);
const PASSING_RECENT_MS = 60_000;

/** The time of something that has not happened. */
export const NEVER = -1;

/** How one node has treated one registered address. Times are in milliseconds of the clock. */
export interface Standing {
  servedAt: number;
  /** Null if it was served last. */
  refusal: Refusal | null;
}

/** The refusals of one address since this node last served it. */
export class Refusal {
  /** That of the last one. */
  cause: RefusalCause;
  /** The waits and streams that are open, but will get no data. */
  open = 0;
  #last: number;
  /** Two of the refusals that are at least `GRACE_MS` apart. They move on as more arrive. */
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

  /** The time of the latest refusal that has proved lasting, or `NEVER`. It counts unless any node has served the guest since. */
  lastingAt(now: number): number {
    if (this.open > 0) return now - this.#later >= GRACE_MS ? now - GRACE_MS : this.#earlier;
    if (PASSING.has(this.cause)) return now - this.#last < PASSING_RECENT_MS ? this.#earlier : NEVER;
    if (now - this.#last >= RECENT_MS) return NEVER;
    return [this.#last, this.#later].find((time) => now - time >= GRACE_MS) ?? this.#earlier;
  }
}
