import { encodeCommand, writeOf } from '@metad/kv-store';
import { BACKUP_SETTING, BACKUPS_LEVEL, type SettingsReader } from '@metad/kv-store/internal';
import type { Result } from '@metad/metad-api';
import type { BackupRecord, LastBackup } from '@metad/metad-api/client';
import type { CallRouter } from '../../node/calls/call-router.ts';
import { problemOf } from '../../node/calls/problem.ts';
import type { MetricRegistry } from '../../node/metrics/metric-registry.ts';
import { jsonAnswer } from './openraft-json.ts';
import type { NodeStatus } from './status-schema.ts';

// The cluster's record of its last off-site backup. metadctl sends it after it has stored a backup; the status and the
// metrics show whether the next backup is overdue.

/** A backup is overdue after this many of its periods. One late or failed run is no reason for an alert. */
const OVERDUE_PERIODS = 2;

interface RecordBackupDeps {
  readonly router: Pick<CallRouter, 'execute'>;
  readonly status: () => Pick<NodeStatus, 'cluster' | 'feature_level'>;
}

export async function recordBackup(
  record: BackupRecord,
  { router, status }: RecordBackupDeps,
): Promise<Result> {
  const { cluster, feature_level } = status();
  if (feature_level < BACKUPS_LEVEL) {
    const message = `recording a backup needs feature level ${BACKUPS_LEVEL}: upgrade all nodes, and see metadctl status`;
    return { reason: 'conflict', message };
  }
  if (record.cluster !== cluster)
    return { reason: 'conflict', message: `the backup is of another cluster; this one is ${cluster}` };
  const command = encodeCommand(writeOf([{ type: 'recordBackup', value: JSON.stringify(record) }]));
  const outcome = await router.execute({ type: 'propose', command });
  return outcome.type === 'done' ? jsonAnswer({ Ok: null }) : problemOf(outcome);
}

/**
 * Returns the last recorded backup, or null if there is none. `now` is the cluster's time, and `cluster` the cluster's
 * id.
 */
export function readLastBackup(
  stored: SettingsReader,
  now: number,
  cluster: string | null,
): LastBackup | null {
  const text = stored.setting(BACKUP_SETTING);
  if (text === undefined) return null;
  const { time, value }: { readonly time: number; readonly value: string } = JSON.parse(text);
  const record: BackupRecord = JSON.parse(value);
  // A record from a clock that was far ahead must not suppress the alert until that date.
  const isOld = Math.abs(now - time) > OVERDUE_PERIODS * record.every_seconds * 1000;
  return {
    ...record,
    time: new Date(time).toISOString(),
    age_ms: Math.max(0, Math.round(now - time)),
    // A record of another cluster came with a restore. The restore has dropped the credential that the scheduled
    // backups use, so they fail.
    overdue: isOld || record.cluster !== cluster,
  };
}

export function sampleLastBackup(sample: MetricRegistry, last: LastBackup | null): void {
  sample
    .gauge(
      'metad_backup_timestamp_seconds',
      'When the last backup in a folder or a bucket was recorded, in seconds since 1970 (0 = never).',
    )
    .set(last === null ? 0 : Date.parse(last.time) / 1000);
  sample
    .gauge(
      'metad_backup_overdue',
      '1 if the last recorded backup is older than twice its period, or from before a restore.',
    )
    .set(Number(last?.overdue === true));
}
