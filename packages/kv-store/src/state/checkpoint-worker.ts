import { parentPort, workerData } from 'node:worker_threads';
import Database from 'better-sqlite3';
import { Checkpoints } from '../files/checkpoint.ts';
import { setPragmas } from '../files/pragmas.ts';
import { namingFile } from '../files/store-error.ts';
import { runJob } from '../files/worker.ts';
import type { CheckpointTask } from './state-checkpoints.ts';

// The thread that runs the checkpoints of state.db for StateCheckpoints.

/** Maximum number of checkpoints for one task. The writer adds pages meanwhile, so a few may always be left. */
const MAX_ROUNDS = 3;

/** Opens a connection of its own to the state. */
function open(file: string): Checkpoints {
  return namingFile(file, () => {
    const db = new Database(file, { fileMustExist: true, timeout: 5000 });
    setPragmas(db, 'synchronous = NORMAL');
    // Do not wait for readers, because the writer would be blocked during that wait.
    setPragmas(db, 'busy_timeout = 0');
    return new Checkpoints(db);
  });
}

/** Returns whether the task was completed: neither a reader nor the writer blocked it. */
function run(task: CheckpointTask): boolean {
  return namingFile(file, () => {
    const isComplete = checkpoints.runToEnd(MAX_ROUNDS);
    return task === 'truncate' && isComplete ? checkpoints.truncate() : isComplete;
  });
}

const file: string = workerData;
const checkpoints = open(file);
parentPort?.on('message', (task: CheckpointTask) => parentPort?.postMessage(runJob(() => run(task))));
