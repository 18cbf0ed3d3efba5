import type { RefusalCause } from '../../client/vm/delivery-guests.ts';

/** A guest is treated as served or refused for this long after its last request. */
export const RECENT_MS = 10 * 60_000;
/** A refusal is reported once the guest has had this long to get a session token, or to try another node. */
export const GRACE_MS = 5000;
/**
 * An invalid token is routine, so a guest that does not keep sending it has this long to get a new one. It is also how
 * long an address is treated as refused after it has lost its mapping and rules and has stopped sending requests.
 */
const LONG_GRACE_MS = 60_000;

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
  cause: RefusalCause;
  /** The number of long polls and streams that are open, but will get no data. */
  open = 0;
  #last: number;
  /**
   * The times of two refusals that are at least `GRACE_MS` apart. Both advance as more refusals arrive. For a guest
   * that keeps sending requests, `#last` is never `GRACE_MS` old, but `#earlier` is.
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
   * guest is treated as refused unless some node has served it after that time.
   * - An open request that gets no data is refused all the time.
   * - `tokenInvalid` is lasting after two refusals that are `GRACE_MS` apart, or else after `LONG_GRACE_MS`.
   * - `unregistered` needs two such refusals, and ends soon after the last one: the machine may be shutting down.
   * - For any other cause, one refusal applies until it is `RECENT_MS` old.
   */
  lastingAt(now: number): number {
    if (this.open > 0) return now - this.#later >= GRACE_MS ? now - GRACE_MS : this.#earlier;
    const { cause } = this;
    const age = now - this.#last;
    if (age >= (cause === 'unregistered' ? LONG_GRACE_MS : RECENT_MS)) return NEVER;
    if ((cause === 'tokenInvalid' || cause === 'unregistered') && age < LONG_GRACE_MS) return this.#earlier;
    return [this.#last, this.#later].find((time) => now - time >= GRACE_MS) ?? this.#earlier;
  }
}
