import type { NodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import type { ClockReading } from '../../peers/transport.ts';
import type { TaskGroup } from '../../process/task-group.ts';
import { ClusterClock } from './cluster-clock.ts';

export interface ClockCheckOptions {
  readonly self: NodeId;
  readonly voters: () => readonly NodeId[];
  /** The time of the last write in the state. 0 = there is none. */
  readonly lastStamp: () => number;
  /** Reports how far this node's clock is ahead of the cluster's time. */
  readonly onSkew: (seconds: number) => void;
  readonly logger: Logger;
}

/** The same interval as the pings, which read the peers' clocks. */
const INTERVAL_MS = 2_000;
/** A clock that differs more from the cluster's time is reported as wrong. */
const WRONG_SECONDS = 1;
/**
 * A wrong clock is considered correct again below this difference. The value is well below WRONG_SECONDS, so that a
 * clock near the limit is not reported repeatedly.
 */
const RIGHT_SECONDS = 0.5;
/** Smaller jumps of the cluster's time are not logged: slow responses from the peers can cause them. */
const JUMP_SECONDS = 10;

/**
 * Keeps the cluster's time on this node: the median of the voters' clocks, see `ClusterClock`. Warns once of each clock
 * that differs from that time, until that clock agrees again, and of each jump of the time.
 */
export class ClockCheck {
  readonly #options: ClockCheckOptions;
  readonly #clock: ClusterClock;
  readonly #nodesWithWrongClock = new Set<NodeId>();
  /** How far the cluster's time was ahead of the monotonic clock at the last check. */
  #offsetMs: number | null = null;
  /** The time of the last write in the state when this node started. */
  readonly #firstStamp: number;

  constructor(options: ClockCheckOptions) {
    this.#options = options;
    this.#firstStamp = options.lastStamp();
    this.#clock = new ClusterClock({ ...options, monotonic: () => performance.now() });
    this.#readOwnClock();
  }

  start(tasks: TaskGroup): void {
    tasks.every(INTERVAL_MS, () => this.#check());
  }

  receive(reading: ClockReading, from: NodeId): void {
    this.#clock.observe(from, reading);
  }

  /** See {@link ClusterClock.now}. */
  now(): number | null {
    return this.#clock.now();
  }

  #readOwnClock(): void {
    const now = performance.now();
    this.#clock.observe(this.#options.self, { time: Date.now(), askedAt: now, answeredAt: now });
  }

  #check(): void {
    const { self, onSkew } = this.#options;
    this.#readOwnClock();
    for (const [node, skewMs] of this.#clock.skews()) {
      const skewSeconds = Math.round(skewMs) / 1000;
      if (node === self) onSkew(skewSeconds);
      this.#checkClock(node, skewSeconds);
    }
    this.#warnIfTimeJumped();
  }

  #checkClock(node: NodeId, skewSeconds: number): void {
    const { logger } = this.#options;
    const fields = { clockOf: node, skewSeconds };
    if (!this.#nodesWithWrongClock.has(node) && Math.abs(skewSeconds) > WRONG_SECONDS) {
      this.#nodesWithWrongClock.add(node);
      const message = `the clock of node ${node} is ${describe(skewSeconds)} the cluster's time: check NTP there`;
      logger.warn(fields, message);
    } else if (this.#nodesWithWrongClock.has(node) && Math.abs(skewSeconds) < RIGHT_SECONDS) {
      this.#nodesWithWrongClock.delete(node);
      logger.info(fields, `the clock of node ${node} agrees with the cluster's time again`);
    }
  }

  #warnIfTimeJumped(): void {
    const now = this.#clock.now();
    if (now === null) return;
    const at = performance.now();
    // The time should have advanced with the monotonic clock since the last check. The first check can only notice a
    // jump back: a time that is earlier than the last write.
    const expected =
      this.#offsetMs === null
        ? Math.max(now, this.#firstStamp, this.#options.lastStamp())
        : at + this.#offsetMs;
    this.#offsetMs = now - at;
    const jumpSeconds = Math.round((now - expected) / 1000);
    if (Math.abs(jumpSeconds) < JUMP_SECONDS) return;
    const jump = `${jumpSeconds > 0 ? 'forward' : 'back'} by ${Math.abs(jumpSeconds)} seconds`;
    const message = `the cluster's time went ${jump}, to follow the voters' clocks: see "Wrong clocks" in docs/operations/incidents.md`;
    this.#options.logger.warn({ jumpSeconds }, message);
  }
}

function describe(skewSeconds: number): string {
  return `${Math.abs(skewSeconds).toFixed(1)} seconds ${skewSeconds > 0 ? 'ahead of' : 'behind'}`;
}
