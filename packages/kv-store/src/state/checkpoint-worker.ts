import { parentPort, workerData } from 'node:worker_threads';
import { Checkpoints } from '../files/checkpoint.ts';
import { openAgain } from '../files/database.ts';
import { namingFile, unlessLocked } from '../files/store-error.ts';
import { MIN_WAL_BYTES } from '../files/wal-files.ts';
import { runJob } from '../files/worker.ts';
import type { CheckpointTask } from './state-checkpoints.ts';

// The thread that runs the checkpoints of state.db for StateCheckpoints.

/** Maximum number of checkpoints for one task. The writer adds pages meanwhile, so a few may always be left. */
const MAX_ROUNDS = 3;

/** Returns whether the task was completed: neither a reader nor the writer blocked it. */
function run(task: CheckpointTask): boolean {
  return namingFile(file, () => {
    const isComplete = checkpoints.runToEnd(MAX_ROUNDS);
    if (task === 'shorten' && isComplete) unlessLocked(file, () => checkpoints.shorten(MIN_WAL_BYTES));
    return task === 'truncate' && isComplete ? checkpoints.truncate() : isComplete;
  });
}

function close(closed: Int32Array): void {
  db.close();
  Atomics.store(closed, 0, 1);
  Atomics.notify(closed, 0);
}

const file: string = workerData;
// Once open, the connection does not wait for readers, because the writer would be blocked during that wait.
const pragmas = ['synchronous = NORMAL', 'wal_autocheckpoint = 0', 'busy_timeout = 0'] as const;
const [db, checkpoints] = openAgain(
  file,
  { busyTimeoutMs: 5000, pragmas },
  (opened) => [opened, new Checkpoints(opened)] as const,
);
parentPort?.on('message', (task: CheckpointTask) =>
  typeof task === 'string' ? parentPort?.postMessage(runJob(() => run(task))) : close(task),
);
