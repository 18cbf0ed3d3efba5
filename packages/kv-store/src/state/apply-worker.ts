import { parentPort, workerData } from 'node:worker_threads';
import { runJob } from '../files/worker.ts';
import type { ApplyInput } from './large-jobs.ts';
import { StateMachine } from './state-machine.ts';

/**
 * The worker thread of LargeJobs. Applies one entry, or previews one write, in a state that the consensus thread has
 * open as well. The consensus thread writes nothing meanwhile.
 */
const { file, job, limits }: ApplyInput = workerData;

const result = runJob(() => {
  const state = StateMachine.openInWorker(file, limits);
  try {
    return 'entry' in job ? state.apply([job.entry]) : state.previewHere(job.write, job.options);
  } finally {
    state.close();
  }
});

parentPort?.postMessage(result);
