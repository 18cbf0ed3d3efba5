import type { LogIndex, NodeId } from './ids.ts';

export interface RaftConfig {
  readonly id: NodeId;
  /**
   * Identifies this node's disk. A membership with another instance for `id` refers to an earlier disk, not
   * to this node. If absent, every instance matches.
   */
  readonly instance?: string;
  /** A follower without a leader starts an election after a random time in [n, 2n). */
  readonly electionTimeoutTicks: number;
  /**
   * Whether a voter that loses its leader starts a pre-vote at once: after exactly `electionTimeoutTicks`, or at
   * `Raft.forgetLeader`. Ranks then prevent a split vote, instead of random timeouts. Nodes with and without this
   * option can form one cluster. Default: false.
   */
  readonly ranksSuccessors?: boolean;
  /** Interval between heartbeats. Should be much shorter than `electionTimeoutTicks`. */
  readonly heartbeatTicks: number;
  /** Returns uniform numbers in [0, 1). This is the core's only source of randomness. */
  readonly random: () => number;
  /** Maximum size of the entries in one appendEntries. A larger entry is sent alone. */
  readonly maxAppendBytes: number;
  /** Maximum number of unacknowledged appends per peer. */
  readonly maxInflightMessages: number;
  /** Maximum size of the entries in unacknowledged appends, per peer. */
  readonly maxInflightBytes: number;
  /** Maximum size of the uncommitted commands of a leader. It refuses proposals beyond this. */
  readonly maxUncommittedBytes: number;
  /** Maximum size of Ready.committed. A larger entry is handed out alone. */
  readonly maxCommittedBytes: number;
  /**
   * Maximum size of the log tail in memory. Entries that are not persisted or not applied always stay in
   * memory.
   */
  readonly maxTailBytes: number;
  /**
   * Maximum number of reads that wait for a read index on this node, including forwarded ones. More reads are
   * dropped.
   */
  readonly maxPendingReads: number;
  /**
   * How many times a follower sends a read index request to its leader, once per election timeout, before it drops the
   * read. A late response to an earlier attempt is accepted, so more attempts let a follower read over a slow link.
   * With more than one attempt, a follower also keeps sending requests to a leader whose heartbeats have stopped, until
   * the term ends. Default: 1.
   */
  readonly readAttempts?: number;
  /**
   * Whether a peer that has the entries up to `last` would catch up faster from a snapshot than from the log. The leader
   * asks when it resumes the replication to a peer. Default: a peer gets a snapshot only if its entries are compacted.
   */
  readonly prefersSnapshot?: (last: LogIndex) => boolean;
}

export const DEFAULT_RAFT_LIMITS: Omit<RaftConfig, 'id' | 'random'> = {
  electionTimeoutTicks: 10,
  heartbeatTicks: 1,
  maxAppendBytes: 1024 * 1024,
  maxInflightMessages: 64,
  maxInflightBytes: 8 * 1024 * 1024,
  maxUncommittedBytes: 64 * 1024 * 1024,
  maxCommittedBytes: 4 * 1024 * 1024,
  maxTailBytes: 16 * 1024 * 1024,
  maxPendingReads: 65_536,
};

const POSITIVE = [
  'id',
  'electionTimeoutTicks',
  'heartbeatTicks',
  'maxAppendBytes',
  'maxInflightMessages',
  'maxInflightBytes',
  'maxUncommittedBytes',
  'maxCommittedBytes',
  'maxTailBytes',
  'maxPendingReads',
  'readAttempts',
] as const;

/** Throws a RangeError that names the first invalid setting. */
export function validateConfig(config: RaftConfig): void {
  for (const name of POSITIVE) {
    const value = name === 'readAttempts' ? (config[name] ?? 1) : config[name];
    if (!Number.isSafeInteger(value) || value < 1) {
      throw new RangeError(`${name} must be a positive integer, not ${value}`);
    }
  }
  if (config.electionTimeoutTicks <= config.heartbeatTicks) {
    throw new RangeError(
      `electionTimeoutTicks (${config.electionTimeoutTicks}) must exceed heartbeatTicks (${config.heartbeatTicks})`,
    );
  }
}
