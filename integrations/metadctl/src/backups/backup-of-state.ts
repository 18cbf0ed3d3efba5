import { createReadStream, existsSync, mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readQuarantineCause, unlessFailed, withTemporaryCopy } from '@metad/cluster-api/internal';
import {
  buildSnapshot,
  isFull,
  replayDirectory,
  type SalvageFinding,
  type Survivor,
} from '@metad/kv-store/internal';
import { canonicalClient, readRange } from '@metad/metad-api/internal';
import { CommandError, usageError } from '../framework/command-error.ts';
import type { BackupSource } from './take-backup.ts';

/**
 * Creates backups from a state file instead of a node. This lets the operator recover a state that a repair has
 * replaced, if the majority was wrong. The id of the cluster is not in that file. With `salvages`, it reads only the
 * tables, and warns about their damaged rows.
 */
export function stateFileSource(
  stateFile: string,
  warn: (message: string) => void,
  salvages = false,
): BackupSource {
  if (!statSync(stateFile, { throwIfNoEntry: false })?.isFile())
    throw usageError(`--from-state: ${stateFile} is not a file`);
  return {
    withBackup: (read) =>
      withTemporaryCopy({ name: stateFile }, (to) => {
        buildSnapshot({
          stateFile,
          to,
          cluster: null,
          salvages,
          onFinding: (finding) => warn(describeFinding(finding)),
          isReader: (name) => name === (canonicalClient(name) ?? Object(readRange(name)).value),
        });
        return read(createReadStream(to));
      }),
  };
}

function describeFinding(finding: SalvageFinding): string {
  if (finding.type === 'rowsMissing') return 'the sum of the checksums is wrong, so rows may be missing';
  if (finding.type === 'held')
    return 'the salvaged state serves no guest until you have written the lost rows again, and run metadctl confirm-restore';
  const row = `the row ${JSON.stringify(finding.key.join(' '))} of the table ${finding.table}`;
  return finding.type === 'corrected'
    ? `corrected a flipped bit in ${row}`
    : `${row} is damaged, and its content is lost; its name may be damaged too, so compare with a backup by running metadctl verify`;
}

/** Creates backups from the state and the log of a stopped node, even if that node refuses to start. */
export function dataDirectorySource(dataDir: string, warn: (message: string) => void): BackupSource {
  if (!isDataDirectory(dataDir))
    throw usageError(`--from-data-dir: ${dataDir} has no log.db that this user can access`);
  return {
    withBackup: (read) =>
      withScratch(dataDir, (scratch) => {
        const to = join(scratch, 'backup');
        if (backUpDirectory(dataDir, to).isLogDamaged)
          warn(
            `the log in ${dataDir} is damaged, so this backup may be missing acknowledged writes. ` +
              'Back up the other nodes too, and choose among the files with metadctl backup NEW_FILE --from-survivors FILE...',
          );
        return read(createReadStream(to));
      }),
  };
}

export function isDataDirectory(path: string): boolean {
  const names = unlessFailed(() => readdirSync(path)) ?? [];
  return names.some((name) => /^(log|state(-\d+)?)\.db$/.test(name));
}

/** Gives `use` an empty directory in `TMPDIR`, and removes it afterward. */
export function withScratch<T>(name: string, use: (scratch: string) => Promise<T>): Promise<T> {
  return withTemporaryCopy({ name }, async (scratch) => {
    mkdirSync(scratch);
    try {
      return await use(scratch);
    } catch (error) {
      if (!isFull(error)) throw error;
      throw new CommandError(
        `${tmpdir()} has too little free space for a temporary copy of ${name}; set TMPDIR to a directory with more space`,
      );
    } finally {
      rmSync(scratch, { recursive: true });
    }
  });
}

/** Writes all recoverable data of a stopped node to the backup `to`. See `replayDirectory` for `backups`. Throws a StoreError. */
export function backUpDirectory(dataDir: string, to: string, backups: readonly string[] = []): Survivor {
  const scratch = `${to}-files`;
  mkdirSync(scratch);
  try {
    const { stateFile, identity, membership, isDisputed, ...found } = replayDirectory(
      dataDir,
      scratch,
      backups,
    );
    const quarantine = readQuarantineCause(dataDir);
    const isInvited =
      existsSync(join(dataDir, 'learner-key')) ||
      (identity && membership.nodes.get(identity.node)?.invitation);
    const survivor: Survivor = {
      ...found,
      node: identity?.node ?? null,
      isRolledBack: quarantine === 'rolledBack',
      hasLostWrites: quarantine === 'lostWrites',
      doubt: isInvited ? 'invited' : isDisputed || quarantine === 'damaged' ? 'damaged' : null,
    };
    buildSnapshot({ stateFile, to, cluster: identity?.cluster ?? null, survivor });
    return survivor;
  } finally {
    rmSync(scratch, { recursive: true });
  }
}
