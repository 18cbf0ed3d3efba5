import type { SnapshotManifest } from '@metad/kv-store';
import type { BackupTarget, TargetFile } from '../backup-targets/backup-target.ts';

// A backup in a folder or a bucket is described by its file name:
// `metad-CLUSTER-TIME-vVERSION-CHECKSUM[-local].backup.gz[.age]`. This file builds and parses these names, and decides
// from them which backup is the newest, whether one is due, and which to prune. No decision needs a decryption key or a
// download. An unconfirmed backup has a marker beside it: a file with the same name and `.unconfirmed`.

export interface StoredBackup extends TargetFile {
  readonly cluster: string;
  /**
   * When the backup began, in ms since 1970, rounded down to seconds. It comes from the cluster's clock if the node
   * told its time, and else from the local clock.
   */
  readonly time: number;
  readonly version: number;
  /** Whether the backup was taken without a quorum, so that it may be missing writes from before its timestamp. */
  readonly isLocal: boolean;
  readonly isEncrypted: boolean;
  /** Whether it has a marker. Releases up to 0.6.0 wrote none. */
  readonly isUnconfirmed?: boolean;
}

export function markerOf(name: string): string {
  return `${name}.unconfirmed`;
}

/** Whether a backup may replace older ones: it has all writes before its time, and its data are confirmed. */
function isFull({ isLocal, isUnconfirmed }: Pick<StoredBackup, 'isLocal' | 'isUnconfirmed'>): boolean {
  return !isLocal && !isUnconfirmed;
}

/** Stands for the id of a cluster that has none. */
export const UNKNOWN_CLUSTER = 'unknown';

const NAME_PREFIX = 'metad-';
const NAME = /^metad-([\w-]{1,64})-(\d{8}T\d{6}Z-)v(\d{1,16})-[\da-f]{8}(-local)?\.backup\.gz(\.age)?$/;

/** Clocks may differ by this much. */
export const MAX_SKEW_MS = 5 * 60_000;

/**
 * Builds the file name of a backup. The start of the checksum tells apart the backups that several voters create in the
 * same second.
 */
export function backupNameOf(
  {
    cluster,
    version,
    checksum,
  }: Pick<SnapshotManifest, 'cluster' | 'checksum'> & { readonly version: number },
  { time, isLocal, isEncrypted }: Pick<StoredBackup, 'time' | 'isLocal' | 'isEncrypted'>,
): string {
  const stamp = new Date(time).toISOString().replace(/[-:]|\.\d+/g, '');
  const stem = `${NAME_PREFIX}${cluster ?? UNKNOWN_CLUSTER}-${stamp}-v${version}-${checksum.slice(0, 8)}`;
  return `${stem}${isLocal ? '-local' : ''}.backup.gz${isEncrypted ? '.age' : ''}`;
}

/** Parses the name of a backup. Returns null for any other file. */
export function parseBackupName(file: TargetFile): StoredBackup | null {
  const [, cluster, stamp = '', version, local, age] = NAME.exec(file.name) ?? [];
  const time = timeInName(stamp);
  if (cluster === undefined || Number.isNaN(time)) return null;
  return {
    ...file,
    cluster,
    time,
    version: Number(version),
    isLocal: Boolean(local),
    isEncrypted: Boolean(age),
  };
}

/** The names of the backups that the `cluster` commands take into `pki/backups`. They sort by time. */
export const OCCASIONAL_NAME = /^\d{8}T\d{6}Z-(before-.+|after-restore)\.backup$/;

