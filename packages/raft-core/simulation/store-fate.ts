import type { Random } from './random.ts';

/** Lets the seed decide whether a process crashes within a call of its store. */
export interface StoreFate {
  readonly random: Random;
  /**
   * Called at a point within a call where the process may crash with the current data on disk. If it does,
   * `keep` is called, so that the store can record that data. Then this throws ProcessEnded. The store must
   * not catch it, and its next call is `crash`.
   */
  reached(step: string, keep: () => void): void;
}

/** Interrupts a call of the store. No code of the process may catch it. */
export class ProcessEnded extends Error {
  override readonly name = 'ProcessEnded';
  /** The step after which the process ended. */
  readonly step: string;

  constructor(step: string) {
    super(`the process ends after '${step}'`);
    this.step = step;
  }
}
