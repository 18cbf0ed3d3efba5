import type { Machine } from './machine.ts';
import { ProcessEnded, type StoreFate } from './store-fate.ts';
import type { World } from './world.ts';

/** The points at which a process may crash: before a step of a Ready, or within a call of its store. */
export class CrashPoints {
  readonly #world: World;
  readonly #node: Machine;

  constructor(world: World, node: Machine) {
    this.#world = world;
    this.#node = node;
  }

  /** Returns whether the process has crashed here. */
  maybeCrash(before: string): boolean {
    const { troubles, random } = this.#world;
    if (!random.chance(troubles.crashWithinReady)) return false;
    this.#crash(`before ${before}`);
    return true;
  }

  /** Runs an action during which the process may crash. Returns null if it did. */
  unlessCrashed<T>(act: () => T): T | null {
    try {
      return act();
    } catch (error) {
      if (!(error instanceof ProcessEnded)) throw error;
      this.#crash(`after '${error.step}'`);
      return null;
    }
  }

  #crash(where: string): void {
    const { random, coverage } = this.#world;
    this.#node.note(() => `crashes ${where}`);
    coverage.met('crash within a Ready');
    this.#node.crash({ powerLoss: random.chance(0.5) });
  }
}

/** Higher than for other crashes, because there are few of these points. */
const CRASH_AT_STEP = 0.03;

/** Lets the seed crash a process within the calls of its store, while the phase with faults lasts. */
export function storeFate(world: World): StoreFate {
  const { random } = world;
  return {
    random,
    reached(step, keep) {
      if (world.troubles.crashWithinReady === 0 || !random.chance(CRASH_AT_STEP)) return;
      keep();
      throw new ProcessEnded(step);
    },
  };
}
