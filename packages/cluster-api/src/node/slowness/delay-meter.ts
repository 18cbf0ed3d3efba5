import type { Delays } from '../../peers/wire/speed-report.ts';
import type { Runtime } from '../../process/runtime.ts';
import { totalMs } from './decisions.ts';

/** The interval of `tick`. A tick that comes later shows a pause of the thread. */
export const METER_TICK_MS = 100;
/** Each delay is computed from this many samples, in such a way that a single stall does not change it. */
const SAMPLES = 7;
/** Of the `kept` syncs, the slowest are ignored as `outliers`. A disk has recovered once its `latest` syncs were fast. */
const SYNCS = { kept: 20, outliers: 3, latest: 6 };

/** Measures the delays of this node. A pause of the thread is not charged to the disk or the network. */
export class DelayMeter {
  delays: Delays = { disk: 0, network: 0, process: 0 };
  readonly #runtime: Pick<Runtime, 'now'>;
  readonly #samples: Delays[] = [];
  /** The syncs in progress, oldest first. Their times are those of `#runningTime`. */
  readonly #syncs = new Set<{ readonly startedAt: number }>();
  /** The durations of the latest syncs, oldest first. */
  readonly #syncsMs: number[] = Array(SYNCS.kept).fill(0);
  #tickedAt: number;
  #sampledAt: number;
  #pausedMs = 0;
  #lastPauseMs = 0;
  /** The sum of the squares of the pauses since the last sample. */
  #squaredPauses = 0;

  constructor(runtime: Pick<Runtime, 'now'>) {
    this.#runtime = runtime;
    this.#tickedAt = runtime.now();
    this.#sampledAt = this.#tickedAt;
  }

  get totalMs(): number {
    return totalMs(this.delays);
  }

  get msSinceSample(): number {
    return this.#runtime.now() - this.#sampledAt;
  }

  tick(): void {
    this.#lastPauseMs = this.#overdueMs();
    this.#pausedMs += this.#lastPauseMs;
    this.#squaredPauses += this.#lastPauseMs ** 2;
    this.#tickedAt = this.#runtime.now();
  }

  /** Call this when an fsync of the log starts, and call the result when the fsync ends. */
  startSync(): () => void {
    const sync = { startedAt: this.#runningTime() };
    this.#syncs.add(sync);
    return () => {
      this.#syncs.delete(sync);
      this.#syncsMs.shift();
      this.#syncsMs.push(this.#runningTime() - sync.startedAt);
    };
  }

  /** Returns the round trip of a ping whose pong has just been read, without the pause that has delayed the reading. */
  roundTripMs(sentAt: number): number {
    const pausedMs = this.#overdueMs() + (sentAt + 1 < this.#tickedAt ? this.#lastPauseMs : 0);
    return Math.max(0, this.#runtime.now() - sentAt - pausedMs);
  }

  sample(network: number): void {
    const [oldest] = this.#syncs;
    const runningMs = oldest === undefined ? 0 : this.#runningTime() - oldest.startedAt;
    // An idle node syncs rarely, so a single slow sync would otherwise appear in many samples.
    const disk = Math.max(Math.min(...this.#syncsMs.slice(-2)), this.#intermittentMs(), runningMs);
    const process = this.#squaredPauses / this.msSinceSample;
    this.#squaredPauses = 0;
    this.#sampledAt = this.#runtime.now();
    if (this.#samples.push({ disk, network, process }) > SAMPLES) this.#samples.shift();
    this.delays = {
      disk: medianOf(this.#sorted('disk')),
      network: medianOf(this.#sorted('network')),
      // The median would miss long pauses that recur every few samples.
      process: meanOfSmallest(this.#sorted('process').slice(0, -1), SAMPLES - 1),
    };
  }

  /** The mean duration of a sync, which also reveals a disk on which only some syncs are slow. */
  #intermittentMs(): number {
    const meanMs = meanOfSmallest(
      this.#syncsMs.toSorted((a, b) => a - b),
      SYNCS.kept - SYNCS.outliers,
    );
    return Math.min(meanMs, Math.max(...this.#syncsMs.slice(-SYNCS.latest)));
  }

  #sorted(cause: keyof Delays): number[] {
    return this.#samples.map((sample) => Math.max(0, sample[cause])).sort((a, b) => a - b);
  }

  #overdueMs(): number {
    return Math.max(0, this.#runtime.now() - this.#tickedAt - METER_TICK_MS);
  }

  /** A clock that stands still while the thread is paused. */
  #runningTime(): number {
    return this.#runtime.now() - this.#pausedMs - this.#overdueMs();
  }
}

function medianOf(sorted: readonly number[]): number {
  return Math.round(sorted[Math.floor((sorted.length - 1) / 2)] ?? 0);
}

function meanOfSmallest(sorted: readonly number[], count: number): number {
  return Math.round(sorted.slice(0, count).reduce((sum, value) => sum + value, 0) / count);
}
