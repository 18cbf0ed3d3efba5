export interface PeerLimits {
  /** Maximum size of a frame, without its length prefix. */
  readonly maxFrameBytes: number;
  /** Maximum size of a frame from the other end, if that is less than `maxFrameBytes`. */
  readonly maxReceivedFrameBytes?: number;
  /**
   * Maximum size of the data that waits to be sent on one connection. Beyond it messages are dropped and calls refused.
   * Responses to the peer's calls may use the same amount again. An empty queue accepts a frame of any size.
   */
  readonly maxQueuedBytes: number;
  /** Maximum number of calls (requests that await a response) that this node executes for one connection at once. */
  readonly maxCallsPerLink: number;
  /** Time limit for opening a connection, until the response to the Upgrade. */
  readonly dialTimeoutMs: number;
  /** The first pause between two dials. The pause doubles after each failure. */
  readonly redialMinMs: number;
  /** The maximum pause between two dials. After a refusal, this pause applies immediately. */
  readonly redialMaxMs: number;
  /** Interval between pings. */
  readonly pingIntervalMs: number;
  /** Number of ping intervals without data from the peer after which its connection is closed. */
  readonly maxUnresponsiveIntervals: number;
  /**
   * How long links stay open to a node that was removed from the membership. It may still need a response or the entry
   * that removes it.
   */
  readonly unlistedLingerMs: number;
  /** How long a link that a newer one has replaced stays open for its calls. */
  readonly retireTimeoutMs: number;
  /** How long a connection that is closing may take to send its queue. */
  readonly closeTimeoutMs: number;
}

export const DEFAULT_PEER_LIMITS: PeerLimits = {
  maxFrameBytes: 16 * 1024 * 1024,
  maxQueuedBytes: 64 * 1024 * 1024,
  maxCallsPerLink: 4096,
  dialTimeoutMs: 3000,
  redialMinMs: 50,
  redialMaxMs: 2000,
  pingIntervalMs: 2000,
  maxUnresponsiveIntervals: 3,
  unlistedLingerMs: 2000,
  retireTimeoutMs: 60_000,
  closeTimeoutMs: 1000,
};
