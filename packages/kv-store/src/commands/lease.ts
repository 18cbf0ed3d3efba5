/** Identifies one acquisition of a lease. The name is a path, and the token is the version that the acquisition created. */
export interface LeaseId {
  readonly name: string;
  readonly token: number;
}

/** Makes a write depend on a lease: the write is refused unless the lease is still held. */
export interface WriteLease extends LeaseId {
  /** Whether the values that the write sets belong to the lease. */
  readonly ownsValues: boolean;
}

/** What a client asks for. If `holder` is empty, the write's author is the holder. */
interface Acquisition {
  readonly name: string;
  readonly ttlMs: number;
  readonly holder: string;
}

/** The commands on leases. Each is the only operation of its write. */
export type LeaseCommand =
  /** Refused while the lease is held. */
  | ({ readonly type: 'acquireLease' } & Acquisition)
  /**
   * Acquires a free lease, or accepts one that was handed to `waiter`. Otherwise the waiter joins the queue, and the
   * result is `leaseHeld`. `via` identifies the process that holds the request; if it is empty, the command only accepts.
   * `place` is the waiter's earlier place in the queue, or 0. Needs `LEASE_QUEUE_LEVEL`.
   */
  | ({
      readonly type: 'awaitLease';
      readonly waiter: string;
      readonly via: string;
      readonly place: number;
    } & Acquisition)
  /**
   * Takes a waiter out of the queue, or releases the lease that it has got. With `via`, it has no effect once the waiter
   * has moved to another process, or has accepted the lease. Needs `LEASE_QUEUE_LEVEL`.
   */
  | {
      readonly type: 'withdrawFromLease';
      readonly name: string;
      readonly waiter: string;
      readonly via: string;
    }
  /** Ends the lease, and deletes its values. Refused unless the lease is held. */
  | ({ readonly type: 'releaseLease' } & LeaseId)
  /** Restarts the duration of those leases that are still held. Creates no version. */
  | { readonly type: 'renewLeases'; readonly leases: readonly LeaseId[] }
  /** Advances the lease clock, and ends the leases whose time is up. Only the leader proposes it. */
  | { readonly type: 'advanceLeases'; readonly elapsedMs: number };

/** Why the state of a lease forbids a write. */
export interface LeaseConflict {
  /**
   * `leaseHeld`: somebody holds the lease. `leaseLost`: the acquisition that the write specifies no longer holds it.
   * `leaseFull`: it would have more than `MAX_LEASE_VALUES` values.
   */
  readonly cause: 'leaseHeld' | 'leaseLost' | 'leaseFull';
  readonly name: string;
}

// These limits are part of the storage format.
export const MAX_LEASE_MS = 24 * 60 * 60 * 1000;
export const MAX_LEASE_VALUES = 1000;
/** A waiter must accept a lease within this time after the lease was handed to it. */
export const LEASE_OFFER_MS = 2000;
/** How far the lease clock may lag when a command is appended. An acquisition or a renewal adds this to the duration. */
export const LEASE_CLOCK_LAG_MS = 50;

/** The shortest regular step of the lease clock. */
export const LEASE_STEP_MS = 200;
/** A longer step covers at most one such part of any lease's duration. An election loses at most one step. */
export const LEASE_STEPS = 30;
