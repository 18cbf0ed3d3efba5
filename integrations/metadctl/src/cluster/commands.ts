import { dirname } from 'node:path';
import { identifier, path, reasonOf } from '@metad/cluster-api/internal';
import { Command, InvalidArgumentError, Option } from 'commander';
import { printable } from '../../../operator-shared/src/text.ts';
import { daysOption } from '../access/cert.ts';
import { readRecord, refuseDuringRestore } from '../access/cluster-record.ts';
import { clusterOption, identityOption, parseKeep, parsePeriod } from '../backups/backup-commands.ts';
import { trustBackupOption } from '../backups/confirm-restore.ts';
import { usageError } from '../framework/command-error.ts';
import { flagParser } from '../framework/flag-parser.ts';
import { connectionFlagsOf, type ProgramOptions } from '../framework/manage-command.ts';
import { withFlags } from '../setup/advice.ts';
import { addAddress, nodeAddress, userName } from '../setup/commands.ts';
import type * as Code from './actions.ts';
import type { ClusterFlags, KnownCluster } from './known-cluster.ts';

// Declares `cluster`. The code of a command is loaded when it runs.

const NEW_PACKAGE = [
  '--package <file>',
  'Debian package (.deb file) to install on machines that do not have metad yet',
] as const;
const NO_QUORUM = 'Restart a voter even if the cluster loses its quorum during the restart';
const MAX_MACHINES = 1000;

