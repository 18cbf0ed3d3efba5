import type { Command } from '@metad/kv-store';
import { isLeaseCommand, LEASE_CLOCK_LAG_MS, LEASE_STEP_MS } from '@metad/kv-store/internal';
import type { Runtime } from '../../process/runtime.ts';
import type { TaskGroup } from '../../process/task-group.ts';

export interface LeaseClockOptions {
  readonly runtime: Pick<Runtime, 'now'>;
  /** The term in which this node leads. Null if it does not lead. */
  readonly ledTerm: () => number | null;
  /** How far the next step may go, by the applied state. Null if there is no lease, or if this node does not lead. */
  readonly nextStepMs: () => number | null;
  /** Whether a quorum has responded to this leader after that time. */
  readonly hasQuorumSince: (time: number) => boolean;
  /** Appends `advanceLeases` to this node's own log before it returns, or never. Resolves to whether it was applied. */
  readonly advance: (elapsedMs: number) => Promise<boolean>;
}

/** How long the clock runs after the last sign that the cluster works. */
const GRACE_MS = 400;
/** A response of a quorum is such a sign for this long. An outage costs a lease at most the sum of both times. */
const CONTACT_MS = 300;
/** Leaves time for other work while many leases end. */
const MIN_PAUSE_MS = 5;

/** The clock's progress within one term. */
interface Run {
  readonly term: number;
  /** The time up to which the steps have been appended, or dropped. */
  countedAt: number;
  observedAt: number;
  /** The time since `countedAt` for which this process did not run. */
  pausedMs: number;
  /** The last time at which a step was applied, or at which none was open and a quorum responded. */
  workedAt: number;
  /** Steps start short after an election, and double. Otherwise frequent elections could drop all of the time. */
  maxStepMs: number;
  /** The number and the sum of the steps that are not applied yet. */
  openSteps: number;
  openMs: number;
  /** No step is due before this time, because a step that needs a damaged row is refused again and again. */
  retryAt: number;
}

/**
 * On the leader, advances the replicated lease clock by the time for which this node has served. Dropping time only
 * makes leases last longer, so that is what happens in every doubtful case. See "Leases" in DESIGN.md.
 */
export class LeaseClock {
  readonly #options: LeaseClockOptions;
  #run: Run | null = null;
  /** The last term in which this node has led without any lease. */
  #idleTerm: number | null = null;

  constructor(options: LeaseClockOptions) {
    this.#options = options;
  }

  start(tasks: Pick<TaskGroup, 'after'>): void {
    tasks.after(this.#poll(), () => this.start(tasks));
  }

  /** Call it right before any write is appended. If the write starts or renews a lease, earlier time must not count. */
  catchUp(command: Command | undefined): void {
    const run = this.#run;
    if (run === null || this.#now() - run.countedAt < LEASE_CLOCK_LAG_MS) return;
    // A command that was not decoded may be one on leases.
    if (command?.type !== 'write' || command.operations.some(isLeaseCommand)) this.#step(run);
  }

  /** Takes a step if one is due, and returns the time until the next poll. */
  #poll(): number {
    const term = this.#options.ledTerm();
    const stepMs = this.#options.nextStepMs();
    const now = this.#now();
    if (term === null || stepMs === null) {
      this.#run = null;
      this.#idleTerm = term;
      return LEASE_CLOCK_LAG_MS;
    }
    if (this.#run?.term !== term) {
      const maxStepMs = term === this.#idleTerm ? Infinity : LEASE_STEP_MS;
      this.#run = {
        term,
        countedAt: now,
        observedAt: now,
        pausedMs: 0,
        workedAt: now,
        maxStepMs,
        openSteps: 0,
        openMs: 0,
        retryAt: 0,
      };
    }
    const run = this.#run;
    const waitMs = () =>
      Math.max(run.countedAt + Math.min(run.maxStepMs, stepMs - run.openMs), run.retryAt) - now;
    if (waitMs() <= 0 && (run.openSteps === 0 || now - run.countedAt >= LEASE_STEP_MS)) this.#step(run);
    else this.#observe(run, now);
    return Math.min(Math.max(waitMs(), MIN_PAUSE_MS), LEASE_STEP_MS);
  }

  /** Between two steps, notes whether the cluster works, and excludes the pauses of this process. */
  #observe(run: Run, now: number): void {
    run.pausedMs += Math.max(now - run.observedAt - GRACE_MS, 0);
    run.observedAt = now;
    if (run.openSteps === 0 && this.#options.hasQuorumSince(now - CONTACT_MS)) run.workedAt = now;
  }

  #step(run: Run): void {
    // Another leader may have renewed leases since that term.
    if (run.term !== this.#options.ledTerm()) return;
    const now = this.#now();
    this.#observe(run, now);
    const servedUntil = Math.min(now - run.pausedMs, run.workedAt + GRACE_MS);
    const elapsedMs = Math.max(servedUntil - run.countedAt, 0);
    run.countedAt = now;
    run.pausedMs = 0;
    if (elapsedMs === 0 && run.openSteps > 0) return;
    run.maxStepMs += elapsedMs;
    run.openSteps += 1;
    run.openMs += elapsedMs;
    void this.#options.advance(elapsedMs).then((isApplied) => {
      run.openSteps -= 1;
      run.openMs -= elapsedMs;
      if (isApplied) run.workedAt = this.#now();
      else run.retryAt = now + LEASE_STEP_MS;
    });
  }

  /** Rounding the clock, instead of each step, keeps the errors from adding up. */
  #now(): number {
    return Math.floor(this.#options.runtime.now());
  }
}
