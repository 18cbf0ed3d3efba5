import type { LogIndex, NodeId } from './ids.ts';
import type { ReadId, ReadIndexRequest, ReadIndexResponse } from './message.ts';
import { reachedByQuorum } from './quorum.ts';
import { beginRound } from './replication.ts';
import {
  effectiveMembership,
  envelope,
  type LeaderState,
  type PendingRead,
  type RaftState,
  sendEarly,
} from './state.ts';

/*
 * Linearizable reads without log entries (thesis §6.4). The leader records its commit index and starts a round of
 * heartbeats. Once a quorum has responded, no other leader can have existed when the round started, and the index is
 * valid. Other nodes request the index from the leader. No clock is involved, so a node that was paused for a long time
 * cannot serve old data.
 */

/** Accepts a read in any role. A later Ready returns its result. */
export function readIndex(state: RaftState, id: ReadId): void {
  const { role, config, outbox, forwarding } = state;
  const pending = forwarding.unsentReads.length + forwarding.forwardedReads.size;
  if (role.type === 'leader') {
    if (!maybeQueue(state, role, { from: config.id, id })) outbox.droppedReads.push(id);
  } else if (forwarding.to === null || pending >= config.maxPendingReads) outbox.droppedReads.push(id);
  else forwarding.unsentReads.push(id);
}

function maybeQueue(state: RaftState, leader: LeaderState, read: PendingRead): boolean {
  const { waiting, confirming } = leader.reads;
  const pending = confirming.reduce((count, batch) => count + batch.reads.length, waiting.length);
  if (pending >= state.config.maxPendingReads) return false;
  waiting.push(read);
  return true;
}

/**
 * Sends all reads of a follower since the last Ready in one message. The reads get new ids, which differ from the ids
 * that this node used before it restarted. A late response from before the restart therefore matches none of them.
 */
export function forwardReads(state: RaftState, wireId: () => ReadId): void {
  const { forwarding } = state;
  if (forwarding.unsentReads.length === 0) return;
  const reads: ReadId[] = [];
  for (const id of forwarding.unsentReads) {
    const travelling = wireId();
    forwarding.forwardedReads.set(travelling, { id, ageTicks: 0 });
    reads.push(travelling);
  }
  forwarding.unsentReads = [];
  sendReads(state, reads);
}

function sendReads(state: RaftState, reads: readonly ReadId[]): void {
  const { to } = state.forwarding;
  if (to !== null && reads.length > 0)
    sendEarly(state, { ...envelope(state, to.leader), type: 'readIndexRequest', reads });
}

/**
 * Resends the reads to which the leader has not responded within an election timeout, or drops them after their last
 * attempt. A read keeps its id: each attempt was sent after the read began, so the response to any attempt is valid.
 */
export function ageForwardedReads(state: RaftState): void {
  const { forwarding } = state;
  const { electionTimeoutTicks, readAttempts = 1 } = state.config;
  const repeated: ReadId[] = [];
  for (const [travelling, read] of forwarding.forwardedReads) {
    read.ageTicks += 1;
    if (read.ageTicks >= readAttempts * electionTimeoutTicks) {
      forwarding.forwardedReads.delete(travelling);
      state.outbox.droppedReads.push(read.id);
    } else if (read.ageTicks % electionTimeoutTicks === 0) repeated.push(travelling);
  }
  sendReads(state, repeated);
}

/** Drops all reads to which the leader has not responded. Their requests or responses may be lost. */
export function dropForwardedReads(state: RaftState): void {
  const { forwarding } = state;
  for (const { id } of forwarding.forwardedReads.values()) state.outbox.droppedReads.push(id);
  forwarding.forwardedReads.clear();
}

export function handleReadIndexRequest(state: RaftState, request: ReadIndexRequest): void {
  const refused: ReadId[] = [];
  for (const id of request.reads) {
    const taken = state.role.type === 'leader' && maybeQueue(state, state.role, { from: request.from, id });
    if (!taken) refused.push(id);
  }
  if (refused.length > 0) refuseReads(state, { to: request.from, reads: refused });
}

export function refuseReads(
  state: RaftState,
  { to, reads }: { readonly to: NodeId; readonly reads: readonly ReadId[] },
): void {
  sendEarly(state, { ...envelope(state, to), type: 'readIndexResponse', reads, index: null });
}

export function handleReadIndexResponse(state: RaftState, response: ReadIndexResponse): void {
  const { forwarding, outbox } = state;
  for (const travelling of response.reads) {
    const read = forwarding.forwardedReads.get(travelling);
    if (read === undefined) continue;
    forwarding.forwardedReads.delete(travelling);
    if (response.index === null) outbox.droppedReads.push(read.id);
    else
      outbox.reads.push({
        id: read.id,
        index: response.index,
        ...(response.note && { note: response.note }),
      });
  }
}

/**
 * Whether a round for the waiting reads can start. A new leader does not know the commit index until an entry
 * of its own term is committed (thesis §6.4). Only one round runs at a time, so that reads that arrive
 * meanwhile share the next one.
 */
export function canBeginReads(state: RaftState, leader: LeaderState): boolean {
  const { waiting, confirming } = leader.reads;
  return waiting.length > 0 && confirming.length === 0 && state.log.committed >= leader.firstIndex;
}

export function beginReads(state: RaftState, leader: LeaderState): void {
  beginRound(state, leader, 'voters');
  confirmWaiting(state, leader);
  answerConfirmed(state, leader);
}

/** Assigns the waiting reads to the latest round. */
export function confirmWaiting(state: RaftState, leader: LeaderState): void {
  const { reads } = leader;
  if (reads.waiting.length === 0 || state.log.committed < leader.firstIndex) return;
  reads.confirming.push({ round: leader.round, index: state.log.committed, reads: reads.waiting });
  reads.waiting = [];
}

/** Returns the read index for each read whose round a quorum has acknowledged. */
export function answerConfirmed(state: RaftState, leader: LeaderState): void {
  const { confirming } = leader.reads;
  if (confirming.length === 0) return;
  const { id } = state.config;
  const confirmed = reachedByQuorum(effectiveMembership(state).configs, (node) =>
    node === id ? leader.round : (leader.peers.get(node)?.answeredRound ?? 0),
  );
  while (confirming[0] !== undefined && confirming[0].round <= confirmed) {
    const batch = confirming.shift();
    if (batch !== undefined) answer(state, batch.index, batch.reads);
  }
}

function answer(state: RaftState, index: LogIndex, reads: readonly PendingRead[]): void {
  const remote = new Map<NodeId, ReadId[]>();
  for (const { from, id } of reads) {
    const ids = remote.get(from);
    if (from === state.config.id) state.outbox.reads.push({ id, index });
    else if (ids === undefined) remote.set(from, [id]);
    else ids.push(id);
  }
  for (const [to, ids] of remote) {
    sendEarly(state, {
      from: state.config.id,
      to,
      term: state.term,
      type: 'readIndexResponse',
      reads: ids,
      index,
    });
  }
}
