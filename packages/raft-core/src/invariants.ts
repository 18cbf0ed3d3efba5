import { assert } from './assert.ts';
import { compareLogId, type NodeId } from './ids.ts';
import type { StoredMembership } from './log-reader.ts';
import { isVotingDisk, type Membership } from './membership.ts';
import type { RaftStatus } from './status.ts';

/*
 * Checks of one node's state: the rules of figure 3 in the paper, as far as one node can see them, and additional
 * invariants of this implementation. They read only the status of a node, and share no code with what they check. Tests
 * and the simulator run them after every input. Production code does not.
 */

/** Checks a node's state between two inputs. Throws an AssertionError. */
export function checkInvariants(node: RaftStatus): void {
  checkPointers(node);
  checkMemberships(node);
  checkRole(node);
  if (node.role === 'leader') checkLeader(node);
  else checkOthers(node);
}

function checkPointers({ compacted, applied, committed, persisted, lastLog, term }: RaftStatus): void {
  assert(compacted.index <= applied, 'compacted <= applied');
  assert(applied <= committed, 'applied <= committed');
  assert(committed <= lastLog.index, 'committed <= last');
  assert(applied <= persisted, 'applied <= persisted');
  assert(persisted <= lastLog.index, 'persisted <= last');
  assert(compareLogId(compacted, lastLog) <= 0, 'compacted <= last');
  assert(lastLog.term <= term, 'no entry may be of a later term than the node');
}

function checkMemberships({ membership, committedMembership, committed, lastLog }: RaftStatus): void {
  assert(compareLogId(membership.logId, lastLog) <= 0, 'the effective membership must be in the log');
  assert(committedMembership.logId.index <= committed, 'the committed membership must be committed');
  assert(
    compareLogId(committedMembership.logId, membership.logId) <= 0,
    'the effective membership must be the last one',
  );
  assert(
    membership.logId.index > committed || membership.logId.index === committedMembership.logId.index,
    'if the effective membership is committed, it must be the committed one',
  );
  checkMembership(membership.membership);
}

function checkMembership({ configs, nodes }: Membership): void {
  assert(configs.length <= 2, 'a membership must have one or two configs');
  for (const config of configs) {
    assert(config.length > 0, 'a config must have voters');
    assert(new Set(config).size === config.length, 'a config must list each voter once');
    for (const node of config) assert(nodes.has(node), () => `voter ${node} must have a record`);
  }
}

function checkRole(node: RaftStatus): void {
  const { id, role, leader, votedFor, membership, committedMembership } = node;
  // A change that is not known to be committed may have removed this voter (thesis §4.2.2).
  const voter = votes(node, membership) || votes(node, committedMembership);
  switch (role) {
    case 'learner':
      assert(!voter, 'a learner must not be a voter');
      assert(leader !== id, 'a learner must not lead');
      return;
    case 'follower':
      assert(voter, 'a follower must be a voter');
      assert(leader !== id, 'a follower must follow another node');
      return;
    case 'preCandidate':
      assert(voter, 'a pre-candidate must be a voter');
      assert(leader === null, 'a pre-candidate must not know a leader');
      return;
    case 'candidate':
      assert(voter, 'a candidate must be a voter');
      assert(leader === null, 'a candidate must not know a leader');
      assert(votedFor === id, 'a candidate must vote for itself (paper §5.2)');
      return;
    case 'leader':
      // A removed leader leads until its removal is committed, so it need not be a voter (paper §6).
      assert(leader === id, 'a leader must know itself as the leader');
      assert(votedFor === id, 'a leader must have voted for itself');
      return;
  }
}

function checkLeader({ id, term, lastLog, firstIndex, persisted, peers, ...rest }: RaftStatus): void {
  assert(
    firstIndex !== null && firstIndex <= lastLog.index,
    'a leader must start its term with an entry (paper §8)',
  );
  assert(
    lastLog.term === term && lastLog.leader === id,
    'the log of a leader must end with an entry of its own',
  );
  for (const [node, { matched, next }] of peers) {
    assert(matched < next, () => `matched must be less than next, for node ${node}`);
    assert(next <= lastLog.index + 1, () => `next must not exceed the end of the log, for node ${node}`);
  }
  for (const node of rest.membership.membership.nodes.keys()) {
    assert(node === id || peers.has(node), () => `member ${node} must be a peer of the leader`);
  }
  assert(
    (peers.get(id)?.matched ?? persisted) === persisted,
    'matched of the leader itself must equal persisted',
  );
  assert(rest.transferTo !== id, 'leadership must be transferred to another node');
  const { electionTimeoutTicks, quorumCheckElapsedTicks, transferElapsedTicks } = rest.timers;
  assert(
    quorumCheckElapsedTicks < electionTimeoutTicks,
    'a leader must check its quorum in time (thesis §6.2)',
  );
  assert(transferElapsedTicks < electionTimeoutTicks, 'a transfer must end in time (thesis §3.10)');
}

function checkOthers({ peers, transferTo, firstIndex }: RaftStatus): void {
  assert(
    peers.size === 0 && transferTo === null && firstIndex === null,
    'only a leader may have peers, a first index or a transfer',
  );
}

