import type { Readable } from 'node:stream';
import type { ManagedCluster } from '@metad/metad-api/client';
import { reasonOf } from '../../../common/process/reason.ts';

export type BackupSource = Pick<ManagedCluster, 'withBackup'>;

export interface TakeOptions {
  /** Whether to save the state of one node without asking the other nodes. */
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
  try {
    return await cluster.withBackup((body) => read(body, local), { local, signal });
  } catch (error) {
    if (local || warn === undefined || signal.aborted || Object(error).kind !== 'unavailable') throw error;
    const result = await cluster.withBackup((body) => read(body, true), { local: true, signal });
    warn(
      `this is a local backup: it may lack recent writes, is unrecorded, and prunes nothing. The cause: ${reasonOf(error)}`,
    );
    return result;
  }
}
