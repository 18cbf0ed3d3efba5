import { assert } from './assert.ts';
import { bootstrapLog } from './bootstrap.ts';
import { countOwnVote, preCampaign } from './candidate.ts';
import { maybeCommit } from './commit.ts';
import { type RaftConfig, validateConfig } from './config.ts';
import { checkDelivery } from './delivery.ts';
import { tickElection } from './follower.ts';
import { type LogId, type LogIndex, maxIndex, type NodeId, nextIndex } from './ids.ts';
import { findImpossible } from './impossible.ts';
import { type ProposeResult, propose, tickLeader } from './leader.ts';
import { RaftLog } from './log.ts';
import type { InitialState, LogReader } from './log-reader.ts';
import type { Membership } from './membership.ts';
import type { MembershipChange, MembershipResult } from './membership-change.ts';
import { MembershipLog } from './membership-log.ts';
import { proposeMembership } from './membership-proposal.ts';
import type { Message, ReadId } from './message.ts';
import { beginReads, canBeginReads, dropForwardedReads, forwardReads, readIndex } from './read-index.ts';
import type { HardState, Ready } from './ready.ts';
import { hasAppendsDue, resetLearner, sendAppends } from './replication.ts';
import { adoptTerm, becomeFollower, followerState } from './role.ts';
import { awaitSlowVoters, takeMessagesDuringSync } from './slow-sync.ts';
import { isSyncingVote, knownLeader, type Outbox, type RaftState, resetElectionTimer } from './state.ts';
import { placeOf, type RaftPlace, type RaftStatus, statusOf } from './status.ts';
import { step } from './step.ts';
import { loseLeader } from './succession.ts';
import { SyncTimer } from './sync-timer.ts';
import { startLeaving, startTransfer, type TransferResult } from './transfer.ts';

/**
 * One node of a Raft cluster, as a pure state machine. Inputs change its state, and `ready` returns the work
 * for the driver. It has no clock, no disk and no threads: equal inputs always lead to equal states.
 *
 * Inputs may arrive at any time, also between `ready` and `advance`. After an AssertionError the node must
 * stop, because its state or its input was impossible.
 */
export class Raft {
  readonly #state: RaftState;
  /** The last hard state that the driver was given. */
  #handedOut: HardState;
  #outstanding: Ready | null = null;
  /** The id of the next read forwarded to the leader. It starts at a random number after each restart. */
  #nextWireReadId: ReadId;

  /** Throws a RangeError for an invalid config, and an AssertionError for an impossible initial state. */
  constructor(config: RaftConfig, initial: InitialState, log: LogReader) {
    validateConfig(config);
    const { hardState, memberships, applied } = initial;
    this.#state = {
      config,
      log: new RaftLog(initial, log, config.maxTailBytes),
      memberships: new MembershipLog(memberships, applied.index),
      outbox: emptyOutbox(),
      term: hardState.term,
      votedFor: hardState.votedFor,
      role: followerState(null),
      forwarding: { to: null, unsentReads: [], forwardedReads: new Map() },
      electionElapsedTicks: 0,
      electionTimeoutTicks: config.electionTimeoutTicks,
      voteWaitTicks: 0,
      persisted: hardState,
      syncTimer: new SyncTimer(),
      slowNodes: new Set(),
      declinesLeadership: false,
      heir: null,
    };
    this.#handedOut = hardState;
    this.#nextWireReadId = Math.floor(config.random() * WIRE_READ_IDS);
    resetElectionTimer(this.#state);
  }

