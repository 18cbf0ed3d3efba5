import { assert } from './assert.ts';
import { type LogIndex, logIndex } from './ids.ts';
import { isJoint } from './membership.ts';
import { leaveJoint } from './membership-change.ts';
import { type Configs, reachedByQuorum } from './quorum.ts';
import { appendEntry, dropRemovedPeers } from './replication.ts';
import { effectiveMembership, isOwnVoter, type LeaderState, type RaftState } from './state.ts';
import { startLeaving } from './transfer.ts';

/**
 * Commits the entries that a quorum has on disk. The leader counts itself only for entries that it has synced. Entries
 * of earlier terms are never committed by counting replicas. They are committed with the first entry of this term
 * (paper §5.4.2, figure 8).
 */
export function maybeCommit(state: RaftState, leader: LeaderState): boolean {
  const { log } = state;
  const before = log.committed;
  const reached = persistedByQuorum(state, leader, effectiveMembership(state).configs);
  assert(Number.isFinite(reached), 'the effective membership must have voters');
  if (reached < leader.firstIndex) return false;
  if (!log.commitTo(logIndex(reached))) return false;
  leader.appendsDue = true;
  finishMembershipChange(state, leader, before);
  return true;
}

/** The last index that a majority of each config is known to have on disk. */
export function persistedByQuorum({ log, config }: RaftState, leader: LeaderState, configs: Configs): number {
  return reachedByQuorum(configs, (node) =>
    node === config.id ? log.persisted : (leader.peers.get(node)?.matched ?? 0),
  );
}

/**
 * Continues a membership change whose entry has just been committed. An earlier leader may have started it.
 */
function finishMembershipChange(state: RaftState, leader: LeaderState, committedBefore: LogIndex): void {
  const { logId, membership } = state.memberships.effective;
  if (logId.index > state.log.committed) return;
  // An earlier commit in this term has already handled this membership entry.
  if (committedBefore >= leader.firstIndex && logId.index <= committedBefore) return;
  dropRemovedPeers(state, leader);
  if (isJoint(membership)) {
    appendEntry(state, leader, { type: 'membership', membership: leaveJoint(membership) });
  } else if (!isOwnVoter(state)) {
    startLeaving(state, leader);
  }
}
