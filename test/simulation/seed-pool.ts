import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import type { Setting } from './layers.ts';

/** One run of the simulator. */
export interface Job {
  readonly seed: number;
  /** The name of the known bug in its code, or null. */
  readonly mutant: string | null;
}

export interface JobResult extends Job {
  readonly failure: { readonly invariant: string; readonly message: string } | null;
  readonly counts: Readonly<Record<string, number>>;
  readonly nodeTicks: number;
}

/** The failed check of a job that did not end. */
export const STUCK = 'endless loop';

/** A longer run is in an endless loop. Most runs take less than a tenth of a second. */
const MAX_JOB_MS = 120_000;

/**
 * Runs jobs on all cores, in any order. `next` returns a job, or null if there are no more. A job that does
 * not end counts as failed.
 */
export async function runJobs(
  setting: Setting,
  next: () => Job | null,
  onResult: (result: JobResult) => void,
): Promise<void> {
  await Promise.all(Array.from({ length: availableParallelism() }, () => runWorker(setting, next, onResult)));
}

async function runWorker(
  setting: Setting,
  next: () => Job | null,
  onResult: (result: JobResult) => void,
): Promise<void> {
  for (;;) {
    const stuck = await runUntilStuck(setting, next, onResult);
    if (stuck === null) return;
    onResult(stuck);
  }
}

/** Returns null if there are no more jobs. Otherwise returns a job that did not end, and stops its thread. */
async function runUntilStuck(
  setting: Setting,
  next: () => Job | null,
  onResult: (result: JobResult) => void,
): Promise<JobResult | null> {
  const worker = new Worker(new URL('./seed-worker.ts', import.meta.url), { workerData: setting });
  try {
    for (let job = next(); job !== null; job = next()) {
      const result = await runJob(worker, job);
      if (result === null) return stuckAt(job);
      onResult(result);
    }
    return null;
  } finally {
    await worker.terminate();
  }
}

function runJob(worker: Worker, job: Job): Promise<JobResult | null> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => settle(() => resolve(null)), MAX_JOB_MS);
    const onMessage = (result: JobResult) => settle(() => resolve(result));
    const onError = (error: Error) => settle(() => reject(new Error(`seed ${job.seed}`, { cause: error })));
    const settle = (how: () => void) => {
      clearTimeout(timer);
      worker.off('message', onMessage);
      worker.off('error', onError);
      how();
    };
    worker.on('message', onMessage);
    worker.on('error', onError);
    worker.postMessage(job);
  });
}

function stuckAt(job: Job): JobResult {
  const failure = {
    invariant: STUCK,
    message: `did not end within ${MAX_JOB_MS / 1000} s: probably an endless loop`,
  };
  return { ...job, failure, counts: {}, nodeTicks: 0 };
}
