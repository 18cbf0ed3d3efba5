import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Entry } from '@metad/raft-core';
import type { StateLimits } from '../apply/command-applier.ts';
import type { WriteCommand } from '../commands/command.ts';
import { runInWorker } from '../files/worker.ts';
import type { PreviewOptions } from './preview.ts';

/** An entry to apply, or a write to preview. */
type Job = { readonly entry: Entry } | { readonly write: WriteCommand; readonly options: PreviewOptions };

/** Input of the apply worker. */
export interface ApplyInput {
  readonly file: string;
  readonly job: Job;
  readonly limits: StateLimits;
}

/** Lends state.db to one worker thread at a time, for a job that would block this thread. Write nothing to it meanwhile. */
export class FileLoans {
  readonly #file: string;
  readonly #limits: StateLimits;
  readonly #closing = new AbortController();
  /** Set while a worker is writing to the file. `ended` never rejects. */
  #loan: { readonly isPreview: boolean; readonly ended: Promise<unknown> } | null = null;

  constructor(file: string, limits: StateLimits) {
    this.#file = file;
    this.#limits = limits;
  }

  get isLent(): boolean {
    return this.#loan !== null;
  }

  get isPreviewing(): boolean {
    return this.#loan?.isPreview === true;
  }

  /** Resolves after the present loan. Another waiter may have begun the next one by then. */
  ended(): Promise<unknown> {
    return this.#loan?.ended ?? Promise.resolve();
  }

  /** Runs a job in a new worker. The file must not be lent. Rejects with the job's StoreError, or if `close` comes first. */
  lend<Result>(given: Job): Promise<Result> {
    const job = 'entry' in given ? { entry: withOwnBytes(given.entry) } : given;
    const input: ApplyInput = { file: this.#file, job, limits: this.#limits };
    const worker = { caller: import.meta.url, name: 'apply-worker', input };
    const result = runInWorker<Result>(worker, this.#closing.signal).finally(() => {
      this.#loan = null;
    });
    // A further turn, so that the lender has taken the result before the next one begins.
    this.#loan = { isPreview: 'write' in job, ended: Promise.allSettled([result]).then(() => nextTurn()) };
    return result;
  }

  throwIfClosed(): void {
    this.#closing.signal.throwIfAborted();
  }

  /** Ends the worker. */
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
