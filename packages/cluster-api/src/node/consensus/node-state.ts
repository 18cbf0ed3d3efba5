import type { BarrierOutcome } from '@metad/metad-api';
import { LACKS_ROWS, NOT_SERVING, servingOf } from '@metad/metad-api/internal';
import {
  compareLogId,
  type LogId,
  type NodeId,
  type RaftPlace,
  type RaftStatus,
  ZERO_LOG_ID,
} from '@metad/raft-core';
import type { Logger } from 'pino';
import { addAdvice, addAgainAdvice } from '../../peers/handshake/repair-advice.ts';

/** The state of a node, as the other parts of its process see it. */
export interface NodeState {
  readonly role: RaftStatus['role'];
  readonly term: number;
  readonly leader: NodeId | null;
  /**
   * Whether this node has passed a read barrier since its start. Before that it may be missing committed entries, and
   * its "not found" could be wrong, so it serves no reads.
   */
  readonly caughtUp: boolean;
  /**
   * Whether this node serves the state that it had when it stopped, because it has found no leader since its start,
   * or cannot store the leader's entries.
   * Enrolled VMs must be able to boot without a quorum. The setting `last_state_after` says how long the node looks for a
   * leader first.
   */
  readonly showsLastState: boolean;
  /** Whether this node knows that it was removed from its cluster. It still listens, so that it can be added again. */
  readonly isRemoved: boolean;
  /**
   * Only on an invited learner (an untrusted read replica that joined by an invitation): why the cluster refuses this
   * node, which then is considered removed. null: it is not refused, or a leader is known.
   */
  readonly refusal: string | null;
  /** Why this node cannot bootstrap its cluster yet, or is held as a possible copy, and what to do. Otherwise null. */
  readonly waitsFor: string | null;
  /** Why this node cannot store the leader's entries on its full disk. null: it can. */
  readonly lackOfSpace: string | null;
  /** Why this node applies no entries: another process holds the write lock, or `NEEDS_DAMAGED_ROW`. null: it does. */
  readonly stateLock: string | null;
  /** Why this node has set its state aside. It votes and appends, but serves nothing until it is repaired. */
  readonly damage: string | null;
  /** Whether rows are lost or hidden, and no repair is in sight. The node refuses guests, whose rules may be missing. */
  readonly lacksRows?: boolean;
  /** Why this node takes no part in the cluster any more. null: it takes part. */
  readonly quarantine: string | null;
}

export type StateListener = (state: NodeState, last: NodeState) => void;

export interface StateTrackerOptions {
  readonly initial: Pick<RaftPlace, 'role' | 'term' | 'leader'>;
  /** Resolves once this node has applied everything that was committed before the call. */
  readonly readBarrier: () => Promise<BarrierOutcome>;
  /** How many ticks a newly started node waits for a leader before it serves its last known state. 0 = no limit. */
  readonly lastStateTicks: number;
  /** Whether this node has a state that it may serve without a read barrier. */
  readonly hasState: () => boolean;
  readonly logger: Logger;
}

/** Decides whether this node may serve reads, and reports each change of its state. */
export class StateTracker {
  readonly #options: StateTrackerOptions;
  readonly #listeners = new Set<StateListener>();
  readonly #removal = new Removal();
  #current: NodeState;
  /** Ticks without a leader or without the ability to store writes, while this node has not caught up. */
  #leaderlessTicks = 0;
  /**
   * The cluster's last refusal of this invited learner. A stale voter may still admit a removed learner, so only a read
   * barrier that began later ends the refusal.
   */
  #refusal: string | null = null;
  /** Counts removals and refusals. A read barrier from before one of them says nothing about the next addition. */
  #removals = 0;
  #isCatchingUp = false;
  #stopped = false;

