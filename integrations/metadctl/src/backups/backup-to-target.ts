import { Readable } from 'node:stream';
import { reasonOf } from '@metad/cluster-api/internal';
import { plural } from '../../../operator-shared/src/text.ts';
import { CommandError } from '../framework/command-error.ts';
import type { Encrypt } from './age-encryption.ts';
import {
  backupNameOf,
  findExpired,
  findSamePeriod,
  listBackups,
  markerOf,
  type StoredBackup,
  UNKNOWN_CLUSTER,
} from './catalogue.ts';
import { checkStored, type StoredCheck } from './check-stored.ts';
import { describeChecks, lacksConfirmation, warningAbout } from './confirmation.ts';
import { packed, summary, type VerifiedCopy, withVerifiedCopy } from './download.ts';
import { type BackupStatus, type RecordOptions, readBackupStatus, recordBackup } from './record-backup.ts';
import { type BackupSource, takeBackup } from './take-backup.ts';

export interface TargetOptions extends RecordOptions {
  readonly cluster: RecordOptions['cluster'] & BackupSource;
  readonly local: boolean;
  readonly encrypt: Encrypt | undefined;
  /** How many backups to keep (`--keep`). Null keeps all. */
  readonly keep: number | null;
}

const MARKER = Buffer.from('No quorum has confirmed the data of the backup with this name.\n');
const UNCONFIRMED =
  'this backup is unconfirmed: no quorum has verified its data. Therefore no older backups are removed, and metadctl status and check health do not report this backup. When the cluster has a quorum, run metadctl check data, and back up again';

type PlannedBackup = Pick<StoredBackup, 'time' | 'isLocal' | 'isEncrypted' | 'isUnconfirmed'>;

/** `-o json` prints it with the description of the content, so the field names are public. */
export interface TargetReport {
  readonly location: string;
  /**
   * Whether the backup location has another backup that makes this one redundant. The other fields then describe the
   * other backup.
   */
  readonly skipped: boolean;
  readonly bytes: number;
  readonly encrypted: boolean;
  readonly local: boolean;
  /** Whether the listing of the place shows it. */
  readonly checked: boolean;
  readonly recorded: boolean;
  readonly place: string | null;
  /** How many older backups were pruned. A bucket with versioning only hides them. */
  readonly removed: number;
  readonly hidden: number;
}

/**
 * Stores a verified backup in a folder or a bucket, looks for it there, records it in the cluster, and prunes old
 * backups, in this order. Once the backup is found, a later failure is only a warning.
 *
 * Each voter may run this from a timer, and there is no lock between them. They need none: names are unique, files
 * appear atomically, and the backups of one period are treated as one when pruning.
 */
export async function backUpToTarget(options: TargetOptions): Promise<TargetReport> {
  const { warn } = options;
  const status = await readBackupStatus(options);
  const { backup, copy } = await storeUnlessNeedless(status, options);
  if (backup.isUnconfirmed && !backup.isLocal) warn(UNCONFIRMED);
  if (copy === undefined)
    return skip(
      backup,
      backup.isUnconfirmed
        ? 'this period already has the unconfirmed backup'
        : 'this period already has the backup',
      options,
    );
  const check = await checkStored(backup, status.now ?? Date.now, options);
  if (check.type === 'superseded')
    return skip(check.by, 'another job has replaced this backup with', options);
  if (check.type === 'unchecked')
    warn(
      `the server accepted the backup, but metadctl could not list the bucket to check that a restore would find it; run metadctl verify with an access key that has read permission. The cause: ${check.reason}`,
    );
  const report = {
    ...reportOf(backup, options),
    checked: check.type === 'found',
    confirmed_by: copy.manifest.confirmedBy,
    ...copy.fields,
  };
  if (backup.isLocal || backup.isUnconfirmed || copy.manifest.cluster === null) return report;
  const { cluster, version, bytes, isEncrypted: encrypted } = backup;
  const record = {
    cluster,
    location: report.location,
    version,
    checksum: copy.manifest.checksum,
    bytes,
    encrypted,
  };
  const listing = check.type === 'found' ? check.listing : null;
  const recorded = await recordBackup({ record, listing }, status, options);
  return { ...report, ...recorded, ...(await prune(backup, check, status.now, options)) };
}

function reportOf(backup: StoredBackup, { target }: TargetOptions) {
  const { name, bytes, isEncrypted: encrypted, isLocal: local, version, cluster } = backup;
  const effects = { checked: true, recorded: false, place: null, removed: 0, hidden: 0 };
  return {
    location: target.location + name,
    skipped: false,
    bytes,
    encrypted,
    local,
    ...effects,
    version,
    cluster,
  };
}

