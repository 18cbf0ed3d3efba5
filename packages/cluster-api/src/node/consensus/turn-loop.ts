import type { Runtime, Timer } from '../../process/runtime.ts';

/**
 * Runs the inputs of the consensus loop one at a time, and after them a turn that executes their consequences. All
 * inputs that arrive before the turn share it. The first error of an input or a turn goes to `fail`.
 */
export class TurnLoop {
  readonly #runtime: Runtime;
  readonly #turn: () => void;
  readonly #fail: (error: unknown) => void;
  #next: Timer | null = null;
  #stopped = false;

  constructor(runtime: Runtime, turn: () => void, fail: (error: unknown) => void) {
    this.#runtime = runtime;
    this.#turn = turn;
    this.#fail = fail;
  }

  get isStopped(): boolean {
    return this.#stopped;
  }

  stop(): void {
    this.#stopped = true;
    this.#next?.cancel();
    this.#next = null;
  }

  /** Makes sure that there is a next turn. */
  schedule(): void {
    if (!this.#stopped) this.#next ??= this.#runtime.soon(() => this.#run());
  }

  /** Runs `input` now, and its consequences in the next turn. Returns undefined if the loop has stopped or `input` throws. */
  enter<T>(input: () => T): T | undefined {
    if (this.#stopped) return undefined;
    try {
      const result = input();
      this.schedule();
      return result;
    } catch (error) {
      this.#fail(error);
      return undefined;
    }
  }

  /** Runs `input` and the turn now, so that nothing comes between them. */
  enterAndRun(input: () => void): void {
    this.enter(input);
    if (this.#next === null) return;
    this.#next.cancel();
    this.#run();
  }

  #run(): void {
    this.#next = null;
    try {
      this.#turn();
    } catch (error) {
      this.#fail(error);
    }
  }
}
