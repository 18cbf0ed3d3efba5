import { parentPort, workerData } from 'node:worker_threads';
import { CommandFormatError, decodeCommand } from '../commands/command-codec.ts';
import { runJob } from '../files/worker.ts';
import type { ApplyInput, DecodeInput } from './large-jobs.ts';
import { StateMachine } from './state-machine.ts';

// The worker thread of large-jobs.ts.

/**
 * Applies one entry, or previews one write, in a state that the consensus thread has open as well. The consensus thread
 * writes nothing meanwhile.
 */
function apply({ file, job, limits }: ApplyInput) {
  const state = StateMachine.openInWorker(file, limits);
  try {
    return 'entry' in job ? state.apply([job.entry]) : state.previewHere(job.write, job.options);
  } finally {
    state.close();
  }
}

function decodes({ command }: DecodeInput): boolean {
  try {
    decodeCommand(command);
    return true;
  } catch (error) {
    if (error instanceof CommandFormatError) return false;
    throw error;
  }
}

const input: ApplyInput | DecodeInput = workerData;
parentPort?.postMessage(runJob(() => ('command' in input ? decodes(input) : apply(input))));
