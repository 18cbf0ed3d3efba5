import { setTimeout as sleep } from 'node:timers/promises';
import type { BackupTarget } from '../backup-targets/backup-target.ts';
import { S3Refusal } from '../backup-targets/s3-request.ts';
import { CommandError } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { listBackups, mayHavePruned, type StoredBackup } from './catalogue.ts';

// A backup is useful only if `restore` would find it. So a stored backup is looked up in the listing that `restore` reads.
// It is not downloaded again: a job's key often may not read, and the server has checked the hashes of the upload.

export type StoredCheck =
  /** `listing` has the backups of its cluster, the oldest first. */
  | { readonly type: 'found'; readonly listing: readonly StoredBackup[] }
  /** The key may store, but not list. The server's confirmation is all that can be known. */
  | { readonly type: 'unchecked'; readonly reason: string }
  /** Another machine has stored a later backup meanwhile, and has pruned this one. */
  | { readonly type: 'superseded'; readonly by: StoredBackup };

type Stored = Pick<StoredBackup, 'cluster' | 'name' | 'bytes' | 'time' | 'version'>;

interface CheckOptions extends Pick<ManageSession, 'signal'> {
  readonly target: Pick<BackupTarget, 'location' | 'list' | 'listingPausesMs' | 'missingAdvice'>;
}

/** Looks for a backup that was just stored. Throws a CommandError if `restore` would not find it intact. */
export async function checkStored(
  stored: Stored,
  now: () => number,
  options: CheckOptions,
): Promise<StoredCheck> {
  const { target, signal } = options;
  try {
    for (let attempt = 0; ; attempt += 1) {
      const listing = (await listBackups(target)).filter(({ cluster }) => cluster === stored.cluster);
      const found = listing.find(({ name }) => name === stored.name);
      // A server that encrypts may list a larger size.
      if (found !== undefined && found.bytes >= stored.bytes) return { type: 'found', listing };
      const later = listing.findLast((one) => mayHavePruned(one, stored, now()));
      if (found === undefined && later !== undefined) return { type: 'superseded', by: later };
      const pauseMs = target.listingPausesMs[attempt];
      if (pauseMs !== undefined) await sleep(pauseMs, undefined, { signal });
      else if (found === undefined)
        throw new CommandError(`the backup is missing from the listing; ${target.missingAdvice}`);
      else
        throw new CommandError(
          `the stored file has only ${found.bytes} of ${stored.bytes} bytes; check it with metadctl verify, and remove it if it is damaged`,
        );
    }
  } catch (error) {
    if (signal.aborted || !(error instanceof CommandError)) throw error;
    // Any other 403, such as that of a proxy or for a wrong signature, would also stop a key that may read.
    if (error instanceof S3Refusal && error.code === 'AccessDenied')
      return { type: 'unchecked', reason: error.message };
    throw new CommandError(
      `restore would not find the backup ${target.location}${stored.name}, so it was not recorded in the cluster, and no older backups were removed: ${error.message}`,
    );
  }
}
