import type { Runtime, Timer } from './runtime.ts';

/**
 * Background tasks that stop together. A stopped group starts no more timers, so a task that is added during a shutdown
 * cannot outlive the node. Each task handles its own errors, as with the timers of `Runtime`.
 */
export class TaskGroup {
  readonly #runtime: Runtime;
  readonly #stopping = new AbortController();
  readonly #timers = new Set<Timer>();
  /** Aborted when the group stops. Asynchronous work must check it after each wait. */
  readonly signal: AbortSignal = this.#stopping.signal;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  every(ms: number, action: () => void): Timer {
    return this.#add(() => this.#runtime.every(ms, action));
  }

  after(ms: number, action: () => void): Timer {
    const timer = this.#add(() =>
      this.#runtime.after(ms, () => {
        timer.cancel();
        action();
      }),
    );
    return timer;
  }

  /** Does not wait for work in progress, because that work may itself wait for a quorum or for a disk that hangs. */
  stop(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
    this.#stopping.abort();
  }

  #add(start: () => Timer): Timer {
    if (this.signal.aborted) return { cancel: () => undefined };
    const timer = start();
    this.#timers.add(timer);
    return {
      cancel: () => {
        timer.cancel();
        this.#timers.delete(timer);
      },
    };
  }
}
