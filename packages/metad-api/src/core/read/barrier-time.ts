import type { Clock } from '../wait/deadlines.ts';

/** The barrier time is the median of this many probes, so a short stall does not change it. */
const WINDOW = 5;
const PAUSE_CHECK_MS = 50;

interface Sample {
  readonly begunAt: number;
  /** The mean time that a request would have waited for this thread since the previous probe. */
  readonly pauseMs: number;
  /** Null while the barrier is waiting, and if it has failed: a quick failure must not make the node look fast. */
  passedAt: number | null;
}

/**
 * Estimates how long a request that needs a read barrier waits at this node. Gateways and load balancers use the estimate
 * to avoid a slow node.
 *
 * The duration of the probes is not enough. A starved process begins a probe only while it is running, and usually
 * finishes it before the next pause. Requests arrive at any time, so the pauses are measured separately and added.
 */
export class BarrierTime {
  readonly stop: () => void;
  readonly #clock: Clock;
  readonly #samples: Sample[] = [];
  #ranAt: number;
  /** The wait for this thread, integrated over all arrival times since the previous probe. */
  #waitIntegral = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#ranAt = clock.now();
    this.stop = clock.every(PAUSE_CHECK_MS, () => this.#noteRunning());
  }

  get ms(): number {
    const now = this.#clock.now();
    // Ignore the newest probe if it is still waiting, because it may have only just begun. For older unfinished probes,
    // use the time that they have waited so far.
    const samples = this.#samples.at(-1)?.passedAt === null ? this.#samples.slice(0, -1) : this.#samples;
    const times = samples.slice(-WINDOW).map((one) => one.pauseMs + (one.passedAt ?? now) - one.begunAt);
    return Math.round(times.sort((a, b) => b - a)[Math.floor(WINDOW / 2)] ?? 0);
  }

  /** Records the start of a probe. Call the returned function if its barrier succeeds. */
  begin(): () => void {
    const begunAt = this.#noteRunning();
    const intervalMs = begunAt - (this.#samples.at(-1)?.begunAt ?? Number.NEGATIVE_INFINITY);
    const sample: Sample = { begunAt, pauseMs: this.#waitIntegral / Math.max(intervalMs, 1), passedAt: null };
    this.#waitIntegral = 0;
    if (this.#samples.push(sample) > WINDOW + 1) this.#samples.shift();
    return () => {
      sample.passedAt = this.#clock.now();
    };
  }

  #noteRunning(): number {
    const now = this.#clock.now();
    // A request that arrives during a pause waits for half of it on average.
    this.#waitIntegral += Math.max(now - this.#ranAt - PAUSE_CHECK_MS, 0) ** 2 / 2;
    this.#ranAt = now;
    return now;
  }
}
