import { assert } from './assert.ts';
import { type NodeId, nextTerm } from './ids.ts';
import { becomeLeader } from './leader.ts';
import { voters } from './membership.ts';
import type { RequestPreVoteResponse, RequestVoteResponse } from './message.ts';
import { type VoteResult, voteResult } from './quorum.ts';
import { adoptTerm, becomeFollower, changeRole } from './role.ts';
import {
  type CandidateState,
  effectiveMembership,
  envelope,
  mayCampaign,
  type PreCandidateState,
  type RaftState,
  resetElectionTimer,
  sendPersisted,
} from './state.ts';

/**
 * Asks the other voters whether this node could win an election, without a new term. So a node that was
 * disconnected or removed does not disturb the cluster (thesis §9.6). With `lostLeader`, see succession.ts.
 */
export function preCampaign(state: RaftState, lostLeader: NodeId | null = null): void {
  if (state.role.type === 'leader' || !mayCampaign(state)) return;
  resetElectionTimer(state);
  if (lostLeader !== null) {
    // The other voters may notice the loss only at their election timeout.
    const { electionTimeoutTicks, heartbeatTicks } = state.config;
    state.electionTimeoutTicks = Math.max(
      state.electionTimeoutTicks,
      electionTimeoutTicks + 2 * heartbeatTicks,
    );
  }
  const preCandidate: PreCandidateState = {
    type: 'preCandidate',
    votes: new Map(),
    lostLeader,
    hasGivenWay: false,
    openElection: openElectionOf(state),
  };
  changeRole(state, preCandidate);
  askForPreVotes(state, preCandidate);
  conclude(state, preCandidate);
}

/** Returns the election of the current term, if this node can still win it. */
function openElectionOf({ role }: RaftState): CandidateState | null {
  if (role.type === 'candidate') return role;
  return role.type === 'preCandidate' ? role.openElection : null;
}

export function askForPreVotes(state: RaftState, { votes }: PreCandidateState): void {
  votes.set(state.config.id, true);
  for (const to of otherVoters(state)) askForPreVote(state, to);
}

export function askForPreVote(state: RaftState, to: NodeId): void {
  sendPersisted(state, {
    from: state.config.id,
    to,
    term: nextTerm(state.term),
    type: 'requestPreVote',
    lastLog: state.log.last,
  });
}

/** Starts an election in a new term. `transfer`: the current leader requested it. */
export function campaign(state: RaftState, { transfer }: { readonly transfer: boolean }): void {
  if (state.role.type === 'leader' || !mayCampaign(state)) return;
  adoptTerm(state, nextTerm(state.term));
  state.votedFor = state.config.id;
  resetElectionTimer(state);
  changeRole(state, { type: 'candidate', votes: new Map() });
  for (const to of otherVoters(state)) {
    sendPersisted(state, { ...envelope(state, to), type: 'requestVote', lastLog: state.log.last, transfer });
  }
}

function otherVoters(state: RaftState): NodeId[] {
  return [...voters(effectiveMembership(state))].filter((node) => node !== state.config.id);
}

/** Counts this node's own vote once the vote is on disk. */
export function countOwnVote(state: RaftState): void {
  const { role, persisted, config } = state;
  if (role.type !== 'candidate' || role.votes.has(config.id)) return;
  if (persisted.term !== state.term || persisted.votedFor !== config.id) return;
  role.votes.set(config.id, true);
  conclude(state, role);
}

export function handlePreVoteResponse(state: RaftState, response: RequestPreVoteResponse): void {
  const { role } = state;
  if (role.type !== 'preCandidate') return;
  // A granted pre-vote carries the term that would start next. A grant for any other term belongs to an earlier
  // pre-vote.
  if (response.granted && response.term !== nextTerm(state.term)) return;
  castVote(state, role, response);
}

export function handleVoteResponse(state: RaftState, response: RequestVoteResponse): void {
  const election = openElectionOf(state);
  if (election === null) return;
  assert(response.term === state.term, 'a vote must be of the current term');
  // A late refusal must not end the pre-vote for the next term.
  if (response.granted || election === state.role) castVote(state, election, response);
}

/** A late refusal, or one for an earlier request, does not revoke a granted vote. */
function castVote(
  state: RaftState,
  candidate: PreCandidateState | CandidateState,
  { from, granted }: RequestPreVoteResponse | RequestVoteResponse,
): void {
  if (candidate.votes.get(from) === true) return;
  candidate.votes.set(from, granted);
  if (candidate.type === 'candidate' || !awaitsOthers(state, candidate)) conclude(state, candidate);
}

/** Whether a voter that may have a higher rank has not agreed yet: see succession.ts. */
function awaitsOthers(state: RaftState, { votes, lostLeader }: PreCandidateState): boolean {
  if (lostLeader === null) return false;
  return otherVoters(state).some((node) => node !== lostLeader && votes.get(node) !== true);
}

export function conclude(state: RaftState, candidate: PreCandidateState | CandidateState): void {
  const { configs } = effectiveMembership(state);
  const result: VoteResult = voteResult(configs, (node) => candidate.votes.get(node));
  if (result === 'lost') becomeFollower(state, { term: state.term, leader: null });
  if (result !== 'won') return;
  if (candidate.type === 'preCandidate') campaign(state, { transfer: false });
  else becomeLeader(state);
}
