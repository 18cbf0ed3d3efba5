import { compareLogId, maxTerm, previousTerm } from './ids.ts';
import type { RequestPreVote, RequestVote } from './message.ts';
import { becomeFollower } from './role.ts';
import {
  envelope,
  isSyncingVote,
  knownLeader,
  type RaftState,
  resetElectionTimer,
  sendPersisted,
} from './state.ts';
import { maybeOutrank } from './succession.ts';

/*
 * Granting votes. A node may vote even if it is not a voter in the membership that it knows (thesis §4.1).
 * That membership may be outdated, and the candidate counts only its own voters. But a node with an empty log
 * grants no votes. It does not know its cluster yet, and may have the id of an old voter on a new disk.
 */

/** Responds with whether this node would grant the vote. This promises nothing, and changes neither term nor role. */
export function handleRequestPreVote(state: RaftState, request: RequestPreVote): void {
  if (request.term > state.term && isSyncingVote(state)) return;
  const granted = request.term > state.term && !maybeOutrank(state, request) && isUpToDate(state, request);
  if (state.declinesLeadership && knownLeader(state) === null && !isUpToDate(state, request))
    state.heir = request.from;
  sendPersisted(state, {
    ...envelope(state, request.from),
    type: 'requestPreVoteResponse',
    // A grant carries the requested term. A refusal carries the candidate's current term, or a later one if this node
    // knows one.
    term: granted ? request.term : maxTerm(state.term, previousTerm(request.term)),
    granted,
  });
}

/** Grants one vote per term, to the first candidate whose log is up to date (paper §5.2, §5.4.1). */
export function handleRequestVote(state: RaftState, request: RequestVote): void {
  const free = state.votedFor === null && knownLeader(state) === null;
  const granted = (free || state.votedFor === request.from) && isUpToDate(state, request);
  // A repeated request gets the same response, but does not postpone the next election.
  if (granted && free) {
    state.votedFor = request.from;
    resetElectionTimer(state);
    // This node's own pre-vote would only compete with the candidate.
    if (state.role.type === 'preCandidate') becomeFollower(state, { term: state.term, leader: null });
  }
  sendPersisted(state, { ...envelope(state, request.from), type: 'requestVoteResponse', granted });
}

function isUpToDate({ log }: RaftState, { lastLog }: RequestPreVote | RequestVote): boolean {
  return log.last.index > 0 && compareLogId(lastLog, log.last) >= 0;
}
