import { assert } from './assert.ts';
import { compareLogId, type LogIndex, maxIndex, minIndex, nextTerm } from './ids.ts';
import { isRevertible } from './invariants.ts';
import { isSoleVoter } from './membership.ts';
import type { AppendEntries, Heartbeat, InstallSnapshot, Message, RequestVote } from './message.ts';
import type { RaftStatus } from './status.ts';

/*
 * Checks that depend on the input. Those in `invariants.ts` apply to every input.
 */

/** Checks the change of a node's state by a tick. Throws an AssertionError. */
export function checkTick(before: RaftStatus, after: RaftStatus): void {
  const alone = isSoleVoter(before.membership.membership, before.id);
  assert(
    after.term === before.term || alone || before.role === 'preCandidate',
    'a tick must not increase the term: a pre-vote comes first (thesis §9.6)',
  );
  const isUnchanged = compareLogId(after.lastLog, before.lastLog) === 0;
  const isReverted = isRevertible(before) && after.membership.logId.index === after.lastLog.index;
  assert(isUnchanged || isReverted, 'a tick must append nothing except a reverted membership');
  assert(after.committed === before.committed, 'a tick must commit nothing');
}

/** Checks the change of a node's state by a message. Throws an AssertionError. */
export function checkStep(before: RaftStatus, message: Message, after: RaftStatus): void {
  if (mustBeIgnored(before, message)) {
    checkUnchanged(before, after, `${message.type} of term ${message.term}`);
    return;
  }
  checkTerm(before, message, after);
  checkElectionTimer(before, message, after);
  switch (message.type) {
    case 'requestVote':
      if (hasVoted(before, after)) checkGrant(before, message);
      return;
    case 'appendEntries':
    case 'heartbeat':
    case 'installSnapshot':
      checkFollowing(before, message, after);
      return;
    case 'appendEntriesResponse':
      return;
    default:
      assert(after.committed === before.committed, () => `${message.type} must commit nothing`);
  }
}

/**
 * Messages of an earlier term (paper §5.1), pre-votes (thesis §9.6) and disruptive vote requests (thesis
 * §4.2.3).
 */
function mustBeIgnored(before: RaftStatus, message: Message): boolean {
  if (message.term < before.term || message.type === 'requestPreVote') return true;
  return (
    message.type === 'requestVote' && !message.transfer && message.term > before.term && hearsLeader(before)
  );
}

function hearsLeader({ role, leader, timers }: RaftStatus): boolean {
  return role === 'leader' || (leader !== null && timers.electionElapsedTicks < timers.electionTimeoutTicks);
}

function checkUnchanged(before: RaftStatus, after: RaftStatus, what: string): void {
  assert(
    after.term === before.term && after.role === before.role && after.votedFor === before.votedFor,
    () => `${what} must change neither term nor role nor vote`,
  );
  assert(
    after.timers.electionElapsedTicks === before.timers.electionElapsedTicks,
    () => `${what} must not postpone an election`,
  );
  assert(
    compareLogId(after.lastLog, before.lastLog) === 0 && after.committed === before.committed,
    () => `${what} must neither append nor commit`,
  );
  for (const [node, { matched }] of before.peers) {
    assert(after.peers.get(node)?.matched === matched, () => `${what} must acknowledge nothing`);
  }
}

/** A new term comes from a message, from a won pre-vote, or from the leader's request for an election. */
function checkTerm(before: RaftStatus, message: Message, after: RaftStatus): void {
  const { type, term } = message;
  if (after.term === before.term) return;
  if (type === 'timeoutNow') {
    assert(after.term === term || after.term === nextTerm(term), 'a leader may request only the next term');
  } else if (type === 'requestPreVoteResponse' && message.granted) {
    assert(
      before.role === 'preCandidate' && after.term === nextTerm(before.term),
      'only a pre-candidate may win a pre-vote',
    );
  } else {
    assert(after.term === term, 'a node must adopt exactly the term of a message');
  }
}

/** Only a leader of this term or a granted vote may postpone an election (paper §5.2). */
function checkElectionTimer(before: RaftStatus, message: Message, after: RaftStatus): void {
  if (after.timers.electionElapsedTicks >= before.timers.electionElapsedTicks) return;
  // The node started an election itself, or stopped leading.
  if (after.role === 'candidate' || before.role === 'leader') return;
  const heard =
    message.type === 'appendEntries' || message.type === 'heartbeat' || message.type === 'installSnapshot';
  assert(heard || hasVoted(before, after), () => `${message.type} must not postpone an election`);
}

function hasVoted(before: RaftStatus, after: RaftStatus): boolean {
  return after.votedFor !== null && (after.votedFor !== before.votedFor || after.term > before.term);
}

function checkGrant({ lastLog }: RaftStatus, request: RequestVote): void {
  assert(lastLog.index > 0, 'a node without a log must not grant a vote');
  assert(
    compareLogId(request.lastLog, lastLog) >= 0,
    'a vote may be granted only to a log that is at least as up to date (paper §5.4.1)',
  );
}

function checkFollowing(
  before: RaftStatus,
  message: AppendEntries | Heartbeat | InstallSnapshot,
  after: RaftStatus,
): void {
  assert(after.leader === message.from, 'the leader of this term must be followed');
  assert(
    after.committed <= maxIndex(before.committed, verified(message)),
    'the commit index must not exceed the verified entries',
  );
  if (before.lastLog.term === message.term) {
    assert(after.lastLog.index >= before.lastLog.index, 'a leader must not truncate its own entries');
  }
}

/** The last entry that the receiver may commit because of this message (paper figure 2, AppendEntries 5). */
function verified(message: AppendEntries | Heartbeat | InstallSnapshot): LogIndex {
  switch (message.type) {
    case 'appendEntries': {
      const last = message.entries.at(-1) ?? message.previous;
      return minIndex(last.index, message.committed);
    }
    case 'heartbeat':
      return message.committed;
    case 'installSnapshot':
      return message.snapshot.last.index;
  }
}