  /**
   * Advances the only clock of this node by one tick. A driver that was stalled may skip ticks, but must not
   * catch up in a burst.
   */
  tick(): void {
    const { role, syncTimer } = this.#state;
    syncTimer.tick();
    if (role.type === 'leader') tickLeader(this.#state, role);
    else tickElection(this.#state);
  }

  /**
   * Returns the reason why no correct node can have sent a message, or null. The driver must not pass such a message to `step`,
   * because it could stop this node.
   */
  findImpossible(message: Message): string | null {
    return findImpossible(this.#state, message);
  }

  /**
   * Handles one message of a peer. The driver must have checked that it is well-formed, possible, and meant for
   * this node and cluster. With an installSnapshot, `received` is the last entry that the received data includes. Read it
   * from that data, not from the message.
   */
  step(message: Message, received?: LogId): void {
    checkDelivery(message, received);
    step(this.#state, message);
  }

  /**
   * `appended` only means that the entry is in this leader's log. The entry is committed when Ready.committed
   * contains its log id. It is lost when Ready.committed contains an entry of another term at its index.
   */
  propose(data: Uint8Array): ProposeResult {
    const { role } = this.#state;
    if (role.type === 'leader') return propose(this.#state, role, data);
    return { type: 'notLeader', leader: knownLeader(this.#state) };
  }

  proposeMembership(change: MembershipChange): MembershipResult {
    const { role } = this.#state;
    if (role.type === 'leader') return proposeMembership(this.#state, role, change);
    return { type: 'notLeader', leader: knownLeader(this.#state) };
  }

  /**
   * Requests a read index, in any role. `id` is returned exactly once, in Ready.reads or in
   * Ready.droppedReads.
   */
  readIndex(id: ReadId): void {
    readIndex(this.#state, id);
  }

  /**
   * Transfers leadership to a voter. With null, the voter with the longest matching log is chosen. The attempt ends after
   * an election timeout plus `extraTicks`, which a slow leader needs to bring that voter up to date.
   */
  transferLeadership(to: NodeId | null, extraTicks = 0): TransferResult {
    const { role } = this.#state;
    if (role.type === 'leader') return startTransfer(this.#state, role, to, extraTicks);
    return { type: 'notLeader', leader: knownLeader(this.#state) };
  }

  /**
   * Keeps this node from leading while it is unable to apply entries. While `declines` is true, a leader transfers its leadership
   * and steps down. The node still votes and appends. It starts an election only if it knows no leader, and has refused the
   * pre-vote of a voter whose log is behind its own. It then leads only to send that voter the missing entries.
   */
  declineLeadership(declines: boolean): void {
    const state = this.#state;
    if (declines === state.declinesLeadership) return;
    state.declinesLeadership = declines;
    state.heir = null;
    if (!declines || state.role.type === 'follower') return;
    if (state.role.type === 'leader') startLeaving(state, state.role);
    else becomeFollower(state, { term: state.term, leader: null });
  }

  /**
   * Forms a new cluster by writing its first entries, which are committed from the start: see `bootstrapLog`. Every voter in
   * `membership` must do the same, with an empty log. A node that has seen a later term keeps that term.
   */
  bootstrap(membership: Membership, commands: readonly Uint8Array[] = []): void {
    const { log, memberships } = this.#state;
    assert(log.last.index === 0, 'only a node with an empty log can form a cluster');
    const { entries, hardState } = bootstrapLog(membership, commands);
    if (this.#state.term < hardState.term) adoptTerm(this.#state, hardState.term);
    if (this.#state.term === hardState.term) this.#state.votedFor = hardState.votedFor;
    for (const entry of entries) {
      log.append(entry);
      memberships.append(entry);
    }
    log.commitTo(hardState.committed);
    resetElectionTimer(this.#state);
  }

  /** Starts a pre-vote now instead of at the election timeout. Does nothing on a leader or a learner. */
  campaign(): void {
    preCampaign(this.#state);
  }

  /**
   * Reports that `peer` seems to have crashed. If `peer` is the leader, this node stops waiting and may vote for others. A false
   * alarm is harmless: the leader stays while its heartbeats reach a quorum, and its next message ends the alarm.
   */
  forgetLeader(peer: NodeId): void {
    loseLeader(this.#state, peer);
  }

  /**
   * Reports the nodes that would be slow leaders. If this node is one of them, it starts elections one election timeout
   * later than the others. A leader that chooses its successor prefers the other voters.
   */
  reportSlowNodes(nodes: ReadonlySet<NodeId>): void {
    this.#state.slowNodes = nodes;
  }

  /** Reports that the connection to a peer broke. Messages in flight were probably lost. */
  reportUnreachable(peer: NodeId): void {
    if (this.#state.forwarding.to?.leader === peer) dropForwardedReads(this.#state);
    const progress = this.#progress(peer);
    if (progress?.flow.type === 'replicate') progress.becomeProbe(nextIndex(progress.matched), true);
  }

  /** Reports that an invited learner has reconnected. The learner may have lost entries that it had acknowledged. */
  reportReconnected(learner: NodeId): void {
    const { role } = this.#state;
    if (role.type === 'leader') resetLearner(this.#state, role, learner);
  }

  /** Reports the result of an installSnapshot message. Until then, the peer gets no more entries. */
  reportSnapshot(peer: NodeId, result: 'sent' | 'failed'): void {
    const progress = this.#progress(peer);
    if (progress?.flow.type !== 'snapshot') return;
    // The driver may have sent a newer snapshot than requested. Assume that it covers everything compacted
    // meanwhile. A probe before that point would immediately request another snapshot; a wrong assumption is
    // only rejected.
    const { last } = progress.flow;
    const next = result === 'sent' ? maxIndex(last, this.#state.log.compacted.index) : progress.matched;
    // The probe starts paused. The next response of the peer resumes it.
    progress.becomeProbe(nextIndex(maxIndex(next, progress.matched)), true);
  }

  /**
   * Reports that the driver has deleted the log up to and including `to`, at most up to `status().applied`.
   */
  compacted(to: LogId): void {
    this.#state.log.compactTo(to);
  }

  /** Reports whether `ready` may be called and would return any work. */
  hasReady(): boolean {
    if (this.#outstanding !== null) return false;
    const { log, outbox, role } = this.#state;
    if (log.hasUnpersisted || log.hasUnapplied || this.#hardStateChanged()) return true;
    if (outbox.early.length > 0 || outbox.messages.length > 0) return true;
    if (outbox.reads.length > 0 || outbox.droppedReads.length > 0) return true;
    if (role.type === 'leader') return canBeginReads(this.#state, role) || hasAppendsDue(this.#state, role);
    return this.#state.forwarding.unsentReads.length > 0;
  }

  /** Returns the next work for the driver. Call `advance` with it before the next `ready`. */
  ready(): Ready {
    assert(this.#outstanding === null, 'ready was called before advance');
    this.#collect();
    const state = this.#state;
    const { early, messages, reads, droppedReads } = state.outbox;
    state.outbox.early = [];
    state.outbox.messages = [];
    state.outbox.reads = [];
    state.outbox.droppedReads = [];
    const { snapshot, entries } = state.log.takeUnpersisted();
    const hardState = this.#hardStateChanged() ? this.#hardState() : null;
    const mustSync = snapshot !== null || entries.length > 0 || this.#voteChanged();
    if (hardState !== null) this.#handedOut = hardState;
    const committed = state.log.unapplied(state.config.maxCommittedBytes);
    const ready = { early, snapshot, entries, hardState, mustSync, messages, committed, reads, droppedReads };
    this.#outstanding = ready;
    if (mustSync) state.syncTimer.start();
    return ready;
  }

  /** Returns messages to send at once, although a Ready is being synced. Call it after inputs: see slow-sync.ts. */
  takeMessagesDuringSync(): readonly Message[] {
    return takeMessagesDuringSync(this.#state);
  }

  /**
   * Reports that the driver has done all the work in `ready`, in order. The driver may still be applying one of the committed
   * entries. The driver then passes the preceding entry as `applied`, or null. No more entries are handed out until
   * `finishApplying`.
   */
  advance(ready: Ready, applied: LogIndex | null = lastOf(ready.committed)): void {
    assert(this.#outstanding === ready, 'advance must get the last Ready');
    this.#outstanding = null;
    const state = this.#state;
    state.log.advance(applied, applied !== lastOf(ready.committed));
    state.memberships.appliedTo(state.log.applied);
    state.syncTimer.finish();
    if (isSyncingVote(state)) awaitSlowVoters(state);
    state.persisted = this.#handedOut;
    countOwnVote(state);
    const { role, log } = state;
    // The commit index can advance only if this node has persisted entries beyond it.
    if (role.type === 'leader' && log.persisted > log.committed) maybeCommit(state, role);
  }

  /**
   * Reports that the driver has applied the entry that was unfinished at `advance`. `applied` may also be a later
   * committed entry, if the driver has replaced its state by one that includes it. The entries after `applied` are
   * handed out again.
   */
  finishApplying(applied: LogIndex): void {
    assert(this.#outstanding === null, 'finishApplying was called between ready and advance');
    this.#state.log.finishApplying(applied);
    this.#state.memberships.appliedTo(this.#state.log.applied);
  }

  /** The cheap part of the status: role, term, leader and memberships. */
  place(): RaftPlace {
    return placeOf(this.#state);
  }

  status(): RaftStatus {
    return statusOf(this.#state);
  }

  /**
   * Turns everything that arrived since the last Ready into messages. Many proposals or reads share one
   * message.
   */
  #collect(): void {
    const { role } = this.#state;
    if (role.type === 'leader') {
      if (canBeginReads(this.#state, role)) beginReads(this.#state, role);
      sendAppends(this.#state, role);
    }
    forwardReads(this.#state, () => this.#takeWireReadId());
  }

  #takeWireReadId(): ReadId {
    const id = this.#nextWireReadId;
    this.#nextWireReadId = (id + 1) % WIRE_READ_IDS;
    return id;
  }

  #progress(peer: NodeId) {
    const { role } = this.#state;
    return role.type === 'leader' ? role.peers.get(peer) : undefined;
  }

  #hardState(): HardState {
    const { term, votedFor, log } = this.#state;
    return { term, votedFor, committed: log.committed };
  }

  #voteChanged(): boolean {
    const { term, votedFor } = this.#state;
    return term !== this.#handedOut.term || votedFor !== this.#handedOut.votedFor;
  }

  #hardStateChanged(): boolean {
    return this.#voteChanged() || this.#state.log.committed !== this.#handedOut.committed;
  }
}

function lastOf(entries: Ready['committed']): LogIndex | null {
  return entries.at(-1)?.index ?? null;
}

/** Forwarded reads cycle through this many ids: far more than can be pending, and still exact integers. */
const WIRE_READ_IDS = 2 ** 52;

function emptyOutbox(): Outbox {
  return { early: [], messages: [], reads: [], droppedReads: [] };
}
