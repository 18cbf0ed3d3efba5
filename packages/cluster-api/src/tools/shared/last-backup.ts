import type { LastBackup } from '@metad/metad-api/client';
import type { ClusterView } from './cluster-view.ts';
import type { Fault } from './member-checks.ts';
import { formatSpan, printable } from './text.ts';

/**
 * Returns the cluster's record of its last backup, as the leader reports it, or else the member that has applied most.
 * Nodes up to release 0.4.0 report none.
 */
export function lastBackupOf({ asked, leader, members }: ClusterView): LastBackup | null {
  const statuses = [asked, ...members.flatMap(({ status }) => status ?? [])];
  statuses.sort((a, b) => (b.last_applied?.index ?? 0) - (a.last_applied?.index ?? 0));
  return [leader, ...statuses].find((status) => status?.last_backup)?.last_backup ?? null;
}

/** Formats a record as `5m ago, version 31, encrypted`. */
export function describeBackup({ age_ms, version, encrypted, overdue }: LastBackup): string {
  const age = `${formatSpan(age_ms)} ago${overdue ? ' (overdue)' : ''}`;
  return `${age}, version ${version}, ${encrypted ? 'encrypted' : 'not encrypted'}`;
}

/**
 * Returns a fault if the last backup is overdue. A cluster that has never recorded a backup may be backed up in another
 * way, so it has no fault.
 */
export function findBackupFaults(view: ClusterView): Fault[] {
  const last = lastBackupOf(view);
  if (!last?.overdue) return [];
  if (last.cluster !== view.asked.cluster)
    return [
      {
        fault: 'this cluster was restored, and has no backup of its own',
        remedy:
          'a restore drops all credentials, so give the job that makes the backups a new one, and run it',
      },
    ];
  const when = last.age_ms === 0 ? `is dated ${last.time}` : `is ${formatSpan(last.age_ms)} old`;
  return [
    {
      fault: `the last one ${when}, but one is expected every ${formatSpan(last.every_seconds * 1000)}: ${printable(last.location)}`,
      remedy:
        'read the log of the job that makes them, as with journalctl -u metad-backup. If they are meant to be rarer, ' +
        'pass --every to metadctl backup',
    },
  ];
}
