import {
  FirstElection,
  type LogIndex,
  type NodeId,
  type Raft,
  type RaftConfig,
  type RaftStatus,
  type ReadId,
} from '@metad/raft-core';
import { CheckedRaft } from './checked-raft.ts';
import { CrashPoints } from './crash-points.ts';
import { describeLogId } from './describe-message.ts';
import { Driver } from './driver.ts';
import { Lifetime } from './lifetime.ts';
import type { Delivery, Machine } from './machine.ts';
import { PendingCalls, type ReadResult, type WriteResult } from './pending-calls.ts';
import { ReadySteps } from './ready-steps.ts';
import { SnapshotTransfer } from './snapshot-transfer.ts';
import type { World } from './world.ts';
import type { Write } from './write.ts';

export type ProposeWrite =
  { readonly type: 'appended' } | { readonly type: 'refused'; readonly leader: NodeId | null };

/** A process of a node, from its start to its end: the core, and a driver that works like a real one. */
export class SimulatedProcess {
  readonly #world: World;
  readonly #node: Machine;
  readonly #lifetime: Lifetime;
  readonly #raft: CheckedRaft;
  readonly #crashPoints: CrashPoints;
  readonly #driver: Driver;
  readonly #snapshots: SnapshotTransfer;
  readonly #calls = new PendingCalls();
  readonly #firstElection: FirstElection;
  #nextReadId: ReadId = 1;

  constructor(world: World, node: Machine, limits: Omit<RaftConfig, 'id' | 'random'>) {
    this.#world = world;
    this.#node = node;
    const lifetime = new Lifetime(world);
    const crashPoints = new CrashPoints(world, node);
    const raft = new CheckedRaft(world, { node, lifetime, limits, moved: () => this.#driver.wake() });
    const snapshots = new SnapshotTransfer(world, { node, lifetime, raft });
    const steps = new ReadySteps(world, { node, raft, crashPoints, snapshots, calls: this.#calls });
    this.#firstElection = new FirstElection(node.id, limits.electionTimeoutTicks);
    this.#lifetime = lifetime;
    this.#crashPoints = crashPoints;
    this.#raft = raft;
    this.#snapshots = snapshots;
    this.#driver = new Driver(world, { node, lifetime, raft, crashPoints, steps });
    lifetime.later(world.random.below(node.tickLength), () => this.#tick());
    this.#driver.wake();
  }

  get status(): RaftStatus {
    return this.#raft.status;
  }

  get isPaused(): boolean {
    return this.#lifetime.isPaused;
  }

  get pendingReads(): number {
    return this.#calls.reads;
  }

  /** Cancels everything in progress. Open calls get no answer. */
  end(): void {
    this.#lifetime.end();
    this.#calls.abandon();
  }

  /** Pauses the process, which does not notice it. */
  pause(): void {
    this.#node.note(() => 'is paused');
    this.#lifetime.pause();
  }

  resume(): void {
    this.#node.note(() => 'resumes');
    this.#lifetime.resume();
    this.#driver.resume();
  }

  /**
   * Runs `act` as soon as the process is not paused. Drops it if the process ends before, or if its buffer is
   * full.
   */
  whenAwake(act: () => void): void {
    this.#lifetime.whenAwake(act);
  }

  receive({ message, snapshot }: Delivery): void {
    this.whenAwake(() => {
      if (snapshot !== null) this.#snapshots.received(snapshot);
      this.#raft.step(message, snapshot?.meta.last);
    });
  }

  /** Gives the core an input and checks the result. */
  input<T>(act: (raft: Raft) => T): T {
    return this.#raft.input(act);
  }

  propose(write: Write, settle: (result: WriteResult) => void): ProposeWrite {
    const result = this.#raft.input((raft) => raft.propose(this.#node.store.encode(write)));
    if (result.type === 'appended') {
      this.#calls.write(result.logId, settle);
      return { type: 'appended' };
    }
    return { type: 'refused', leader: result.type === 'notLeader' ? result.leader : null };
  }

  read(key: string, settle: (result: ReadResult) => void): void {
    const id = this.#nextReadId++;
    this.#world.checks.readAsked(this.#node, id);
    this.#calls.read(id, { key, settle });
    this.#raft.input((raft) => raft.readIndex(id));
  }

  /** Compacts all applied entries except the last `keep`. */
  compact(keep: number): void {
    const applied = Math.min(this.#node.store.state.applied.index, this.#raft.status.applied);
    if (applied <= keep) return;
    const to = this.#crashPoints.unlessCrashed(() => this.#node.store.compact((applied - keep) as LogIndex));
    if (to === null) return;
    this.#node.note(() => `compacts its log up to ${describeLogId(to)}`);
    this.#world.coverage.met('compaction');
    this.#raft.input((raft) => raft.compacted(to));
  }

  #tick(): void {
    if (!this.#lifetime.isPaused) {
      this.#raft.tick();
      if (this.#firstElection.isDue(this.#raft.status)) this.#raft.input((raft) => raft.campaign());
    }
    this.#lifetime.later(this.#node.tickLength, () => this.#tick());
  }
}