export function clusterCommand(options: ProgramOptions): Command {
  const group = new Command('cluster').description(
    'Upgrade, repair, move or restore the nodes of a cluster over SSH.',
  );
  const run = async (
    flags: ClusterFlags,
    act: (code: typeof Code, cluster: KnownCluster) => Promise<void>,
  ) => {
    const code = await import('./actions.ts');
    await code.withCluster(flags, options, (cluster) => act(code, cluster));
  };

  group
    .command('upgrade')
    .description('Take a backup, then install a new metad package over SSH, one node at a time.')
    .argument('[addresses...]', 'Addresses of the nodes to upgrade. Default: all nodes', addMachines)
    .requiredOption('--package <file>', 'Debian package (.deb file) of the metad release to install')
    .option(
      '--renew',
      "After the upgrade, if any node's TLS certificate has a total lifetime of one year or less, renew the nodes' certificates without asking. " +
        'The new certificates are valid until the CA expires',
    )
    .option('--force', NO_QUORUM)
    .action((addresses, flags) => run(flags, (code, cluster) => code.upgrade(addresses, flags, cluster)));

  group
    .command('renew')
    .description(
      'Install new TLS certificates on the nodes over SSH. This also works after the current certificates have expired.',
    )
    .argument(
      '[addresses...]',
      'Addresses of the nodes whose certificates to renew. Default: all nodes',
      addMachines,
    )
    .addOption(daysOption())
    .action((addresses, flags) => run(flags, (code, cluster) => code.renew(addresses, flags.days, cluster)));

  group
    .command('schedule-backups')
    .description('Schedule encrypted backups on the voters, and take the first backup.')
    .argument(
      '[target]',
      'Where to store the backups: s3://BUCKET/PREFIX, or the absolute path of a folder on each voter. ' +
        'Required unless a schedule already exists',
    )
    .option(
      '--recipient <keys>',
      'Public keys from age-keygen to encrypt the backups for, separated by commas. ' +
        'By default, a new schedule uses the key in pki/backup.key, which is generated if it is missing',
    )
    .addOption(identityOption())
    .option(
      '--every <time>',
      'Interval between backups, at least 1h. Default for a new schedule: 1d',
      checkedBy(parseTimerPeriod),
    )
    .option(
      '--keep <count>',
      'Number of most recent backups to keep; older backups are deleted. Default for a new schedule: all',
      checkedBy(parseKeep),
    )
    .addHelpText('after', SCHEDULE_NOTES)
    .action((target, flags) => run(flags, (code, cluster) => code.scheduleBackups(target, flags, cluster)));

  group
    .command('add-learner')
    .description(
      'Set up a machine over SSH as an invited learner: a read-only node that joins with an invitation and never votes.',
    )
    .argument('<address>', 'IP address or host name of the machine to set up as a learner', nodeAddress)
    .option(
      '--for <hypervisors>',
      'Addresses of hypervisors, separated by commas, whose gateways (metadata proxies) should try the new learner first. ' +
        'The gateways are configured over SSH. ' +
        'If you have no SSH access, use metadctl gateway assign --prefer instead',
      addMachines,
    )
    .option(
      '--reports',
      'Allow the learner to forward the SSH host keys and passwords that VMs post after booting, and their presence and reload slots',
    )
    .option('--tokens', "Allow the learner to forward VMs' requests for identity tokens (JWTs)")
    .option('--force', 'Add the learner even if a voter previously used the same address')
    .option(...NEW_PACKAGE)
    .addHelpText('after', TWINS.learner)
    .action((address, flags) => run(flags, (code, cluster) => code.addLearner(address, flags, cluster)));

  group
    .command('replace')
    .description('Replace a voter that has failed or lost its data, and set up the replacement over SSH.')
    .argument('<id>', 'ID of the voter to replace', flagParser(identifier()))
    .argument(
      '[address]',
      "Address of the replacement machine. By default, the old machine is reused, and the old node's data is moved to a subfolder",
      nodeAddress,
    )
    .option(...NEW_PACKAGE)
    .addHelpText('after', TWINS.replace)
    .action((id, address, flags) => run(flags, (code, cluster) => code.replace(id, address, cluster)));

  group
    .command('move')
    .description('Reconfigure nodes over SSH after the addresses of their machines have changed.')
    .argument(
      '<addresses...>',
      'New IP addresses or host names of the machines whose address has changed',
      addAddress,
    )
    .option('--force', `${NO_QUORUM}, and move nodes even if gateways would lose contact with the cluster`)
    .addHelpText('after', TWINS.move)
    .action((addresses, flags) => run(flags, (code, cluster) => code.move(addresses, cluster)));

  group
    .command('restore')
    .description('Create a new cluster from a backup over SSH, on the existing machines or on new machines.')
    .argument(
      '[source]',
      'Backup to restore. If you pass a folder or s3://BUCKET/PREFIX, the newest backup there is restored',
    )
    .argument(
      '[addresses...]',
      'Addresses of the machines that become the voters of the new cluster. Default: the machines of the current voters',
      addAddress,
    )
    .option(
      '--checksum <hex>',
      "Restore only if the backup's checksum starts with these hex digits (at least 16). " +
        'You are then not asked for confirmation, unless a node has newer data than the backup',
      parseChecksum,
    )
    .option(
      '--force',
      'Restore even if the existing cluster still has a quorum, or a quorum cannot be ruled out',
    )
    .addOption(
      new Option('--abandon', 'Cancel an unfinished restore, and keep the old cluster').conflicts([
        'checksum',
        'force',
        'trust_backup',
      ]),
    )
    .addOption(trustBackupOption())
    .addOption(identityOption())
    .addOption(clusterOption())
    .option(...NEW_PACKAGE)
    .addHelpText('after', TWINS.restore)
    .action((source, addresses, flags) => {
      if ((source === undefined) !== (flags.abandon === true))
        throw usageError('specify either a backup to restore or --abandon, but not both');
      return run(flags, (code, cluster) =>
        flags.abandon ? code.abandonRestore(cluster) : code.restore(source, addresses, flags, cluster),
      );
    });

  for (const command of group.commands)
    command
      .option('--dry_run', 'Show the state of the machines and the planned steps, and change nothing')
      .option('--yes', 'Answer yes to all confirmation prompts')
      .option(
        '--ssh <user>',
        'User to log in as over SSH: root, or a user with sudo. ' +
          'Default: the SSH user saved by metadctl init or by a later metadctl cluster command, otherwise root',
        userName,
      )
      .option(
        '--dir <path>',
        "Directory in which metadctl init stored the cluster's CA and tokens. " +
          'Default: the directory that the context (saved connection) uses, or ./pki',
        flagParser(path()),
      )
      .option(
        '--context <name>',
        'Name of the context (saved connection) that selects the cluster. Default: the current context',
      );
  return group.addHelpText('after', NOTES);
}

