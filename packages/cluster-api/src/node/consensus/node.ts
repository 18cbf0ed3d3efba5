import type { AppliedBatch, Command, Version, WriteResult } from '@metad/kv-store';
import { decodeCommand } from '@metad/kv-store/internal';
import type { BarrierOutcome } from '@metad/metad-api';
import {
  type InstallSnapshot,
  type LogId,
  type LogIndex,
  type Membership,
  type MembershipChange,
  type Message,
  type NodeId,
  Raft,
  type RaftStatus,
  term,
  voters,
} from '@metad/raft-core';
import type { CallOutcome, Ticket } from '../../peers/wire/call.ts';
import type { Timer } from '../../process/runtime.ts';
import { BarrierGrants } from './barrier-grants.ts';
import { Driver } from './driver.ts';
import { Elections, type TransferOutcome } from './elections.ts';
import type { ForwardedWrite } from './forwarded-writes.ts';
import { PeerList, QuorumContact } from './members.ts';
import type { NodeOptions } from './node-options.ts';
import {
  DAMAGED,
  findOutage,
  findOwnDelay,
  type NodeState,
  type StateListener,
  StateTracker,
} from './node-state.ts';
import { PeerEvents } from './peer-events.ts';
import { Proposals } from './proposals.ts';
import { Proposer } from './proposer.ts';
import { type BarrierScope, ReadBarriers, unavailable } from './read-barriers.ts';
import { StatusWatches } from './status-watches.ts';
import { Storage } from './storage.ts';
import { TurnLoop } from './turn-loop.ts';

/** Time limit of a turn. A long backlog takes several, so that the thread can do its other work in between. */
const MAX_TURN_MS = 20;

/**
 * The consensus loop. Ticks, messages, proposals and reads go into one `Raft`. Each turn executes what it makes ready:
 * persist, send, apply, answer, advance. Inputs that arrive while the disk syncs are handled together in the next turn:
 * that is the group commit. `Driver` has the order of the steps.
 *
 * The core (`Raft`) knows only ticks, and no clock. A stalled process loses ticks, which delays an election but never
 * allows a stale read.
 */
export class Node {
  readonly contact: QuorumContact;
  readonly grants: BarrierGrants;
  readonly peerEvents: PeerEvents;
  readonly #options: NodeOptions;
  readonly #raft: Raft;
  readonly #proposals: Proposals;
  readonly #proposer: Proposer;
  readonly #barriers: ReadBarriers;
  readonly #storage: Storage;
  readonly #watches = new StatusWatches();
  readonly #elections: Elections;
  readonly #state: StateTracker;
  readonly #peers: PeerList;
  readonly #membershipListeners = new Set<() => void>();
  readonly #turnListeners = new Set<() => void>();
  readonly #driver: Driver;
  readonly #loop: TurnLoop;
  #tick = 0;
  /** The last term whose leader this node has known. */
  #lastLedTerm = 0;
  #ticker: Timer | null = null;

