import type { Version } from '@metad/kv-store';
import type { Caller } from '../view/caller.ts';
import type { Entitlement } from '../view/entitlements.ts';
import type { Timed } from './deadlines.ts';
import type { Indexed, WaiterGroup } from './waiter-index.ts';

/**
 * How a wait ended. `stopped`: this node stops serving it. `gone`: the client has disconnected, or may get no more
 * data. After `changed` and `timedOut` the state is read again.
 */
export type WaitEnd = 'changed' | 'timedOut' | 'stopped' | 'gone';

/** What a client reads. */
export interface WaitQuery {
  /**
   * The client, `ADDRESS` or `ADDRESS@NETWORK`; null for a client that can't be identified, which never sees anything.
   */
  readonly client: string | null;
  readonly path: string;
  /** Set if a write can make the same request identify another client. See `Caller.namedBy`. */
  readonly namedBy?: Caller['namedBy'];
  /**
   * An envelope shows the client's access (see `guestAccessOf`), so a change of the access is a change of the response.
   */
  readonly hasEnvelope?: boolean;
  /** Set for a long poll behind a gateway: see `Notifications`. */
  readonly gatewayKey?: string | undefined;
}

export interface WaitOptions {
  /**
   * The version that the client has seen; null for the current one. It must not be newer than the version of the feed.
   */
  readonly since: Version | null;
  /** `Infinity` for no timeout. */
  readonly timeoutMs: number;
  /**
   * The response to a change is delayed by a random fraction of this time, so that many waiting clients spread out. The
   * delay applies only to a change during the wait: a response that is due when the request arrives is not delayed.
   */
  readonly jitterMs: number;
}

export interface WaitListener<Q extends WaitQuery> {
  /**
   * Called once for each wait. Must not throw, because other waiters are notified after this one. `unchangedUntil` is the
   * last version at which the client certainly still saw the same as at the start of its wait; 0 for none.
   */
  onWaitEnd(query: Q, end: WaitEnd, unchangedUntil: number): void;
}

/** One wait in `Waiters`: a long poll, or a stream until its next event. */
export class Waiter implements Indexed<Waiter>, Timed {
  readonly #query: WaitQuery;
  readonly #listener: WaitListener<WaitQuery>;
  readonly jitterMs: number;
  /** The client has seen every change up to this version. */
  readonly since: Version;
  /**
   * The client's entitlement (its rules and mapping) was first read at this version, so it already includes the changes
   * of the rules and the mapping between `since` and this version. There is no older entitlement to compare it with.
   */
  readonly entitlementFirstReadAt: Version;
  /** When the wait times out, in milliseconds of the clock. */
  readonly expiresAt: number;
  /**
   * - `waiting`: in the index, and notified of changes.
   * - `undecided`: the client's entitlement or one of its layers changed, and its old and new views are yet to be
   *   compared.
   * - `delayed`: something changed, and the response follows after a random delay.
   */
  state: 'waiting' | 'undecided' | 'delayed' | 'ended' = 'waiting';
  /** Must not change while the waiter is in the index. */
  entitlement: Entitlement;
  group: WaiterGroup<Waiter> | null = null;
  deadlineSlot: number | null = null;
  #unchangedUntil = 0;

  constructor(
    query: WaitQuery,
    listener: WaitListener<WaitQuery>,
    options: Pick<Waiter, 'jitterMs' | 'since' | 'entitlement' | 'entitlementFirstReadAt' | 'expiresAt'>,
  ) {
    this.#query = query;
    this.#listener = listener;
    this.jitterMs = options.jitterMs;
    this.since = options.since;
    this.entitlement = options.entitlement;
    this.entitlementFirstReadAt = options.entitlementFirstReadAt;
    this.expiresAt = options.expiresAt;
  }

  get client(): string | null {
    return this.#query.client;
  }

  get path(): string {
    return this.#query.path;
  }

  get namedBy(): Caller['namedBy'] {
    return this.#query.namedBy;
  }

  get hasEnvelope(): boolean {
    return this.#query.hasEnvelope === true;
  }

  get gatewayKey(): string | undefined {
    return this.#query.gatewayKey;
  }

  /** Notes that no change up to this version has ended the wait. */
  noteUnchanged(version: number): void {
    // Before the version of the entitlement, a change of the rules may still be unpublished.
    if (version >= this.entitlementFirstReadAt) this.#unchangedUntil = version;
  }

  notify(end: WaitEnd): void {
    this.#listener.onWaitEnd(this.#query, end, this.#unchangedUntil);
  }
}
