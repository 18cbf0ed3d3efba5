import {
  assert,
  checkInvariants,
  checkReady,
  checkStep,
  checkTick,
  checkTransition,
  isRevertible,
  type LogId,
  type Message,
  Raft,
  type RaftConfig,
  type RaftStatus,
  type Ready,
} from '@metad/raft-core';
import { describeLogId, describeMembership } from './describe-message.ts';
import type { Lifetime } from './lifetime.ts';
import type { Machine } from './machine.ts';
import type { World } from './world.ts';

interface Options {
  readonly node: Machine;
  readonly lifetime: Lifetime;
  readonly limits: Omit<RaftConfig, 'id' | 'random'>;
  /** Called after each input, because there may be a new Ready. */
  readonly moved: () => void;
}

/** The core of a process. Every input is followed by the checks of the core and of the whole cluster. */
export class CheckedRaft {
  readonly #world: World;
  readonly #node: Machine;
  readonly #lifetime: Lifetime;
  readonly #moved: () => void;
  readonly #raft: Raft;
  #status: RaftStatus;

  /** Starts with the state on the node's disk. */
  constructor(world: World, { node, lifetime, limits, moved }: Options) {
    this.#world = world;
    this.#node = node;
    this.#lifetime = lifetime;
    this.#moved = moved;
    const initial = node.store.initialState();
    world.checks.started(node, initial);
    node.note(() => `starts in term ${initial.hardState.term} with ${describeLogId(initial.lastLog)}`);
    this.#raft = new Raft(
      { ...limits, id: node.id, instance: node.instance, random: world.random.next },
      initial,
      node.store.log,
    );
    this.#status = this.#raft.status();
    checkInvariants(this.#status);
  }

  get status(): RaftStatus {
    return this.#status;
  }

  hasReady(): boolean {
    return this.#raft.hasReady();
  }

  takeMessagesDuringSync(): readonly Message[] {
    return this.#raft.takeMessagesDuringSync();
  }

  /** Gives the core any input. Inputs with additional checks have their own methods below. */
  input<T>(act: (raft: Raft) => T): T {
    assert(!this.#lifetime.isEnded, () => `node ${this.#node.id} is down`);
    const before = this.#status;
    const result = act(this.#raft);
    const after = this.#raft.status();
    this.#status = after;
    checkInvariants(after);
    checkTransition(before, after);
    this.#noteTransition(before, after);
    this.#world.checks.moved({ node: this.#node, before, after }, this.#world.nodes);
    this.#moved();
    return result;
  }

  step(message: Message, received?: LogId): void {
    const before = this.#status;
    this.input((raft) => {
      const problem = raft.findImpossible(message);
      assert(problem === null, () => `a ${message.type} of a correct node is refused: ${problem}`);
      raft.step(message, received);
    });
    checkStep(before, message, this.#status);
    this.#world.checks.received(this.#node, message, this.#status);
  }

  tick(): void {
    const before = this.#status;
    this.input((raft) => raft.tick());
    checkTick(before, this.#status);
    this.#world.checks.ticked(this.#node, this.#status);
  }

  ready(): Ready {
    const ready = this.input((raft) => raft.ready());
    checkReady(this.#status, ready);
    return ready;
  }

  #noteTransition(before: RaftStatus, after: RaftStatus): void {
    const { coverage } = this.#world;
    if (before.role !== after.role || before.term !== after.term) {
      this.#node.note(() => `${after.role} in term ${after.term}`);
      if (after.role === 'leader') coverage.met('election');
      if (before.role === 'candidate' && after.role !== 'leader') coverage.met('failed election');
    }
    if (before.membership !== after.membership) {
      if (isRevertible(before) && after.role === 'leader' && after.committed < before.membership.logId.index)
        coverage.met('change reverted');
      this.#node.note(
        () =>
          `has ${describeMembership(after.membership.membership)} at ${describeLogId(after.membership.logId)}`,
      );
    }
  }
}
