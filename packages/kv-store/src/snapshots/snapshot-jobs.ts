import { unreachable } from '@metad/raft-core';
import { syncFile } from '../files/durable-file.ts';
import { noteReader } from '../files/own-readers.ts';
import { runInWorker } from '../files/worker.ts';
import { buildSnapshot, type SnapshotPlan } from './build-snapshot.ts';
import { type SnapshotManifest, verifySnapshot } from './snapshot-manifest.ts';

/** Work that would block the consensus thread for too long. */
export type SnapshotJob =
  | { readonly type: 'build'; readonly plan: SnapshotPlan }
  /** Verifies a file that is already synced. */
  | { readonly type: 'verify'; readonly file: string }
  | { readonly type: 'syncAndVerify'; readonly file: string };

/**
 * Runs a job on this thread. Throws a StoreError, with the code `damaged` or `newerFormat` if the snapshot can't be
 * used. `rest` is called after each part of a copy, and may pause the thread: see `restHalfTheTime`.
 */
export function runSnapshotJob(job: SnapshotJob, rest?: () => void): SnapshotManifest {
  switch (job.type) {
    case 'build':
      return buildSnapshot(job.plan, rest);
    case 'verify':
      return verifySnapshot(job.file);
    case 'syncAndVerify':
      syncFile(job.file);
      return verifySnapshot(job.file);
    default:
      return unreachable(job);
  }
}

/** Runs a job in a worker thread. Rejects with a StoreError, or with the reason of `signal` once that is aborted. */
export function runSnapshotWorker(job: SnapshotJob, signal: AbortSignal): Promise<SnapshotManifest> {
  const result = runInWorker<SnapshotManifest>(
    { caller: import.meta.url, name: 'snapshot-worker', input: job },
    signal,
  );
  if (job.type === 'build') noteReader(job.plan.stateFile, Promise.allSettled([result]));
  return result;
}

/** Minimum time that a thread works between two pauses. */
const WORK_MS = 5;

/** The maximum length of a pause, so that one slow disk access does not cause a long pause. */
const MAX_REST_MS = 100;

/**
 * Returns a function that a thread with background work calls often. It blocks the thread for as long as the thread has
 * worked since the last call, so that requests have the processor and the disk to themselves half of the time.
 */
export function restHalfTheTime(): () => void {
  const neverNotified = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  let since = performance.now();
  return () => {
    const workedMs = performance.now() - since;
    if (workedMs < WORK_MS) return;
    Atomics.wait(neverNotified, 0, 0, Math.min(workedMs, MAX_REST_MS));
    since = performance.now();
  };
}
