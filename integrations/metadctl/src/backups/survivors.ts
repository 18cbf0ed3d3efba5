import { copyFileSync, createReadStream } from 'node:fs';
import { join } from 'node:path';
import { isStream, reasonOf, withBackupFile } from '@metad/cluster-api/internal';
import { StateDatabase, StoreError } from '@metad/kv-store';
import { closing, namingFile, readSurvivor, verifyBackup } from '@metad/kv-store/internal';
import { unconfirmedRestoreIn } from '@metad/metad-api/internal';
import { printable } from '../../../operator-shared/src/text.ts';
import { isDirectory } from '../backup-targets/backup-target.ts';
import { CommandError, conflict, EXIT, usageError } from '../framework/command-error.ts';
import { type ConnectionFlags, type ProgramOptions, withConnection } from '../framework/manage-command.ts';
import { backUpDirectory, isDataDirectory, withScratch } from './backup-of-state.ts';
import { type BackUpOptions, backUp } from './backup-to-file.ts';
import { type Choice, type Copy, chooseCopy, type Relation } from './choose-copy.ts';
import { listDifferences } from './compare-backups.ts';
import { download } from './download.ts';
import { backupFinder, isBackupFolder } from './find-backup.ts';
import { takeBackup } from './take-backup.ts';

// `backup --from-survivors`: reads the sources, saves the copy that choose-copy.ts has chosen, and explains the choice.

const MAX_SOURCES = 32;

export interface SourceAccess {
  readonly identity: readonly string[] | undefined;
  readonly connection: ConnectionFlags;
  readonly options: ProgramOptions;
}

