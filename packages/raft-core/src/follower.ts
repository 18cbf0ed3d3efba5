import { assert } from './assert.ts';
import { preCampaign } from './candidate.ts';
import type { Entry } from './entry.ts';
import { addToIndex, compareLogId, type LogId, type LogIndex, maxIndex, minIndex } from './ids.ts';
import type { RaftLog } from './log.ts';
import type { AppendEntries, AppendResult, Heartbeat, InstallSnapshot } from './message.ts';
import { ageForwardedReads } from './read-index.ts';
import { becomeFollower } from './role.ts';
import {
  hearsLeader,
  isSyncingVote,
  mayCampaign,
  type RaftState,
  resetElectionTimer,
  sendPersisted,
} from './state.ts';
import { loseLeader, tickSuccession } from './succession.ts';

/**
 * The leader's log contradicts an entry that is committed here. This is not a bug of this node. A majority of the
 * voters has lost their disks, and with them entries that they had acknowledged.
 */
export class LostCommitError extends Error {
  override readonly name = 'LostCommitError';
}

/** Follows the leader of this term and postpones the next election. */
function hearLeader(state: RaftState, message: AppendEntries | Heartbeat | InstallSnapshot): void {
  assert(
    state.role.type !== 'leader',
    () => `two leaders in term ${state.term}, this node and node ${message.from}`,
  );
  becomeFollower(state, { term: message.term, leader: message.from });
  state.electionElapsedTicks = 0;
  state.voteWaitTicks = 0;
  state.heir = null;
}

export function handleAppendEntries(state: RaftState, message: AppendEntries): void {
  hearLeader(state, message);
  respond(state, message, maybeAppend(state, message));
}

function respond(
  state: RaftState,
  { from, round }: AppendEntries | InstallSnapshot,
  result: AppendResult,
): void {
  sendPersisted(state, {
    from: state.config.id,
    to: from,
    term: state.term,
    type: 'appendEntriesResponse',
    result,
    round,
  });
}

function maybeAppend(state: RaftState, { previous, entries, committed }: AppendEntries): AppendResult {
  const { log } = state;
  // Every later leader has the entries that are committed here, so the logs match up to the commit index.
  const known = previous.index < log.committed;
  if (previous.index === log.committed) checkCommitted(log, previous);
  if (!known && !log.holds(previous))
    return { type: 'rejected', rejected: previous.index, hint: hint(state, previous) };
  takeOver(state, known ? behindCommitted(log, previous, entries) : entries);
  // Do not use the end of this log: entries after those of this message may conflict with the leader's log
  // (paper §5.3).
  const verified = addToIndex(previous.index, entries.length);
  log.commitTo(minIndex(committed, verified));
  // After an empty probe, the leader must still send its entries. Those entries reveal whether the leader has lost
  // committed entries.
  return { type: 'accepted', matched: entries.length === 0 ? verified : maxIndex(verified, log.committed) };
}

/**
 * Returns the entries after this node's commit index. Throws a LostCommitError if the earlier entries contradict this
 * node's log.
 */
function behindCommitted(log: RaftLog, previous: LogId, entries: readonly Entry[]): readonly Entry[] {
  const count = Math.min(log.committed - previous.index, entries.length);
  checkCommitted(log, entries[count - 1] ?? previous);
  return entries.slice(count);
}

/** Every later leader has the entries that are committed here (paper §5.4), unless disks were lost. */
function checkCommitted(log: RaftLog, theirs: LogId): void {
  const own = log.logId(theirs.index);
  if (own === undefined || compareLogId(own, theirs) === 0) return;
  throw new LostCommitError(
    `the leader's log contradicts committed entry ${own.index}: its term is ${own.term} here and ${theirs.term} on the leader`,
  );
}

/** Appends the new entries. Truncates the log only at a proven conflict, because the message may be old. */
function takeOver(state: RaftState, entries: readonly Entry[]): void {
  const { log, memberships } = state;
  let fresh = false;
  for (const entry of entries) {
    // All entries after the first new one are new too.
    fresh ||= !log.holds(entry);
    if (!fresh) continue;
    if (entry.index <= log.last.index) {
      log.truncateFrom(entry.index);
      memberships.truncateFrom(entry.index);
    }
    log.append(entry);
    memberships.append(entry);
  }
}

function hint({ log }: RaftState, previous: LogId): LogId {
  const agreeing = log.lastOfTermUpTo({ term: previous.term, at: previous.index, after: log.committed });
  const committed = log.logId(log.committed);
  assert(committed !== undefined, 'the log id of the last committed entry must be known');
  return agreeing ?? { term: committed.term, leader: committed.leader, index: committed.index };
}

export function handleHeartbeat(state: RaftState, message: Heartbeat): void {
  hearLeader(state, message);
  commitMatched(state, message.committed);
  sendPersisted(state, {
    from: state.config.id,
    to: message.from,
    term: state.term,
    type: 'heartbeatResponse',
    round: message.round,
  });
}

/** The commit index exceeds this log only if this node lost entries that it had acknowledged. */
function commitMatched({ log }: RaftState, committed: LogIndex): void {
  if (committed <= log.last.index) log.commitTo(committed);
}

export function handleInstallSnapshot(state: RaftState, message: InstallSnapshot): void {
  hearLeader(state, message);
  const { log, memberships } = state;
  const { last } = message.snapshot;
  if (last.index > log.committed) {
    if (log.holds(last)) {
      log.commitTo(last.index);
    } else {
      log.restore(message.snapshot);
      memberships.restore(message.snapshot);
    }
  } else {
    checkCommitted(log, last);
  }
  respond(state, message, { type: 'accepted', matched: log.committed });
}

/** A slow follower waits for one more election timeout, so that every healthy voter starts an election before it does. */
function campaignDelayTicks({ role, slowNodes, config }: RaftState): number {
  return role.type === 'follower' && slowNodes.has(config.id) ? config.electionTimeoutTicks : 0;
}

/** Advances the election timer of a node that is not the leader. */
export function tickElection(state: RaftState): void {
  const { role, config } = state;
  ageForwardedReads(state);
  if (isSyncingVote(state)) return;
  if (state.voteWaitTicks > 0) {
    state.voteWaitTicks -= 1;
    return;
  }
  state.electionElapsedTicks += 1;
  const leader = role.type === 'follower' ? role.leader : null;
  if (leader !== null && config.ranksSuccessors === true && !hearsLeader(state) && mayCampaign(state)) {
    loseLeader(state, leader);
    return;
  }
  if (state.electionElapsedTicks < state.electionTimeoutTicks + campaignDelayTicks(state)) {
    if (role.type === 'preCandidate') tickSuccession(state, role);
    return;
  }
  if (mayCampaign(state)) {
    preCampaign(state);
    return;
  }
  resetElectionTimer(state);
  becomeFollower(state, { term: state.term, leader: null });
}
