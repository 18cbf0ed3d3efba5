import type { NodeId } from './ids.ts';
import { isJoint, type Membership } from './membership.ts';
import { changeMembership, type MembershipChange, type MembershipResult } from './membership-change.ts';
import { voteResult } from './quorum.ts';
import { appendEntry } from './replication.ts';
import { answersLeader, type LeaderState, type RaftState } from './state.ts';

/**
 * Allows one change at a time, and none before an entry of this term is committed. Otherwise two leaders
 * could make changes without a common quorum. This flaw was found in 2015 in the thesis' single-server
 * changes, and affects all membership changes.
 */
export function proposeMembership(
  state: RaftState,
  leader: LeaderState,
  change: MembershipChange,
): MembershipResult {
  if (leader.transfer !== null) return { type: 'transferring' };
  const { log, memberships } = state;
  const { logId, membership } = memberships.effective;
  if (logId.index > log.committed) return { type: 'inProgress', change: logId };
  if (log.committed < leader.firstIndex) {
    return {
      type: 'inProgress',
      change: { term: state.term, leader: state.config.id, index: leader.firstIndex },
    };
  }
  const changed = changeMembership(membership, change);
  if (changed.type !== 'changed') return changed;
  const refusal = isJoint(changed.membership) ? checkNewVoters(state, leader, changed.membership) : null;
  if (refusal !== null) return refusal;
  return {
    type: 'appended',
    logId: appendEntry(state, leader, { type: 'membership', membership: changed.membership }),
  };
}

/**
 * Checks that the new voters can currently operate without the old voters. A node with an empty log grants no votes, so
 * it could prevent every election. An unreachable majority would block every write. An unreachable new voter would make
 * the cluster less fault-tolerant.
 */
function checkNewVoters(
  state: RaftState,
  leader: LeaderState,
  { configs: [old = [], next = []] }: Membership,
): MembershipResult | null {
  const isNew = (node: NodeId) => !old.includes(node);
  const behind = next.find((node) => isNew(node) && leader.peers.get(node)?.matched === 0);
  if (behind !== undefined) return { type: 'learnerBehind', node: behind };
  const answers = (node: NodeId) => answersLeader(state, leader, node);
  const silent = next.filter((node) => !answers(node));
  const isFit = voteResult([next], answers) === 'won' && !silent.some(isNew);
  return isFit ? null : { type: 'votersSilent', nodes: silent };
}
