import { tmpdir } from 'node:os';
import { integer, removeAbandonedCopies, SETTINGS } from '@metad/cluster-api/internal';
import { readDuration } from '@metad/metad-api/internal';
import { Command, InvalidArgumentError, Option } from 'commander';
import { isDirectory, isUrl, withFileErrors } from '../backup-targets/backup-target.ts';
import { Folder } from '../backup-targets/folder.ts';
import { usageError } from '../framework/command-error.ts';
import { flagParser } from '../framework/flag-parser.ts';
import {
  connectionFlagsOf,
  type ManageSession,
  manageCommand,
  outputOption,
  type ProgramOptions,
  withClient,
} from '../framework/manage-command.ts';
import { withHyphens } from '../framework/option-spelling.ts';
import { describeSplit, findSplit } from '../framework/same-cluster-check.ts';
import { encrypterFor } from './age-encryption.ts';
import { dataDirectorySource, stateFileSource } from './backup-of-state.ts';
import { backUp } from './backup-to-file.ts';
import { backUpToTarget } from './backup-to-target.ts';
import { confirmRestoreCommand, trustBackupOption } from './confirm-restore.ts';
import { OBJECT_URL, targetAt } from './find-backup.ts';
import { type ListFlags, list } from './list.ts';
import { backupPlaceCommand, parsePlaceName } from './place-commands.ts';
import { type RestoreFlags, restore } from './restore.ts';
import { backUpSurvivors, type SourceAccess } from './survivors.ts';
import { type VerifyFlags, verify } from './verify.ts';

/**
 * The commands that take, list, check and restore backups.
 *
 * A folder or bucket with backups is a `target` in the code, and a "place" for users and in the cluster's records.
 * `destination` and `source` are arguments as the user typed them, which may also name a single file or a pipe.
 */
export const BACKUP_COMMANDS = {
  backup: backupCommand,
  backups: listCommand,
  'backup-place': backupPlaceCommand,
  restore: restoreCommand,
  'confirm-restore': confirmRestoreCommand,
  verify: verifyCommand,
};

function backupCommand(options: ProgramOptions): Command {
  return manageCommand('backup', 'Back up a running cluster to a file, a pipe, a folder or a bucket.')
    .argument(
      '<target>',
      'Where to write the backup: a file, a folder, s3://BUCKET/PREFIX, or - for standard output. ' +
        'To create a new folder, end its name with /',
      parseDestination,
    )
    .option(
      '--recipient <key>',
      'Compress the backup, and encrypt it for this public key from age-keygen (repeatable)',
      collect,
    )
    .addOption(
      new Option(
        '--unencrypted',
        'Allow a backup to a bucket without --recipient. Anyone who can read the bucket can then read all data',
      ).conflicts('recipient'),
    )
    .option(
      '--keep <count>',
      "Number of this cluster's most recent backups to keep in the target folder or bucket; older backups are deleted. Default: all",
      parseKeep,
    )
    .option(
      '--every <time>',
      'Take at most one backup per period of this length, such as 1d: skip the backup if the target folder or bucket already has a backup for the current period',
      parsePeriod,
    )
    .option(
      '--place <name>',
      'Name under which the target folder or bucket appears in metadctl status and in alerts. ' +
        "Default: a name derived from the target's location",
      parsePlaceName,
    )
    .option('--force', 'Overwrite the target file if it exists')
    .option(
      '--local',
      "Back up one node's local copy of the data. This works without a quorum, but the backup may miss recent writes",
    )
    .option(
      '--from_state <file>',
      'Back up this SQLite state file instead of a running node, for example the damaged-state.db that a node keeps after repairing itself',
    )
    .option(
      '--from_data_dir <dir>',
      "Back up this data directory of a stopped node, including all writes that can be recovered from the node's Raft log",
    )
    .option(
      '--from_survivors <source...>',
      'Save the most complete copy of the data among these sources, to recover a cluster from it. ' +
        "A source is a stopped node's data directory, a backup, or the URL of a running node's manage port",
    )
    .addOption(identityOption())
    .option(
      '--salvage',
      'With --from-state: read only the database tables and ignore the indexes, so that a file with a corrupt index can still be backed up. A row with one flipped bit is corrected. The content of other damaged rows is lost, and the copy then serves no guest until metadctl confirm-restore',
    )
    .action((destination: string, flags: BackupFlags, command: Command) =>
      withClient(
        command,
        (session) =>
          backUpTo(destination, flags, session, {
            identity: flags.identity,
            connection: connectionFlagsOf(command),
            options,
          }),
        { isOffline: OFFLINE_FLAGS.some((name) => flags[name] !== undefined) },
      ),
    )
    .addHelpText('after', `${BACKUP_NOTES}${BUCKET_NOTES}`);
}

