import { parentPort, workerData } from 'node:worker_threads';
import { lowerPriority, runJob } from '../files/worker.ts';
import { restHalfTheTime, runSnapshotJob } from './snapshot-jobs.ts';

// After an erase, all nodes rewrite their state. That must not delay the writes that they apply meanwhile.
if (workerData.plan?.replaces) lowerPriority();
parentPort?.postMessage(runJob(() => runSnapshotJob(workerData, restHalfTheTime())));
