// The thread of a RowHasher. It hashes one state and exits, because a thread can't raise its priority again.

import { parentPort } from 'node:worker_threads';
import { type JobResult, lowerPriority, runJob } from '../files/worker.ts';
import { hashState, type RowHash } from './row-hash.ts';

export type HashMessage = { readonly type: 'ready' | 'pinned' } | JobResult<RowHash>;

const post = (message: HashMessage) => parentPort?.postMessage(message);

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
