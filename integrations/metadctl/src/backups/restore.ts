import { inputName, ONE_RESTORE_ADVICE, restoreFrom } from '@metad/cluster-api/internal';
import type { Version } from '@metad/kv-store';
import type { NodeId } from '@metad/raft-core';
import type { ProgramOptions } from '../framework/manage-command.ts';
import { CONFIRM_ADVICE } from './confirm-restore.ts';
import { type BackupSourceFlags, backupFinder } from './find-backup.ts';

export interface RestoreFlags extends BackupSourceFlags {
  readonly data_dir: string;
  readonly id: NodeId;
  readonly advertise_cluster: string;
  readonly keep_sessions?: true;
  readonly trust_backup?: true;
  readonly after_version?: Version;
}

/** Creates a data directory from a backup and prints the next steps. Rejects with a StoreError. */
export async function restore(source: string, flags: RestoreFlags, options: ProgramOptions): Promise<void> {
  const { data_dir, id, advertise_cluster, keep_sessions } = flags;
  const { print } = options;
  const findBackup = await backupFinder([source], { ...flags, isForRestore: true }, options);
  const input = await findBackup(source);
  const restored = await restoreFrom(input, {
    dataDir: data_dir,
    node: id,
    addr: advertise_cluster,
    keepsSessions: keep_sessions,
    trustsBackup: flags.trust_backup,
    afterVersion: flags.after_version,
  });
  print(`restored ${inputName(input.path)} (version ${restored.backup.version}) to ${data_dir}`);
  print(`  checksum ${restored.backup.checksum}`);
  if (restored.backup.confirmedBy.length === 0)
    print(
      '  unconfirmed: no quorum confirmed the data in this backup, so it may contain undetected damage; check your most important values',
    );
  print(`  new cluster ${restored.cluster} with node ${id}, at version ${restored.version}`);
  print(`  to start it: metad --id ${id} --data_dir ${data_dir} --listen_cluster ${advertise_cluster}`);
  print("  also pass the node's token and TLS settings, if it has any, for example with --config FILE");
  for (const line of ONE_RESTORE_ADVICE) print(line);
  if (!flags.trust_backup) print(CONFIRM_ADVICE);
  if (restored.warning !== null) print(`WARNING: ${restored.warning}`);
}
