import { assert } from './assert.ts';
import { type Entry, entryBytes, type Payload } from './entry.ts';
import {
  type LogId,
  type LogIndex,
  maxIndex,
  minIndex,
  type NodeId,
  nextIndex,
  previousIndex,
} from './ids.ts';
import type { RaftLog } from './log.ts';
import { isVoter, members } from './membership.ts';
import type { AppendEntriesResponse, AppendResult } from './message.ts';
import { Progress } from './progress.ts';
import { voteResult } from './quorum.ts';
import { effectiveMembership, envelope, type LeaderState, type RaftState, sendEarly } from './state.ts';

/** Appends an entry to the leader's own log. The next Ready hands it to the disk and to the peers. */
export function appendEntry(state: RaftState, leader: LeaderState, payload: Payload): LogId {
  const { log, term, config } = state;
  const entry: Entry = { term, leader: config.id, index: nextIndex(log.last.index), payload };
  log.append(entry);
  state.memberships.append(entry);
  leader.appendsDue = true;
  if (payload.type === 'membership') addNewPeers(state, leader);
  return log.last;
}

export function addNewPeers(state: RaftState, leader: LeaderState): void {
  for (const node of members(effectiveMembership(state))) {
    if (node === state.config.id || leader.peers.has(node)) continue;
    leader.peers.set(node, new Progress(nextIndex(state.log.last.index)));
  }
}

/** Resets the leader's progress for an invited learner. This is safe because such a learner is never part of a quorum. */
export function resetLearner(state: RaftState, leader: LeaderState, node: NodeId): void {
  if (effectiveMembership(state).nodes.get(node)?.invitation === undefined) return;
  leader.peers.set(node, new Progress(nextIndex(state.log.last.index)));
  leader.appendsDue = true;
}

/**
 * Forgets the peers that a committed membership has removed. Each gets a last append with the commit index, so that
 * most of them learn of their removal. If a peer misses that append, pre-vote keeps the peer from disrupting the
 * cluster.
 */
export function dropRemovedPeers(state: RaftState, leader: LeaderState): void {
  const staying = members(effectiveMembership(state));
  const batches = new Map<LogIndex, Batch>();
  for (const [node, progress] of leader.peers) {
    if (staying.has(node)) continue;
    const inLog = state.log.logId(previousIndex(progress.next)) !== undefined;
    if (progress.flow.type === 'replicate' && inLog) sendAppend(state, leader, { node, progress }, batches);
    leader.peers.delete(node);
  }
}

interface Peer {
  readonly node: NodeId;
  readonly progress: Progress;
}

/** The entries of one append. Peers with the same `next` share them. */
interface Batch {
  readonly entries: readonly Entry[];
  readonly bytes: number;
}

const NO_ENTRIES: Batch = { entries: [], bytes: 0 };

/** Whether `sendAppends` would send anything. */
export function hasAppendsDue(state: RaftState, leader: LeaderState): boolean {
  if (!leader.appendsDue) return false;
  for (const progress of leader.peers.values()) if (wantsAppend(state, progress)) return true;
  return false;
}

/** Sends each peer as many entries as its window allows. */
export function sendAppends(state: RaftState, leader: LeaderState): void {
  if (!leader.appendsDue) return;
  const batches = new Map<LogIndex, Batch>();
  for (const [node, progress] of leader.peers) {
    while (wantsAppend(state, progress)) sendAppend(state, leader, { node, progress }, batches);
  }
  leader.appendsDue = false;
}

function wantsAppend({ log }: RaftState, { flow, next, committedSent }: Progress): boolean {
  switch (flow.type) {
    case 'snapshot':
      return false;
    case 'probe':
      return !flow.paused;
    case 'replicate':
      if (flow.nudge) return true;
      return !flow.inflight.full && (next <= log.last.index || committedSent < log.committed);
  }
}

/**
 * Sends one append, or a snapshot if the entry before `next` is compacted. `batches` caches entries read from
 * the log.
 */
function sendAppend(
  state: RaftState,
  leader: LeaderState,
  { node, progress }: Peer,
  batches: Map<LogIndex, Batch>,
): void {
  const { log, config } = state;
  const previous = log.logId(previousIndex(progress.next));
  if (previous === undefined) {
    sendSnapshot(state, leader, { node, progress });
    return;
  }
  const { flow, next } = progress;
  const isRepeatedProbe = flow.type === 'probe' && flow.hasSentEntries;
  const empty = next > log.last.index || isRepeatedProbe || (flow.type === 'replicate' && flow.inflight.full);
  const { entries, bytes } = empty ? NO_ENTRIES : batchFor(state, leader, { node, progress }, batches);
  sendEarly(state, {
    from: config.id,
    to: node,
    term: state.term,
    type: 'appendEntries',
    previous: { term: previous.term, leader: previous.leader, index: previous.index },
    entries,
    committed: log.committed,
    round: leader.round,
  });
  progress.committedSent = log.committed;
  progress.sent(entries.length, bytes);
}

function batchFor(state: RaftState, leader: LeaderState, peer: Peer, batches: Map<LogIndex, Batch>): Batch {
  const { flow, next } = peer.progress;
  // The snapshot will replace whatever this probe carries. One entry is enough for the peer to notice a leader that has
  // lost committed entries.
  if (flow.type === 'probe' && prefersSnapshot(state, leader, peer)) return readBatch(state, next, next);
  const batch = batches.get(next) ?? readBatch(state, next, state.log.last.index);
  batches.set(next, batch);
  return batch;
}