/** Checks the change of a node's state by one input. Not valid across a restart. Throws an AssertionError. */
export function checkTransition(before: RaftStatus, after: RaftStatus): void {
  assert(after.id === before.id, 'the id of a node must not change');
  assert(after.term >= before.term, 'the term must never decrease (paper §5.1)');
  assert(after.committed >= before.committed, 'the commit index must never decrease');
  assert(after.applied >= before.applied, 'the applied index must never decrease');
  assert(after.compacted.index >= before.compacted.index, 'the compacted index must never decrease');
  assert(
    compareLogId(after.committedMembership.logId, before.committedMembership.logId) >= 0,
    'a committed membership must not be rolled back',
  );
  if (after.term === before.term) checkWithinTerm(before, after);
  else assert(after.role !== 'leader', 'a new term must start without a leader (paper §5.2)');
}

function checkWithinTerm(before: RaftStatus, after: RaftStatus): void {
  if (before.votedFor !== null) assert(after.votedFor === before.votedFor, 'one vote per term (paper §5.2)');
  if (before.leader !== null && after.leader !== null) {
    assert(after.leader === before.leader, 'one leader per term (paper §5.2)');
  }
  if (after.role === 'leader') {
    if (before.role === 'leader') checkLeading(before, after);
    else assert(awaitsVotes(before), 'only a candidate may become the leader');
  } else if (before.role === 'leader') {
    checkSteppingDown(before, after);
  }
}

/** A candidate that has timed out is a pre-candidate, but late votes may still elect it. */
function awaitsVotes({ id, role, votedFor }: RaftStatus): boolean {
  return role === 'candidate' || (role === 'preCandidate' && votedFor === id);
}

function checkLeading(before: RaftStatus, after: RaftStatus): void {
  assert(after.firstIndex === before.firstIndex, 'the first index of a term must not change');
  assert(after.lastLog.index >= before.lastLog.index, 'a leader must only append to its log (paper §5.3)');
  assert(after.persisted >= before.persisted, 'the persisted index of a leader must never decrease');
  for (const [node, { matched }] of before.peers) {
    if (after.membership.membership.nodes.get(node)?.invitation !== undefined) continue;
    const peer = after.peers.get(node);
    if (peer !== undefined)
      assert(
        peer.matched >= matched,
        () => `the matched index of node ${node} must not decrease within a term`,
      );
  }
  if (after.committed > before.committed) checkCommit(before, after);
  if (after.membership.logId.index > before.membership.logId.index) checkChange(before, after);
  checkQuorumCheck(before, after);
}

/** Checks against the membership from before the input, because a commit may change the membership. */
function checkCommit({ membership }: RaftStatus, { committed, firstIndex, peers }: RaftStatus): void {
  assert(
    firstIndex !== null && committed >= firstIndex,
    'a leader must commit only by entries of its own term (paper §5.4.2)',
  );
  const has = (node: NodeId) => (peers.get(node)?.matched ?? 0) >= committed;
  assert(
    isQuorum(membership.membership, has),
    'a committed entry must be on the disks of a quorum (paper §5.3)',
  );
}

/**
 * At most one membership in a leader's log may be uncommitted (thesis §4.1). The exception is a change that the leader
 * reverts.
 */
function checkChange(before: RaftStatus, { committed, firstIndex, membership }: RaftStatus): void {
  const [old, next] = [before.membership.membership, membership.membership];
  const isReverted = isRevertible(before) && next.configs.join(';') === old.configs[0]?.join();
  assert(
    before.membership.logId.index <= committed || isReverted,
    'only one membership change at a time (thesis §4.1)',
  );
  assert(
    firstIndex !== null && committed >= firstIndex,
    'no membership change before the first commit of the term (the flaw found in 2015)',
  );
  if (next.configs.length === 1) return;
  assert(
    isQuorum({ ...next, configs: next.configs.slice(1) }, (node) => isAnswering(before, node)),
    'a change of voters may start only while a majority of the new voters answers',
  );
}

/** Whether this leader has started an uncommitted change of voters. No other node can have committed it. */
export function isRevertible({
  role,
  term,
  committed,
  membership: { logId, membership },
}: RaftStatus): boolean {
  return role === 'leader' && membership.configs.length > 1 && logId.term === term && logId.index > committed;
}

function checkQuorumCheck(before: RaftStatus, after: RaftStatus): void {
  if (after.timers.quorumCheckElapsedTicks >= before.timers.quorumCheckElapsedTicks) return;
  assert(hasQuorum(before), 'a leader may continue only if a quorum has answered it (thesis §6.2)');
}

/** Applies only within a term, because a leader that learns of a later term always steps down. */
function checkSteppingDown(before: RaftStatus, after: RaftStatus): void {
  const { committedMembership } = after;
  const removed = !votes(after, committedMembership);
  assert(
    removed || after.declinesLeadership === true || !hasQuorum(before),
    'a leader may step down only without a quorum, or after its committed removal (paper §6), unless it declines to lead',
  );
}

function votes({ id, instance }: RaftStatus, { membership }: StoredMembership): boolean {
  return isVotingDisk(membership, { node: id, instance });
}

/** While a change can be reverted, the old voters are a sufficient quorum. */
function hasQuorum(node: RaftStatus): boolean {
  const { membership } = node.membership;
  const configs = isRevertible(node) ? membership.configs.slice(0, 1) : membership.configs;
  return isQuorum({ ...membership, configs }, (voter) => isAnswering(node, voter));
}

function isAnswering({ id, peers }: RaftStatus, node: NodeId): boolean {
  return node === id || peers.get(node)?.recentlyActive === true;
}

/** Whether a majority of every config satisfies `has`. This does not use `quorum.ts`, because it must check that code. */
function isQuorum({ configs }: Membership, has: (node: NodeId) => boolean): boolean {
  return configs.every((config) => 2 * config.filter(has).length > config.length);
}