function skip(other: StoredBackup, reason: string, options: TargetOptions): TargetReport {
  const report = { ...reportOf(other, options), skipped: true };
  options.print(`skipped: ${reason} ${report.location}`);
  return report;
}

/** Returns the new backup with its `copy`, or else the backup that this period has. */
async function storeUnlessNeedless(
  status: BackupStatus,
  options: TargetOptions,
): Promise<{ readonly backup: StoredBackup; readonly copy?: Omit<VerifiedCopy, 'content'> }> {
  const { target, local, encrypt, print, warn } = options;
  const startedMs = performance.now();
  const wanted = {
    time: Math.floor((status.now ?? Date.now)() / 1000) * 1000,
    isLocal: local,
    isEncrypted: encrypt !== undefined,
  };
  const findInPeriod = periodCheck(options);
  const earlier = await findInPeriod(status.cluster, wanted);
  if (earlier !== undefined) return { backup: earlier };
  const store = async (copy: VerifiedCopy, isLocal: boolean) => {
    const { manifest } = copy;
    const planned = { ...wanted, isLocal, isUnconfirmed: lacksConfirmation(manifest) };
    // Another voter may have finished meanwhile.
    const other = await findInPeriod(manifest.cluster, planned);
    if (other !== undefined) return { backup: other };
    const name = backupNameOf(manifest, planned);
    // The marker is stored first, so that no other job takes the backup for a confirmed one.
    if (planned.isUnconfirmed) await target.store(markerOf(name), Readable.from([MARKER]), warn);
    const bytes = await target.store(name, packed(copy, options), warn);
    const verdict = `${describeChecks(manifest)}, ${encrypt ? 'encrypted' : 'not encrypted'}`;
    print(`${summary(target.location + name, { bytes, startedMs, verdict })}\n${copy.lines}`);
    const warning = warningAbout(manifest);
    if (warning !== null) warn(warning);
    const cluster = manifest.cluster ?? UNKNOWN_CLUSTER;
    return { backup: { ...planned, name, bytes, cluster, version: manifest.version }, copy };
  };
  return takeBackup(options.cluster, options, (body, isLocal) =>
    withVerifiedCopy(body, (copy) => store(copy, isLocal)),
  );
}

/**
 * Returns a function that finds the backup which the target already has for this period. The files in the target decide
 * that, not the cluster's record of its last backup. So a second target, or an emptied one, gets its own backups.
 *
 * If the S3 key may write but not list, the function warns once and finds none.
 */
function periodCheck({ target, everyMs, warn, signal }: TargetOptions) {
  let canList = true;
  return async (cluster: string | null, planned: PlannedBackup): Promise<StoredBackup | undefined> => {
    if (everyMs === undefined || cluster === null || !canList) return undefined;
    try {
      return findSamePeriod(await listBackups(target, cluster), planned, everyMs);
    } catch (error) {
      if (signal.aborted || !(error instanceof CommandError)) throw error;
      warn(`--every has no effect: ${reasonOf(error)}`);
      canList = false;
      return undefined;
    }
  };
}

/** Removes this cluster's backups beyond `keep`, and counts them. */
async function prune(
  stored: StoredBackup,
  check: StoredCheck,
  now: BackupStatus['now'],
  { cluster, target, keep, everyMs, signal, print, warn }: TargetOptions,
): Promise<Pick<TargetReport, 'removed' | 'hidden'>> {
  const counts = { removed: 0, hidden: 0 };
  if (keep === null) return counts;
  try {
    if (now === undefined)
      throw new CommandError("the node did not report the cluster's time, which --keep needs");
    // The status is read again, because the nodes have compared their data for this backup, and may have found that
    // they differ.
    const [status] = await Promise.allSettled([cluster.lastBackup({ signal })]);
    if (status.status === 'fulfilled' && status.value.disputed)
      throw new CommandError(
        'the nodes have different data, and this backup may contain the incorrect data; run metadctl check health',
      );
    if (check.type !== 'found') throw new CommandError('--keep needs permission to list the bucket');
    for (const { name, isUnconfirmed } of findExpired(check.listing, { keep, everyMs, stored, now: now() })) {
      signal.throwIfAborted();
      counts[await target.remove(name)] += 1;
      if (isUnconfirmed) await target.remove(markerOf(name));
    }
  } catch (error) {
    if (signal.aborted || !(error instanceof CommandError)) throw error;
    warn(`the backup is stored, but older ones remain: ${reasonOf(error)}`);
  } finally {
    const { removed, hidden } = counts;
    if (removed > 0) print(`removed ${removed} older ${removed === 1 ? 'backup' : 'backups'}`);
    if (hidden > 0)
      print(
        `marked ${plural(hidden, 'older backup')} as deleted; the bucket keeps all versions until a lifecycle rule removes them`,
      );
  }
  return counts;
}
