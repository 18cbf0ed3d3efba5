import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { reasonOf } from '@metad/cluster-api/internal';
import type { ManagedCluster } from '@metad/metad-api/client';
import { hideProgress, showProgress } from '../framework/progress.ts';

/** How long to wait for the backup of another job. A node drops a client that has stopped reading much sooner. */
const BUSY_PATIENCE_MS = 10 * 60_000;
const BUSY_PAUSE_MS = 1000;

export type BackupSource = Pick<ManagedCluster, 'withBackup'>;

export interface TakeOptions {
  /** Whether to save the state of one node without contacting the other nodes. */
  readonly local: boolean;
  readonly signal: AbortSignal;
  /** Without it, the user could not be told of a local backup, so there is no fallback to one. */
  readonly warn?: ((text: string) => void) | undefined;
}

/**
 * Downloads a backup, and passes it to `read`. That runs again if a node stops in the middle of the body.
 *
 * A backup matters most when the quorum is lost, so it then falls back to the state of one node. `isLocal` says so,
 * because the old data of a cut-off node must not displace complete backups.
 */
export async function takeBackup<T>(
  cluster: BackupSource,
  { local, signal, warn }: TakeOptions,
  read: (body: Readable, isLocal: boolean) => Promise<T>,
): Promise<T> {
  const take = (isLocal: boolean) =>
    whenFree(() => cluster.withBackup((body) => read(body, isLocal), { local: isLocal, signal }), signal);
  try {
    return await take(local);
  } catch (error) {
    // A node says that it is busy only after the quorum has confirmed the read.
    if (
      local ||
      warn === undefined ||
      signal.aborted ||
      Object(error).kind !== 'unavailable' ||
      isBusy(error)
    )
      throw error;
    const result = await take(true);
    warn(
      `this is a local backup: it was taken from one node without a quorum, so it may be missing recent writes. It is not recorded in the cluster, and no older backups are removed. The cause: ${reasonOf(error)}`,
    );
    return result;
  }
}

/** A node gives one backup at a time, and the timers of several jobs often start together. */
async function whenFree<T>(take: () => Promise<T>, signal: AbortSignal): Promise<T> {
  const deadlineMs = performance.now() + BUSY_PATIENCE_MS;
  for (;;) {
    try {
      return await take();
    } catch (error) {
      if (!isBusy(error) || performance.now() > deadlineMs) throw error;
    }
    showProgress('waiting for another backup to finish');
    await sleep(BUSY_PAUSE_MS, undefined, { signal }).finally(hideProgress);
  }
}

function isBusy(error: unknown): boolean {
  return Object(error).details?.remedy === 'waitForBackup';
}
