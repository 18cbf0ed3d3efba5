import type { Readable } from 'node:stream';
import type { BackupRecord, ManagedCluster } from '@metad/metad-api/client';
import { reasonOf } from '../../../common/process/reason.ts';
import { formatSpan } from '../../shared/text.ts';
import type { BackupTarget } from '../backup-targets/backup-target.ts';
import { CommandError, statusOf } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import type { Encrypt } from './age-encryption.ts';
import {
  backupNameOf,
  findExpired,
  findSamePeriod,
  listBackups,
  MAX_SKEW_MS,
  type StoredBackup,
} from './catalogue.ts';
import { packed, summary, withVerifiedCopy } from './download.ts';

export interface TargetOptions extends Pick<ManageSession, 'signal' | 'print' | 'warn'> {
  readonly cluster: Pick<ManagedCluster, 'backup' | 'lastBackup' | 'recordBackup'>;
  readonly target: BackupTarget;
  readonly local: boolean;
  readonly encrypt: Encrypt | undefined;
  /** How many backups to keep (`--keep`). Null keeps all. */
  readonly keep: number | null;
  /** The period in which one backup is enough (`--every`). */
  readonly everyMs: number | undefined;
}

type PlannedBackup = Pick<StoredBackup, 'time' | 'isLocal' | 'isEncrypted'>;

/** Until `--every` has named a period, the cluster expects a backup each day. */
const USUAL_PERIOD_S = 86_400;

/**
 * Stores a verified backup in a folder or a bucket, records it in the cluster, and prunes old backups, in this order.
 * Once the backup is stored, a later failure is only a warning.
 *
 * Each voter may run this from a timer, and there is no lock between them. They need none: names are unique, files
 * appear atomically, and the backups of one period count as one when pruning.
 */
export async function backUpToTarget(options: TargetOptions): Promise<void> {
  const { target, local, encrypt, everyMs, print } = options;
  const startedMs = performance.now();
  const status = await readBackupStatus(options);
  const wanted = {
    time: Math.floor((status.now ?? Date.now)() / 1000) * 1000,
    isLocal: local,
    isEncrypted: encrypt !== undefined,
  };
  const periodHasBackup = periodCheck(options);
  if (await periodHasBackup(status.cluster, wanted)) return;
  const { body, isLocal } = await openDownload(options);
  const stored = await withVerifiedCopy(body, async (copy) => {
    const { manifest } = copy;
    const planned = { ...wanted, isLocal };
    // Another voter may have finished meanwhile.
    if (await periodHasBackup(manifest.cluster, planned)) return null;
    const name = backupNameOf(manifest, planned);
    const bytes = await target.store(name, packed(copy, options));
    const verdict = `verified, ${encrypt ? 'encrypted' : 'not encrypted'}`;
    print(`${summary(target.location + name, { bytes, startedMs, verdict })}\n${copy.lines}`);
    return { ...manifest, ...planned, name, bytes };
  });
  if (stored === null || stored.isLocal || stored.cluster === null) return;
  const { cluster, name, version, checksum, bytes, isEncrypted: encrypted } = stored;
  const location = target.location + name;
  // A manual backup, without `--every`, must not change the period at which the cluster expects backups.
  const every_seconds = everyMs === undefined ? (status.periodS ?? USUAL_PERIOD_S) : everyMs / 1000;
  await record({ cluster, location, version, checksum, bytes, encrypted, every_seconds }, options);
  await prune({ ...stored, cluster }, status.now, options);
}

/**
 * Returns a function that tests whether the target already has a backup for this period. The files in the target decide
 * that, not the cluster's record of its last backup. So a second target, or an emptied one, gets its own backups.
 *
 * If the S3 key may write but not list, the function warns once and returns false.
 */
function periodCheck({ target, everyMs, print, warn, signal }: TargetOptions) {
  let canList = true;
  return async (cluster: string | null, planned: PlannedBackup): Promise<boolean> => {
    if (everyMs === undefined || cluster === null || !canList) return false;
    try {
      const existing = findSamePeriod(await listBackups(target, cluster), planned, everyMs);
      if (existing !== undefined)
        print(`skipped: this period has the backup ${target.location}${existing.name}`);
      return existing !== undefined;
    } catch (error) {
      if (signal.aborted || !(error instanceof CommandError)) throw error;
      warn(`--every has no effect: ${reasonOf(error)}`);
      canList = false;
      return false;
    }
  };
}

