import { assert } from './assert.ts';
import type { NodeId, Term } from './ids.ts';
import { type FollowerState, type RaftState, type RoleState, resetElectionTimer } from './state.ts';

export function followerState(leader: NodeId | null): FollowerState {
  return { type: 'follower', leader, unsentReads: [], forwardedReads: new Map() };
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
 */
export function changeRole(state: RaftState, next: RoleState): void {
  // No spread: the reads may exceed the maximum number of arguments.
  for (const id of pendingReads(state)) state.outbox.droppedReads.push(id);
  state.role = next;
}

function pendingReads({ role, config }: RaftState): number[] {
  switch (role.type) {
    case 'follower':
      return [...role.unsentReads, ...[...role.forwardedReads.values()].map((read) => read.id)];
    case 'leader':
      return [...role.reads.confirming.flatMap((batch) => batch.reads), ...role.reads.waiting]
        .filter((read) => read.from === config.id)
        .map((read) => read.id);
    case 'preCandidate':
    case 'candidate':
      return [];
  }
}