function readBatch({ log, config }: RaftState, from: LogIndex, last: LogIndex): Batch {
  const entries = log.slice({ from, to: nextIndex(last), maxBytes: config.maxAppendBytes });
  return { entries, bytes: entries.reduce((bytes, entry) => bytes + entryBytes(entry), 0) };
}

/**
 * Whether a peer gets a snapshot although the log has its next entry. A peer acknowledges nothing until its snapshot is
 * installed, so a voter gets the log unless the other voters form a quorum.
 */
function prefersSnapshot(state: RaftState, leader: LeaderState, { node, progress }: Peer): boolean {
  const { config } = state;
  if (progress.hasTriedSnapshot || !config.prefersSnapshot?.(previousIndex(progress.next))) return false;
  const membership = effectiveMembership(state);
  const appends = (voter: NodeId): boolean => {
    const peer = leader.peers.get(voter);
    return peer?.flow.type === 'replicate' && peer.silentTicks < config.electionTimeoutTicks;
  };
  return (
    !isVoter(membership, node) ||
    voteResult(membership.configs, (voter) => voter === config.id || appends(voter)) === 'won'
  );
}

/**
 * Requests a snapshot that covers at least all applied entries. The peer gets no appends until it is sent.
 */
function sendSnapshot(state: RaftState, leader: LeaderState, { node, progress }: Peer): void {
  const { log, memberships } = state;
  const applied = log.logId(log.applied);
  assert(applied !== undefined, 'the log id of the last applied entry must be known');
  const last = { term: applied.term, leader: applied.leader, index: applied.index };
  const { membership, logId } = memberships.at(last.index);
  sendEarly(state, {
    ...envelope(state, node),
    type: 'installSnapshot',
    snapshot: { last, membership, membershipLogId: logId },
    round: leader.round,
  });
  progress.becomeSnapshot(last.index);
}

/** Starts a round of heartbeats. A response proves that its sender still followed this leader after the round started. */
export function beginRound(state: RaftState, leader: LeaderState, nodes: 'peers' | 'voters'): void {
  const membership = effectiveMembership(state);
  leader.round += 1;
  for (const [node, progress] of leader.peers) {
    if (nodes === 'voters' && !isVoter(membership, node)) continue;
    sendEarly(state, {
      from: state.config.id,
      to: node,
      term: state.term,
      type: 'heartbeat',
      // After `matched` the peer may have conflicting entries. It must not commit those.
      committed: minIndex(progress.matched, state.log.committed),
      round: leader.round,
    });
  }
}

/** Returns whether the peer's matched index increased, so that more entries may be committed. */
export function maybeMatchPeer(
  state: RaftState,
  leader: LeaderState,
  response: AppendEntriesResponse,
): boolean {
  const progress = leader.peers.get(response.from);
  if (progress === undefined) return false;
  leader.appendsDue = true;
  if (response.result.type === 'accepted')
    return maybeAccept(state, leader, { node: response.from, progress }, response.result.matched);
  backUp(state, progress, response.result);
  return false;
}

function maybeAccept(state: RaftState, leader: LeaderState, peer: Peer, matched: LogIndex): boolean {
  const { progress } = peer;
  assert(matched <= state.log.last.index, 'a peer acknowledged entries that the leader does not have');
  const moved = progress.maybeMatch(matched);
  const { flow } = progress;
  // A late response to a repeated probe must not end the wait for a snapshot.
  const caughtUp = flow.type === 'snapshot' && moved && progress.matched >= state.log.compacted.index;
  if (caughtUp || (flow.type === 'probe' && matched === progress.matched)) {
    const { maxInflightMessages, maxInflightBytes } = state.config;
    if (prefersSnapshot(state, leader, peer)) sendSnapshot(state, leader, peer);
    else progress.becomeReplicate({ maxMessages: maxInflightMessages, maxBytes: maxInflightBytes });
  }
  return moved;
}

/** Moves `next` back over conflicting entries, a whole term at a time (paper §5.3). */
function backUp(
  { log }: RaftState,
  progress: Progress,
  { rejected, hint }: Extract<AppendResult, { type: 'rejected' }>,
): void {
  const { flow, matched, next } = progress;
  // Ignore the response if later responses have made it obsolete.
  if (flow.type === 'snapshot' || rejected <= matched) return;
  if (flow.type === 'probe' && rejected !== previousIndex(next)) return;
  // `next` must not be after `rejected`, so that each rejection makes progress.
  progress.becomeProbe(minIndex(rejected, nextIndex(lastThatMayAgree(log, matched, hint))), false);
}

function lastThatMayAgree(log: RaftLog, matched: LogIndex, hint: LogId): LogIndex {
  const after = maxIndex(matched, log.compacted.index);
  if (hint.index <= after) return hint.index;
  return log.lastOfTermUpTo({ term: hint.term, at: hint.index, after })?.index ?? after;
}

/** Handles a heartbeat response. It shows that the peer is reachable, and reveals lost appends. */
export function handleContact(state: RaftState, leader: LeaderState, progress: Progress): void {
  const { flow } = progress;
  switch (flow.type) {
    case 'snapshot':
      return;
    case 'probe':
      flow.paused = false;
      leader.appendsDue = true;
      return;
    case 'replicate':
      if (progress.matched < previousIndex(progress.next) && flow.matchedAtHeartbeat === progress.matched) {
        flow.nudge = true;
        leader.appendsDue = true;
      }
      flow.matchedAtHeartbeat = progress.matched;
      if (progress.committedSent < state.log.committed) leader.appendsDue = true;
      return;
  }
}
