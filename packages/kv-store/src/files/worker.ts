import { addAbortListener } from 'node:events';
import { constants, getPriority, setPriority } from 'node:os';
import { extname } from 'node:path';
import { Worker, type WorkerOptions } from 'node:worker_threads';
import { StoreError, type StoreErrorCode } from './store-error.ts';

/**
 * Starts the worker thread `name`. Its file is next to the caller, `import.meta.url`: NAME.ts in the sources, and
 * NAME.js in the bundle, where it is an entry of its own.
 */
export function startWorker(caller: string, name: string, options: WorkerOptions): Worker {
  const file = new URL(`${name}${extname(caller)}`, caller);
  // The worker does not inherit the flags of the process, because a test runner's flags would load the test runner in
  // it.
  return new Worker(file, { execArgv: [], ...options });
}

/**
 * The message that a worker posts after a job. An error loses its class when it is passed between threads, so its
 * fields are sent.
 */
export type JobResult<T> =
  | { readonly type: 'done'; readonly value: T }
  | {
      readonly type: 'failed';
      readonly code: StoreErrorCode;
      readonly message: string;
      readonly damagedFile?: string | undefined;
    };

/** Runs a job inside a worker, and returns the message to post. An error that is not a StoreError terminates the thread. */
export function runJob<T>(job: () => T): JobResult<T> {
  try {
    return { type: 'done', value: job() };
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    return { type: 'failed', code: error.code, message: error.message, damagedFile: error.damagedFile };
  }
}

/**
 * Lowers the priority of the calling worker, for a job that all nodes run at the same time. Only Linux has a priority
 * for each thread. Elsewhere the whole node would slow down.
 */
export function lowerPriority(): void {
  const low = constants.priority.PRIORITY_BELOW_NORMAL;
  if (process.platform === 'linux' && getPriority() < low) setPriority(low);
}

/** By default V8 lets the young generation of a busy thread grow to 192 MiB. */
const JOB_HEAP = { maxYoungGenerationSizeMb: 12 };

/**
 * Runs one job in a worker thread that exits after the job. `input` is the worker's `workerData`, and the worker posts
 * a JobResult. Rejects with the job's StoreError, or with the reason of `signal` once that is aborted.
 */
export async function runInWorker<T>(
  worker: { readonly caller: string; readonly name: string; readonly input: unknown },
  signal: AbortSignal,
): Promise<T> {
  signal.throwIfAborted();
  const thread = startWorker(worker.caller, worker.name, {
    workerData: worker.input,
    resourceLimits: JOB_HEAP,
  });
  using _listener = addAbortListener(signal, () => void thread.terminate());
  const result = await new Promise<JobResult<T>>((resolve, reject) => {
    thread.once('message', resolve);
    thread.once('error', reject);
    thread.once('exit', (code) => {
      reject(signal.aborted ? signal.reason : new Error(`${worker.name} ended with exit code ${code}`));
    });
  });
  if (result.type === 'failed') throw new StoreError(result.code, result.message, result);
  return result.value;
}

/**
 * Marks a promise that is awaited later, perhaps only after it has rejected. Without this, Node would report an
 * unhandled rejection and terminate the process. The caller that awaits the promise still gets the error.
 */
export function markHandled<T>(promise: Promise<T>): Promise<T> {
  void Promise.allSettled([promise]);
  return promise;
}
