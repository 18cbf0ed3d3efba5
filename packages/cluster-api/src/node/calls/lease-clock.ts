import { LEASE_CLOCK_LAG_MS } from '@metad/kv-store/internal';
import type { Runtime } from '../../process/runtime.ts';
import type { TaskGroup } from '../../process/task-group.ts';

export interface LeaseClockOptions {
  readonly runtime: Pick<Runtime, 'now'>;
  /** The term in which this node leads. Null if it does not lead. */
  readonly ledTerm: () => number | null;
  /** The time until the next lease ends, by the applied state. Null if there is no lease, or if this node does not lead. */
  readonly nextEndInMs: () => number | null;
  /** Appends `advanceLeases` to this node's own log before it returns, or never. Resolves to whether it was applied. */
  readonly advance: (elapsedMs: number) => Promise<boolean>;
}

/** The time between two steps, if nothing calls for an earlier one. A change of the leader loses at most this much. */
const INTERVAL_MS = 200;
/** The longest step, and how long the clock runs after a step was applied. An outage costs a lease about this much. */
const MAX_STEP_MS = 400;
/** Leaves time for other work while many leases end. */
const MIN_PAUSE_MS = 5;

/** The clock's progress within one term. */
interface Run {
  readonly term: number;
  /** The time up to which the steps have been appended, or dropped. */
  countedAt: number;
  appliedAt: number;
  /** The number and the sum of the steps that are not applied yet. */
  openSteps: number;
  openMs: number;
}

/**
 * On the leader, advances the replicated lease clock by the time for which this node has served. Dropping time only
 * makes leases last longer, so that is what happens in every doubtful case. See "Leases" in DESIGN.md.
 */
export class LeaseClock {
  readonly #options: LeaseClockOptions;
  #run: Run | null = null;

  constructor(options: LeaseClockOptions) {
    this.#options = options;
  }

  start(tasks: Pick<TaskGroup, 'after'>): void {
    tasks.after(this.#poll(), () => this.start(tasks));
  }

  /** Call it right before any write is appended. If the write renews a lease, earlier time must not count against it. */
  catchUp(): void {
    const run = this.#run;
    if (run !== null && this.#now() - run.countedAt >= LEASE_CLOCK_LAG_MS) this.#step(run);
  }

  /** Takes a step if one is due, and returns the time until the next poll. */
  #poll(): number {
    const term = this.#options.ledTerm();
    const endInMs = this.#options.nextEndInMs();
    const now = this.#now();
    if (term === null || endInMs === null) {
      this.#run = null;
      return LEASE_CLOCK_LAG_MS;
    }
    if (this.#run?.term !== term)
      this.#run = { term, countedAt: now, appliedAt: now, openSteps: 0, openMs: 0 };
    const run = this.#run;
    const waitMs = () => run.countedAt + Math.min(INTERVAL_MS, endInMs - run.openMs) - now;
    if (now - run.countedAt >= INTERVAL_MS || (waitMs() <= 0 && run.openSteps === 0)) this.#step(run);
    return Math.max(waitMs(), MIN_PAUSE_MS);
  }

  #step(run: Run): void {
    // Another leader may have renewed leases since that term.
    if (run.term !== this.#options.ledTerm()) return;
    const now = this.#now();
    const servedUntil = Math.min(now, run.appliedAt + MAX_STEP_MS, run.countedAt + MAX_STEP_MS);
    const elapsedMs = Math.max(servedUntil - run.countedAt, 0);
    run.countedAt = now;
    if (elapsedMs === 0 && run.openSteps > 0) return;
    run.openSteps += 1;
    run.openMs += elapsedMs;
    void this.#options.advance(elapsedMs).then((isApplied) => {
      run.openSteps -= 1;
      run.openMs -= elapsedMs;
      if (isApplied) run.appliedAt = this.#now();
    });
  }

  /** Rounding the clock, instead of each step, keeps the errors from adding up. */
  #now(): number {
    return Math.floor(this.#options.runtime.now());
  }
}
