import type { Entry } from './entry.ts';
import type { LogId, LogIndex, NodeId, Term } from './ids.ts';
import type { Membership } from './membership.ts';

/** The fields of every message. A pre-vote carries the term that its candidate would start. */
interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
}

/**
 * A leader numbers its rounds of heartbeats. A read is safe once a quorum has acknowledged a round that started after
 * the read arrived.
 */
export type Round = number;

/** Describes a snapshot: the last entry that it includes, and the membership at that entry. */
export interface SnapshotMeta {
  readonly last: LogId;
  readonly membership: Membership;
  /** The entry that contained `membership`. */
  readonly membershipLogId: LogId;
}

/** Identifies a read that waits for a read index. The id is unique on the requesting node until that node restarts. */
export type ReadId = number;

export interface RequestPreVote extends Envelope {
  readonly type: 'requestPreVote';
  readonly lastLog: LogId;
}
export interface RequestPreVoteResponse extends Envelope {
  readonly type: 'requestPreVoteResponse';
  readonly granted: boolean;
}
export interface RequestVote extends Envelope {
  readonly type: 'requestVote';
  readonly lastLog: LogId;
  /**
   * Whether the current leader requested this election. Other nodes then vote even if they still receive the leader's
   * heartbeats (thesis §3.10).
   */
  readonly transfer: boolean;
}
export interface RequestVoteResponse extends Envelope {
  readonly type: 'requestVoteResponse';
  readonly granted: boolean;
}
export interface AppendEntries extends Envelope {
  readonly type: 'appendEntries';
  /** The entry just before `entries`. The receiver must have it. */
  readonly previous: LogId;
  readonly entries: readonly Entry[];
  /** The leader's commit index. The receiver may use it only as far as this message verifies its log. */
  readonly committed: LogIndex;
  readonly round: Round;
}
/** The receiver's result of an append. */
export type AppendResult =
  /** The receiver's log is on disk and equals the leader's, up to `matched`. */
  | { readonly type: 'accepted'; readonly matched: LogIndex }
  /**
   * The receiver does not have `previous`, whose index is `rejected`. `hint` is the receiver's last entry that may
   * match the leader's log. With the hint, the leader skips a whole conflicting term at a time, not entry by entry
   * (paper §5.3).
   */
  | { readonly type: 'rejected'; readonly rejected: LogIndex; readonly hint: LogId };

export interface AppendEntriesResponse extends Envelope {
  readonly type: 'appendEntriesResponse';
  readonly result: AppendResult;
  readonly round: Round;
}
/**
 * A message from the leader that carries no entries. `committed` never exceeds the index up to which the receiver is
 * known to match.
 */
export interface Heartbeat extends Envelope {
  readonly type: 'heartbeat';
  readonly committed: LogIndex;
  readonly round: Round;
}
export interface HeartbeatResponse extends Envelope {
  readonly type: 'heartbeatResponse';
  readonly round: Round;
}
/**
 * Sent when the leader has compacted the entries that the receiver needs. It contains no data. The driver
 * transfers the snapshot first, and the receiving driver passes on this message once the snapshot is
 * complete. `snapshot` describes the leader's applied state when the message was created. A driver that sends
 * another snapshot, such as that of its last compaction, must replace `snapshot` with the description of that one.
 */
export interface InstallSnapshot extends Envelope {
  readonly type: 'installSnapshot';
  readonly snapshot: SnapshotMeta;
  readonly round: Round;
}
export interface TimeoutNow extends Envelope {
  readonly type: 'timeoutNow';
}
/** Reads that a follower or learner forwards to the leader. */
export interface ReadIndexRequest extends Envelope {
  readonly type: 'readIndexRequest';
  readonly reads: readonly ReadId[];
}
export interface ReadIndexResponse extends Envelope {
  readonly type: 'readIndexResponse';
  readonly reads: readonly ReadId[];
  /**
   * The reads may be served once this index is applied. Null means that the leader could not confirm the reads, which
   * must then be requested again.
   */
  readonly index: LogIndex | null;
  readonly note?: LeaderNote;
}

/**
 * What the leader's driver may add to a read index, for readers that depend on only some entries. The core passes it on
 * in `Ready.reads`, and does not use it.
 */
export interface LeaderNote {
  /** The leader has applied the log up to this index. */
  readonly applied: LogIndex;
  /** The last of the applied entries on which those readers depend. */
  readonly required: LogIndex;
}

/** A read that may be served once `index` is applied. */
export interface ConfirmedRead {
  readonly id: ReadId;
  readonly index: LogIndex;
  readonly note?: LeaderNote;
}

export type Message =
  | RequestPreVote
  | RequestPreVoteResponse
  | RequestVote
  | RequestVoteResponse
  | AppendEntries
  | AppendEntriesResponse
  | Heartbeat
  | HeartbeatResponse
  | InstallSnapshot
  | TimeoutNow
  | ReadIndexRequest
  | ReadIndexResponse;
