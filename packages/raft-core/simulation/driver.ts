import { assert, type Ready } from '@metad/raft-core';
import type { CheckedRaft } from './checked-raft.ts';
import type { CrashPoints } from './crash-points.ts';
import { TICK } from './event-queue.ts';
import type { Lifetime } from './lifetime.ts';
import type { Machine } from './machine.ts';
import { type ReadySteps, STEPS, type Step } from './ready-steps.ts';
import type { World } from './world.ts';

/** A Ready in progress, and its remaining steps. */
interface ReadyInProgress {
  readonly ready: Ready;
  readonly left: Step[];
}

interface Parts {
  readonly node: Machine;
  readonly lifetime: Lifetime;
  readonly raft: CheckedRaft;
  readonly crashPoints: CrashPoints;
  readonly steps: ReadySteps;
}

/**
 * Takes one Ready after another from the core and handles its steps. Between two steps, the process may
 * crash, pause, wait for its disk or stall. Inputs continue to arrive meanwhile.
 */
export class Driver {
  readonly #world: World;
  readonly #node: Machine;
  readonly #lifetime: Lifetime;
  readonly #raft: CheckedRaft;
  readonly #crashPoints: CrashPoints;
  readonly #steps: ReadySteps;
  #current: ReadyInProgress | null = null;
  #scheduled = false;

  constructor(world: World, { node, lifetime, raft, crashPoints, steps }: Parts) {
    this.#world = world;
    this.#node = node;
    this.#lifetime = lifetime;
    this.#raft = raft;
    this.#crashPoints = crashPoints;
    this.#steps = steps;
  }

  /** Schedules the next Ready if there is one. Inputs that arrive before that are included. */
  wake(): void {
    if (this.#current !== null && !this.#lifetime.isPaused) this.#steps.sendDuringSync();
    if (this.#scheduled || !this.#mayTakeReady()) return;
    this.#scheduled = true;
    this.#lifetime.later(1, () => {
      this.#scheduled = false;
      if (!this.#mayTakeReady()) return;
      this.#current = { ready: this.#raft.ready(), left: [...STEPS] };
      this.#continue();
    });
  }

  /** Continues after a pause. */
  resume(): void {
    this.wake();
    this.#continue();
  }

  #mayTakeReady(): boolean {
    return !this.#lifetime.isPaused && this.#current === null && this.#raft.hasReady();
  }

  /** Handles the remaining steps until the Ready is finished or interrupted. */
  #continue(): void {
    while (!this.#lifetime.isEnded && !this.#lifetime.isPaused && this.#current !== null) {
      const { ready, left } = this.#current;
      const [step] = left;
      assert(step !== undefined, 'a Ready must end with its last step');
      if (this.#crashPoints.maybeCrash(step)) return;
      left.shift();
      // After `advance`, the core may have the next Ready, which wakes the driver.
      if (step === 'advance') this.#current = null;
      this.#crashPoints.unlessCrashed(() => this.#steps.do(step, ready));
      if (this.#lifetime.isEnded) return;
      if (step === 'advance' && this.#steps.isLate) this.#applyLater();
      const wait = this.#waitAfter(step, ready);
      if (wait === 0) continue;
      this.#lifetime.later(wait, () => this.#continue());
      return;
    }
  }

  /** Applies the slow entry later, between two Readies. */
  #applyLater(): void {
    this.#lifetime.later(1 + this.#world.random.below(8 * TICK), () => {
      if (this.#current !== null || this.#lifetime.isPaused) this.#applyLater();
      else this.#crashPoints.unlessCrashed(() => this.#steps.applyLate());
    });
  }

  #waitAfter(step: Step, { mustSync }: Ready): number {
    const { troubles, random } = this.#world;
    if (step !== 'advance' && random.chance(troubles.stallWithinReady)) return 1 + random.below(2 * TICK);
    // The sync takes this long. Meanwhile early messages are delivered, and inputs arrive.
    return step === 'applyWhileSyncing' && mustSync ? this.#node.syncLength : 0;
  }
}
