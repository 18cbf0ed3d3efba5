import { assert } from './assert.ts';
import { maybeCommit } from './commit.ts';
import { entryBytes, type Payload } from './entry.ts';
import { type LogId, maxIndex, type NodeId, nextIndex, previousIndex } from './ids.ts';
import type { AppendEntriesResponse, HeartbeatResponse } from './message.ts';
import { voteResult } from './quorum.ts';
import { answerConfirmed, confirmWaiting } from './read-index.ts';
import { addNewPeers, appendEntry, beginRound, handleContact, maybeMatchPeer } from './replication.ts';
import { revertibleMembership, tickChange } from './revert-change.ts';
import { becomeFollower, changeRole } from './role.ts';
import { answersLeader, effectiveMembership, type LeaderState, type RaftState } from './state.ts';
import { sendTimeoutNow, startLeaving, tickTransfer } from './transfer.ts';

export type ProposeResult =
  | { readonly type: 'appended'; readonly logId: LogId }
  | { readonly type: 'notLeader'; readonly leader: NodeId | null }
  /** Too many entries are uncommitted. Try again later. */
  | { readonly type: 'overloaded' }
  /** The leader is transferring its leadership. Another node will soon accept proposals. */
  | { readonly type: 'transferring' };

export function becomeLeader(state: RaftState): void {
  const isCampaigning = state.role.type === 'candidate' || state.role.type === 'preCandidate';
  assert(isCampaigning && state.votedFor === state.config.id, 'only a candidate can become the leader');
  const leader: LeaderState = {
    type: 'leader',
    peers: new Map(),
    firstIndex: nextIndex(state.log.last.index),
    round: 0,
    reads: { waiting: [], confirming: [] },
    transfer: null,
    heartbeatElapsedTicks: 0,
    quorumCheckElapsedTicks: 0,
    changeHeldUpTicks: 0,
    appendsDue: true,
  };
  changeRole(state, leader);
  addNewPeers(state, leader);
  // Committing this entry also commits those of earlier terms. The leader may not commit them directly (paper
  // §8).
  appendEntry(state, leader, { type: 'blank' });
  if (state.declinesLeadership) startLeaving(state, leader, state.heir);
  state.heir = null;
}

export function propose(state: RaftState, leader: LeaderState, data: Uint8Array): ProposeResult {
  if (leader.transfer !== null) return { type: 'transferring' };
  const payload: Payload = { type: 'command', data };
  const uncommitted = uncommittedBytes(state, leader);
  const bytes = uncommitted + entryBytes({ payload });
  if (uncommitted > 0 && bytes > state.config.maxUncommittedBytes) return { type: 'overloaded' };
  return { type: 'appended', logId: appendEntry(state, leader, payload) };
}

/** The size of the uncommitted entries of this leader. Entries of earlier terms do not count. */
function uncommittedBytes({ log }: RaftState, { firstIndex }: LeaderState): number {
  return log.bytesBetween({ after: maxIndex(log.committed, previousIndex(firstIndex)), to: log.last.index });
}

export function handleAppendEntriesResponse(
  state: RaftState,
  leader: LeaderState,
  response: AppendEntriesResponse,
): void {
  noteAnswer(state, leader, response);
  if (!maybeMatchPeer(state, leader, response)) return;
  maybeCommit(state, leader);
  // The leader may have stepped down, if it committed its own removal.
  if (state.role === leader && leader.transfer?.to === response.from) sendTimeoutNow(state, leader);
}

export function handleHeartbeatResponse(
  state: RaftState,
  leader: LeaderState,
  response: HeartbeatResponse,
): void {
  noteAnswer(state, leader, response);
  const progress = leader.peers.get(response.from);
  if (progress !== undefined) handleContact(state, leader, progress);
}

function noteAnswer(
  state: RaftState,
  leader: LeaderState,
  { from, round }: AppendEntriesResponse | HeartbeatResponse,
): void {
  const progress = leader.peers.get(from);
  if (progress === undefined) return;
  assert(round <= leader.round, 'a response must not refer to a heartbeat round that has not started');
  progress.silentTicks = 0;
  if (round <= progress.answeredRound) return;
  progress.answeredRound = round;
  answerConfirmed(state, leader);
}

export function tickLeader(state: RaftState, leader: LeaderState): void {
  leader.quorumCheckElapsedTicks += 1;
  if (leader.quorumCheckElapsedTicks >= state.config.electionTimeoutTicks) {
    leader.quorumCheckElapsedTicks = 0;
    if (!maybeKeepLeading(state, leader)) return;
  }
  for (const progress of leader.peers.values()) progress.silentTicks += 1;
  tickChange(state, leader);
  tickTransfer(state, leader);
  if (state.role !== leader) return;
  leader.heartbeatElapsedTicks += 1;
  if (leader.heartbeatElapsedTicks < state.config.heartbeatTicks) return;
  leader.heartbeatElapsedTicks = 0;
  beginRound(state, leader, 'peers');
  confirmWaiting(state, leader);
  answerConfirmed(state, leader);
  sendTimeoutNow(state, leader);
}

/**
 * Steps down if no quorum has responded within an election timeout. Another leader may exist by then, and clients
 * should not wait for commits that cannot happen (thesis §6.2). While a change of voters can be reverted, a quorum of
 * the old voters is enough.
 */
function maybeKeepLeading(state: RaftState, leader: LeaderState): boolean {
  const { configs } = revertibleMembership(state) ?? effectiveMembership(state);
  if (voteResult(configs, (node) => answersLeader(state, leader, node)) === 'won') return true;
  becomeFollower(state, { term: state.term, leader: null });
  return false;
}
