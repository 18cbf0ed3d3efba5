import { existsSync, realpathSync } from 'node:fs';
import { basename, join } from 'node:path';
import { inputName, withBackupFile } from '@metad/cluster-api/internal';
import { type SnapshotManifest, StateDatabase } from '@metad/kv-store';
import { closing, verifyBackup } from '@metad/kv-store/internal';
import { ago, printable, shortTime } from '../../../operator-shared/src/text.ts';
import { timeInName } from '../backups/catalogue.ts';
import { describeContent } from '../backups/describe-content.ts';
import { type BackupSourceFlags, backupFinder } from '../backups/find-backup.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import type { KnownCluster } from './known-cluster.ts';
import { bucketFor, bucketIn, KEY, type Schedule } from './schedule-file.ts';

export interface SourceFlags extends BackupSourceFlags {
  readonly checksum?: string;
  readonly trust_backup?: true;
}

export interface Backup {
  readonly file: string;
  readonly manifest: SnapshotManifest;
}

/**
 * Describes the backup, and calls `use` with it as a plain, verified file. It is decrypted on this machine, so that no node
 * needs the private key. That key defaults to the file `KEY`, and the S3 settings to those of `schedule`.
 */
export async function withBackup<T>(
  source: string,
  {
    flags,
    schedule,
    cluster,
  }: { readonly flags: SourceFlags; readonly schedule: Schedule | null; readonly cluster: KnownCluster },
  use: (backup: Backup) => Promise<T>,
): Promise<T> {
  const { keys, record, options } = cluster;
  const bucket = bucketFor(process.env, schedule ?? {});
  for (const name of Object.keys(bucketIn(process.env))) delete process.env[name];
  Object.assign(process.env, bucket);
  // The backups beside the keys are not encrypted, and nobody else can plant one there.
  const isOwn = existsSync(source) && realpathSync(source) === join(keys.path, 'backups');
  const identity = flags.identity ?? (keys.has(KEY) && !isOwn ? [join(keys.path, KEY)] : []);
  const usualCluster = record.restore?.unfinished?.backup?.cluster ?? record.cluster;
  const input = await (
    await backupFinder([source], { ...flags, identity, usualCluster, isForRestore: true }, options)
  )(source);
  return await withBackupFile(input, async (file) => {
    const manifest = verifyBackup(file);
    input.onManifest?.(manifest);
    cluster.print(`${printable(inputName(input.path))} is intact\n${describeContent(file, manifest).lines}`);
    if (manifest.confirmedBy.length === 0)
      cluster.warn(
        'no quorum has confirmed this backup, so it may contain undetected damage from its source node',
      );
    if (flags.checksum !== undefined && !manifest.checksum.startsWith(flags.checksum))
      throw new CommandError(
        '--checksum: this backup has a different checksum from the one that you specified; nothing was changed',
        EXIT.differs,
      );
    cluster.print(`${describeAge(input.path, file)}. All later writes will be lost.`);
    cluster.print(
      manifest.cluster === usualCluster
        ? `The backup is from the cluster that is recorded in ${keys.shown()}.`
        : printable(
            `The backup is from the cluster ${manifest.cluster ?? 'unknown'}, but ${keys.shown()} records ${record.cluster ? `a different cluster, ${record.cluster}` : 'no cluster'}.`,
          ),
    );
    return await use({ file, manifest });
  });
}

/** Only its name says when a backup was taken. */
function describeAge(path: string, file: string): string {
  const at = (ms: number) =>
    `${ago(new Date(ms).toISOString())}, at ${shortTime(new Date(ms).toISOString())}`;
  const taken = timeInName(basename(path));
  if (!Number.isNaN(taken)) return `The backup was taken ${at(taken)}`;
  using state = closing(StateDatabase.open(file));
  const time = state.read((view) => view.history({ before: null, limit: 1 }))[0]?.time;
  return time ? `The last write in the backup was made ${at(time)}` : 'The backup does not say how old it is';
}
