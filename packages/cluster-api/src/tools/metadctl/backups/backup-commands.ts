import { tmpdir } from 'node:os';
import { VERSION_STEP } from '@metad/kv-store/internal';
import { readDuration } from '@metad/metad-api/internal';
import { Command, InvalidArgumentError, Option } from 'commander';
import { removeAbandonedCopies } from '../../../common/backup-streams/temporary-copy.ts';
import { integer } from '../../../common/values/values.ts';
import { SETTINGS } from '../../../server/for-tools.ts';
import { isDirectory, isUrl, withFileErrors } from '../backup-targets/backup-target.ts';
import { Folder } from '../backup-targets/folder.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import { flagParser } from '../framework/flag-parser.ts';
import {
  type ManageSession,
  manageCommand,
  outputOption,
  type ProgramOptions,
  withClient,
} from '../framework/manage-command.ts';
import { describeSplit, findSplit } from '../framework/same-cluster-check.ts';
import { encrypterFor } from './age-encryption.ts';
import { dataDirectorySource, stateFileSource } from './backup-of-state.ts';
import { backUp } from './backup-to-file.ts';
import { backUpToTarget } from './backup-to-target.ts';
import { OBJECT_URL, targetAt } from './find-backup.ts';
import { type ListFlags, list } from './list.ts';
import { backupPlaceCommand, parsePlaceName } from './place-commands.ts';
import { type RestoreFlags, restore } from './restore.ts';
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
  verify: verifyCommand,
};

function backupCommand(options: ProgramOptions): Command {
  return manageCommand('backup', 'Back up a running cluster to a file, a pipe, a folder or a bucket.')
    .argument(
      '<target>',
      'A file, - for standard output, a folder (it exists, or ends in /), or s3://BUCKET/PREFIX',
    )
    .option('--recipient <key>', 'Compress and encrypt for this public key of age. Can be repeated', collect)
    .option(
      '--keep <count>',
      "In a folder or bucket, remove this cluster's backups beyond this number (default: all)",
      parseKeep,
    )
    .option(
      '--every <time>',
      'In a folder or bucket, make only one backup in each period of this length, such as 1d',
      parsePeriod,
    )
    .option(
      '--place <name>',
      'Name of the folder or bucket in status and alerts (default: made from its location)',
      parsePlaceName,
    )
    .option('--force', 'Replace the file if it exists')
    .option('--local', 'Save the state of this node as it is. This works without a majority')
    .option(
      '--from_state <file>',
      "Save this state file instead of asking a node, such as a repair's damaged-state.db",
    )
    .option(
      '--from_data_dir <dir>',
      'Save the data of a stopped node, including all writes that can be recovered from its log',
    )
    .option('--salvage', 'With --from_state: read only the tables, so that a damaged index does no harm')
    .action((destination: string, flags: BackupFlags, command: Command) =>
      withClient(command, options, (session) => backUpTo(destination, flags, session)),
    )
    .addHelpText('after', `${BACKUP_NOTES}${BUCKET_NOTES}`);
}

interface BackupFlags {
  readonly recipient?: readonly string[];
  readonly keep?: number | 'all';
  /** In milliseconds. */
  readonly every?: number;
  readonly place?: string;
  readonly force?: boolean;
  readonly local?: boolean;
  readonly from_state?: string;
  readonly from_data_dir?: string;
  readonly salvage?: boolean;
}

async function backUpTo(destination: string, flags: BackupFlags, session: ManageSession): Promise<void> {
  const { recipient, keep = 'all', every: everyMs, place, force = false, local = false } = flags;
  const {
    client: { cluster },
    signal,
    output,
    print,
    warn,
    show,
  } = session;
  if (flags.salvage && flags.from_state === undefined)
    throw new CommandError('--salvage needs --from_state', EXIT.usage);
  if (flags.from_state !== undefined && flags.from_data_dir !== undefined)
    throw new CommandError('pass either --from_state or --from_data_dir, not both', EXIT.usage);
  // Removes the temporary files of killed runs. This comes first, so that it also happens if this run is skipped or
  // reaches no node.
  await withFileErrors(tmpdir(), removeAbandonedCopies, 'clean');
  const encrypt = recipient && (await encrypterFor(recipient));
  if (!isUrl(destination) && !destination.endsWith('/') && !isDirectory(destination)) {
    if (flags.keep !== undefined || everyMs !== undefined || place !== undefined)
      throw new CommandError(
        `--keep, --every and --place need a folder or s3://BUCKET/PREFIX, not ${JSON.stringify(destination)}; end a new folder in /`,
        EXIT.usage,
      );
    const saving = { file: destination, replaces: force, encrypt, signal, output, print };
    if (flags.from_state !== undefined)
      return backUp(stateFileSource(flags.from_state, flags.salvage), { ...saving, local: true });
    if (flags.from_data_dir !== undefined)
      return backUp(dataDirectorySource(flags.from_data_dir, warn), { ...saving, local: true });
    // If the endpoints belong to several clusters, only warn: whoever merges the clusters wants a backup first. For a
    // folder or a bucket, the attempt to record the backup gives this warning.
    const split = findSplit(await session.probeEndpoints());
    if (split !== null) warn(`the backup is of only one cluster: ${describeSplit(split)}`);
    return backUp(cluster, { ...saving, local, warn });
  }
  const offlineFlag = (['from_state', 'from_data_dir'] as const).find((name) => flags[name] !== undefined);
  if (offlineFlag !== undefined)
    throw new CommandError(
      `--${offlineFlag} needs a file or a pipe as the target, not a folder or a bucket`,
      EXIT.usage,
    );
  if (isUrl(destination) && OBJECT_URL.test(destination))
    throw new CommandError(
      'metadctl names the backups in a bucket by itself; pass only s3://BUCKET/PREFIX, and end it in / if the prefix ends in .backup, .gz or .age',
      EXIT.usage,
    );
  const target = targetAt(destination, { interruption: () => signal });
  if (target instanceof Folder) target.create();
  else if (!encrypt) warn('without --recipient, whoever can read the bucket can read all data');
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
  throw new InvalidArgumentError('expected whole seconds up to 366d, such as 1h or 1d');
}

