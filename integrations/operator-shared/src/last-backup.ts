import type { BackupPlace, ClusterStatus, LastBackup } from '@metad/metad-api/client';
import type { ClusterView } from './cluster-view.ts';
import type { Fault } from './member-checks.ts';
import { formatSpan, printable } from './text.ts';

/** Returns the status with the most current records of backups: the leader's, or else that of the member that has applied most. */
function recordsOf({ asked, leader, members }: ClusterView): ClusterStatus {
  const statuses = [asked, ...members.flatMap(({ status }) => status ?? [])];
  statuses.sort((a, b) => (b.last_applied?.index ?? 0) - (a.last_applied?.index ?? 0));
  return leader ?? statuses[0] ?? asked;
}

export function lastBackupOf(view: ClusterView): LastBackup | null {
  return recordsOf(view).last_backup ?? null;
}

export function backupPlacesOf(view: ClusterView): readonly BackupPlace[] {
  return recordsOf(view).backup_places ?? [];
}

/** Formats a record as `5m ago, version 31, encrypted`. */
export function describeBackup({ age_ms, version, encrypted, overdue }: LastBackup): string {
  const age = `${formatSpan(age_ms)} ago${overdue ? ' (overdue)' : ''}`;
  return `${age}, version ${version}, ${encrypted ? 'encrypted' : 'not encrypted'}`;
}

export function describePlace(place: BackupPlace): string {
  return `${describeBackup(place)}${place.checked ? '' : ', unchecked'}${place.watched ? '' : ', not watched'}`;
}

/**
 * Returns a fault for each place that is overdue, or else one if the last backup anywhere is. A cluster that has never
 * recorded a backup may be backed up in another way, so it has no fault.
 */
export function findBackupFaults(view: ClusterView): Fault[] {
  const overdue = backupPlacesOf(view).filter((place) => place.overdue);
  if (overdue.length > 0)
    return overdue.map((place) => {
      const { fault, remedy } = faultOf(place, view, printable(place.name));
      return {
        fault,
        remedy: `${remedy}. If this backup location is no longer used, run metadctl backup-place retire NAME`,
      };
    });
  const last = lastBackupOf(view);
  if (!last?.overdue) return [];
  const { fault, remedy } = faultOf(last, view);
  return [
    { fault: last.cluster === view.asked.cluster ? `${fault}: ${printable(last.location)}` : fault, remedy },
  ];
}

function faultOf(last: LastBackup, { asked }: ClusterView, place?: string): Fault {
  if (last.cluster !== asked.cluster)
    return {
      fault:
        place === undefined
          ? 'this cluster was restored, and has not yet been backed up'
          : `this cluster was restored, and has not yet been backed up in ${place}`,
      remedy:
        'give the backup job a new credential, because a restore drops all credentials, and then run the job',
    };
  const age = last.age_ms === 0 ? `dated ${last.time}` : `${formatSpan(last.age_ms)} old`;
  const every = formatSpan(last.every_seconds * 1000);
  return {
    fault:
      place === undefined
        ? `the last backup is ${age}, but one is expected every ${every}`
        : `the last backup in ${place} is ${age}, but one is expected every ${every}`,
    remedy:
      'read the log of the backup job, for example with journalctl -u metad-backup. If backups are meant to be less frequent, ' +
      'pass the intended interval with --every to metadctl backup',
  };
}