export async function backUpSurvivors(
  sources: readonly string[],
  access: SourceAccess,
  saving: BackUpOptions,
): Promise<void> {
  if (sources.length > MAX_SOURCES) throw usageError(`--from-survivors takes at most ${MAX_SOURCES} sources`);
  if (isStream(saving.file))
    throw usageError('--from-survivors needs a file as the target, because it may save several copies');
  // A script gets only the document of the backup on standard output.
  const say =
    saving.output === 'table' ? saving.print : (text: string) => void process.stderr.write(`${text}\n`);
  const findBackup = await backupFinder(sources, { identity: access.identity ?? [] }, access.options);
  await withScratch('the sources', async (scratch) => {
    const copies: Copy[] = [];
    /** Returns why the source cannot be read, or null. */
    const read = async (name: string, file: string): Promise<string | null> => {
      try {
        let known: Partial<Copy> = {};
        const trusted = copies.flatMap((copy) => (copy.doubt === null ? copy.file : []));
        if (/^https?:\/\//.test(name)) known = await downloadFrom(name, file, access);
        else if (isDataDirectory(name)) backUpDirectory(name, file, trusted);
        else if (isDirectory(name) && !isBackupFolder(name, {}))
          return 'it contains no database and no backup';
        else await withBackupFile(await findBackup(name), (plain) => copyVerified(plain, file));
        const manifest = verifyBackup(file);
        const plain = {
          node: null,
          committedVersion: manifest.version,
          isLogDamaged: false,
          hasLostWrites: false,
          doubt: null,
        };
        copies.push({ ...plain, ...readSurvivor(file), ...known, name, file, manifest });
        return null;
      } catch (error) {
        const isLost =
          error instanceof StoreError
            ? error.code === 'damaged'
            : Object(error).exitCode === EXIT.unavailable;
        if (!isLost) throw error;
        return reasonOf(error);
      }
    };
    const unread = new Map<string, string>();
    // A directory without a state gets a second attempt, because its log may continue the state of a later source.
    for (const isFirstPass of [true, false]) {
      for (const [index, name] of sources.entries()) {
        if (!isFirstPass && !(unread.has(name) && isDataDirectory(name))) continue;
        const reason = await read(name, join(scratch, `${index + 1}`));
        if (reason === null) unread.delete(name);
        else unread.set(name, reason);
      }
    }
    for (const [name, reason] of unread)
      say(printable(`${name}: skipped, because it cannot be read: ${reason}`));
    for (const { name } of copies.filter(({ manifest }) => manifest.cluster === null))
      say(printable(`WARNING: ${name} has no cluster id, so check that it belongs to this cluster`));
    const fileOf = ({ name }: Copy) => `${saving.file}.${sources.indexOf(name) + 1}`;
    await saveChoice(chooseCopy(copies), { saving, fileOf, say });
  });
}

function copyVerified(from: string, to: string): void {
  verifyBackup(from);
  namingFile(to, () => copyFileSync(from, to));
}

/** A running node provides only the entries that it has applied, so it is refused if its log has more. */
function downloadFrom(
  url: string,
  file: string,
  { connection, options }: SourceAccess,
): Promise<Partial<Copy>> {
  return withConnection({ ...connection, endpoints: url }, options, async ({ eachNode, client, signal }) => {
    const status = await (eachNode({ retries: false })[0]?.client ?? client).cluster.status({ signal });
    const refusal = (why: string) =>
      conflict(
        `node ${status.id} at ${url} ${why}; stop that node, and pass its data directory instead, or a backup from --from-data-dir`,
      );
    const taking = { local: status.current_leader === null, signal, warn: () => undefined };
    const isIncomplete = await takeBackup(client.cluster, taking, async (body, isLocal) => {
      const { meta } = await download(body, file);
      return isLocal && status.last_log_index > meta.last.index;
    }).catch((error: unknown) => {
      throw signal.aborted ? error : refusal(`provides no backup (${reasonOf(error)})`);
    });
    if (isIncomplete)
      throw refusal('has log entries that it has not applied, which may be acknowledged writes');
    // A node in quarantine provides a backup only if its data is intact. However, its disk may have been rolled back, so
    // the backup does not stand for that voter's log.
    return status.state === 'Shutdown'
      ? { hasLostWrites: true }
      : { node: status.id, hasLeader: !taking.local };
  });
}

const RELATIONS: Readonly<Record<Relation, string>> = {
  older: 'has no other writes',
  repeated: 'has other writes, all of which are also in a copy above',
  tooOld: 'is too old to be compared',
  unconfirmed: 'has other writes, which are not known to be committed',
  diverged: 'has other committed writes',
  inconsistent: 'has different data without other writes, so one of the two copies is damaged',
};

const DOUBTS = { damaged: 'its data may be damaged', invited: 'it is an invited learner' };

function describe(copy: Copy, verdict: string): string {
  const { name, node, manifest, isLogDamaged, hasNoWal, isRolledBack, doubt } = copy;
  const { term, index } = manifest.meta.last;
  const facts = [
    ...(node === null ? [] : [`node ${node}`]),
    `term ${term}, index ${index}, version ${manifest.version}`,
    ...(isLogDamaged ? ['damaged log'] : []),
    ...(hasNoWal ? ['no log.db-wal'] : []),
    ...(isRolledBack ? ['disk was rolled back'] : []),
    ...(doubt === null ? [] : [`not eligible because ${DOUBTS[doubt]}`]),
  ];
  return printable(`${name} (${facts.join(', ')}) ${verdict}`);
}

/** This proof is not stored in the backup, because it expires with the next write, and the file can be restored much later. */
const NOTHING_LOST =
  'No write was lost. Unless the cluster has accepted writes since these copies were taken, add --trust-backup to the restore, which then needs no confirmation.';

function awaitsConfirmation({ file }: Copy): boolean {
  using state = closing(StateDatabase.open(file));
  return state.read(unconfirmedRestoreIn) !== undefined;
}

async function saveChoice(
  { newest, others, unseenVoters }: Choice,
  {
    saving,
    fileOf,
    say,
  }: { saving: BackUpOptions; fileOf: (copy: Copy) => string; say: (text: string) => void },
): Promise<void> {
  const save = (copy: Copy, more: Partial<BackUpOptions>) =>
    backUp({ withBackup: (read) => read(createReadStream(copy.file)) }, { ...saving, ...more });
  const saveAside = async (copy: Copy) => {
    await save(copy, { file: fileOf(copy), print: () => undefined });
    say(printable(`saved ${copy.name} as ${fileOf(copy)}`));
  };
  say(
    describe(
      newest,
      'is the newest copy: its last log entry has the highest term, and then the highest index',
    ),
  );
  for (const [copy, relation] of others) say(describe(copy, RELATIONS[relation]));
  say(
    unseenVoters.length === 0
      ? 'Enough voters have an intact log that every acknowledged write should be in one of these copies.'
      : `Acknowledged writes may be missing, because no intact log was read from these voters: ${unseenVoters.join(', ')}.`,
  );
  // An old regular backup would only give a long list of the later writes.
  const differing = [...others].filter(
    ([copy, relation]) =>
      relation !== 'older' &&
      relation !== 'repeated' &&
      (relation !== 'tooOld' || copy.node !== null || copy.isLogDamaged),
  );
  for (const [copy] of differing) {
    await saveAside(copy);
    say(listDifferences(copy, newest));
  }
  if (differing.every(([, relation]) => relation === 'unconfirmed' || relation === 'tooOld')) {
    await save(newest, {});
    const repeat = differing.length > 0 ? ' Then repeat any of the listed writes that you need.' : '';
    say(
      printable(`Restore ${saving.file} with metadctl cluster restore, or with metadctl restore.${repeat}`),
    );
    const isFrozen = [newest, ...others.keys()].every(({ hasLeader }) => !hasLeader);
    if (unseenVoters.length === 0 && differing.length === 0 && isFrozen && !awaitsConfirmation(newest))
      say(NOTHING_LOST);
    return;
  }
  await saveAside(newest);
  throw new CommandError(
    `the copies conflict, so ${saving.file} was not written. Choose one of the saved backups, restore it, and repeat the writes that you need from the others. ` +
      'If you choose the data of a cluster that still runs, it needs no restore',
    EXIT.differs,
  );
}
