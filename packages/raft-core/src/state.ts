import type { RaftConfig } from './config.ts';
import type { LogIndex, NodeId, Term } from './ids.ts';
import type { RaftLog } from './log.ts';
import type { Membership } from './membership.ts';
import { isSoleVoter, isVotingDisk } from './membership.ts';
import type { MembershipLog } from './membership-log.ts';
import type { ConfirmedRead, Message, ReadId, Round } from './message.ts';
import type { Progress } from './progress.ts';
import type { HardState } from './ready.ts';
import type { SyncTimer } from './sync-timer.ts';

/** The whole state of one node. Only functions of this package change it, one input at a time. */
export interface RaftState {
  readonly config: RaftConfig;
  readonly log: RaftLog;
  readonly memberships: MembershipLog;
  readonly outbox: Outbox;
  term: Term;
  /** Changes only together with `term`, or once from null. */
  votedFor: NodeId | null;
  role: RoleState;
  readonly forwarding: Forwarding;
  /** Ticks since the last message of a valid leader, the last granted vote or the start of an election. */
  electionElapsedTicks: number;
  /** The ticks until the next election. Drawn at random after each reset. */
  electionTimeoutTicks: number;
  /** The election timer is paused for this manymore ticks: see `awaitSlowVoters`. */
  voteWaitTicks: number;
  /** The last hard state that the driver has confirmed to be on disk. */
  persisted: HardState;
  readonly syncTimer: SyncTimer;
  /** See `Raft.reportSlowNodes`. */
  slowNodes: ReadonlySet<NodeId>;
  /** Whether the driver has forbidden this node to lead; see `Raft.declineLeadership`. */
  declinesLeadership: boolean;
  /**
   * Set only while this node declines to lead. The heir is a voter whose pre-vote this node refused, while no leader
   * was known, because that voter's log is behind. This node may then campaign in order to send the heir the missing
   * entries and transfer the leadership to it.
   */
  heir: NodeId | null;
}

/** Everything that the next Ready will return. */
export interface Outbox {
  early: Message[];
  messages: Message[];
  reads: ConfirmedRead[];
  droppedReads: ReadId[];
}

export type RoleState = FollowerState | PreCandidateState | CandidateState | LeaderState;

/**
 * A learner is a follower that may not start elections. The membership in a node's log, not its role, determines
 * whether it is a learner.
 */
export interface FollowerState {
  readonly type: 'follower';
  readonly leader: NodeId | null;
}

/** The reads that this node forwards to a leader. They may outlive a role, but never a term: see `changeRole`. */
export interface Forwarding {
  /** The leader to which reads are forwarded, and its term. While this is null, there are no forwarded reads. */
  to: { readonly leader: NodeId; readonly term: Term } | null;
  /** Reads that the next Ready forwards to the leader. */
  unsentReads: ReadId[];
  /** Reads that wait for the leader's response, keyed by the id that was sent in the request. */
  readonly forwardedReads: Map<ReadId, ForwardedRead>;
}

export interface ForwardedRead {
  readonly id: ReadId;
  ageTicks: number;
}

export interface PreCandidateState {
  readonly type: 'preCandidate';
  readonly votes: Map<NodeId, boolean>;
  /** The leader whose loss has started this pre-vote: see succession.ts. Null in an ordinary pre-vote. */
  readonly lostLeader: NodeId | null;
  /** Whether this node has already skipped a round of pre-votes in favor of a node with a higher rank. */
  hasGivenWay: boolean;
  /**
   * This node's election in the current term, if the election has timed out. A voter with a slow disk responds late,
   * and its vote stays valid until the term ends.
   */
  readonly openElection: CandidateState | null;
}

export interface CandidateState {
  readonly type: 'candidate';
  /** Includes this node's own vote only once the vote is on disk. */
  readonly votes: Map<NodeId, boolean>;
}

export interface LeaderState {
  readonly type: 'leader';
  /**
   * All other nodes that receive the log: the effective members, and removed ones until their removal is
   * committed.
   */
  readonly peers: Map<NodeId, Progress>;
  /** The blank entry at the start of this term. The leader commits nothing before it. */
  readonly firstIndex: LogIndex;
  /** The number of the latest round of heartbeats. */
  round: Round;
  readonly reads: LeaderReads;
  transfer: Transfer | null;
  heartbeatElapsedTicks: number;
  quorumCheckElapsedTicks: number;
  /** How long only the old voters have had the joint entry on disk: see revert-change.ts. */
  changeHeldUpTicks: number;
  /** Whether there may be new appends to send. */
  appendsDue: boolean;
}

