import {
  assert,
  compareLogId,
  type DiskMark,
  EMPTY_MEMBERSHIP,
  hasForgotten,
  type LogId,
  type Message,
  markDisk,
  markMessage,
  NO_MARK,
  type NodeId,
  type Raft,
  type RaftConfig,
  type RaftStatus,
  ZERO_LOG_ID,
} from '@metad/raft-core';
import { describeMessage } from './describe-message.ts';
import { TICK } from './event-queue.ts';
import { Violation } from './invariant.ts';
import type { Delivery, Machine } from './machine.ts';
import { instanceOf } from './memberships-seen.ts';
import { SimulatedProcess } from './simulated-process.ts';
import type { SimulatedStore } from './simulated-store.ts';
import type { World } from './world.ts';

/** The identity that a node sends when it connects to another one. */
interface Introduction {
  readonly id: NodeId;
  readonly instance: string;
  /** The last membership that it knows to be committed. */
  readonly membership: LogId;
}

/** The world as a node sees it: it also finds the receivers of its messages there. */
export interface WorldWithNodes extends World {
  node(id: NodeId): SimulatedNode;
}

/** The delay of a snapshot, compared with that of a message. */
const SNAPSHOT_SIZE = 5;

/** A machine with its disk and clock, and its current process, if any. */
export class SimulatedNode implements Machine {
  readonly id: NodeId;
  readonly store: SimulatedStore;
  readonly #world: WorldWithNodes;
  readonly #limits: Omit<RaftConfig, 'id' | 'random'>;
  /** The time between two ticks. */
  tickLength = TICK;
  /** The time of a sync. */
  syncLength = 0;
  #disk = 1;
  #process: SimulatedProcess | null = null;
  /** The data that the process must have on its disk: what it found there, and what it has promised since. */
  #own = NO_MARK;
  /** The known marks of other nodes' disks, by instance. */
  readonly #marks = new Map<string, DiskMark>();
  #isSetBack = false;
  #isQuarantined = false;

  constructor(
    world: WorldWithNodes,
    options: {
      readonly id: NodeId;
      readonly store: SimulatedStore;
      readonly limits: Omit<RaftConfig, 'id' | 'random'>;
    },
  ) {
    this.#world = world;
    this.id = options.id;
    this.store = options.store;
    this.#limits = options.limits;
  }

  get name(): string {
    return `n${this.id}`;
  }

