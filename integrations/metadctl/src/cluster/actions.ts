// The code of the `cluster` commands, which is loaded as a whole: an upgrade of this machine replaces its files.

export { abandonRestore } from './abandon.ts';
export { scheduleBackups } from './backup-schedule.ts';
export { withCluster } from './known-cluster.ts';
export { addLearner } from './learner.ts';
export { move } from './move.ts';
export { renew } from './renew.ts';
export { replace } from './replace.ts';
export { restore } from './restore.ts';
export { upgrade } from './upgrade.ts';
