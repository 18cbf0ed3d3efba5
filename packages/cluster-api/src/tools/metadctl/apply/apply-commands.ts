import { canonicalPath } from '@metad/kv-store';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { collect, parseNetwork } from '../framework/argument-parsers.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import { manageCommand, type ProgramOptions, withClient } from '../framework/manage-command.ts';
import { allProfiles } from '../hosts/profiles.ts';
import type { ApplyFlags, InputFlags } from './apply.ts';
import type { ExportFlags } from './export.ts';

// This file only declares the commands. Their code is imported when they run, so that it does not slow the start of
// other commands.

const APPLY_NOTES = `
Apply changes only what the files define. A list is replaced as a whole.
A table needs columns for names and addresses; other columns become the host's data.
--prune /profiles also removes unused profiles. --prune skips enrolled hosts and their data.

  metadctl apply fleet/ --prune /nodes --prune default
  metadctl apply fleet/ --dry-run --exit-code
  metadctl apply hosts.csv
  metadctl apply vms.csv --name-column 'DNS Name' --data-column Cluster
  metadctl apply vms.csv --mac-column MAC --network-column Network --cloud-init-column Boot`;

/**
 * Creates a command that shows a plan and asks for confirmation before it writes. `apply` and the `import` commands are
 * built on it.
 */
export function planCommand(name: string, description: string): Command {
  return manageCommand(name, description)
    .option('--dry_run', 'Show the plan, and change nothing')
    .option('--yes', 'Do not ask for confirmation');
}

/** `export`: writes the cluster's content as files. */
export function exportCommand(options: ProgramOptions): Command {
  return manageCommand('export', 'Write data, hosts, profiles, ranges, networks and boot files to a folder.')
    .argument('<folder>', 'Folder for the files', parseFile)
    .option(
      '--exclude <path>',
      'Omit a data path (* is a wildcard), or "cloud-init" to omit all boot files (repeatable)',
      collect(parseExclusion),
    )
    .option('--force', 'Replace the files of an earlier export')
    .action(async (folder: string, flags: ExportFlags, command: Command) => {
      const { exportTo } = await import('./export.ts');
      await withClient(command, options, (session) => exportTo(folder, flags, session));
    });
}

/** `apply`: makes the cluster match files. */
export function applyCommand(options: ProgramOptions): Command {
  return planCommand(
    'apply',
    'Make the cluster match a folder, a YAML or JSON file, or a CSV table of hosts.',
  )
    .argument('<folder|file>', 'Folder or file to apply; - is standard input', parseFile)
    .option(
      '--prune <path|network>',
      'Remove everything in this path or network that is not in the files (repeatable)',
      collect(parseScope),
    )
    .option('--exit_code', `With --dry-run: exit with ${EXIT.differs} if the plan has changes`)
    .option(
      '--take_over',
      'Allow reassigning an address that is in use, or moving a host in a table to another network or tenant',
    )
    .addOption(
      new Option(
        '--format <format>',
        'Format of the file, if it cannot be detected from the file name',
      ).choices(['json', 'yaml', 'csv']),
    )
    .option('--name_column <heading>', 'Column of a table with the names of the hosts')
    .option(
      '--name_prefix_column <heading>',
      'Prefix each host name with the value in this table column, such as the tenant (repeatable)',
      collect(String),
    )
    .option(
      '--fix_names',
      'Make the names of hosts and networks in a table valid: "Mail server" becomes Mail-server',
    )
    .option(
      '--address_column <heading>',
      'Column of a table with IP addresses, or "none" (repeatable)',
      collect(String),
    )
    .option('--mac_column <heading>', 'Column of a table with MAC addresses (repeatable)', collect(String))
    .option('--tenant_column <heading>', 'Column of a table with the tenants of the hosts')
    .option('--network_column <heading>', "Column of a table with the network of each row's addresses")
    .option('--cloud_init_column <heading>', 'Column of a table with paths of user-data files or of folders')
    .option('--profile_column <heading>', 'Column of a table with the profiles of the hosts')
    .option(
      '--meta_column <heading>',
      'Column of a table to store in the meta-data of each host, with the heading as the key (repeatable)',
      collect(String),
    )
    .option(
      '--data_column <heading>',
      'Store only this column of a table as data, or "none" (repeatable)',
      collect(String),
    )
    .option(
      '--network <network>',
      'Network of the hosts in a table, unless an address is written as ADDRESS@NETWORK',
      parseNetwork,
    )
    .addOption(
      new Option('--skip_invalid', 'Leave out the invalid rows of a table, with warnings').conflicts('prune'),
    )
    .addHelpText('after', APPLY_NOTES)
    .action(async (source: string, flags: ApplyFlags & InputFlags, command: Command) => {
      if (flags.exit_code && !flags.dry_run)
        throw new CommandError('--exit-code needs --dry-run', EXIT.usage);
      const { apply, readDesiredState } = await import('./apply.ts');
      // Only the cluster can tell which rows have an unknown profile. Other input is checked before connecting.
      const desired = flags.skip_invalid && flags.profile_column ? null : readDesiredState(source, flags);
      await withClient(command, options, async (session) => {
        if (desired !== null) return await apply(desired, flags, session);
        const storedProfiles = new Set((await allProfiles(session)).map(({ name }) => name));
        return await apply(readDesiredState(source, { ...flags, storedProfiles }), flags, session);
      });
    });
}

/** Refuses an empty name, because an unset variable in a script must not mean the working directory. */
function parseFile(text: string): string {
  if (text !== '') return text;
  throw new InvalidArgumentError('Expected a file or folder name, or . for the current folder.');
}

/** Parses a value of `--prune`: a path of the data, or the name of a network. */
function parseScope(text: string): string {
  if (text.includes('*')) throw new InvalidArgumentError('Expected a path without *.');
  if (text.split('/').includes('..')) throw new InvalidArgumentError('Expected a path without "..".');
  return text.startsWith('/') ? canonicalPath(text) : parseNetwork(text);
}

function parseExclusion(text: string): string {
  if (text.startsWith('/')) return canonicalPath(text);
  if (text === 'cloud-init') return text;
  throw new InvalidArgumentError("Expected a path such as '/roles/*/secret', or cloud-init.");
}