  get instance(): string {
    return instanceOf(this.id, this.#disk);
  }

  get isRunning(): boolean {
    return this.#process !== null;
  }

  /** Whether the disk was replaced by an old copy. */
  get isSetBack(): boolean {
    return this.#isSetBack;
  }

  /** Whether the node has learned that its disk was set back. It then needs a new disk. */
  get isQuarantined(): boolean {
    return this.#isQuarantined;
  }

  get isPaused(): boolean {
    return this.#process?.isPaused ?? false;
  }

  /** Null while the node is down. */
  get status(): RaftStatus | null {
    return this.#process?.status ?? null;
  }

  /** Throws if the node is down. */
  get process(): SimulatedProcess {
    assert(this.#process !== null, () => `node ${this.id} is down`);
    return this.#process;
  }

  start(): void {
    assert(this.#process === null, 'a running node cannot be started');
    assert(!this.#isQuarantined, 'a quarantined node cannot be started');
    this.#own = markDisk(this.store.initialState());
    this.#process = new SimulatedProcess(this.#world, this, this.#limits);
  }

  /** Ends the process at once. `powerLoss`: unsynced data is lost, too. */
  crash({ powerLoss }: { readonly powerLoss: boolean }): void {
    this.note(() => (powerLoss ? 'loses power' : 'crashes'));
    this.#world.coverage.met('crash');
    if (powerLoss) this.#world.coverage.met('power loss');
    this.process.end();
    this.#process = null;
    this.store.crash({ loseUnsynced: powerLoss });
    // Marks are never synced by themselves.
    if (powerLoss) this.#marks.clear();
  }

  /** Gives a stopped node a new disk. The cluster sees it as another instance. */
  wipe(): void {
    assert(this.#process === null, 'the disk of a running node cannot be replaced');
    this.note(() => 'gets an empty disk');
    this.#world.coverage.met('disk wiped');
    this.#disk += 1;
    this.store.wipe();
    this.#marks.clear();
    this.#isSetBack = false;
    this.#isQuarantined = false;
  }

  /** Replaces the disk of a stopped node with an old copy. The cluster sees the same instance. */
  setBack(): void {
    assert(this.#process === null, 'the disk of a running node cannot be replaced');
    this.store.restoreCopy();
    this.note(() => 'has its disk set back');
    this.#world.coverage.met('disk set back');
    this.#isSetBack = true;
    this.#marks.clear();
    this.#world.checks.setBack(this);
  }

  /** Gives the core an input and checks the result. Throws if the node is down. */
  input<T>(act: (raft: Raft) => T): T {
    return this.process.input(act);
  }

  /** Tells a running node that `peer` has crashed, whether that is true or not. */
  alarm(peer: SimulatedNode): void {
    if (!this.isRunning || this.isPaused) return;
    this.note(() => `is told that ${peer.name} has crashed`);
    if (this !== peer && this.status?.leader === peer.id)
      this.#world.coverage.met(peer.isRunning ? 'false alarm' : 'crash noticed');
    this.input((raft) => raft.forgetLeader(peer.id));
  }

  /** Sends a message. It is delivered only if both nodes accept each other. Calls `delivered` after that. */
  transmit(delivery: Delivery, delivered?: () => void): void {
    const { network, node } = this.#world;
    const { message, snapshot } = delivery;
    const self = this.#introduction();
    this.note(() => describeMessage(message));
    this.#own = markMessage(this.#own, message);
    network.send(
      message,
      () => {
        const receiver = node(message.to);
        if (!receiver.isRunning || !receiver.accepts(self)) return;
        if (this.isRunning && !this.accepts(receiver.#introduction())) return;
        if (receiver.#learnsOfLossFrom(this) || this.#learnsOfLossFrom(receiver)) return;
        receiver.#remember(self.instance, message);
        receiver.process.receive(delivery);
        delivered?.();
      },
      snapshot === null ? 1 : SNAPSHOT_SIZE,
    );
  }

  /**
   * Whether the peer has the disk that this node's membership expects. A peer with a later committed
   * membership is accepted as well, because this node may have missed a change.
   */
  accepts({ id, instance, membership }: Introduction): boolean {
    const own = this.status?.membership;
    // A node without a membership accepts every peer.
    if (own === undefined || own.membership.nodes.size === 0) return true;
    return own.membership.nodes.get(id)?.instance === instance || compareLogId(membership, own.logId) > 0;
  }

  /** Whether the node has the disk that the membership of `member` expects. `member` must be running. */
  isMemberOf(member: SimulatedNode): boolean {
    const { membership } = member.status?.membership ?? { membership: EMPTY_MEMBERSHIP };
    return !this.#isQuarantined && membership.nodes.get(this.id)?.instance === this.instance;
  }

  #remember(instance: string, message: Message): void {
    this.#marks.set(instance, markMessage(this.#marks.get(instance) ?? NO_MARK, message));
  }

  /** Whether the peer knows that this node's disk has lost data. The node then stops for good. */
  #learnsOfLossFrom(peer: SimulatedNode): boolean {
    const known = peer.#marks.get(this.instance);
    if (!this.isRunning || known === undefined || !hasForgotten(this.#own, known)) return false;
    if (!this.#isSetBack) {
      throw new Violation(
        'healthy disks',
        `node ${peer.id} wrongly tells node ${this.id} that its disk has lost data`,
      );
    }
    this.#world.coverage.met('set-back disk detected');
    this.crash({ powerLoss: false });
    this.#isQuarantined = true;
    return true;
  }

  #introduction(): Introduction {
    const membership = this.status?.committedMembership.logId ?? ZERO_LOG_ID;
    return { id: this.id, instance: this.instance, membership };
  }

  note(what: () => string): void {
    this.#world.trace.note(this.name, what);
  }
}
