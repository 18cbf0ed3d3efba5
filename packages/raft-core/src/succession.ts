import { askForPreVote, askForPreVotes, conclude, preCampaign } from './candidate.ts';
import { compareLogId, type NodeId } from './ids.ts';
import type { RequestPreVote } from './message.ts';
import { becomeFollower } from './role.ts';
import type { PreCandidateState, RaftState } from './state.ts';

/*
 * The first pre-vote after the loss of a leader. Random timeouts avoid split votes by waiting. Here all voters start
 * at once, and a fixed rank avoids the split: the most up-to-date log, then the lowest id.
 *
 * - A pre-candidate refuses the pre-vote of a lower rank, and asks that node for its own pre-vote.
 * - It starts the election when all voters except the lost leader agree. Only the highest rank gets there.
 * - It asks in rounds, one per heartbeat interval. If some don't answer, a quorum is enough at the end of a round.
 * - It gives up one round for a higher rank, but no more: that node may lack a quorum.
 * - At its election timeout it goes on with ordinary pre-votes.
 * - A slow node stays a follower, so it grants the pre-votes of all ranks.
 *
 * All of this only decides who starts an election, and when. So it cannot affect safety.
 */

/** Forgets the leader, but keeps the term and the vote. Other nodes that still hear the leader ignore the pre-vote. */
export function loseLeader(state: RaftState, leader: NodeId): void {
  const { role, config } = state;
  if (role.type !== 'follower' || role.leader !== leader) return;
  becomeFollower(state, { term: state.term, leader: null });
  if (config.ranksSuccessors === true && !state.slowNodes.has(config.id)) preCampaign(state, leader);
}

/** Each round starts without the grants of the last one. Their senders may hear the leader again. */
export function tickSuccession(state: RaftState, role: PreCandidateState): void {
  if (role.lostLeader === null || state.electionElapsedTicks % state.config.heartbeatTicks !== 0) return;
  if (role.votes.has(state.config.id)) conclude(state, role);
  if (state.role !== role) return;
  role.votes.clear();
  askForPreVotes(state, role);
}

/**
 * Returns whether this node outranks the sender of a request, and then asks it again. The sender may have ignored the
 * earlier request, because it still heard the leader.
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