interface BackupFlags {
  readonly recipient?: readonly string[];
  readonly unencrypted?: true;
  readonly keep?: number | 'all';
  /** In milliseconds. */
  readonly every?: number;
  readonly place?: string;
  readonly force?: boolean;
  readonly local?: boolean;
  readonly from_state?: string;
  readonly from_data_dir?: string;
  readonly from_survivors?: readonly string[];
  readonly identity?: readonly string[];
  readonly salvage?: boolean;
}

const OFFLINE_FLAGS = ['from_state', 'from_data_dir', 'from_survivors'] as const;

async function backUpTo(
  destination: string,
  flags: BackupFlags,
  session: ManageSession,
  access: SourceAccess,
): Promise<void> {
  const { recipient, keep = 'all', every: everyMs, place, force = false, local = false } = flags;
  const {
    client: { cluster },
    signal,
    output,
    print,
    warn,
    show,
  } = session;
  if (flags.salvage && flags.from_state === undefined) throw usageError('--salvage needs --from-state');
  if (flags.identity !== undefined && flags.from_survivors === undefined)
    throw usageError('--identity needs --from-survivors');
  const [offlineFlag, otherFlag] = OFFLINE_FLAGS.filter((name) => flags[name] !== undefined);
  if (otherFlag !== undefined)
    throw usageError(withHyphens(`pass either --${offlineFlag} or --${otherFlag}, not both`));
  // Removes the temporary files of killed runs. This comes first, so that it also happens if this run is skipped or
  // reaches no node.
  await withFileErrors(tmpdir(), removeAbandonedCopies, 'clean');
  const encrypt = recipient && (await encrypterFor(recipient));
  if (!isUrl(destination) && !destination.endsWith('/') && !isDirectory(destination)) {
    if (flags.keep !== undefined || everyMs !== undefined || place !== undefined)
      throw usageError(
        `--keep, --every and --place need a folder or s3://BUCKET/PREFIX, not ${JSON.stringify(destination)}; to create a folder, add a trailing /`,
      );
    const saving = { file: destination, replaces: force, encrypt, signal, output, print };
    if (flags.from_state !== undefined)
      return backUp(stateFileSource(flags.from_state, warn, flags.salvage), { ...saving, local: true });
    if (flags.from_data_dir !== undefined)
      return backUp(dataDirectorySource(flags.from_data_dir, warn), { ...saving, local: true });
    if (flags.from_survivors !== undefined)
      return backUpSurvivors(flags.from_survivors, access, { ...saving, local: true });
    // If the endpoints belong to several clusters, only warn: whoever merges the clusters wants a backup first. For a
    // folder or a bucket, the attempt to record the backup gives this warning.
    const split = findSplit(await session.probeEndpoints());
    if (split !== null) warn(`the backup covers only one cluster: ${describeSplit(split)}`);
    return backUp(cluster, { ...saving, local, warn });
  }
  if (offlineFlag !== undefined)
    throw usageError(
      withHyphens(`--${offlineFlag} needs a file or a pipe as the target, not a folder or a bucket`),
    );
  if (isUrl(destination) && OBJECT_URL.test(destination))
    throw usageError(
      'metadctl names the backups in a bucket by itself; pass only s3://BUCKET/PREFIX, without a file name. If your prefix really ends in .backup, .gz or .age, end it in /',
    );
  const target = targetAt(destination, { interruption: () => signal });
  if (target instanceof Folder) target.create();
  else if (!encrypt && !flags.unencrypted)
    throw usageError(
      'anyone who can read the bucket could read all data, including secrets; pass --recipient with a public key from age-keygen, or --unencrypted to accept that',
    );
  const report = await backUpToTarget({
    cluster,
    target,
    local,
    encrypt,
    keep: keep === 'all' ? null : keep,
    everyMs,
    place,
    signal,
    // People see each step at once. A script gets one document at the end.
    print: output === 'table' ? print : () => undefined,
    warn,
  });
  show(report, { table: () => '', value: () => report.location });
}