export interface LeaderReads {
  /**
   * Reads that are not assigned to a round yet, because no round has started since they arrived, or because no entry of
   * this term is committed.
   */
  waiting: PendingRead[];
  /** Reads that wait until a quorum acknowledges their round, oldest first. */
  confirming: ReadBatch[];
}

export interface PendingRead {
  /** The node that requested the read. May be this node. */
  readonly from: NodeId;
  readonly id: ReadId;
}

export interface ReadBatch {
  readonly round: Round;
  readonly index: LogIndex;
  readonly reads: readonly PendingRead[];
}

export interface Transfer {
  readonly to: NodeId;
  /** Whether this leader was removed from the voters, or declines to lead. It then steps down, even if the transfer fails. */
  readonly leaving: boolean;
  /** The ticks that remain before `elapsedTicks` starts to count. */
  extraTicks: number;
  elapsedTicks: number;
}

export function effectiveMembership(state: RaftState): Membership {
  return state.memberships.effective.membership;
}

export function isOwnVoter(state: RaftState): boolean {
  return isVotingHere(state, effectiveMembership(state));
}

function isVotingHere({ config }: RaftState, membership: Membership): boolean {
  return isVotingDisk(membership, { node: config.id, instance: config.instance });
}

export function mayCampaign(state: RaftState): boolean {
  return (!state.declinesLeadership || state.heir !== null) && isElectable(state);
}

/**
 * Voters may start elections. So may a removed node that does not know that its removal is committed. It may
 * be the only node with that entry, and then nobody else can win (thesis §4.2.2). Its own vote does not
 * count.
 */
export function isElectable(state: RaftState): boolean {
  const { memberships, log } = state;
  return isOwnVoter(state) || isVotingHere(state, memberships.at(log.committed).membership);
}

/** The leader that this node knows, which may be itself. */
export function knownLeader(state: RaftState): NodeId | null {
  switch (state.role.type) {
    case 'leader':
      return state.config.id;
    case 'follower':
      return state.role.leader;
    case 'preCandidate':
    case 'candidate':
      return null;
  }
}

/** Whether a node has responded to this leader within an election timeout. Always true of the leader itself. */
export function answersLeader({ config }: RaftState, { peers }: LeaderState, node: NodeId): boolean {
  if (node === config.id) return true;
  return (peers.get(node)?.silentTicks ?? Number.POSITIVE_INFINITY) < config.electionTimeoutTicks;
}

/**
 * Whether this node leads, or has received a message from a leader within the shortest election timeout. Another
 * election would then only disturb the cluster (thesis §4.2.3).
 */
export function hearsLeader(state: RaftState): boolean {
  if (state.role.type === 'leader') return true;
  return knownLeader(state) !== null && state.electionElapsedTicks < state.config.electionTimeoutTicks;
}

/**
 * Whether this node has voted in an election whose winner it does not know, and the vote is not on disk yet. Meanwhile
 * the node neither starts nor supports another election, because each new term would require another sync.
 */
export function isSyncingVote(state: RaftState): boolean {
  const { term, votedFor, persisted } = state;
  if (votedFor === null || knownLeader(state) !== null) return false;
  return persisted.term !== term || persisted.votedFor !== votedFor;
}

/** Draws the next election timeout in [n, 2n). A sole voter does not wait. */
export function resetElectionTimer(state: RaftState): void {
  const { electionTimeoutTicks, random, id } = state.config;
  state.electionElapsedTicks = 0;
  state.voteWaitTicks = 0;
  const alone = isSoleVoter(effectiveMembership(state), id) && isOwnVoter(state);
  state.electionTimeoutTicks = alone ? 1 : electionTimeoutTicks + Math.floor(random() * electionTimeoutTicks);
}

/** The common fields of a message, to spread into it. For rare messages only: V8 creates an object much faster from a full literal than from a spread. */
export function envelope(
  state: RaftState,
  to: NodeId,
): { readonly from: NodeId; readonly to: NodeId; readonly term: Term } {
  return { from: state.config.id, to, term: state.term };
}

/** Sends a message that promises nothing about this node's disk. */
export function sendEarly(state: RaftState, message: Message): void {
  state.outbox.early.push(message);
}

/**
 * Sends a vote or an acknowledgement after the next Ready is on disk (thesis §3.8). If it were sent earlier,
 * a crash could make this node vote twice, or lose an entry that the leader has counted.
 */
export function sendPersisted(state: RaftState, message: Message): void {
  state.outbox.messages.push(message);
}
