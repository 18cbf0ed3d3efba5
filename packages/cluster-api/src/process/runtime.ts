import { randomInt } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import {
  clearImmediate,
  clearInterval,
  clearTimeout,
  setImmediate,
  setInterval,
  setTimeout,
} from 'node:timers';

/**
 * The clock, the timers and the randomness of the consensus loop, its calls and its snapshots. They use no others, so
 * that a simulation can run them in virtual time and repeat a run exactly (`test/simulation/node`).
 */
export interface Runtime {
  /** The monotonic clock, in milliseconds. */
  now(): number;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /** Runs `action` once, after the I/O that is ready now. */
  soon(action: () => void): Timer;
  after(ms: number, action: () => void): Timer;
  /** Runs `action` repeatedly. If the thread stalls, the missed calls are skipped. */
  every(ms: number, action: () => void): Timer;
}

export interface Timer {
  cancel(): void;
}

/** The upper limit of `randomInt`. */
const RANDOM_STEPS = 2 ** 48 - 1;

/** Uses no global timer. A test that embeds a node may fake those, and a lost timer would stop the node for good. */
export const SYSTEM_RUNTIME: Runtime = {
  now: () => performance.now(),
  // `Math.random` is not used, because the tags of forwarded writes must differ between processes even if they run with
  // the same V8 flags.
  random: () => randomInt(RANDOM_STEPS) / RANDOM_STEPS,
  soon(action) {
    const immediate = setImmediate(action);
    return { cancel: () => clearImmediate(immediate) };
  },
  after(ms, action) {
    const timeout = setTimeout(action, ms);
    return { cancel: () => clearTimeout(timeout) };
  },
  every(ms, action) {
    const interval = setInterval(action, ms);
    return { cancel: () => clearInterval(interval) };
  },
};

/** Resolves after `ms`, or as soon as `signal` is aborted. */
export function pause(runtime: Pick<Runtime, 'after'>, ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const end = () => {
      timer.cancel();
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = runtime.after(ms, end);
    signal.addEventListener('abort', end);
  });
}
