/** Limits for the snapshots that a node takes, sends and receives. */
export interface SnapshotLimits {
  /** The number of voters that receive a snapshot at the same time. Other voters wait. */
  readonly maxTransfers: number;
  /** The number of learners that receive a snapshot at the same time. Learners also wait for the voters. */
  readonly maxLearnerTransfers: number;
  /**
   * A transfer that advances by less than `chunksAhead` chunks in this time continues, but no longer makes others wait.
   */
  readonly slowMs: number;
  /** Size of a chunk before compression. */
  readonly chunkBytes: number;
  /** False in tests with virtual time, because compression runs in the thread pool. */
  readonly compresses: boolean;
  /** Number of chunks that are read in advance, so that several can be sent in one turn of the event loop. */
  readonly chunksAhead: number;
  /** The data that is sent, but that the receiver has not written yet. It bounds the receiver's memory. */
  readonly maxUnwrittenBytes: number;
  /** A transfer fails if the receiver does not respond for this long. */
  readonly stallMs: number;
  /**
   * The first pause after a peer has refused a snapshot, or after no snapshot could be taken. The pause doubles with
   * each failure.
   */
  readonly retryMs: number;
  /** The upper limit for the pause that starts at `retryMs`. */
  readonly maxRetryMs: number;
  /** After a failed transfer, the log is kept for this long, so that the same snapshot can be used again. */
  readonly resumeMs: number;
  /** Maximum size of a received snapshot. */
  readonly maxReceivedBytes: number;
  /** How long a partly received snapshot is kept. */
  readonly partialMs: number;
  /** Interval of the receiver's progress messages while it verifies the file. They keep the sender from giving up. */
  readonly progressMs: number;
  /**
   * Estimates for the choice between a snapshot and the log. The unit is the time that one byte of the state adds to a
   * snapshot, from its consistency check to its installation. The other costs are those of starting a snapshot, and of
   * applying log entries. `npm run bench -- join` measures both ways.
   */
  readonly costs: {
    readonly perSnapshot: number;
    readonly perEntry: number;
    readonly perPayloadByte: number;
  };
}

const KIB = 1024;
const MIB = 1024 ** 2;
const GIB = 1024 ** 3;

export const DEFAULT_SNAPSHOT_LIMITS: SnapshotLimits = {
  maxTransfers: 2,
  maxLearnerTransfers: 4,
  slowMs: 2_000,
  chunkBytes: 256 * KIB,
  compresses: true,
  chunksAhead: 4,
  maxUnwrittenBytes: 32 * MIB,
  stallMs: 15_000,
  retryMs: 2_000,
  maxRetryMs: 60_000,
  resumeMs: 60_000,
  maxReceivedBytes: 64 * GIB,
  partialMs: 600_000,
  progressMs: 1_000,
  costs: { perSnapshot: 32 * MIB, perEntry: 4 * KIB, perPayloadByte: 8 },
};

export function describeLackOfSpace(neededBytes: number, freeBytes: number): string {
  return `the snapshot needs ${neededBytes} bytes, and the disk has ${freeBytes} bytes free besides its reserve: free up disk space`;
}