/** What the cluster reports before a backup. A node of release 0.4.0 or earlier reports none of this. */
interface BackupStatus {
  readonly cluster: string | null;
  /**
   * Returns the cluster's time (the median of the voters' clocks), by which backups are dated and pruned. If each
   * machine used its own clock, the backups of a machine that is ahead would count as the newest, and displace those of
   * all others.
   */
  readonly now?: (() => number) | undefined;
  /** The period of the last recorded backup, in seconds. */
  readonly periodS?: number | undefined;
}

async function readBackupStatus({ cluster, signal, warn }: TargetOptions): Promise<BackupStatus> {
  try {
    const answer = await cluster.lastBackup({ signal });
    const status = { cluster: answer.cluster, periodS: answer.last_backup?.every_seconds };
    if (answer.now === null) return status;
    const offset = Date.parse(answer.now) - performance.now();
    const now = (): number => offset + performance.now();
    const skew = Date.now() - now();
    if (Math.abs(skew) > MAX_SKEW_MS)
      warn(
        `this machine's clock is ${formatSpan(Math.abs(skew))} ${skew > 0 ? 'ahead of' : 'behind'} the cluster's time, which dates the backups`,
      );
    return { ...status, now };
  } catch (error) {
    if (statusOf(error) === 404) return { cluster: null };
    throw error;
  }
}

/**
 * Starts the download. A backup matters most when the quorum is lost, so it then falls back to the state of one node.
 * The name marks such a backup as local, because the old data of a cut-off node must not displace complete backups.
 */
async function openDownload({
  cluster,
  local,
  signal,
  warn,
}: TargetOptions): Promise<{ readonly body: Readable; readonly isLocal: boolean }> {
  try {
    return { body: await cluster.backup({ local, signal }), isLocal: local };
  } catch (error) {
    if (local || signal.aborted || Object(error).kind !== 'unavailable') throw error;
    const body = await cluster.backup({ local: true, signal });
    warn(
      `this is a local backup: it may lack recent writes, is unrecorded, and prunes nothing. The cause: ${reasonOf(error)}`,
    );
    return { body, isLocal: true };
  }
}

/**
 * Writes the last-backup record, which `status` and `check health` show. A restore keeps the record. It then has
 * another cluster's id and counts as overdue, which is right: the restored cluster refuses the credential of the backup
 * timers until it is renewed.
 */
async function record(backup: BackupRecord, { cluster, signal, print, warn }: TargetOptions): Promise<void> {
  try {
    await cluster.recordBackup(backup, { signal });
    print('recorded it in the cluster');
  } catch (error) {
    signal.throwIfAborted();
    const reason =
      statusOf(error) === 404 ? 'the node runs an earlier release; upgrade all nodes' : reasonOf(error);
    const isUnknown = Object(error).kind === 'unknownOutcome';
    warn(`the backup is stored, but ${isUnknown ? 'may be unrecorded' : 'unrecorded'}: ${reason}`);
  }
}

/** Removes this cluster's backups beyond `keep`. */
async function prune(
  stored: Pick<StoredBackup, 'cluster' | 'name' | 'time'>,
  now: BackupStatus['now'],
  { target, keep, everyMs, signal, print, warn }: TargetOptions,
): Promise<void> {
  if (keep === null) return;
  if (now === undefined)
    return warn("the backup is stored, but older ones remain: the node has not told the cluster's time");
  let removed = 0;
  try {
    const backups = await listBackups(target, stored.cluster);
    for (const { name } of findExpired(backups, { keep, everyMs, stored, now: now() })) {
      signal.throwIfAborted();
      await target.remove(name);
      removed += 1;
    }
  } catch (error) {
    if (signal.aborted || !(error instanceof CommandError)) throw error;
    warn(`the backup is stored, but older ones remain: ${reasonOf(error)}`);
  } finally {
    if (removed > 0) print(`removed ${removed} older ${removed === 1 ? 'backup' : 'backups'}`);
  }
}
