import { askForPreVote, askForPreVotes, conclude, preCampaign } from './candidate.ts';
import { compareLogId, type NodeId } from './ids.ts';
import type { RequestPreVote } from './message.ts';
import { becomeFollower } from './role.ts';
import type { PreCandidateState, RaftState } from './state.ts';

/*
 * The first pre-vote after the loss of a leader. Random timeouts avoid split votes by waiting. Here all voters start
 * at once, and a fixed rank avoids the split: the most up-to-date log, then the lowest id.
 *
 * - A pre-candidate refuses the pre-vote request of a lower-ranked node, and sends that node a request of its own.
 * - It starts the election when all voters except the lost leader agree. Only the highest-ranked node achieves that.
 * - It sends requests in rounds, one per heartbeat interval. If some voters do not respond, a quorum is enough at the
 *   end of a round.
 * - It skips one round in favor of a higher-ranked node, but only one, because that node may not reach a quorum.
 * - At its election timeout it continues with ordinary pre-votes.
 * - A slow node stays a follower, so it grants the pre-votes of all ranks.
 *
 * All of this only decides who starts an election, and when. So it cannot affect safety.
 */

/**
 * Forgets the leader, but keeps the term and the vote. Other nodes that still receive the leader's heartbeats ignore
 * the pre-vote.
 */
export function loseLeader(state: RaftState, leader: NodeId): void {
  const { role, config } = state;
  if (role.type !== 'follower' || role.leader !== leader) return;
  becomeFollower(state, { term: state.term, leader: null });
  if (config.ranksSuccessors === true && !state.slowNodes.has(config.id)) preCampaign(state, leader);
}

/** Each round discards the grants of the previous round, because their senders may be receiving heartbeats again. */
export function tickSuccession(state: RaftState, role: PreCandidateState): void {
  if (role.lostLeader === null || state.electionElapsedTicks % state.config.heartbeatTicks !== 0) return;
  if (role.votes.has(state.config.id)) conclude(state, role);
  if (state.role !== role) return;
  role.votes.clear();
  askForPreVotes(state, role);
}

/**
 * Returns whether this node outranks the sender of a pre-vote request, and if so, requests the sender's pre-vote again.
 * The sender may have ignored the earlier request, because it still considered the leader to be alive.
 */
export function maybeOutrank(state: RaftState, { from, lastLog }: RequestPreVote): boolean {
  const { role, log, config } = state;
  if (role.type !== 'preCandidate' || role.lostLeader === null) return false;
  const outranks = (compareLogId(log.last, lastLog) || from - config.id) > 0;
  if (outranks) askForPreVote(state, from);
  else giveWay(state, role);
  return outranks;
}

function giveWay({ config }: RaftState, role: PreCandidateState): void {
  if (!role.hasGivenWay) role.votes.delete(config.id);
  role.hasGivenWay = true;
}