/** The time in either kind of name, in ms since 1970. NaN if there is none. */
export function timeInName(name: string): number {
  const [, year, month, day, hour, minute, second] =
    /(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z-/.exec(name) ?? [];
  return Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
}

/**
 * Lists the backups in a target, the oldest first. `cluster` is a full id; without it, the backups of all clusters are
 * listed.
 */
export async function listBackups(
  target: Pick<BackupTarget, 'list'>,
  cluster?: string,
): Promise<StoredBackup[]> {
  const files = await target.list(cluster === undefined ? NAME_PREFIX : `${NAME_PREFIX}${cluster}-`);
  const names = new Set(files.map(({ name }) => name));
  return files
    .flatMap((file) => parseBackupName(file) ?? [])
    .map((backup) => (names.has(markerOf(backup.name)) ? { ...backup, isUnconfirmed: true } : backup))
    .filter((backup) => cluster === undefined || backup.cluster === cluster)
    .sort(byAge);
}

type Dated = Pick<StoredBackup, 'name' | 'time' | 'version'>;

/** The names order the backups of one second and version, so that all jobs agree on which is the newest. */
function byAge(a: Dated, b: Dated): number {
  return a.time - b.time || a.version - b.version || Number(a.name > b.name) - Number(a.name < b.name);
}

/** Whether the job that has stored `backup` may have pruned `other`. */
export function mayHavePruned(backup: StoredBackup, other: Dated, now: number): boolean {
  return byAge(backup, other) > 0 && isFull(backup) && !isFuture(backup, now);
}

export function isFuture({ time }: StoredBackup, now: number): boolean {
  return time > now + MAX_SKEW_MS;
}

// The following functions take the backups of one cluster, the oldest first.

/**
 * Returns the backup to restore, and ignores those dated in the future. That is the last regular backup, unless a later
 * local one has a higher version. A later date is not enough: a node that is cut off creates local backups of old data
 * with new dates.
 */
export function newestOf(backups: readonly StoredBackup[], now: number): StoredBackup | undefined {
  const past = backups.filter((backup) => !isFuture(backup, now));
  const lastRegularAt = past.findLastIndex(({ isLocal }) => !isLocal);
  let newest = past[Math.max(lastRegularAt, 0)];
  for (const local of past.slice(lastRegularAt + 1))
    if (newest !== undefined && local.version >= newest.version + Number(!newest.isLocal)) newest = local;
  return newest;
}

/** Periods are counted from 1970, so all voters agree on them, and a late start does not shift the next one. */
function periodOf(time: number, everyMs: number): number {
  return Math.floor(time / everyMs);
}

/**
 * Returns a backup of the same period that makes the planned one needless. Both must be encrypted or both unencrypted,
 * and a local or unconfirmed backup can't stand in for a better one.
 */
export function findSamePeriod(
  backups: readonly StoredBackup[],
  planned: Pick<StoredBackup, 'time' | 'isLocal' | 'isEncrypted' | 'isUnconfirmed'>,
  everyMs: number,
): StoredBackup | undefined {
  return backups.findLast(
    (backup) =>
      periodOf(backup.time, everyMs) === periodOf(planned.time, everyMs) &&
      !isFuture(backup, planned.time) &&
      backup.isEncrypted === planned.isEncrypted &&
      (planned.isLocal || !backup.isLocal) &&
      (planned.isUnconfirmed || !backup.isUnconfirmed),
  );
}

export interface Retention {
  readonly keep: number;
  /**
   * Backups of the same period are treated as a single backup. Otherwise voters that start together would shorten the
   * retention.
   */
  readonly everyMs: number | undefined;
  readonly stored: Pick<StoredBackup, 'name' | 'time'>;
  readonly now: number;
}

/**
 * Returns the backups to prune: those that are older than the newest `keep` backups, and not newer than the one just
 * stored. Local and unconfirmed backups, and those dated in the future, don't count toward `keep`.
 */
export function findExpired(
  backups: readonly StoredBackup[],
  { keep, everyMs, stored, now }: Retention,
): StoredBackup[] {
  const counted = backups.filter((backup) => isFull(backup) && !isFuture(backup, now));
  const groups = Map.groupBy(counted, ({ name, time }) =>
    everyMs === undefined ? name : periodOf(time, everyMs),
  );
  const oldestKept = [...groups.values()].at(-keep)?.[0];
  if (oldestKept === undefined) return [];
  // The backup just stored is never pruned, even if another voter has stored a newer one. That voter's run, or a later
  // run, removes it.
  return backups
    .slice(0, backups.indexOf(oldestKept))
    .filter(({ name, time }) => name !== stored.name && time <= stored.time);
}
