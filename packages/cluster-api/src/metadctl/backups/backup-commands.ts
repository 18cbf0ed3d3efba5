import { Command, Option } from 'commander';
import { SETTINGS } from '../../base/config/settings.ts';
import { flagOf } from '../command/flag.ts';
import { manageCommand, type ProgramOptions, withClient } from '../command/manage-command.ts';
import { backUp } from './backup.ts';
import { type RestoreFlags, restore } from './restore.ts';
import { verify } from './verify.ts';

/** The commands that take, check and restore backups. */
export const BACKUP_COMMANDS = { backup: backupCommand, restore: restoreCommand, verify: verifyCommand };

function backupCommand(options: ProgramOptions): Command {
  return manageCommand('backup', 'Back up a running cluster to a file or a pipe.')
    .argument('<file>', 'File to write the backup to, or - for standard output')
    .option('--force', 'Replace the file if it exists')
    .option('--local', 'Save the state of this node as it is. This works without a majority')
    .action((file: string, { force = false, local = false }: BackupFlags, command: Command) =>
      withClient(command, options, ({ client, signal, print }) =>
        backUp(client.cluster, { file, replaces: force, local, signal, print }),
      ),
    );
}

interface BackupFlags {
  readonly force?: boolean;
  readonly local?: boolean;
}

function restoreCommand(options: ProgramOptions): Command {
  return new Command('restore')
    .description('Create the data directory of a new cluster from a backup.')
    .argument('<file>', 'The backup, plain or gzipped, or - for standard input')
    .requiredOption('--data_dir <path>', 'Data directory to create', flagOf(SETTINGS.shape.data_dir))
    .addOption(
      new Option('--id <id>', 'Number of the new node').argParser(flagOf(SETTINGS.shape.id)).default(1),
    )
    .addOption(
      new Option('--advertise_cluster <address>', 'Address at which other nodes will reach the new node')
        .argParser(flagOf(SETTINGS.shape.advertise_cluster))
        .default(DEFAULT_ADDRESS, DEFAULT_ADDRESS),
    )
    .option('--keep_sessions', 'Keep the session modes of a backup from 0.2.0, too')
    .action((file: string, flags: RestoreFlags) => restore(file, flags, options))
    .addHelpText('after', `${RESTORE_NOTES}\n${EXIT_CODES}`);
}

function verifyCommand(options: ProgramOptions): Command {
  return new Command('verify')
    .description('Check a backup, or the data directory of a stopped node.')
    .argument(
      '<file|dir...>',
      'One or several backups, or one data directory. Several backups are also compared',
    )
    .action((paths: readonly string[]) => verify(paths, options))
    .addHelpText('after', `${VERIFY_NOTES}\n${EXIT_CODES}`);
}

const DEFAULT_ADDRESS = '127.0.0.1:21001';

const EXIT_CODES = 'Exit code: 0 on success, 1 on failure, 2 for invalid arguments.';

const VERIFY_NOTES = `
The command fails when data is damaged, or when backups differ. A backup may be
gzipped. Pass - to read one from standard input.

To check that all nodes have the same data, back up each node with --local while
no client writes. Then verify these backups together.
`;

const RESTORE_NOTES = `
Restore on one node only: each restore makes a separate cluster. Start the other
nodes with empty data directories and --standby, then run metadctl member add.

The new cluster has one node. Nodes of the old cluster can't join it by mistake.
Its versions are higher than before, so clients can continue to wait for
changes. Existing data is never replaced.

To restore a backup when a node starts, use metad --restore.
`;
