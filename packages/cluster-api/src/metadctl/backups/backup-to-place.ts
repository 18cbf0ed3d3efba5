import type { Readable } from 'node:stream';
import type { BackupRecord, ManagedCluster } from '@metad/metad-api/client';
import { reasonOf } from '../../base/process/reason.ts';
import { CommandError, statusOf } from '../command/command-error.ts';
import { backupLines } from '../command/describe.ts';
import type { ManageSession } from '../command/manage-command.ts';
import type { Place } from '../places/place.ts';
import type { Encrypt } from './age.ts';
import { findEqual, findExpired, listBackups, nameOf, type StoredBackup } from './catalogue.ts';
import { download, packed, summary, withPrivateCopy } from './download.ts';

export interface PlaceOptions extends Pick<ManageSession, 'signal' | 'print' | 'warn'> {
  readonly cluster: Pick<ManagedCluster, 'backup' | 'lastBackup' | 'recordBackup'>;
  readonly place: Place;
  readonly local: boolean;
  readonly encrypt: Encrypt | undefined;
  /** Null keeps all. */
  readonly keep: number | null;
  readonly everyMs: number | undefined;
}

type Planned = Pick<StoredBackup, 'time' | 'isLocal' | 'isEncrypted'>;

/** Without `--every`, the cluster expects a backup each day. */
const USUAL_PERIOD_MS = 86_400_000;

/** Stores a verified backup in a folder or a bucket, records it, and prunes. Once it is stored, a failure is only a warning. */
export async function backUpToPlace(options: PlaceOptions): Promise<void> {
  const { place, local, encrypt, everyMs = USUAL_PERIOD_MS, print } = options;
  const startedMs = performance.now();
  const wanted = {
    time: Math.floor(Date.now() / 1000) * 1000,
    isLocal: local,
    isEncrypted: encrypt !== undefined,
  };
  const isDone = periodCheck(options);
  if (options.everyMs !== undefined && (await isDone(await askClusterId(options), wanted))) return;
  const stored = await withPrivateCopy(async (copy) => {
    const { body, isLocal } = await openDownload(options);
    const manifest = await download(body, copy);
    const planned = { ...wanted, isLocal };
    // Another voter may have finished meanwhile.
    if (await isDone(manifest.cluster, planned)) return null;
    const lines = backupLines(copy, manifest);
    const name = nameOf(manifest, planned);
    const bytes = await place.store(name, packed(copy, options));
    const verdict = `verified, ${encrypt ? 'encrypted' : 'not encrypted'}`;
    print(`${summary(place.location + name, { bytes, startedMs, verdict })}\n${lines}`);
    return { ...manifest, ...planned, name, bytes };
  });
  if (stored === null || stored.isLocal || stored.cluster === null) return;
  const { cluster, name, version, checksum, bytes, isEncrypted: encrypted } = stored;
  const location = place.location + name;
  await record(
    { cluster, location, version, checksum, bytes, encrypted, every_seconds: everyMs / 1000 },
    options,
  );
  await prune({ ...stored, cluster }, options);
}

/** Returns a function that says whether this period has its backup. A key that may only write can't tell, and gets one warning. */
function periodCheck({ place, everyMs, print, warn, signal }: PlaceOptions) {
  let canList = true;
  return async (cluster: string | null, planned: Planned): Promise<boolean> => {
    if (everyMs === undefined || cluster === null || !canList) return false;
    try {
      const equal = findEqual(await listBackups(place, cluster), planned, everyMs);
      if (equal !== undefined) print(`skipped: this period has the backup ${place.location}${equal.name}`);
      return equal !== undefined;
    } catch (error) {
      if (signal.aborted || !(error instanceof CommandError)) throw error;
      warn(`--every has no effect: ${reasonOf(error)}`);
      canList = false;
      return false;
    }
  };
}

/** Null for a node of release 0.4.0 or earlier. Then only the download tells. */
async function askClusterId({ cluster, signal }: PlaceOptions): Promise<string | null> {
  try {
    return (await cluster.lastBackup({ signal })).cluster;
  } catch (error) {
    if (statusOf(error) === 404) return null;
    throw error;
  }
}

/** A backup matters most when the quorum is lost. So it falls back to the state of one node, and says so in its name. */
async function openDownload({
  cluster,
  local,
  signal,
  warn,
}: PlaceOptions): Promise<{ readonly body: Readable; readonly isLocal: boolean }> {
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

async function record(backup: BackupRecord, { cluster, signal, print, warn }: PlaceOptions): Promise<void> {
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

async function prune(
  stored: Pick<StoredBackup, 'cluster' | 'name' | 'time'>,
  { place, keep, everyMs, signal, print, warn }: PlaceOptions,
): Promise<void> {
  if (keep === null) return;
  let removed = 0;
  try {
    const backups = await listBackups(place, stored.cluster);
    for (const { name } of findExpired(backups, { keep, everyMs, stored, now: Date.now() })) {
      signal.throwIfAborted();
      await place.remove(name);
      removed += 1;
    }
  } catch (error) {
    if (signal.aborted || !(error instanceof CommandError)) throw error;
    warn(`the backup is stored, but older ones remain: ${reasonOf(error)}`);
  } finally {
    if (removed > 0) print(`removed ${removed} older ${removed === 1 ? 'backup' : 'backups'}`);
  }
}