  constructor(options: StateTrackerOptions) {
    const { role, term, leader } = options.initial;
    this.#options = options;
    this.#current = {
      role,
      term,
      leader,
      caughtUp: false,
      showsLastState: false,
      isRemoved: false,
      refusal: null,
      waitsFor: null,
      lackOfSpace: null,
      stateLock: null,
      damage: null,
      quarantine: null,
    };
  }

  get current(): NodeState {
    return this.#current;
  }

  /** See {@link Removal.isLeftBehind}. */
  get isLeftBehind(): boolean {
    return this.#removal.isLeftBehind;
  }

  /** Calls `listener` after each change. */
  listen(listener: StateListener): void {
    this.#listeners.add(listener);
  }

  start(): void {
    void this.#catchUp();
  }

  /** Keeps the last state readable, but no longer reports this node as the leader. Listeners are not called. */
  stop(): void {
    this.#stopped = true;
    if (this.#current.role === 'leader') this.#current = { ...this.#current, role: 'follower', leader: null };
  }

  tick(): void {
    const { lastStateTicks, hasState } = this.#options;
    const { caughtUp, leader, damage, isRemoved, waitsFor } = this.#current;
    if (caughtUp || damage !== null || waitsFor !== null || isRemoved || this.#refusal !== null) return;
    this.#leaderlessTicks =
      leader === null || obstacleOf(this.#current) !== null ? this.#leaderlessTicks + 1 : 0;
    const isTooLong = lastStateTicks > 0 && this.#leaderlessTicks === lastStateTicks;
    if (isTooLong && hasState()) this.#change({ showsLastState: true });
  }

  /** Called after each turn of the loop. */
  update(position: RaftPlace, lackOfSpace: string | null, stateLock: string | null = null): void {
    const { role, term, leader } = position;
    const refusal = leader === null ? this.#refusal : null;
    const isRemoved = refusal !== null || this.#removal.isRemoved(position);
    const caughtUp = this.#current.caughtUp && !isRemoved;
    const showsLastState = this.#current.showsLastState && !isRemoved;
    if (isRemoved && !this.#current.isRemoved && refusal === null) this.#noteRemoval();
    this.#change({
      role,
      term,
      leader,
      isRemoved,
      refusal,
      lackOfSpace,
      stateLock,
      caughtUp,
      showsLastState,
    });
  }

  /** See {@link Removal.learn}. */
  learnRemoval(without: LogId): void {
    this.#removal.learn(without);
  }

  /** See {@link Removal.learnAdmission}. */
  learnAdmission(membership: LogId): void {
    this.#removal.learnAdmission(membership);
  }

  learnRefusal(reason: string): void {
    this.#refusal = reason;
    this.#noteRemoval();
    this.#change({ leader: null, isRemoved: true, refusal: reason, caughtUp: false, showsLastState: false });
  }

  /** See {@link Removal.learnOtherCluster}. */
  learnOtherCluster(member: NodeId): void {
    this.#removal.learnOtherCluster(member);
  }

  /** See {@link NodeState.waitsFor}. */
  waitFor(reason: string | null): void {
    this.#change({ waitsFor: reason });
  }

  /** See {@link NodeState.damage}. null: the node is repaired. */
  setDamage(damage: string | null): void {
    this.#leaderlessTicks = 0;
    this.#change({ damage, caughtUp: false, showsLastState: false });
  }

  setLacksRows(lacksRows: boolean): void {
    this.#change({ lacksRows });
  }

  quarantine(reason: string): void {
    this.#change({ leader: null, caughtUp: false, showsLastState: false, quarantine: reason });
  }

  #noteRemoval(): void {
    this.#removals += 1;
    this.#leaderlessTicks = 0;
  }

  #change(change: Partial<NodeState>): void {
    const last = this.#current;
    if (!changesAny(last, change)) return;
    const next = { ...last, ...change };
    this.#current = next;
    this.#log(next, last);
    for (const listener of this.#listeners) listener(next, last);
    // A node that is added again or repaired has missed entries in between.
    if ((last.caughtUp && !next.caughtUp) || last.damage !== next.damage) void this.#catchUp();
  }

  #log(next: NodeState, last: NodeState): void {
    const { role, term, leader, caughtUp } = next;
    const level = obstacleOf(next) !== null && obstacleOf(last) === null ? 'warn' : 'info';
    this.#options.logger[level]({ role, term, leader, caughtUp }, describeChange(last, next));
  }

  /** Repeats read barriers until one succeeds. Only then does this node know that it has every committed entry. */
  async #catchUp(): Promise<void> {
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    const mayServe = () => !this.#stopped && this.#current.damage === null;
    while (mayServe() && !this.#current.caughtUp) {
      const removals = this.#removals;
      const barrier = await this.#options.readBarrier();
      if (barrier.type !== 'ready' || !mayServe() || removals !== this.#removals) continue;
      this.#refusal = null;
      this.#change({ caughtUp: true, showsLastState: false });
    }
    this.#isCatchingUp = false;
  }
}

/** Why this node falls behind, whether or not it has a leader. */
function obstacleOf({ lackOfSpace, stateLock }: NodeState): string | null {
  return lackOfSpace ?? stateLock;
}

function changesAny(state: NodeState, change: Partial<NodeState>): boolean {
  for (const key in change) if (state[key as keyof NodeState] !== change[key as keyof NodeState]) return true;
  return false;
}

/** The log line for a change. */
function describeChange(last: NodeState, next: NodeState): string {
  if (next.quarantine !== null) return 'this node is quarantined and no longer participates in the cluster';
  if (last.damage !== next.damage)
    return next.damage === null
      ? 'the state database of this node is intact again'
      : 'this node has a damaged state database and serves nothing until it is repaired';
  if (last.lacksRows !== next.lacksRows)
    return next.lacksRows ? LACKS_ROWS : 'this node no longer refuses guests because of missing rows';
  if (last.waitsFor !== next.waitsFor) return next.waitsFor ?? 'this node now belongs to a cluster';
  if (obstacleOf(next) !== null && obstacleOf(last) === null)
    return `this node cannot store new writes and falls behind: ${obstacleOf(next)}`;
  if (obstacleOf(next) === null && obstacleOf(last) !== null)
    return 'this node can store writes again, and is catching up';
  if (next.refusal !== null && next.refusal !== last.refusal)
    return 'the cluster refused this learner as a member, so the learner serves no data until it is admitted';
  if (last.isRemoved !== next.isRemoved)
    return next.isRemoved ? 'removed from the cluster' : 'this node is a member of the cluster again';
  if (last.leader !== next.leader) return next.leader === null ? 'no leader' : `node ${next.leader} leads`;
  if (last.caughtUp !== next.caughtUp) return 'caught up: serving reads';
  if (servingOf(next).state === 'lastKnown' && servingOf(last).state !== 'lastKnown')
    return 'this node has been unable to catch up since it started; serving its last known data as a stale node, which may refuse guests that it knows only by their address';
  return `${next.role} in term ${next.term}`;
}

