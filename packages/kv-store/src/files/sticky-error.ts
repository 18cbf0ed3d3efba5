import { isFull, isLocked, isReadDamage, namingFile, namingFileAsync } from './store-error.ts';

/**
 * Keeps the first error of a file and throws it again on every later call. After a failed write neither SQLite's view
 * of the file nor the kernel's page cache can be trusted. Only opening the file again shows what is on the disk.
 */
export class StickyError {
  readonly #file: string;
  readonly #survivesDamage: boolean;
  #error: unknown = null;

  /** With `survivesDamage`, an error about a damaged row or page is not kept, because the other rows remain usable. */
  constructor(file: string, { survivesDamage = false } = {}) {
    this.#file = file;
    this.#survivesDamage = survivesDamage;
  }

  get hasFailed(): boolean {
    return this.#error !== null;
  }

  /** Runs `action`, or throws the earlier error. */
  run<T>(action: () => T): T {
    if (this.#error !== null) throw this.#error;
    try {
      return namingFile(this.#file, action);
    } catch (error) {
      this.#keep(error);
      throw error;
    }
  }

  /**
   * Like `run`, for a transaction: `full` and `locked` are thrown but not kept, because SQLite has written nothing. Do
   * not use this for a sync, because it is unknown what a failed sync has left on the disk.
   */
  attempt<T>(transaction: () => T): T {
    if (this.#error !== null) throw this.#error;
    try {
      return namingFile(this.#file, transaction);
    } catch (error) {
      if (!isFull(error) && !isLocked(error)) this.#keep(error);
      throw error;
    }
  }

  async runAsync<T>(action: () => Promise<T>): Promise<T> {
    if (this.#error !== null) throw this.#error;
    try {
      return await namingFileAsync(this.#file, action);
    } catch (error) {
      this.#error ??= error;
      throw error;
    }
  }

  async attemptAsync<T>(transaction: () => Promise<T>): Promise<T> {
    if (this.#error !== null) throw this.#error;
    try {
      return await namingFileAsync(this.#file, transaction);
    } catch (error) {
      if (!isFull(error) && !isLocked(error)) this.#keep(error);
      throw error;
    }
  }

  #keep(error: unknown): void {
    if (!this.#survivesDamage || !isReadDamage(error)) this.#error ??= error;
  }

  /** Keeps an error that no caller is waiting for, so that the next call throws it. */
  note(error: unknown): void {
    this.#error ??= error;
  }
}
