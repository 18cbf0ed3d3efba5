import { type Version, version } from '@metad/kv-store';
import type { CompactSet } from '../compact-set.ts';
import type { Caller } from '../view/caller.ts';
import type { Client } from '../view/client.ts';
import type { Entitlement } from '../view/entitlements.ts';
import type { QueryScope, scopeKey } from '../view/scope.ts';
import type { Timed } from './deadlines.ts';

/**
 * How a wait ended. `stopped`: this node stops serving it. `gone`: the client has disconnected, or may get no more
 * data. After `changed` and `timedOut` the state is read again.
 */
export type WaitEnd = 'changed' | 'timedOut' | 'stopped' | 'gone';

/** What a client reads. */
export interface WaitQuery {
  readonly client: Client;
  readonly path: string;
  /** Set if a write can make the same request identify another client. See `Caller.namedBy`. */
  readonly namedBy?: Caller['namedBy'];
  /**
   * An envelope shows the client's access (see `guestAccessOf`), so a change of the access is a change of the response.
   */
  readonly hasEnvelope?: boolean | undefined;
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

export interface WaitListener {
  /**
   * Called once for each wait. Must not throw, because other listeners are notified after this one. `unchangedUntil` is the
   * last version at which the client certainly still saw the same as at the start of its wait; 0 for none.
   */
  onWaitEnd(end: WaitEnd, unchangedUntil: number): void;
}

/** Watches that see the same data, so that a change affects all of them or none. */
export interface WatchGroup {
  readonly key: ReturnType<typeof scopeKey>;
  readonly scope: QueryScope;
  /** A copy of `scope.showsAll`, which is slow to compute. */
  readonly showsAll: boolean;
  /** The number of watches, in any state. */
  size: number;
  waiting: CompactSet<Watch>;
}

/**
 * One client's interest in one path. It serves one wait after another: the long polls of that client on any connection,
 * or the events of a stream. Between two waits it keeps its place in the index and among the deadlines.
 */
export class Watch implements WaitQuery, Timed {
  readonly client: Client;
  readonly path: string;
  /**
   * - `idle`: no request waits.
   * - `waiting`: it is notified of changes.
   * - `undecided`: the client's entitlement or one of its layers changed, and its old and new views are yet to be
   *   compared.
   * - `delayed`: something changed, and the response follows after a random delay.
   * - `ended`: the listener is about to be notified.
   */
  state: 'idle' | 'waiting' | 'undecided' | 'delayed' | 'ended' = 'idle';
  /** Only `WatchIndex` sets the entitlement and its group. */
  entitlement: Entitlement;
  group: WatchGroup | null = null;
  deadlineSlot: number | null = null;
  /** Whether the present wait is the first one. */
  isNew = true;

  // The other fields describe the present wait.
  listener: WaitListener | null = null;
  namedBy: Caller['namedBy'];
  hasEnvelope: boolean | undefined;
  gatewayKey: string | undefined;
  jitterMs = 0;
  /** The client has seen every change up to this version. */
  since = version(0);
  /**
   * The client's entitlement (its rules and mapping) was first read at this version, so it already includes the changes
   * of the rules and the mapping between `since` and this version. There is no older entitlement to compare it with.
   */
  entitlementFirstReadAt = version(0);
  /** When the wait times out, or its delay is over, in milliseconds of the clock. */
  dueAt = Number.POSITIVE_INFINITY;
  end: WaitEnd = 'changed';
  unchangedUntil = 0;

  constructor(client: Client, path: string, entitlement: Entitlement) {
    this.client = client;
    this.path = path;
    this.entitlement = entitlement;
  }

  /** Notes that no change up to this version has ended the wait. */
  noteUnchanged(checked: number): void {
    // Before the version of the entitlement, a change of the rules may still be unpublished.
    if (checked >= this.entitlementFirstReadAt) this.unchangedUntil = checked;
  }
}
