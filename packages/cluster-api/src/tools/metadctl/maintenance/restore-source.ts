import { join } from 'node:path';
import { type SnapshotManifest, verifyBackup } from '@metad/kv-store';
import { inputName, withBackupFile } from '../../../common/backup-streams/backup-input.ts';
import { printable } from '../../shared/text.ts';
import { describeContent } from '../backups/describe-content.ts';
import { type BackupSourceFlags, backupFinder } from '../backups/find-backup.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import { confirm } from '../framework/confirm.ts';
import { bucketIn, KEY, type Schedule } from './backup-schedule.ts';
import type { KnownCluster } from './known-cluster.ts';

export interface SourceFlags extends BackupSourceFlags {
  readonly checksum?: string;
  readonly yes?: true;
}

/**
 * Calls `use` with the backup as a plain file, once it is verified and the operator has agreed. It is decrypted on this machine,
 * so that no node needs the private key. That key defaults to the file `KEY`, and the S3 credentials to those of `schedule`.
 */
export async function withConfirmedBackup(
  source: string,
  {
    flags,
    schedule,
    cluster,
  }: { readonly flags: SourceFlags; readonly schedule: Schedule | null; readonly cluster: KnownCluster },
  use: (file: string, manifest: SnapshotManifest) => Promise<void>,
): Promise<void> {
  const { keys, record, options, signal } = cluster;
  if (process.env.AWS_ACCESS_KEY_ID === undefined) Object.assign(process.env, bucketIn(schedule ?? {}));
  const identity = flags.identity ?? (keys.has(KEY) ? [join(keys.path, KEY)] : []);
  const input = await (
    await backupFinder([source], { ...flags, identity, usualCluster: record.cluster }, options)
  )(source);
  await withBackupFile(input, async (file) => {
    const manifest = verifyBackup(file);
    input.onManifest?.(manifest);
    cluster.print(`${printable(inputName(input.path))} is intact\n${describeContent(file, manifest).lines}`);
    if (manifest.confirmedBy.length === 0)
      cluster.warn('no quorum has confirmed this backup, so it has any damage that its node had');
    if (flags.checksum !== undefined && !manifest.checksum.startsWith(flags.checksum))
      throw new CommandError('--checksum: this backup has another one; nothing was changed', EXIT.differs);
    if (flags.checksum === undefined && !flags.yes) {
      const advice = 'compare the checksum with the log of the job that made the backup';
      if (!process.stdin.isTTY) throw new CommandError(`${advice}, and pass it with --checksum`, EXIT.usage);
      cluster.print(`Whoever can write there could plant a backup, so ${advice}.`);
      const machines = record.nodes.map(({ address }) => address).join(', ');
      await confirm(
        `Is it the same, and shall it replace the cluster of ${keys.shown()}, on ${machines}?`,
        signal,
      );
    }
    await use(file, manifest);
  });
}
