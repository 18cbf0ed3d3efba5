import type { NodeId } from '@metad/raft-core';
import type { ClockReading } from '../../peers/transport.ts';

export interface ClusterClockOptions {
  readonly voters: () => readonly NodeId[];
  /** The time of the last write in the state. 0 = there is none. */
  readonly lastStamp: () => number;
  /** A monotonic clock, in milliseconds since an arbitrary origin. */
  readonly monotonic: () => number;
}

/**
 * How far a wall clock is ahead of this node's monotonic clock, in milliseconds. The exact value lies between the
 * bounds.
 */
interface Offset {
  readonly least: number;
  readonly most: number;
}

const UNKNOWN: Offset = { least: Number.NEGATIVE_INFINITY, most: Number.POSITIVE_INFINITY };

/** After a clock was changed, both its old and its new readings are used for this long. */
const SETTLING_MS = 10_000;
/**
 * After this time without a reading, a clock may show any time. Must be well below SETTLING_MS. Otherwise, when one
 * clock is corrected and another one becomes wrong, the old reading of the corrected clock and the newly wrong clock
 * could form a majority.
 */
const MAX_READING_AGE_MS = 5_000;
/**
 * If the cluster's time is ahead of the median's range by more than this, it came from wrong clocks, and it jumps back.
 */
const MAX_LEAD_MS = 1_000;

/**
 * The cluster's time, which the leader writes into each command. It advances with this node's monotonic clock. It is
 * corrected only if it can't be the median of the voters' wall clocks. A voter that does not respond could show any
 * time. So while few voters respond, the median may lie anywhere in a wide range, and a time within it is not
 * corrected. One wrong clock of three changes nothing.
 *
 * If the time is outside the range, it jumps there. If it is only a little ahead, it runs at half speed instead, so
 * that the drift of clocks never sets it back. When most clocks are set, the time jumps with them, also back: this node
 * can't tell whether the clocks became wrong or were corrected.
 */
export class ClusterClock {
  readonly #options: ClusterClockOptions;
  /** The recent readings of each node's clock, oldest first. */
  readonly #readings = new Map<NodeId, readonly ClockReading[]>();
  /** The range that contains the median of the voters' clocks. */
  #median = UNKNOWN;
  /** The cluster's time at `#timeAt`. null: not known yet. */
  #time: number | null = null;
  /** A moment of the monotonic clock. */
  #timeAt = 0;
  /**
   * The last time stamp of the state that `now` has used. Each stamp is used only once. Otherwise a stamp from the
   * future would take effect again whenever the range widens.
   */
  #seenStamp = 0;

  constructor(options: ClusterClockOptions) {
    this.#options = options;
  }

  /** Handles a reading of a node's clock, including this node's own. There should be one every two seconds. */
  observe(node: NodeId, reading: ClockReading): void {
    const isRecent = ({ answeredAt }: ClockReading) => answeredAt > reading.answeredAt - SETTLING_MS;
    this.#readings.set(node, [...(this.#readings.get(node) ?? []).filter(isRecent), reading]);
    // Advance the time with the old median before computing the new median.
    this.now();
    this.#median = this.#findMedian();
  }

  /**
   * The cluster's time in whole milliseconds since 1970. null until the clocks of a majority of the voters have been
   * read.
   */
  now(): number | null {
    const { monotonic, lastStamp } = this.#options;
    const at = monotonic();
    // The list of voters may have arrived after their readings.
    if (this.#time === null) this.#median = this.#findMedian();
    const { least, most } = this.#median;
    if (this.#time === null && least === UNKNOWN.least) return null;
    const last = this.#time ?? UNKNOWN.least;
    const elapsed = at - this.#timeAt;
    // `at + least` and `at + most` are the ends of the median's range. The time advances at full speed up to the upper
    // end, and at half speed beyond it.
    const slowed = Math.max(last + elapsed / 2, Math.min(last + elapsed, at + most));
    const stamp = lastStamp();
    // It jumps forward to the lower end, or to a time stamp that is new in the state.
    const time = Math.max(slowed, at + least, stamp === this.#seenStamp ? 0 : stamp);
    this.#time = time > at + most + MAX_LEAD_MS ? at + most : time;
    this.#seenStamp = stamp;
    this.#timeAt = at;
    return Math.floor(this.#time);
  }

  /** How far each node's clock is ahead of the cluster's time, in milliseconds; negative if it is behind. */
  skews(): ReadonlyMap<NodeId, number> {
    const skews = new Map<NodeId, number>();
    const now = this.now();
    if (now === null) return skews;
    const at = this.#options.monotonic();
    const clusterOffset = Math.min(now - at, this.#median.most);
    for (const node of this.#readings.keys()) {
      const reading = this.#lastReading(node, at);
      if (reading === null) continue;
      const { least, most } = offsetOf(reading);
      // A reading is a range. Take the end nearest to the cluster's time, or 0 if the range contains that time.
      skews.set(node, least > clusterOffset ? least - clusterOffset : Math.min(most - clusterOffset, 0));
    }
    return skews;
  }

  #lastReading(node: NodeId, now: number): ClockReading | null {
    const last = this.#readings.get(node)?.at(-1);
    return last === undefined || last.answeredAt < now - MAX_READING_AGE_MS ? null : last;
  }

  /**
   * Returns the range from the median of the lower bounds to the median of the upper bounds. An even number of voters
   * has two values in the middle, and the range covers both.
   */
  #findMedian(): Offset {
    const now = this.#options.monotonic();
    const offsets = this.#options.voters().map((node) => this.#boundsOf(node, now));
    const middle = (offsets.length - 1) / 2;
    const least = Float64Array.from(offsets, (offset) => offset.least).sort();
    const most = Float64Array.from(offsets, (offset) => offset.most).sort();
    return {
      least: least[Math.floor(middle)] ?? UNKNOWN.least,
      most: most[Math.ceil(middle)] ?? UNKNOWN.most,
    };
  }

  #boundsOf(node: NodeId, now: number): Offset {
    if (this.#lastReading(node, now) === null) return UNKNOWN;
    const offsets = (this.#readings.get(node) ?? []).map(offsetOf);
    return {
      least: Math.min(...offsets.map(({ least }) => least)),
      most: Math.max(...offsets.map(({ most }) => most)),
    };
  }
}

function offsetOf({ time, askedAt, answeredAt }: ClockReading): Offset {
  return { least: time - answeredAt, most: time - askedAt };
}
