import { type Command, InvalidArgumentError, Option } from 'commander';
import { collect, parseMergedPath, parseNetwork, parseWrittenPath } from '../framework/argument-parsers.ts';
import { EXIT, usageError } from '../framework/command-error.ts';
import { manageCommand, withClient } from '../framework/manage-command.ts';
import { EXPOSE } from '../hosts/grant-flags.ts';
import { TAKE_DATA } from '../hosts/host-flags.ts';
import { allProfiles } from '../hosts/profiles.ts';
import type { ApplyFlags, InputFlags } from './apply.ts';
import type { ExportFlags } from './export.ts';

// This file only declares the commands. Their code is imported when they run, so that it does not slow the start of
// other commands.

const APPLY_NOTES = `
Apply changes only what the files define. A list is replaced as a whole.
A CSV file needs columns for names and addresses; other columns become the host's data.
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
    .option('--dry_run', 'Show the planned changes without applying them')
    .option('--yes', 'Do not ask for confirmation')
    .option(...EXPOSE);
}

export function exportCommand(): Command {
  return manageCommand(
    'export',
    "Write the cluster's data, hosts, profiles, IP ranges, networks and cloud-init files to a folder that metadctl apply can read.",
  )
    .argument('<folder>', 'Folder to write the exported files to', parseFile)
    .option(
      '--exclude <path>',
      "Do not export the data at this path. The path may contain the wildcard *, as in '/roles/*/secret'. " +
        'To omit all cloud-init files, pass the word "cloud-init" instead of a path (repeatable)',
      collect(parseExclusion),
    )
    .option('--force', 'Overwrite an earlier export in the folder')
    .action(async (folder: string, flags: ExportFlags, command: Command) => {
      const { exportTo } = await import('./export.ts');
      await withClient(command, (session) => exportTo(folder, flags, session));
    });
}

export function applyCommand(): Command {
  return planCommand(
    'apply',
    'Update the cluster to match the configuration in a folder, a YAML or JSON file, or a CSV file of hosts.',
  )
    .argument('<folder|file>', 'Folder or file to apply, or - to read standard input', parseFile)
    .option(
      '--prune <path|network>',
      'Also delete everything below this data path (such as /nodes) or in this network, unless the applied files define it (repeatable)',
      collect(parseScope),
    )
    .option(
      '--exit_code',
      `With --dry-run: exit with code ${EXIT.differs} if applying the files would change the cluster`,
    )
    .option(
      '--literal',
      'Write access rules and mapping targets even if they look misspelled, or a forbid rule is overridden',
    )
    .option(
      '--take_over',
      'Allow a host to take an address that is already in use, and allow a CSV file to move a host to another network or tenant',
    )
    .option(...TAKE_DATA)
    .addOption(
      new Option(
        '--format <format>',
        'Format of the file, if it cannot be detected from the file name',
      ).choices(['json', 'yaml', 'csv']),
    )
    .option(
      '--name_column <heading>',
      'CSV column that contains the host names. Default: detected from the headings',
    )
    .option(
      '--name_prefix_column <heading>',
      "Prefix each host name with the row's value in this CSV column, for example to make names unique across tenants (repeatable)",
      collect(String),
    )
    .option(
      '--fix_names',
      'Convert invalid host and network names in a CSV file to valid names. For example, the host "Mail server" becomes Mail-server',
    )
    .option(
      '--address_column <heading>',
      "CSV column that contains the hosts' IP addresses (repeatable). " +
        'Pass "none" to register no IP addresses. Default: detected automatically',
      collect(String),
    )
    .option(
      '--mac_column <heading>',
      "CSV column that contains the hosts' MAC addresses (repeatable)",
      collect(String),
    )
    .option('--tenant_column <heading>', "CSV column that contains each host's tenant (owner)")
    .option(
      '--network_column <heading>',
      "CSV column that contains the name of the network that each host's addresses belong to",
    )
    .option(
      '--cloud_init_column <heading>',
      "CSV column that contains the path to each host's user-data file, or to a folder of cloud-init files",
    )
    .option(
      '--profile_column <heading>',
      "CSV column that contains each host's profiles (shared cloud-init files and data), such as base,web",
    )
    .option(
      '--meta_column <heading>',
      "CSV column to store in each host's cloud-init meta-data, with the column heading as the key (repeatable)",
      collect(String),
    )
    .option(
      '--data_column <heading>',
      "CSV column to store in each host's data at /nodes/NAME (repeatable). " +
        'Pass "none" to store no columns. Default: all columns that are not used for another purpose. ' +
        'A column that suggests a secret is stored only if you pass it here',
      collect(String),
    )
    .option(
      '--ignore_column <heading>',
      'CSV column to leave out, even if it suggests a tenant, a network or more addresses (repeatable)',
      collect(String),
    )
    .option(
      '--network <network>',
      'Network for the addresses in a CSV file that are not written as ADDRESS@NETWORK',
      parseNetwork,
    )
    .addOption(
      new Option(
        '--skip_invalid',
        'Skip invalid rows of a CSV file with a warning, instead of failing',
      ).conflicts('prune'),
    )
    .addHelpText('after', APPLY_NOTES)
    .action(async (source: string, flags: ApplyFlags & InputFlags, command: Command) => {
      if (flags.exit_code && !flags.dry_run) throw usageError('--exit-code needs --dry-run');
      const { apply, readDesiredState } = await import('./apply.ts');
      // Only the cluster can tell which rows have an unknown profile. Other input is checked before connecting.
      const desired = flags.skip_invalid && flags.profile_column ? null : readDesiredState(source, flags);
      await withClient(command, async (session) => {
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
  return text.startsWith('/') ? parseWrittenPath(text) : parseNetwork(text);
}

function parseExclusion(text: string): string {
  if (text.startsWith('/')) return parseMergedPath(text);
  if (text === 'cloud-init') return text;
  throw new InvalidArgumentError("Expected a path such as '/roles/*/secret', or cloud-init.");
}