function collect(text: string, earlier: readonly string[] = []): string[] {
  return [...earlier, text];
}

export function clusterOption(): Option {
  return new Option(
    '--cluster <id>',
    'Only the backups of this cluster. The beginning of its id is enough',
  ).argParser((text) => {
    if (/^[\w-]{1,64}$/.test(text)) return text;
    throw new InvalidArgumentError('expected the id of a cluster, or its beginning');
  });
}

export function identityOption(): Option {
  const help = 'File from age-keygen with a private key, or - for standard input. Can be repeated';
  return new Option('--identity <file>', help).argParser<string[]>(collect);
}

function listCommand(options: ProgramOptions): Command {
  return new Command('backups')
    .description('List the backups in a folder or a bucket.')
    .argument('<place>', 'A folder, or s3://BUCKET/PREFIX')
    .addOption(clusterOption())
    .addOption(outputOption())
    .action((target: string, flags: ListFlags) => list(target, flags, options))
    .addHelpText('after', `${LIST_NOTES}${BUCKET_NOTES}\n${EXIT_CODES}`);
}

function restoreCommand(options: ProgramOptions): Command {
  return new Command('restore')
    .description('Create the data directory of a new cluster from a backup.')
    .argument('<source>', 'A backup, - for standard input, or a folder or s3://BUCKET/PREFIX for its newest')
    .requiredOption('--data_dir <path>', 'Data directory to create', flagParser(SETTINGS.shape.data_dir))
    .addOption(
      new Option('--id <id>', 'Number of the new node').argParser(flagParser(SETTINGS.shape.id)).default(1),
    )
    .addOption(
      new Option('--advertise_cluster <address>', 'Address at which other nodes will reach the new node')
        .argParser(flagParser(SETTINGS.shape.advertise_cluster))
        .default(DEFAULT_ADDRESS, DEFAULT_ADDRESS),
    )
    .option('--keep_sessions', 'Keep the session modes of a backup from 0.2.0, too')
    .option(
      '--after_version <version>',
      'Start above this version, too: the highest one that clients have seen',
      flagParser(integer({ min: 0, max: Number.MAX_SAFE_INTEGER - VERSION_STEP })),
    )
    .addOption(identityOption())
    .addOption(clusterOption())
    .action((source: string, flags: RestoreFlags) => restore(source, flags, options))
    .addHelpText('after', `${RESTORE_NOTES}${BUCKET_NOTES}\n${EXIT_CODES}`);
}

function verifyCommand(options: ProgramOptions): Command {
  return new Command('verify')
    .description('Check a backup, or the data directory of a stopped node.')
    .argument(
      '<source...>',
      'Backups, folders or s3://BUCKET/PREFIX for their newest, or one data directory. Several backups are also compared',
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
In a folder or a bucket, the backup is compressed and gets its own name. If the
listing there shows it, the cluster records it for status and check health.
Without a majority, a backup is a local one, with a warning. A local or an
unconfirmed backup is not recorded, and removes no older backups.

This command takes one backup. To take them by a timer, use
metadctl cluster schedule-backups. metadctl backups lists them, metadctl verify
checks one, and metadctl restore or metadctl cluster restore brings one back.
`;

const LIST_NOTES = `
This reads the place itself, and needs no cluster. To see which places a cluster
has used, run metadctl backup-place list. To take a backup, run metadctl backup.
`;

const BUCKET_NOTES = `
A bucket needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Also read are
AWS_ENDPOINT_URL, AWS_REGION, AWS_SESSION_TOKEN, AWS_CA_BUNDLE,
AWS_S3_ADDRESSING_STYLE (path or virtual), AWS_S3_SSE (AES256 or aws:kms),
AWS_S3_SSE_KMS_KEY_ID, HTTPS_PROXY, HTTP_PROXY and NO_PROXY.
`;

const VERIFY_NOTES = `
The command fails when data is damaged, or when backups differ. A backup may be
gzipped or encrypted. Pass - to read one from standard input.

One backup or directory gets only checksums and SQLite's checks, which don't find
a value that was wrong before. Of several backups, the first is compared with
each other one, and up to 100 differences are listed, without values. A repair's
damaged-state.db can stand for a backup there.
`;

const RESTORE_NOTES = `
This writes one data directory on this machine. If metadctl init made the
cluster, use metadctl cluster restore, which restores all voters over SSH.

Restore on one node only: each restore makes a separate cluster. Start the other
nodes with empty data directories and --standby, then run metadctl member add.

The new cluster has one node. Nodes of the old cluster can't join it by mistake.
Its versions are higher than before, so clients can continue to wait for
changes. Existing data is never replaced.

To restore a backup when a node starts, use metad --restore.
`;
