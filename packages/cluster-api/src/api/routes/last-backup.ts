import { encodeCommand, writeOf } from '@metad/kv-store';
import {
  BACKUP_SETTING,
  type BackupCommand,
  MAX_BACKUP_PLACES,
  readBackupPlaces,
  type StateView,
} from '@metad/kv-store/internal';
import type { BackupPlace, BackupRecord, LastBackup } from '@metad/metad-api/client';
import { REPLAYED, type Result } from '@metad/metad-api/internal';
import type { CallRouter } from '../../node/calls/call-router.ts';
import { problemOf } from '../../node/calls/problem.ts';
import type { MetricRegistry } from '../../node/metrics/metric-registry.ts';
import { jsonAnswer } from './openraft-json.ts';
import type { NodeTask } from './operator-routes.ts';
import type { NodeStatus } from './status-schema.ts';

// The cluster's records of its off-site backups: the last one anywhere, and the last one in each place. metadctl sends
// a record after it has stored a backup; the status and the metrics show whether the next backup is overdue.

/** A backup is overdue after this many of its periods. One late or failed run is no reason for an alert. */
const OVERDUE_PERIODS = 2;

type BackupRecords = Pick<NodeStatus, 'last_backup' | 'backup_places'>;

interface RecordDeps {
  readonly router: Pick<CallRouter, 'execute'>;
  readonly status: () => Pick<NodeStatus, 'cluster' | 'backup_places'>;
}

export async function recordBackup(
  { record, place, requestKey }: Extract<NodeTask, { type: 'recordBackup' }>,
  deps: RecordDeps,
): Promise<Result> {
  const { cluster } = deps.status();
  if (record.cluster !== cluster)
    return {
      reason: 'conflict',
      message: `cannot record the backup because it was taken from another cluster; the id of this cluster is ${cluster}`,
    };
  if (place === undefined)
    return (
      (await propose({ type: 'recordBackup', value: JSON.stringify(record) }, requestKey, deps)) ?? done()
    );
  const { name, scheduled: isScheduled, checked } = place;
  const value = JSON.stringify({ ...record, checked });
  const answer = await propose(
    { type: 'recordBackupPlace', place: name, value, isScheduled },
    requestKey,
    deps,
  );
  // This node has applied the command by now. Only the state can enforce the limit, as requests may race.
  if (answer !== null || hasPlace(name, deps)) return answer ?? done();
  const advice = 'stop tracking one with metadctl backup-place retire';
  return {
    reason: 'conflict',
    message: `the cluster has reached its limit of ${MAX_BACKUP_PLACES} backup places (folders or bucket prefixes); ${advice}`,
  };
}

export async function retireBackupPlace(
  { name, requestKey }: Extract<NodeTask, { type: 'retireBackupPlace' }>,
  deps: RecordDeps,
): Promise<Result> {
  if (hasPlace(name, deps))
    return (await propose({ type: 'retireBackupPlace', place: name }, requestKey, deps)) ?? done();
  return {
    reason: 'notFound',
    message: `no backup place is named ${JSON.stringify(name)}; metadctl backup-place list shows the names of the known backup folders and bucket prefixes`,
  };
}

function hasPlace(name: string, { status }: RecordDeps): boolean {
  return status().backup_places.some((place) => place.name === name);
}

/** Returns null if the command was applied now, and otherwise the response. */
async function propose(
  operation: BackupCommand,
  idempotencyKey: string,
  { router }: RecordDeps,
): Promise<Result | null> {
  const command = encodeCommand(writeOf([operation], { idempotencyKey }));
  const outcome = await router.execute({ type: 'propose', command });
  if (outcome.type !== 'done') return problemOf(outcome);
  return outcome.result.type === 'applied' ? null : jsonAnswer({ Ok: null }, { headers: REPLAYED });
}

function done(): Result {
  return jsonAnswer({ Ok: null });
}

/** Returns the records as the status has them. `now` is the cluster's time, and `cluster` the cluster's id. */
export function readBackupRecords(
  stored: Pick<StateView, 'setting' | 'settings'>,
  now: number,
  cluster: string | null,
): BackupRecords {
  const read = ({ time, value }: { readonly time: number; readonly value: string }) => {
    const { checked = false, ...record }: BackupRecord & { readonly checked?: boolean } = JSON.parse(value);
    // A record from a clock that was far ahead must not suppress the alert until that date.
    const isOld = Math.abs(now - time) > OVERDUE_PERIODS * record.every_seconds * 1000;
    const backup: LastBackup = {
      ...record,
      time: new Date(time).toISOString(),
      age_ms: Math.max(0, Math.round(now - time)),
      // A record with another cluster's id was carried over by a restore. The restore dropped the credential that the
      // scheduled backups use, so those backups now fail.
      overdue: isOld || record.cluster !== cluster,
    };
    return { backup, checked };
  };
  const last = stored.setting(BACKUP_SETTING);
  const places = readBackupPlaces(stored).map(({ name, isWatched: watched, ...place }): BackupPlace => {
    const { backup, checked } = read(place);
    return { name, ...backup, overdue: watched && backup.overdue, checked, watched };
  });
  return {
    last_backup: last === undefined ? null : read(JSON.parse(last)).backup,
    backup_places: places,
  };
}

export function sampleBackupRecords(
  sample: MetricRegistry,
  { last_backup: last, backup_places: places }: BackupRecords,
): void {
  sample
    .gauge(
      'metad_backup_timestamp_seconds',
      'When the last backup in a folder or a bucket was recorded, in seconds since 1970 (0 = never).',
    )
    .set(last === null ? 0 : Date.parse(last.time) / 1000);
  sample
    .gauge(
      'metad_backup_overdue',
      '1 if the last recorded backup is older than twice the backup interval, or was taken before the cluster was restored.',
    )
    .set(Number(last?.overdue === true));
  const timestamp = sample.gauge(
    'metad_backup_place_timestamp_seconds',
    'When the last backup in this place (a folder or bucket prefix) was recorded, in seconds since 1970.',
    ['place'],
  );
  const overdue = sample.gauge(
    'metad_backup_place_overdue',
    '1 if regular backups are expected in this place (a folder or bucket prefix), and the last one is older than twice the backup interval or was taken before the cluster was restored.',
    ['place'],
  );
  for (const place of places) {
    timestamp.set({ place: place.name }, Date.parse(place.time) / 1000);
    overdue.set({ place: place.name }, Number(place.overdue));
  }
}