/** The messages for clients. */
export const REMOVED = NOT_SERVING.removed;
export const DAMAGED = NOT_SERVING.damaged;
export const NEEDS_DAMAGED_ROW =
  'a write needs a damaged row of the state database; follow "A corrupt state" in docs/operations/incidents.md';
export const DAMAGED_IN_QUARANTINE = 'this node is damaged and in quarantine: ask another one';

/** Returns why a running node cannot pass a read barrier, however long it waits, or null. */
export function findOutage(state: NodeState): string | null {
  const { reason } = servingOf(state);
  return reason === 'damaged' || reason === 'removed' ? NOT_SERVING[reason] : null;
}

/** Returns this node's own reason for a timeout, or null. It has no file name, because guests get it too. */
export function findOwnDelay({ lackOfSpace, stateLock }: NodeState): string | null {
  if (lackOfSpace !== null) return 'this node is falling behind, because its disk is full';
  if (stateLock === NEEDS_DAMAGED_ROW) return `this node is falling behind, because ${stateLock}`;
  return stateLock === null ? null : 'this node is falling behind, because its state database is locked';
}

/** The message for the operator of a removed node. */
export function removalMessage(node: NodeId, isLeftBehind = false): string {
  if (isLeftBehind)
    return `most voters in this node's membership list belong to another cluster now, for example after a restore: stop this node; to use it in the new cluster, ${addAdvice(node)}`;
  return (
    'this node was removed from its cluster, or a node with another data directory now has its id: stop this node or, ' +
    addAgainAdvice(node)
  );
}

/**
 * Finds out whether this node was removed from its cluster. Its own log can't tell: the log may be missing the entry
 * that removed the node, and a new node reads old memberships without itself. So a member must have refused this node,
 * by a committed membership that is not older than the committed membership that this node knows, and is newer than
 * that of each member that has admitted this node. A leader that sends messages has added the node again. A lack of
 * messages never means a removal: the node may be behind a partition.
 *
 * A node is "left behind" when most of its voters belong to another cluster, for example after they were restored from
 * a backup. It is considered removed, too, because its data would never be current again.
 */
export class Removal {
  /** The latest committed membership by which a member has refused this node. */
  #refusingMembership: LogId = ZERO_LOG_ID;
  /** The latest membership that a member knew to be committed when it admitted this node. */
  #admittingMembership: LogId = ZERO_LOG_ID;
  /** The members at whose addresses another cluster has responded, since this node last had a leader. */
  readonly #membersOfOtherCluster = new Set<NodeId>();
  #isLeftBehind = false;

  /** Whether another cluster answers at the addresses of most voters, as of the last `isRemoved`. */
  get isLeftBehind(): boolean {
    return this.#isLeftBehind;
  }

  learnOtherCluster(member: NodeId): void {
    this.#membersOfOtherCluster.add(member);
  }

  /** A member has refused this node, by the committed membership at `without`, which does not contain this node. */
  learn(without: LogId): void {
    if (compareLogId(without, this.#refusingMembership) > 0) this.#refusingMembership = without;
  }

  /** A member has admitted this node while `membership` was committed, so only a later membership can remove this node. */
  learnAdmission(membership: LogId): void {
    if (compareLogId(membership, this.#admittingMembership) > 0) this.#admittingMembership = membership;
  }

  /** Whether this node is considered removed, given its current leader and committed membership. */
  isRemoved({ leader, committedMembership }: Pick<RaftPlace, 'leader' | 'committedMembership'>): boolean {
    if (leader !== null && this.#membersOfOtherCluster.size > 0) this.#membersOfOtherCluster.clear();
    const areMostlyOfOtherCluster = (voters: readonly NodeId[]) =>
      2 * voters.filter((voter) => this.#membersOfOtherCluster.has(voter)).length > voters.length;
    this.#isLeftBehind =
      this.#membersOfOtherCluster.size > 0 &&
      committedMembership.membership.configs.some(areMostlyOfOtherCluster);
    if (this.#isLeftBehind) return true;
    if (leader !== null || compareLogId(this.#refusingMembership, this.#admittingMembership) <= 0)
      return false;
    return compareLogId(this.#refusingMembership, committedMembership.logId) >= 0;
  }
}