const NOTES = `
These commands need the directory pki, and the Debian package on the machines.
Each command inspects all machines over SSH before it changes any, and deletes
no data. Only one command can run at a time. After a failure or an interruption,
run it again.`;

const TWINS = {
  learner: `
This sets up the machine over SSH. For a learner that you start yourself, as in a
container or from an image, use "metadctl member invite" instead.`,
  replace: `
This sets up the machine over SSH. If you start the new node yourself, as in a
container, use "metadctl member replace", which changes only the membership.`,
  move: `
This changes the settings and the certificates over SSH, and restarts the nodes.
If you do that yourself, use "metadctl member move", which changes only the membership.`,
  restore: `
This disables the old nodes and sets up all voters, over SSH. Without SSH or the Debian
package, use "metadctl restore", which only writes the data directory of one node.`,
};

const SCHEDULE_NOTES = `
If you specify a bucket, your S3 environment variables (see metadctl backup --help) are copied to
the voters. Options that you omit keep their current values. The current schedule is replaced only
after a backup with the new settings has succeeded.`;

const MEMBERSHIP_CHANGES = ['add', 'promote', 'demote', 'remove', 'replace', 'move'];

/**
 * After a `member` command has changed the members, updates the record and the context. It does so only if the token
 * file is in a key directory that `init` has created.
 */
export function updatingKeys(member: Command, options: ProgramOptions): Command {
  return member.hook('postAction', async (_, command) => {
    const { token_file, endpoints } = connectionFlagsOf(command);
    const dir = token_file && dirname(token_file);
    try {
      if (!MEMBERSHIP_CHANGES.includes(command.name()) || !dir || readRecord(dir) === null) return;
      await (await import('./actions.ts')).withCluster({ dir }, options, async (cluster) => {
        if ((await cluster.refresh(endpoints.split(','))) === undefined) return;
        if (cluster.context.endpoints.length > 0) await cluster.save();
        else cluster.keys.save(cluster.record);
      });
    } catch (error) {
      process.stderr.write(
        `metadctl: warning: ${printable(`the membership change succeeded, but may not be recorded in the key directory ${dir}: ${reasonOf(error)}`)}\n`,
      );
    }
  });
}

/**
 * Lets the `check` commands warn of an unfinished `cluster restore`. Only the key directory records that, so the nodes
 * may look healthy.
 */
export function warningOfRestore(check: Command): Command {
  return check.hook('preAction', (_, command) => {
    const { token_file } = connectionFlagsOf(command);
    try {
      refuseDuringRestore(token_file ? readRecord(dirname(token_file)) : null);
    } catch (error) {
      const advice = withFlags(reasonOf(error), { context: command.opts().context });
      process.stderr.write(`metadctl: warning: ${printable(advice)}\n`);
    }
  });
}

/** The timer gets the text as it was typed. */
function checkedBy(parse: (text: string) => unknown): (text: string) => string {
  return (text) => {
    parse(text);
    return text;
  };
}

function parseTimerPeriod(text: string): void {
  if (parsePeriod(text) < 3_600_000)
    throw new InvalidArgumentError(
      'expected at least 1h, because the systemd timer that starts the backups runs only once an hour',
    );
}

function addMachines(raw: string, earlier: readonly string[] = []): readonly string[] {
  const all = [...earlier, ...raw.split(',').map(nodeAddress)];
  if (all.length <= MAX_MACHINES) return all;
  throw new InvalidArgumentError(`expected at most ${MAX_MACHINES} addresses`);
}

function parseChecksum(text: string): string {
  if (/^[\da-f]{16,64}$/i.test(text)) return text.toLowerCase();
  throw new InvalidArgumentError('expected at least the first 16 hex digits');
}