/** `backup` has no subcommands, so it would write all data, including the secrets, to a file with such a name. */
const LIKE_SUBCOMMAND =
  /^(?:list|ls|create|save|now|verify|check|show|restore|status|schedule|prune|delete|remove|help)$/;

function parseDestination(text: string): string {
  if (!LIKE_SUBCOMMAND.test(text)) return text;
  throw usageError(
    `backup has no subcommand "${text}"; metadctl backup --help lists the related commands. To write a backup of all data, including secrets, to a file with that name, pass ./${text}`,
  );
}

const MAX_KEEP = 100_000;
const MAX_PERIOD_MS = 366 * 86_400_000;

export function parseKeep(text: string): number | 'all' {
  if (text === 'all') return text;
  if (/^[1-9]\d*$/.test(text) && Number(text) <= MAX_KEEP) return Number(text);
  throw new InvalidArgumentError(`expected a number from 1 to ${MAX_KEEP}, or all`);
}

export function parsePeriod(text: string): number {
  const ms = readDuration(text);
  if (ms > 0 && ms <= MAX_PERIOD_MS && ms % 1000 === 0) return ms;
  throw new InvalidArgumentError('expected a duration of whole seconds from 1s to 366d, such as 1h or 1d');
}

function collect(text: string, earlier: readonly string[] = []): string[] {
  return [...earlier, text];
}

export function clusterOption(): Option {
  return new Option(
    '--cluster <id>',
    'In a folder or bucket, consider only backups of the cluster with this ID. A prefix of the ID is enough',
  ).argParser((text) => {
    if (/^[\w-]{1,64}$/.test(text)) return text;
    throw new InvalidArgumentError('expected the id of a cluster, or its beginning');
  });
}

export function identityOption(): Option {
  const help =
    'File with a private key from age-keygen that can decrypt the backups, or - to read standard input (repeatable)';
  return new Option('--identity <file>', help).argParser<string[]>(collect);
}

function listCommand(options: ProgramOptions): Command {
  return new Command('backups')
    .description('List the backups in a folder or a bucket.')
    .argument('<place>', 'Location of the backups: a folder, or s3://BUCKET/PREFIX')
    .addOption(clusterOption())
    .addOption(outputOption())
    .action((target: string, flags: ListFlags) => list(target, flags, options))
    .addHelpText('after', `${LIST_NOTES}${BUCKET_NOTES}\n${EXIT_CODES}`);
}

function restoreCommand(options: ProgramOptions): Command {
  return new Command('restore')
    .description('Restore a backup into a local data directory, for the first node of a new cluster.')
    .argument(
      '<source>',
      'Backup to restore, or - to read standard input. ' +
        'If you pass a folder or s3://BUCKET/PREFIX, the newest backup there is restored',
    )
    .requiredOption('--data_dir <path>', 'Data directory to create', flagParser(SETTINGS.shape.data_dir))
    .addOption(
      new Option('--id <id>', 'ID of the new node').argParser(flagParser(SETTINGS.shape.id)).default(1),
    )
    .addOption(
      new Option(
        '--advertise_cluster <address>',
        "Address (HOST:PORT) at which other nodes will reach the new node's cluster port",
      )
        .argParser(flagParser(SETTINGS.shape.advertise_cluster))
        .default(DEFAULT_ADDRESS, DEFAULT_ADDRESS),
    )
    .option(
      '--keep_sessions',
      'For a backup from release 0.2.0, also restore the settings that specify which clients need a session token. ' +
        'Newer backups always restore these settings',
    )
    .option(
      '--after_version <version>',
      'Highest data version number that clients have seen from the old cluster. ' +
        'The new cluster starts at a higher version. Needed only if a clock was wrong',
      flagParser(integer({ min: 0, max: Number.MAX_SAFE_INTEGER - 2 ** 40 })),
    )
    .addOption(trustBackupOption())
    .addOption(identityOption())
    .addOption(clusterOption())
    .action((source: string, flags: RestoreFlags) => restore(source, flags, options))
    .addHelpText('after', `${RESTORE_NOTES}${BUCKET_NOTES}\n${EXIT_CODES}`);
}

