import type { Worker } from 'node:worker_threads';
import { noteReader } from '../files/own-readers.ts';
import { StoreError } from '../files/store-error.ts';
import { markHandled, startWorker } from '../files/worker.ts';
import type { HashMessage } from './hash-worker.ts';
import type { RowHash } from './row-hash.ts';

/** A prepared thread that gets no work is terminated after this time, to free its memory. */
const MAX_IDLE_MS = 30_000;

/** Hashes the rows of a state in a worker thread, while the node continues to write to the state. */
export class RowHasher {
  readonly #threads = new Set<HashThread>();
  #idle: HashThread | null = null;
  #idleTimer: NodeJS.Timeout | undefined;
  #running: HashThread | null = null;

  /** Starts a thread ahead of `begin`, so that `pinned` need not wait for its start. Never rejects. */
  prepare(): Promise<void> {
    const thread = this.#takeIdle();
    this.#idle = thread;
    this.#idleTimer = setTimeout(() => thread.abort(), MAX_IDLE_MS).unref();
    return thread.ready;
  }

  /**
   * Hashes the state, and aborts an earlier run. `pinned` resolves once the thread's read transaction has begun, or the
   * run has failed; it never rejects. Apply no entry until then. `result` rejects if the run is aborted, or on an error
   * that is not caused by damage to the file.
   */
  begin(stateFile: string): { readonly pinned: Promise<void>; readonly result: Promise<RowHash> } {
    this.#running?.abort();
    const thread = this.#takeIdle();
    this.#running = thread;
    noteReader(stateFile, thread.ended);
    thread.begin(stateFile);
    return { pinned: thread.pinned, result: thread.result };
  }

  /** Aborts all threads, and resolves when none has the file open. The hasher can be used again. */
  async stop(): Promise<void> {
    clearTimeout(this.#idleTimer);
    const threads = [...this.#threads];
    for (const thread of threads) thread.abort();
    await Promise.all(threads.map(({ ended }) => ended));
  }

  #takeIdle(): HashThread {
    clearTimeout(this.#idleTimer);
    const idle = this.#idle;
    this.#idle = null;
    if (idle?.isUsable) return idle;
    const thread = new HashThread();
    this.#threads.add(thread);
    void thread.ended.then(() => this.#threads.delete(thread));
    return thread;
  }
}

/** One worker thread, for one run. */
class HashThread {
  readonly #ready = Promise.withResolvers<void>();
  readonly #pinned = Promise.withResolvers<void>();
  readonly #result = Promise.withResolvers<RowHash>();
  readonly #ended = Promise.withResolvers<void>();
  readonly ready = this.#ready.promise;
  readonly pinned = this.#pinned.promise;
  readonly result = markHandled(this.#result.promise);
  readonly ended = this.#ended.promise;
  isUsable = true;
  readonly #worker: Worker | null = null;

  constructor() {
    try {
      this.#worker = startWorker(import.meta.url, 'hash-worker', {});
    } catch (error) {
      // The operating system could not create another thread.
      this.#fail(error);
      this.#ended.resolve();
      return;
    }
    this.#worker.on('message', (message: HashMessage) => this.#handle(message));
    this.#worker.on('error', (error) => this.#fail(error));
    this.#worker.on('exit', (code) => {
      this.#fail(new Error(`hash-worker ended with exit code ${code}`));
      this.#ended.resolve();
    });
  }

  begin(stateFile: string): void {
    this.#worker?.postMessage(stateFile);
  }

  abort(): void {
    this.#fail(new Error('hashing the data for a consistency check was aborted'));
    void this.#worker?.terminate();
  }

  #handle(message: HashMessage): void {
    this.#ready.resolve();
    if (message.type !== 'ready') this.#pinned.resolve();
    if (message.type === 'done') this.#result.resolve(message.value);
    if (message.type === 'failed') this.#fail(new StoreError(message.code, message.message));
  }

  /** Releases all waiters. A result that has already arrived is not replaced by the error. */
  #fail(error: unknown): void {
    this.isUsable = false;
    this.#result.reject(error);
    this.#ready.resolve();
    this.#pinned.resolve();
  }
}
