import type { NodeLoad } from '@metad/metad-api/client';

const SAMPLE_INTERVAL_MS = 1_000;
/** The rates are the means of this many intervals. */
const WINDOW_INTERVALS = 10;

const FIELDS = ['cpu_percent', 'reads_per_second', 'waiters', 'max_waiters'] as const;

/**
 * The load of a node, in memory that its threads share. The HTTP thread measures it, and the consensus thread reports it
 * in the status without waiting for that thread, which may be the overloaded one.
 */
export class LoadMeter {
  readonly buffer: SharedArrayBuffer;
  readonly #cells: Float64Array;
  #reads = 0;

  constructor(buffer = new SharedArrayBuffer(FIELDS.length * Float64Array.BYTES_PER_ELEMENT)) {
    this.buffer = buffer;
    this.#cells = new Float64Array(buffer);
  }

  get load(): NodeLoad {
    return Object.fromEntries(FIELDS.map((field, i) => [field, this.#cells[i]])) as NodeLoad;
  }

  countRead(): void {
    this.#reads += 1;
  }

  /** Measures until the calling thread ends. That thread must also call `countRead`. */
  start(waits: () => { readonly used: number; readonly limit: number }): void {
    const samples = [this.#sample()];
    setInterval(() => {
      const last = this.#sample();
      const [first = last] = samples;
      if (samples.push(last) > WINDOW_INTERVALS) samples.shift();
      const rateOf = (total: 'cpuPercentSeconds' | 'reads') =>
        Math.round((last[total] - first[total]) / (last.seconds - first.seconds));
      const { used, limit } = waits();
      this.#cells.set([rateOf('cpuPercentSeconds'), rateOf('reads'), used, limit]);
    }, SAMPLE_INTERVAL_MS).unref();
  }

  #sample() {
    const { user, system } = process.cpuUsage();
    return {
      seconds: performance.now() / 1000,
      cpuPercentSeconds: (user + system) / 10_000,
      reads: this.#reads,
    };
  }
}
