import type { UnconfirmedRestore } from '@metad/metad-api/client';
import type { ClusterView } from './cluster-view.ts';
import type { Finding } from './health.ts';

export function unconfirmedRestoreOf({ leader, asked }: ClusterView): UnconfirmedRestore | undefined {
  return (leader ?? asked).unconfirmed_restore;
}

/** This is not one of the tests in `testCluster`, because `status --wait` must succeed before the confirmation. */
export function findRestoreFindings(view: ClusterView): Finding[] {
  const hold = unconfirmedRestoreOf(view);
  if (hold === undefined) return [];
  const [cause, step] = hold.salvaged
    ? ['has lost rows in a salvage', 'write the lost rows again']
    : ['was restored from a backup', 'repeat the revocations and reassignments since the backup'];
  const fault = `the cluster ${cause}, and serves no guest or gateway until you confirm that`;
  const remedy = `${step}, and run metadctl confirm-restore`;
  return [{ test: 'restore', passed: false, fault, remedy }];
}
