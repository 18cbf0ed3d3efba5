import { assert } from './assert.ts';
import type { NodeId, Term } from './ids.ts';
import {
  type FollowerState,
  type Forwarding,
  type RaftState,
  type RoleState,
  resetElectionTimer,
} from './state.ts';

export function followerState(leader: NodeId | null): FollowerState {
  return { type: 'follower', leader };
}

/**
 * Follows `leader` in `term`; null if the leader is unknown. Resets the election timer only on a former
 * leader, because a higher term alone does not prove that a leader is alive.
 */
export function becomeFollower(
  state: RaftState,
  { term, leader }: { readonly term: Term; readonly leader: NodeId | null },
): void {
  assert(term >= state.term, 'the term must never decrease');
  const { role } = state;
  if (term === state.term && role.type === 'follower' && role.leader === leader) return;
  assert(
    leader === null || term > state.term || role.type !== 'follower' || role.leader === null,
    () => `two leaders in term ${term}, one of them is node ${leader}`,
  );
  if (term > state.term) adoptTerm(state, term);
  if (role.type === 'leader') resetElectionTimer(state);
  changeRole(state, followerState(leader));
}

/** Starts a new term, in which this node has not voted. */
export function adoptTerm(state: RaftState, term: Term): void {
  assert(term > state.term, 'the term must increase');
  state.term = term;
  state.votedFor = null;
}

/**
 * Replaces this node's role, with all state that belongs to the old role. The node's own pending reads are part of that
 * state. They are reported as dropped, because only the next leader can confirm them.
 *
 * With several `readAttempts`, a node that merely stops receiving heartbeats keeps sending read index requests to its
 * leader. The cause may be a link that has become slow, and the leader's response is valid whenever it arrives.
 */
export function changeRole(state: RaftState, next: RoleState): void {
  const { forwarding, term, config } = state;
  const keepsAsking = (config.readAttempts ?? 1) > 1 && forwarding.to?.term === term;
  const dropped = keepsAsking ? [] : [...endForwarding(forwarding), ...ownReadsOfLeader(state)];
  // A spread is avoided here, because the number of reads may exceed the maximum number of arguments.
  for (const id of dropped) state.outbox.droppedReads.push(id);
  if (next.type === 'follower' && next.leader !== null) forwarding.to = { leader: next.leader, term };
  state.role = next;
}

/** Stops forwarding reads, and returns the ids of the reads that were pending. */
function endForwarding(forwarding: Forwarding): number[] {
  const ids = [...forwarding.unsentReads, ...[...forwarding.forwardedReads.values()].map((read) => read.id)];
  forwarding.to = null;
  forwarding.unsentReads = [];
  forwarding.forwardedReads.clear();
  return ids;
}

function ownReadsOfLeader({ role, config }: RaftState): number[] {
  if (role.type !== 'leader') return [];
  return [...role.reads.confirming.flatMap((batch) => batch.reads), ...role.reads.waiting]
    .filter((read) => read.from === config.id)
    .map((read) => read.id);
}
