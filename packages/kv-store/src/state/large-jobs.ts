import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Entry } from '@metad/raft-core';
import type { StateLimits } from '../apply/command-applier.ts';
import type { WriteCommand } from '../commands/command.ts';
import { runInWorker } from '../files/worker.ts';
import type { PreviewOptions } from './preview.ts';

type Job = { readonly entry: Entry } | { readonly write: WriteCommand; readonly options: PreviewOptions };

export interface ApplyInput {
  readonly file: string;
  readonly job: Job;
  readonly limits: StateLimits;
}

/** Input of the apply worker when it only tries to decode a command. */
export interface DecodeInput {
  readonly command: Uint8Array;
}

/** Whether this release can decode a command. It does not block this thread, for a command that `isSlowToDecode`. */
export function isDecodable(command: Uint8Array): Promise<boolean> {
  const input: DecodeInput = { command: new Uint8Array(command) };
  return runInWorker({ caller: import.meta.url, name: 'apply-worker', input }, new AbortController().signal);
}

/**
 * Runs a large entry (see `CommandApplier.isLarge`), or the preview (dry run) of a large write, in a worker thread, one
 * at a time, so that the consensus thread can keep sending heartbeats. The worker writes to state.db on its own
 * connection. The caller must write nothing to that file meanwhile.
 */
export class LargeJobs {
  readonly #file: string;
  readonly #limits: StateLimits;
  readonly #closing = new AbortController();
  /** Set while a worker is writing to the file. `ended` never rejects. */
  #running: { readonly isPreview: boolean; readonly ended: Promise<unknown> } | null = null;

  constructor(file: string, limits: StateLimits) {
    this.#file = file;
    this.#limits = limits;
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  get isPreviewing(): boolean {
    return this.#running?.isPreview === true;
  }

  /** Resolves after the running job. Another waiter may have begun the next one by then. */
  ended(): Promise<unknown> {
    return this.#running?.ended ?? Promise.resolve();
  }

  /**
   * Runs a job in a new worker. No other job may be running. Rejects with the job's StoreError, or if `close` comes
   * first.
   */
  run<Result>(given: Job): Promise<Result> {
    const job = 'entry' in given ? { entry: withOwnBytes(given.entry) } : given;
    const input: ApplyInput = { file: this.#file, job, limits: this.#limits };
    const worker = { caller: import.meta.url, name: 'apply-worker', input };
    const result = runInWorker<Result>(worker, this.#closing.signal).finally(() => {
      this.#running = null;
    });
    // Waits one more turn of the event loop, so that the caller has handled the result before the next job begins.
    this.#running = { isPreview: 'write' in job, ended: Promise.allSettled([result]).then(() => nextTurn()) };
    return result;
  }

  throwIfClosed(): void {
    this.#closing.signal.throwIfAborted();
  }

  /** Terminates the worker. */
  close(): void {
    this.#closing.abort();
  }
}

/** The bytes of a command may be a view of a larger buffer, and postMessage would copy all of that. */
function withOwnBytes(entry: Entry): Entry {
  const { payload } = entry;
  return payload.type === 'command'
    ? { ...entry, payload: { ...payload, data: Uint8Array.from(payload.data) } }
    : entry;
}
