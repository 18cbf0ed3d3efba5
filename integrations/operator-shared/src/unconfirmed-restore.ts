import type { ClusterStatus, UnconfirmedRestore } from '@metad/metad-api/client';
import type { ClusterView } from './cluster-view.ts';
import type { Finding } from './health.ts';

/** A node of 0.10.0 neither reports nor obeys the hold of a restore. Delete this once 0.10.0 is not supported. */
export function ignoresRestoreHold({ max_feature_level }: ClusterStatus): boolean {
  return max_feature_level < 10;
}

function statusesOf({ leader, asked, members }: ClusterView): ClusterStatus[] {
  return [leader, asked, ...members.map(({ status }) => status)].filter((status) => status !== null);
}

export function unconfirmedRestoreOf(view: ClusterView): UnconfirmedRestore | undefined {
  return statusesOf(view).find((status) => !ignoresRestoreHold(status))?.unconfirmed_restore;
}

/** An upgrade must stop at its first node in this case, because the last node would cut off all guests. */
export function findRestoreDuringUpgrade(view: ClusterView): string | null {
  if (unconfirmedRestoreOf(view) === undefined || !statusesOf(view).some(ignoresRestoreHold)) return null;
  return 'this cluster was restored from a backup, so its upgraded nodes serve no guest or gateway; before you upgrade more nodes, run metadctl confirm-restore with an upgraded node in --endpoints';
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
