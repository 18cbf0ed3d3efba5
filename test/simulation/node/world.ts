import { Counter } from '../../../packages/raft-core/simulation/coverage.ts';
import { EventQueue, TICK } from '../../../packages/raft-core/simulation/event-queue.ts';
import { Violation } from '../../../packages/raft-core/simulation/invariant.ts';
import { Network } from '../../../packages/raft-core/simulation/network.ts';
import type { Random } from '../../../packages/raft-core/simulation/random.ts';
import { Trace } from '../../../packages/raft-core/simulation/trace.ts';
import { NODE_EVENTS } from './events.ts';
import type { NodeProfile, Troubles } from './profile.ts';

/** What the machines of a run share. A unit of virtual time is a millisecond, and a tick has the default length. */
export class World {
  readonly queue = new EventQueue();
  readonly coverage = new Counter(NODE_EVENTS);
  readonly random: Random;
  readonly profile: NodeProfile;
  readonly network: Network;
  readonly trace: Trace;
  troubles: Troubles;
  maxSyncMs: number;
  #failure: unknown = null;
  /** Whether the machines get random values of `leader_priority`. */
  hasPriorities = false;
  /** Whether the nodes run their lease clocks. */
  hasLeases = false;

  constructor(random: Random, profile: NodeProfile, isTraced: boolean) {
    this.random = random;
    this.profile = profile;
    this.troubles = profile.troubles;
    this.maxSyncMs = profile.maxSyncMs;
    this.trace = new Trace(this.queue, { enabled: isTraced });
    this.network = new Network(this.queue, random, this.coverage);
    this.network.quality = profile.network;
  }

  /** Ends the run after the current event. It does not throw, because the code under test would catch that. */
  fail(error: unknown): void {
    this.#failure ??= error;
  }

  /** Ends the run unless the rule `invariant` holds. */
  check(holds: boolean, invariant: string, problem: () => string): void {
    if (!holds) this.fail(new Violation(invariant, problem()));
  }

  /** Advances the time. Rejects with the first failure. */
  async run(ticks: number): Promise<void> {
    const until = this.queue.now + ticks * TICK;
    // From here on this is a microtask, as `microtasksDone` demands.
    await Promise.resolve();
    do {
      await microtasksDone();
      if (this.#failure !== null) throw this.#failure;
    } while (this.queue.maybeNext(until));
  }

  /** Advances the time until `done` returns true. Returns false after `maxTicks`. */
  async until(done: () => boolean, maxTicks: number): Promise<boolean> {
    for (let tick = 0; tick < maxTicks; tick += 1) {
      if (done()) return true;
      await this.run(1);
    }
    return done();
  }

  /** Calls `act` at random times, until it returns false. */
  repeat(averageTicks: number, act: () => boolean): void {
    this.queue.after(this.random.wait(averageTicks * TICK), () => {
      if (act()) this.repeat(averageTicks, act);
    });
  }
}

/**
 * Resolves when all promises have run as far as they can, as between two events of the real event loop. Node.js empties
 * the queue of microtasks before it runs a `nextTick` that one of them has scheduled. No real timer or I/O runs
 * in between.
 */
function microtasksDone(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}