function verifyCommand(options: ProgramOptions): Command {
  return new Command('verify')
    .description('Check a backup, or the data directory of a stopped node, for corruption.')
    .argument(
      '<source...>',
      'One or more backups, or one data directory. ' +
        'If you pass a folder or s3://BUCKET/PREFIX, the newest backup there is checked. ' +
        'If you pass several backups, their data is also compared',
    )
    .addOption(identityOption())
    .addOption(clusterOption())
    .addOption(outputOption())
    .action((paths: readonly string[], flags: VerifyFlags) => verify(paths, flags, options))
    .addHelpText('after', `${VERIFY_NOTES}${BUCKET_NOTES}\n${EXIT_CODES}`);
}

const DEFAULT_ADDRESS = '127.0.0.1:21001';

const EXIT_CODES = 'Exit code: 0 on success, 1 on failure, 2 for invalid arguments.';

const BACKUP_NOTES = `
In a folder or a bucket, the backup is compressed and named automatically. Once it appears in the
listing there, the cluster records it, so that metadctl status and metadctl check health report it.
Without a quorum, the command prints a warning and backs up the local state of one node.
A local backup is not recorded, and no older backups are removed after it. The same applies to an
unconfirmed backup, whose data no quorum has confirmed in a consistency check.

--from-survivors chooses by the term and the index of each copy's last log entry. If the copies have
different committed writes, it saves each as TARGET.N, lists their differences, and exits with code 6.

This command takes one backup. To take backups on a schedule, use
metadctl cluster schedule-backups. metadctl backups lists them, metadctl verify
checks one, and metadctl restore or metadctl cluster restore restores one.
`;

const LIST_NOTES = `
This command reads the folder or bucket directly, and needs no running cluster. To see where a cluster
stores its backups, run metadctl backup-place list. To take a backup, run metadctl backup.
`;

const BUCKET_NOTES = `
A bucket needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Optional variables are AWS_ENDPOINT_URL,
AWS_REGION, AWS_SESSION_TOKEN, AWS_CA_BUNDLE, AWS_S3_ADDRESSING_STYLE (path or virtual), AWS_S3_SSE
(AES256 or aws:kms), AWS_S3_SSE_KMS_KEY_ID, HTTPS_PROXY, HTTP_PROXY and NO_PROXY.
`;

const VERIFY_NOTES = `
The command fails when data is damaged, or when backups differ. A backup may be
gzipped or encrypted. Pass - to read one from standard input.

For a single backup or data directory, the command verifies checksums and runs SQLite's integrity checks.
These checks cannot detect a value that was wrong before it got its checksum.
If you pass several backups, the first is compared with each of the others, and up to 100 differences are
listed, without values. You can also compare a backup with the damaged-state.db that a repair leaves.
`;

const RESTORE_NOTES = `
This writes one data directory on this machine. If metadctl init created the cluster, use
metadctl cluster restore, which restores all voters over SSH.

Restore on one node only: each restore creates a separate cluster. Start the other
nodes with empty data directories and --standby, then run metadctl member add.

The new cluster has one node. Nodes of the old cluster can't join it by mistake.
Its versions are higher than before, so clients can continue to wait for
changes. Existing data is never replaced.

The new cluster serves no guest or gateway until you run metadctl confirm-restore.

To restore a backup when a node starts, use metad --restore.
`;
