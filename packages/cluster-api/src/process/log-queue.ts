import { processMemory } from './vitals.ts';

/** When the reader of the log is slow, lines wait in memory up to this size. Further lines are dropped. */
const MAX_UNWRITTEN_BYTES = 4 * 1024 * 1024;

// The indexes of the cells in shared memory. "The writer" is the log thread, which writes to standard output.
const LOCK = 0;
/** Bytes that the writer has not taken yet. */
const QUEUED = 1;
/** Queued bytes, plus the bytes that the writer has taken but not yet written. */
const UNWRITTEN = 2;
const HAS_WRITER = 3;
const IS_OUTPUT_WRITABLE = 4;
const CELLS = 5;

/** The log lines of all threads on their way to the log thread, in order. All instances share their memory. */
export class LogQueue {
  readonly #cells = new Int32Array(processMemory('metad.log.cells', CELLS * Int32Array.BYTES_PER_ELEMENT));
  readonly #bytes = Buffer.from(processMemory('metad.log.bytes', MAX_UNWRITTEN_BYTES));

  /** Whether the last write to standard output succeeded. */
  get isOutputWritable(): boolean {
    return Atomics.load(this.#cells, IS_OUTPUT_WRITABLE) === 1;
  }

  set isOutputWritable(isOutputWritable: boolean) {
    Atomics.store(this.#cells, IS_OUTPUT_WRITABLE, Number(isOutputWritable));
  }

  /** Returns true to the first caller only, which must start the writer. */
  maybeBecomeWriter(): boolean {
    return Atomics.exchange(this.#cells, HAS_WRITER, 1) === 0;
  }

  /** Adds a line if all of it fits. Returns whether it was added. */
  maybeAdd(text: string): boolean {
    const line = Buffer.from(text);
    const isAdded = this.#locked(() => {
      if (Atomics.load(this.#cells, UNWRITTEN) + line.length > MAX_UNWRITTEN_BYTES) return false;
      Atomics.add(this.#cells, UNWRITTEN, line.length);
      this.#bytes.set(line, Atomics.add(this.#cells, QUEUED, line.length));
      return true;
    });
    Atomics.notify(this.#cells, QUEUED);
    return isAdded;
  }

  /** Blocks until there are lines, and returns all. They count against the limit until `release`. */
  take(): Buffer {
    Atomics.wait(this.#cells, QUEUED, 0);
    return this.#locked(() => Buffer.from(this.#bytes.subarray(0, Atomics.exchange(this.#cells, QUEUED, 0))));
  }

  /** Reports that the writer has written or dropped this many of the bytes that it took. */
  release(bytes: number): void {
    Atomics.sub(this.#cells, UNWRITTEN, bytes);
    Atomics.notify(this.#cells, UNWRITTEN);
  }

  /** Blocks until all lines are written. Returns false after the timeout. */
  waitUntilWritten(timeoutMs: number): boolean {
    const deadline = performance.now() + timeoutMs;
    for (let leftMs = timeoutMs; leftMs > 0; leftMs = deadline - performance.now()) {
      const unwritten = Atomics.load(this.#cells, UNWRITTEN);
      if (unwritten === 0) return true;
      Atomics.wait(this.#cells, UNWRITTEN, unwritten, leftMs);
    }
    return false;
  }

  /** Runs `copy` under the lock. Threads that serve requests wait for this lock, so `copy` must do no I/O. */
  #locked<T>(copy: () => T): T {
    while (Atomics.exchange(this.#cells, LOCK, 1) === 1) Atomics.wait(this.#cells, LOCK, 1);
    try {
      return copy();
    } finally {
      Atomics.store(this.#cells, LOCK, 0);
      Atomics.notify(this.#cells, LOCK);
    }
  }
}
