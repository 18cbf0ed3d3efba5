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

/** The commands on leases. Each needs `LEASES_LEVEL`, and is the only operation of its write. */
export type LeaseCommand =
  /** Refused while the lease is held. If `holder` is empty, the write's author is the holder. */
  | { readonly type: 'acquireLease'; readonly name: string; readonly ttlMs: number; readonly holder: string }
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
/** How far the lease clock may lag when a command is appended. An acquisition or a renewal adds this to the duration. */
export const LEASE_CLOCK_LAG_MS = 50;

/** A step of the lease clock covers at most this fraction of a long lease's duration. An election loses at most one step. */
export const LEASE_STEPS = 30;
