import { posix } from 'node:path';
import { reasonOf } from '@metad/cluster-api/internal';
import type { BackupPlace, BackupRecord, LastBackup, ManagedCluster } from '@metad/metad-api/client';
import { formatSpan } from '../../../operator-shared/src/text.ts';
import type { BackupTarget } from '../backup-targets/backup-target.ts';
import { CommandError, statusOf } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { MAX_SKEW_MS, mayHavePruned, parseBackupName, type StoredBackup } from './catalogue.ts';

// Reads and writes the cluster's records of its backups, which `status`, `check health` and the metrics show.

export interface RecordOptions extends Pick<ManageSession, 'signal' | 'print' | 'warn'> {
  readonly cluster: Pick<ManagedCluster, 'lastBackup' | 'recordBackup'>;
  readonly target: BackupTarget;
  /** The name of the place (`--place`). By default, the target has one. */
  readonly place: string | undefined;
  /** The period in which one backup is enough (`--every`). */
  readonly everyMs: number | undefined;
}

/** What the cluster reports before a backup. */
export interface BackupStatus {
  readonly cluster: string | null;
  /**
   * Returns the cluster's time, by which backups are dated and pruned. If each machine used its own clock, the backups
   * of a machine that is ahead would be considered the newest, and displace those of all others.
   */
  readonly now?: (() => number) | undefined;
  readonly last: LastBackup | null;
  readonly places: readonly BackupPlace[];
}

/** Until `--every` has named a period, the cluster expects a backup each day. */
const USUAL_PERIOD_S = 86_400;

export async function readBackupStatus({ cluster, signal, warn }: RecordOptions): Promise<BackupStatus> {
  const answer = await cluster.lastBackup({ signal });
  const status = { cluster: answer.cluster, last: answer.last_backup, places: answer.backup_places };
  if (answer.now === null) return status;
  const offset = Date.parse(answer.now) - performance.now();
  const now = (): number => offset + performance.now();
  const skew = Date.now() - now();
  if (Math.abs(skew) > MAX_SKEW_MS)
    warn(
      `this machine's clock is ${formatSpan(Math.abs(skew))} ${skew > 0 ? 'ahead of' : 'behind'} the cluster's time, which is used for backup timestamps; check the clock synchronization`,
    );
  return { ...status, now };
}

interface NewBackup {
  readonly record: Omit<BackupRecord, 'every_seconds'>;
  /** The backups of the cluster in the target, before pruning. Null: it can't be listed. */
  readonly listing: readonly StoredBackup[] | null;
}

/**
 * Records a stored backup, under its backup location if that has a valid name. A failure is only a warning.
 *
 * A restore keeps the records. They then have another cluster's id and are considered overdue, which is right: the
 * restored cluster refuses the credential of the backup timers until it is renewed.
 */
export async function recordBackup(
  backup: NewBackup,
  status: BackupStatus,
  options: RecordOptions,
): Promise<{ readonly recorded: boolean; readonly place: string | null }> {
  const { cluster, everyMs, signal, print, warn } = options;
  const name = await choosePlace(status, options);
  const own = status.places.find((place) => place.name === name);
  // If this place has no record yet, all records are checked: the folder may be the empty mount point of a share that
  // has one.
  warnOfMissing(own ? [own] : [status.last ?? [], status.places].flat(), backup, status, options);
  const every_seconds = everyMs === undefined ? usualPeriodOf(own, status) : everyMs / 1000;
  const record = { ...backup.record, every_seconds };
  const scheduled = everyMs !== undefined || options.place !== undefined;
  const recordPlace = async (name: string): Promise<boolean> => {
    const place = { name, scheduled, checked: backup.listing !== null };
    try {
      await cluster.recordBackup({ ...record, place }, { signal });
      return true;
    } catch (error) {
      if (statusOf(error) !== 400 && statusOf(error) !== 409) throw error;
      warn(`${NO_PLACE}: ${reasonOf(error)}`);
      return false;
    }
  };
  try {
    const place = name !== null && (await recordPlace(name)) ? name : null;
    if (place === null) await cluster.recordBackup(record, { signal });
    print(`recorded it in the cluster${place === null ? '' : `, for the place ${place}`}`);
    return { recorded: true, place };
  } catch (error) {
    signal.throwIfAborted();
    const reason = reasonOf(error);
    const isUnknown = Object(error).kind === 'unknownOutcome';
    warn(
      isUnknown
        ? `the backup is stored, but it is unknown whether the cluster has recorded it: ${reason}`
        : `the backup is stored, but not recorded in the cluster, so metadctl status does not show it: ${reason}`,
    );
    return { recorded: false, place: null };
  }
}

const NO_PLACE =
  'the cluster cannot track this backup location separately, so you get no warning if backups stop here but continue elsewhere';

async function choosePlace(
  { places }: BackupStatus,
  { target, place, warn }: RecordOptions,
): Promise<string | null> {
  try {
    return place ?? (await target.placeName(places.map(({ name }) => name)));
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    warn(`${NO_PLACE}: ${reasonOf(error)}`);
    return null;
  }
}

/** The period of a backup without `--every`. */
function usualPeriodOf(own: BackupPlace | undefined, { last }: BackupStatus): number {
  // A backup by hand must not change the period at which the cluster expects the backups of its timers.
  if (own === undefined) return last?.every_seconds ?? USUAL_PERIOD_S;
  return own.watched ? own.every_seconds : USUAL_PERIOD_S;
}

/**
 * Warns if the target is missing a backup that was recorded for its location, unless a later backup run may have pruned
 * it.
 */
function warnOfMissing(
  records: readonly LastBackup[],
  { record, listing }: NewBackup,
  { now = Date.now }: BackupStatus,
  { target, warn }: RecordOptions,
): void {
  if (listing === null) return;
  const missing = records.find(({ cluster, location }) => {
    const last = parseBackupName({ name: posix.basename(location), bytes: 0 });
    if (last === null || cluster !== record.cluster || location !== target.location + last.name) return false;
    const isLater = (one: StoredBackup) =>
      mayHavePruned(one, last, now()) && target.location + one.name !== record.location;
    return !listing.some((one) => one.name === last.name || isLater(one));
  });
  if (missing !== undefined)
    warn(
      `the last recorded backup is missing from this folder or bucket: ${missing.location}; ${target.missingAdvice}`,
    );
}
