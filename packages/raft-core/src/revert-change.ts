import { persistedByQuorum } from './commit.ts';
import { isJoint, type Membership } from './membership.ts';
import { appendEntry } from './replication.ts';
import type { LeaderState, RaftState } from './state.ts';

/*
 * Reverts a change of voters that cannot be completed: the leader appends the old voters again, after the
 * joint membership. Otherwise nothing could be committed while a majority of the new voters is down. If the
 * leader fails too, the cluster stops until enough of the new voters are back.
 *
 * Why this is safe: let J be the joint entry, R the entry that reverts it, and N the entry with only the new
 * voters. The danger is that both R and N take effect: then two majorities without a common voter could decide.
 *
 * 1. Elections and commits under the old voters, under J or under R all need a majority of the old voters. So
 *    each later leader has what was committed before.
 * 2. N is appended only by a leader that knows J to be committed and has no later membership in its log.
 * 3. The leader that appended J has R in its log, so it does not append N.
 * 4. A later leader was elected by a majority of the old voters. If R was committed, this leader has R and does
 *    not append N. If not, R can no longer be committed, because that majority refuses the earlier leader.
 *
 * A leader that inherited J must not revert it. An earlier leader may have committed J and appended N, and the
 * new voters may already have their own leader. test/scenarios/inherited-change-not-reverted.txt shows this.
 */

/**
 * Returns the membership from before this leader's change of voters if the change can still be reverted, and otherwise
 * null. A joint entry of this term can be committed only by this leader or by a later leader. A later leader must have
 * been elected by the old voters, which then reject this leader. In contrast, a joint entry of an earlier term may
 * already be committed, and the new voters may have their own leader.
 */
export function revertibleMembership({ memberships, term, log }: RaftState): Membership | null {
  const { logId, membership } = memberships.effective;
  const [old] = membership.configs;
  if (old === undefined || !isJoint(membership)) return null;
  if (logId.term !== term || logId.index <= log.committed) return null;
  return { configs: [old], nodes: membership.nodes };
}

/**
 * Reverts the change if, for an election timeout, a quorum of the old voters has had the joint entry on disk but the
 * new voters have not.
 */
export function tickChange(state: RaftState, leader: LeaderState): void {
  const before = revertibleMembership(state);
  const change = state.memberships.effective.logId.index;
  const isHeldUp = before !== null && persistedByQuorum(state, leader, before.configs) >= change;
  leader.changeHeldUpTicks = isHeldUp ? leader.changeHeldUpTicks + 1 : 0;
  if (before === null || leader.changeHeldUpTicks < state.config.electionTimeoutTicks) return;
  leader.changeHeldUpTicks = 0;
  appendEntry(state, leader, { type: 'membership', membership: before });
}
