import { assert, unreachable } from './assert.ts';
import { campaign, handlePreVoteResponse, handleVoteResponse } from './candidate.ts';
import { handleAppendEntries, handleHeartbeat, handleInstallSnapshot } from './follower.ts';
import { handleAppendEntriesResponse, handleHeartbeatResponse } from './leader.ts';
import type { Message } from './message.ts';
import { handleReadIndexRequest, handleReadIndexResponse, refuseReads } from './read-index.ts';
import { becomeFollower } from './role.ts';
import { envelope, hearsLeader, type RaftState, sendPersisted } from './state.ts';
import { handleRequestPreVote, handleRequestVote } from './vote.ts';

/** Handles one message: first its term (paper §5.1), then its content. */
export function step(state: RaftState, message: Message): void {
  assert(
    message.to === state.config.id,
    () => `a message for node ${message.to} reached node ${state.config.id}`,
  );
  assert(message.from !== state.config.id, 'a node must not send messages to itself');
  if (message.term < state.term) {
    answerStale(state, message);
    return;
  }
  if (isDisturbance(state, message)) return;
  if (message.term > state.term) adoptHigherTerm(state, message);
  handle(state, message);
}

/**
 * Whether the message must be ignored. A vote request is ignored while this node receives heartbeats from a leader,
 * unless that leader requested the election. A leader also ignores a response from a node outside its membership,
 * because that node's term may be too high.
 */
function isDisturbance(state: RaftState, message: Message): boolean {
  switch (message.type) {
    case 'requestPreVote':
      return message.term > state.term && hearsLeader(state);
    case 'requestVote':
      return message.term > state.term && !message.transfer && hearsLeader(state);
    case 'appendEntriesResponse':
    case 'heartbeatResponse':
      return state.role.type === 'leader' && !state.role.peers.has(message.from);
    default:
      return false;
  }
}

function adoptHigherTerm(state: RaftState, message: Message): void {
  const { term, from } = message;
  switch (message.type) {
    case 'requestPreVote':
      // No election has started in that term yet.
      return;
    case 'requestPreVoteResponse':
      // A granted pre-vote carries the term that would start next. A refusal carries an existing term.
      if (!message.granted) becomeFollower(state, { term, leader: null });
      return;
    case 'appendEntries':
    case 'heartbeat':
    case 'installSnapshot':
    case 'timeoutNow':
      becomeFollower(state, { term, leader: from });
      return;
    case 'requestVote':
    case 'requestVoteResponse':
    case 'appendEntriesResponse':
    case 'heartbeatResponse':
    case 'readIndexRequest':
    case 'readIndexResponse':
      becomeFollower(state, { term, leader: null });
      return;
    default:
      unreachable(message);
  }
}

/** Tells the sender of a message from an earlier term about the current term, if the sender would otherwise continue. */
function answerStale(state: RaftState, message: Message): void {
  const { from } = message;
  switch (message.type) {
    case 'requestPreVote':
      sendPersisted(state, { ...envelope(state, from), type: 'requestPreVoteResponse', granted: false });
      return;
    case 'requestVote':
      sendPersisted(state, { ...envelope(state, from), type: 'requestVoteResponse', granted: false });
      return;
    case 'appendEntries':
    case 'heartbeat':
    case 'installSnapshot':
      // Respond with round 0, not the received round. The sender may lead this later term by now, and would count its
      // old round as a new one.
      sendPersisted(state, { ...envelope(state, from), type: 'heartbeatResponse', round: 0 });
      return;
    case 'readIndexRequest':
      refuseReads(state, { to: from, reads: message.reads });
      return;
    case 'requestPreVoteResponse':
    case 'requestVoteResponse':
    case 'appendEntriesResponse':
    case 'heartbeatResponse':
    case 'timeoutNow':
    case 'readIndexResponse':
      return;
    default:
      unreachable(message);
  }
}

function handle(state: RaftState, message: Message): void {
  const { role } = state;
  switch (message.type) {
    case 'requestPreVote':
      handleRequestPreVote(state, message);
      return;
    case 'requestPreVoteResponse':
      handlePreVoteResponse(state, message);
      return;
    case 'requestVote':
      handleRequestVote(state, message);
      return;
    case 'requestVoteResponse':
      handleVoteResponse(state, message);
      return;
    case 'appendEntries':
      handleAppendEntries(state, message);
      return;
    case 'appendEntriesResponse':
      if (role.type === 'leader') handleAppendEntriesResponse(state, role, message);
      return;
    case 'heartbeat':
      handleHeartbeat(state, message);
      return;
    case 'heartbeatResponse':
      if (role.type === 'leader') handleHeartbeatResponse(state, role, message);
      return;
    case 'installSnapshot':
      handleInstallSnapshot(state, message);
      return;
    case 'timeoutNow':
      // Skips the pre-vote. Other nodes vote although they receive heartbeats from a leader, because that leader
      // requested the election.
      if (role.type === 'follower') campaign(state, { transfer: true });
      return;
    case 'readIndexRequest':
      handleReadIndexRequest(state, message);
      return;
    case 'readIndexResponse':
      handleReadIndexResponse(state, message);
      return;
    default:
      unreachable(message);
  }
}