  constructor(options: NodeOptions) {
    const { runtime } = options;
    this.#options = options;
    this.contact = new QuorumContact(runtime);
    this.grants = new BarrierGrants(runtime);
    this.#loop = new TurnLoop(
      runtime,
      () => this.#runTurn(),
      (error) => this.halt(error),
    );
    this.#raft = new Raft(options.raft, options.store.initialState(), options.store.log);
    this.#elections = new Elections(this.#loop, this.#raft, options);
    this.#peers = new PeerList(options.transport);
    this.#storage = new Storage(options);
    this.#proposals = new Proposals(runtime);
    this.#proposer = new Proposer({
      ...options,
      raft: this.#raft,
      loop: this.#loop,
      proposals: this.#proposals,
      tick: () => this.#tick,
    });
    this.#barriers = new ReadBarriers(
      (id) => this.#raft.readIndex(id),
      () => runtime.now(),
    );
    this.#driver = new Driver({
      ...options,
      // A node whose state is set aside sends no snapshot, because its snapshots may have the damage too. The core
      // needs no report of that: this node gives up the leadership anyway.
      sendSnapshot: (message) => {
        if (!this.#storage.isSuspended) options.sendSnapshot(message);
      },
      raft: this.#raft,
      storage: this.#storage,
      proposals: this.#proposals,
      barriers: this.#barriers,
      trace: options.metrics.writeTrace,
      resume: (finish) => this.#loop.enterAndRun(finish),
      fail: (error) => this.halt(error),
      isSoleVoter: () => this.isSoleVoter,
    });
    this.#state = new StateTracker({
      initial: this.#raft.place(),
      readBarrier: () => this.#barrier(),
      lastStateTicks: options.lastStateTicks,
      // A directory of release 0.9.0 or earlier has no mark, but its state may end before this node was added.
      hasState: () =>
        this.version > 0 &&
        !options.mustCatchUp?.() &&
        options.store.state.membership.membership.nodes.has(this.id),
      logger: options.logger,
    });
    this.peerEvents = new PeerEvents(this.#loop, this.#raft, this.#state);
    this.#state.listen(({ leader, term }, last) => {
      if (leader !== last.leader) this.#leaderChanged(leader);
      if (leader === this.id && (leader !== last.leader || term !== last.term))
        this.grants.noteElection(this.#raft.place());
    });
    // This also runs at the start. A restored cluster begins with a first membership, but nodes of the old one may remain.
    this.onMembership(() => {
      if (this.#raft.place().membership.logId.index > 1 || options.store.state.isRestored)
        this.grants.noteMembersChanged();
    });
  }

  get id(): NodeId {
    return this.#options.raft.id;
  }

  get state(): NodeState {
    return this.#state.current;
  }

  /** The time since the last successful read barrier began. */
  get proofAgeMs(): number {
    return this.#barriers.proofAgeMs;
  }

  get barriers(): Pick<ReadBarriers, 'hasLease' | 'require'> {
    return this.#barriers;
  }

  get isSoleVoter(): boolean {
    const { configs } = this.#raft.place().membership.membership;
    return configs.length === 1 && configs[0]?.length === 1 && configs[0][0] === this.id;
  }

  /** See {@link Removal.isLeftBehind}. */
  get isLeftBehind(): boolean {
    return this.#state.isLeftBehind;
  }

  /** Whether the node has stopped, on request or because of a fault. */
  get isStopped(): boolean {
    return this.#loop.isStopped;
  }

  /** Number of calls that wait for their entries to be applied. */
  get inFlight(): number {
    return this.#proposals.size;
  }

  /** The version of the state that this node has applied. */
  get version(): Version {
    return this.#options.store.state.version;
  }

  /** Whether a write with this idempotency key was applied, so that a repeat at `now` would change nothing. */
  hasRequest(idempotencyKey: string, now: number): boolean {
    return this.#options.store.state.hasRequest(idempotencyKey, now);
  }

  /**
   * Returns the result that a retry of this command would get, as of the last applied entry. Returns null if no write
   * with the command's idempotency key was applied.
   */
  findRepeat(command: Uint8Array, now: number): { result: WriteResult; logId: LogId } | null {
    const { state } = this.#options.store;
    const write = decodeCommand(command);
    const result = write.type === 'write' ? state.findRepeat(write, now) : null;
    return result && { result, logId: state.applied };
  }

  /**
   * While a large entry is being applied, calls wait for this node and not for a quorum. They don't expire, unless that
   * entry waits for free space on the disk.
   */
  get defersTimeouts(): boolean {
    const { isApplyingLarge, lackOfSpace, stateLock } = this.#driver;
    return !this.isStopped && isApplyingLarge && (lackOfSpace ?? stateLock) === null;
  }

  /** A batch that says "anything may have changed", so that every long poll and stream reads again. */
  resetBatch(): AppliedBatch {
    const { applied, version } = this.#options.store.state;
    return { applied, version, changes: [{ type: 'reset', version }] };
  }

  status(): RaftStatus {
    return this.#raft.status();
  }

  /** The host names in the members' addresses, in lower case. */
  get memberHosts(): ReadonlySet<string> {
    return this.#peers.hosts;
  }

  start(): void {
    this.#ticker = this.#options.runtime.every(this.#options.tickMs, () => this.#onTick());
    this.#loop.schedule();
    this.#elections.campaignIfAlone();
    this.#state.start();
  }

  /** See {@link Elections.bootstrap}. */
  bootstrap(membership: Membership): void {
    this.#elections.bootstrap(membership);
  }

  /** See {@link NodeState.waitsFor}. */
  waitFor(reason: string | null): void {
    this.#state.waitFor(reason);
  }

  /** See {@link NodeState.lacksRows}. */
  setLacksRows(lacksRows: boolean): void {
    this.#state.setLacksRows(lacksRows);
  }

  /** Stops the loop. Pending calls get the outcome `unknown`. The store stays open, and its owner closes it. */
  stop(): void {
    if (this.isStopped) return;
    this.#loop.stop();
    this.#ticker?.cancel();
    this.#driver.stop();
    this.#state.stop();
    this.#proposals.abandon();
    this.#barriers.abandon();
    this.#watches.abandon();
  }

  /**
   * Stops the loop and refuses all reads, because this node's state can't be trusted. `reason` completes "this node is
   * …".
   */
  quarantine(reason: string): void {
    this.stop();
    this.#state.quarantine(reason);
  }

  /**
   * Stops applying and serving, because the state is damaged and set aside. The node continues voting and appending, so
   * the quorum does not lose it. It leads only to pass on entries that another voter lacks. `resume`, or a snapshot
   * that Raft installs, ends this.
   */
  suspend(damage: string): void {
    this.#storage.isSuspended = true;
    this.#raft.declineLeadership(true);
    this.#state.setDamage(damage);
    this.#proposals.abandon(
      'this node found that its state database is damaged before it could apply the log entry',
    );
    this.#barriers.abandon(DAMAGED);
    this.#loop.schedule();
  }

  /**
   * Resumes with the state that `adopt` installs, unless `adopt` returns null. The state must end at a committed entry
   * of this node's log, and not before the last applied entry. Resolves to whether the node has resumed.
   */
  async resume(adopt: () => AppliedBatch | null): Promise<boolean> {
    const isResumed = await this.betweenTurns(() => {
      const batch = adopt();
      if (batch === null) return false;
      this.#raft.finishApplying(batch.applied.index);
      this.#storage.resume(batch);
      return true;
    });
    return isResumed === true;
  }

  /** Calls `listener` with each applied batch, in log order, once reads see it. */
  onApplied(listener: (batch: AppliedBatch) => void): void {
    this.#storage.onApplied(listener);
  }

  /** Calls `listener` after each change of the node's state. */
  onState(listener: StateListener): void {
    this.#state.listen(listener);
  }

  /** Calls `listener` after each change of the membership. */
  onMembership(listener: () => void): void {
    this.#membershipListeners.add(listener);
  }

  /** Calls `listener` at the end of each turn of the loop. */
  onTurn(listener: () => void): void {
    this.#turnListeners.add(listener);
  }

  /**
   * Passes messages to Raft, and stops at the first one that a correct node cannot have sent. Returns what is wrong
   * with that message, or null.
   */
  receive(messages: readonly Message[]): string | null {
    let problem: string | null = null;
    this.#loop.enter(() => {
      for (const message of messages) {
        problem = this.#raft.findImpossible(message);
        if (problem !== null) return;
        this.#take(message);
      }
    });
    return problem;
  }

  /** Passes a fully received snapshot to Raft. On return, the snapshot is either installed or never will be. */
  installSnapshot(message: InstallSnapshot): void {
    this.#loop.enterAndRun(() => {
      if (this.#driver.complete() && this.#raft.findImpossible(message) === null) this.#take(message);
    });
  }

  /**
   * Removes the log's entries up to `upTo`, but only entries whose effects are on disk in the state. Resolves when that
   * is done, or the node has stopped. It waits for the write that is under way, so that a disk that hangs does not
   * block the thread.
   */
  compactLog(upTo: LogIndex): Promise<void> {
    return this.betweenTurns(() => this.#raft.compacted(this.#options.store.compact(upTo)));
  }

  /**
   * Replaces the state by a file with the same rows; see `Store.adoptCopy`. Resolves to undefined if the node has
   * stopped.
   */
  replaceState(replace: Parameters<Storage['adopt']>[0]): Promise<ReturnType<Storage['adopt']> | undefined> {
    return this.betweenTurns(() => (this.#driver.isApplyingLarge ? 'behind' : this.#storage.adopt(replace)));
  }

  /** Runs `action` while no write to the log is under way. An error stops the node. Resolves to undefined if it has stopped. */
  betweenTurns<T>(action: () => T): Promise<T | undefined> {
    return new Promise((resolve) => this.#driver.whenIdle(() => resolve(this.#loop.enter(action))));
  }

  #take(message: Message): void {
    this.contact.observe(message);
    this.grants.observe(message);
    // The store checks that the file of a snapshot ends at this entry when it installs the file.
    this.#raft.step(message, message.type === 'installSnapshot' ? message.snapshot.last : undefined);
  }

  /**
   * Creates a ticket for a write that goes to `state.leader`: a tag by which this node finds the write in its own log.
   */
  watchForwarded(ticks: number): ForwardedWrite {
    return this.#proposer.watchForwarded(term(this.state.term), ticks);
  }

  /**
   * Appends a command, if this node is the leader, and only in the term of the ticket. The outcome is `done` when the
   * command is applied here. `decoded` must come from these bytes, and saves this node from decoding them again.
   */
  propose(command: Uint8Array, ticket?: Ticket, decoded?: Command): Promise<CallOutcome> {
    return this.#proposer.propose(command, ticket, decoded);
  }

  /** Sends the commit index to the other nodes now, because a client of one of them waits for it. */
  sendCommitIndex(): void {
    this.#driver.sendCommitIndex();
  }

  /**
   * Starts a membership change, if this node is the leader. The outcome is `done` when its last entry is applied
   * here.
   */
  changeMembership(change: MembershipChange, patienceTicks: number): Promise<CallOutcome> {
    return this.#proposer.changeMembership(change, patienceTicks);
  }

  /** See {@link Elections.transfer}. */
  transferLeadership(to: NodeId | null): Promise<TransferOutcome> {
    return this.#elections.transfer(to, this);
  }

  /** Resolves to `ready` once this node has applied everything in `scope` that was committed before the call. */
  readBarrier(scope?: BarrierScope): Promise<BarrierOutcome> {
    if (this.isStopped) return unavailable(`this node is ${this.state.quarantine ?? 'stopping'}`);
    const outage = findOutage(this.state);
    return outage === null ? this.#barrier(scope) : unavailable(outage);
  }

  #barrier(scope?: BarrierScope): Promise<BarrierOutcome> {
    const barrier = this.#barriers.request(this.#tick + this.#options.patienceTicks, scope);
    this.#loop.schedule();
    return barrier;
  }

  /**
   * Resolves to true after the first turn at whose end `holds` returns true. Resolves to false after `ticks`, or when
   * the node stops. Never resolves before the next turn, so that a caller in a loop can't block the event loop.
   */
  until(holds: (status: RaftStatus) => boolean, ticks: number): Promise<boolean> {
    if (this.isStopped) return Promise.resolve(false);
    const held = this.#watches.until(holds, this.#tick + ticks);
    this.#loop.schedule();
    return held;
  }

  /** Resolves to true once the entry at `index` is applied on this node, or to false after `patienceTicks`. */
  appliedHere(index: LogIndex): Promise<boolean> {
    return this.until((status) => status.applied >= index, this.#options.patienceTicks);
  }

  #onTick(): void {
    this.#tick += 1;
    this.#loop.enter(() => {
      this.#driver.retry();
      this.#elections.tick();
      if (!this.defersTimeouts) {
        this.#proposals.expire(this.#tick);
        this.#barriers.tick(this.#tick, findOwnDelay(this.state));
      }
      this.#state.tick();
    });
  }

  #runTurn(): void {
    const { runtime, beforeTurn } = this.#options;
    beforeTurn?.(this.#raft.place());
    this.#barriers.flush();
    const started = runtime.now();
    while (this.#raft.hasReady()) {
      this.#driver.carryOut(this.#raft.ready());
      if (runtime.now() - started < MAX_TURN_MS) continue;
      this.#loop.schedule();
      break;
    }
    this.#driver.sendDuringSync();
    this.#observe();
    for (const listener of this.#turnListeners) listener();
  }

  /** Reports what the last turn has changed. */
  #observe(): void {
    const position = this.#raft.place();
    if (this.#peers.follow(position)) for (const listener of this.#membershipListeners) listener();
    // A leader that cannot apply entries would stop all writes.
    const stalls = this.#driver.stateLock !== null && voters(position.membership.membership).size > 1;
    if (!this.#storage.isSuspended) this.#raft.declineLeadership(stalls);
    if (this.state.damage !== null && !this.#storage.isSuspended) this.#state.setDamage(null);
    // A suspended node may lead to pass on its entries. Report it as a follower without a leader. Otherwise the other
    // parts would do a leader's work with the empty placeholder that has replaced the state.
    const handsOver = this.#storage.isSuspended && position.role === 'leader';
    const place: typeof position = handsOver ? { ...position, role: 'follower', leader: null } : position;
    this.#state.update(place, this.#driver.lackOfSpace, this.#driver.stateLock);
    if (this.#watches.size > 0) this.#watches.check(this.#raft.status(), this.#tick);
  }

  #leaderChanged(leader: NodeId | null): void {
    this.contact.clear();
    if (leader === null) return;
    // This node may lose its leader and find it again in the same term. That is not a change of leader.
    if (this.state.term > this.#lastLedTerm) this.#options.metrics.leaderChanges.inc();
    this.#lastLedTerm = this.state.term;
    // Retry the reads that found no leader.
    this.#loop.enter(() => this.#barriers.tick(this.#tick));
  }

  /** Stops the node and reports the fault, unless a damaged state may be its cause. */
  fail(error: unknown): void {
    if (!this.isStopped && this.#options.survives?.(error, 'other') !== true) this.halt(error);
  }

  /** Stops the node and reports the fault. */
  halt(error: unknown): void {
    if (this.isStopped) return;
    this.stop();
    this.#options.onFault(error);
  }
}
