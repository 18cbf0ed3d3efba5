import { createReadStream, existsSync, mkdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { buildSnapshot } from '@metad/kv-store';
import { replayDirectory } from '@metad/kv-store/internal';
import { withTemporaryCopy } from '../../../common/backup-streams/temporary-copy.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import type { BackupSource } from './take-backup.ts';

/**
 * Creates backups from a state file instead of a node. This lets the operator recover a state that a repair has
 * replaced, if the majority was wrong. The id of the cluster is not in that file. With `salvages`, it reads only the
 * tables.
 */
export function stateFileSource(stateFile: string, salvages = false): BackupSource {
  if (!statSync(stateFile, { throwIfNoEntry: false })?.isFile())
    throw new CommandError(`--from_state: ${stateFile} is not a file`, EXIT.usage);
  return {
    withBackup: (read) =>
      withTemporaryCopy({ name: stateFile }, (to) => {
        buildSnapshot({ stateFile, to, cluster: null, salvages });
        return read(createReadStream(to));
      }),
  };
}

/** Creates backups from the state and the log of a stopped node, even if that node refuses to start. */
export function dataDirectorySource(dataDir: string, warn: (message: string) => void): BackupSource {
  if (!existsSync(join(dataDir, 'log.db')))
    throw new CommandError(`--from_data_dir: ${dataDir} has no log.db that this user can access`, EXIT.usage);
  return {
    withBackup: (read) =>
      withTemporaryCopy({ name: dataDir }, async (scratch) => {
        mkdirSync(scratch);
        const to = join(scratch, 'backup');
        try {
          const { stateFile, cluster, isLogDamaged } = replayDirectory(dataDir, scratch);
          if (isLogDamaged)
            warn(
              `the log in ${dataDir} is damaged, so this backup may be missing acknowledged writes. ` +
                'Check whether another node or backup has a higher version; see "A damaged log" in docs/operations/incidents.md',
            );
          buildSnapshot({ stateFile, to, cluster });
          return await read(createReadStream(to));
        } finally {
          rmSync(scratch, { recursive: true });
        }
      }),
  };
}
