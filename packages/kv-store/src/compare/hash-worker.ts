// The thread of a RowHasher. It hashes one state and exits, because a thread can't raise its priority again.

import { constants, getPriority, setPriority } from 'node:os';
import { parentPort } from 'node:worker_threads';
import { type JobResult, runJob } from '../files/worker.ts';
import { hashState, type RowHash } from './row-hash.ts';

export type HashMessage = { readonly type: 'ready' | 'pinned' } | JobResult<RowHash>;

const post = (message: HashMessage) => parentPort?.postMessage(message);

/** Only Linux has a priority for each thread. Elsewhere the whole node would slow down. */
function lowerPriority(): void {
  const low = constants.priority.PRIORITY_BELOW_NORMAL;
  if (process.platform === 'linux' && getPriority() < low) setPriority(low);
}

parentPort?.once('message', (stateFile: string) => {
  const onPinned = () => {
    // The read transaction has begun. The node applies no entry until it gets this message, so the priority is lowered
    // only afterwards.
    post({ type: 'pinned' });
    lowerPriority();
  };
  post(runJob(() => hashState(stateFile, onPinned)));
});
post({ type: 'ready' });
