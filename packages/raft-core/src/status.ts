import { type LogId, type LogIndex, type NodeId, nextIndex, type Term } from './ids.ts';
import type { StoredMembership } from './log-reader.ts';
import type { Flow } from './progress.ts';
import type { Role } from './ready.ts';
import {
  answersLeader,
  isElectable,
  isSyncingVote,
  knownLeader,
  type LeaderState,
  type RaftState,
} from './state.ts';

export interface PeerStatus {
  readonly matched: LogIndex;
  readonly next: LogIndex;
  readonly state: Flow['type'];
  /** Whether the peer has responded within an election timeout. */
  readonly recentlyActive: boolean;
}

/**
 * A node's place in its cluster: its role, term, leader and memberships. This is the part of `RaftStatus` that is cheap enough to
 * read after every Ready.
 */
export interface RaftPlace {
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | null;
  /** The effective membership: appended, but perhaps not committed. */
  readonly membership: StoredMembership;
  readonly committedMembership: StoredMembership;
}

/** A snapshot of one node's state. Later inputs do not change it. */
export interface RaftStatus extends RaftPlace {
  readonly id: NodeId;
  /** Equal to RaftConfig.instance. */
  readonly instance: string | undefined;
  readonly votedFor: NodeId | null;
  /** See `Raft.declineLeadership`. */
  readonly declinesLeadership?: boolean;
  /** Whether the election timer is paused while votes are being synced. */
  readonly isElectionTimerPaused?: boolean;
  readonly lastLog: LogId;
  readonly committed: LogIndex;
  readonly applied: LogIndex;
  readonly persisted: LogIndex;
  readonly compacted: LogId;
  /** The leader's view of every member, including itself. Empty on other nodes. */
  readonly peers: ReadonlyMap<NodeId, PeerStatus>;
  readonly transferTo: NodeId | null;
  /** The first entry of this leader's term. The leader commits nothing before it. Null on other nodes. */
  readonly firstIndex: LogIndex | null;
  readonly timers: Timers;
}

/** All values are in ticks. */
export interface Timers {
  /** The configured minimum time without a leader before a node starts an election. */
  readonly electionTimeoutTicks: number;
  /** Time since this node last received a message from a valid leader, granted a vote or started an election. */
  readonly electionElapsedTicks: number;
  /** Time since the leader last checked that a quorum responds. 0 on other nodes. */
  readonly quorumCheckElapsedTicks: number;
  /** Time since the leader started a transfer. 0 if there is none. */
  readonly transferElapsedTicks: number;
}

export function placeOf(state: RaftState): RaftPlace {
  const { log, memberships, role } = state;
  return {
    role: role.type === 'follower' && !isElectable(state) ? 'learner' : role.type,
    term: state.term,
    leader: knownLeader(state),
    membership: memberships.effective,
    committedMembership: memberships.at(log.committed),
  };
}

export function statusOf(state: RaftState): RaftStatus {
  const { log, role } = state;
  const { term, leader, index } = log.last;
  const place = placeOf(state);
  // A spread is avoided here, because objects built by a spread are slow to read, and invariant checks read many
  // statuses.
  return {
    role: place.role,
    term: place.term,
    leader: place.leader,
    membership: place.membership,
    committedMembership: place.committedMembership,
    id: state.config.id,
    instance: state.config.instance,
    votedFor: state.votedFor,
    declinesLeadership: state.declinesLeadership,
    isElectionTimerPaused: isSyncingVote(state) || state.voteWaitTicks > 0,
    lastLog: { term, leader, index },
    committed: log.committed,
    applied: log.applied,
    persisted: log.persisted,
    compacted: log.compacted,
    peers: role.type === 'leader' ? peersOf(state, role) : new Map(),
    transferTo: role.type === 'leader' ? (role.transfer?.to ?? null) : null,
    firstIndex: role.type === 'leader' ? role.firstIndex : null,
    timers: timersOf(state),
  };
}

function timersOf({ config, role, electionElapsedTicks }: RaftState): Timers {
  const leads = role.type === 'leader';
  return {
    electionTimeoutTicks: config.electionTimeoutTicks,
    electionElapsedTicks,
    quorumCheckElapsedTicks: leads ? role.quorumCheckElapsedTicks : 0,
    transferElapsedTicks: leads ? (role.transfer?.elapsedTicks ?? 0) : 0,
  };
}

function peersOf(state: RaftState, leader: LeaderState): ReadonlyMap<NodeId, PeerStatus> {
  const { config, log } = state;
  const own: PeerStatus = {
    matched: log.persisted,
    next: nextIndex(log.last.index),
    state: 'replicate',
    recentlyActive: true,
  };
  const peers = [...leader.peers].map(([node, { matched, next, flow }]) => {
    const recentlyActive = answersLeader(state, leader, node);
    return [node, { matched, next, state: flow.type, recentlyActive }] as const;
  });
  return new Map([[config.id, own] as const, ...peers].sort(([a], [b]) => a - b));
}
