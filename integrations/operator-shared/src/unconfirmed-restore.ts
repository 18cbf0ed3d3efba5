import type { UnconfirmedRestore } from '@metad/metad-api/client';
import type { ClusterView } from './cluster-view.ts';
import type { Finding } from './health.ts';

export function unconfirmedRestoreOf({ leader, asked }: ClusterView): UnconfirmedRestore | undefined {
  return (leader ?? asked).unconfirmed_restore;
}

/** This is not one of the tests in `testCluster`, because `status --wait` must succeed before the confirmation. */
export function findRestoreFindings(view: ClusterView): Finding[] {
  if (unconfirmedRestoreOf(view) === undefined) return [];
  const fault =
    'the cluster was restored from a backup, and serves no guest or gateway until you confirm that';
  const remedy =
    'repeat the revocations and reassignments since the backup, and run metadctl confirm-restore';
  return [{ test: 'restore', passed: false, fault, remedy }];
}
