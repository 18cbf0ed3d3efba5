import { dirname } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { reasonOf } from '../../../common/process/reason.ts';
import { identifier, path } from '../../../common/values/values.ts';
import { printable } from '../../shared/text.ts';
import { clusterOption, identityOption, parseKeep, parsePeriod } from '../backups/backup-commands.ts';
import { withFlags } from '../bootstrap/advice.ts';
import { addAddress, nodeAddress, userName } from '../bootstrap/commands.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import { flagParser } from '../framework/flag-parser.ts';
import { connectionFlagsOf, type ProgramOptions } from '../framework/manage-command.ts';
import { daysOption } from '../setup/cert.ts';
import { readRecord, refuseDuringRestore } from '../setup/cluster-record.ts';
import type * as Code from './actions.ts';
import type { ClusterFlags, KnownCluster } from './known-cluster.ts';

// Declares `cluster`. The code of a command is loaded when it runs.

const NEW_PACKAGE = ['--package <file>', 'Install this Debian package where metad is missing'] as const;
const NO_QUORUM = 'Restart a voter even if the cluster loses its quorum during the restart';
const MAX_MACHINES = 1000;

export function clusterCommand(options: ProgramOptions): Command {
  const group = new Command('cluster').description(
    'Upgrade, repair, move or restore the machines of a cluster.',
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
    .description('Take a backup, and install a package on one node after the other.')
    .argument('[addresses...]', 'Only these machines. Default: all', addMachines)
    .requiredOption('--package <file>', 'The new Debian package')
    .option(
      '--renew',
      'Also renew the certificates, without confirmation, if any was issued for a year or less',
    )
    .option('--force', NO_QUORUM)
    .action((addresses, flags) => run(flags, (code, cluster) => code.upgrade(addresses, flags, cluster)));

  group
    .command('renew')
    .description('Give the nodes new certificates, even if the current certificates have expired.')
    .argument('[addresses...]', 'Only these machines. Default: all', addMachines)
    .addOption(daysOption())
    .action((addresses, flags) => run(flags, (code, cluster) => code.renew(addresses, flags.days, cluster)));

  group
    .command('schedule-backups')
    .description('Schedule encrypted backups on the voters, and take the first backup.')
    .argument('[target]', 's3://BUCKET/PREFIX, or a folder on each voter')
    .option(
      '--recipient <keys>',
      'Encrypt for these age public keys, separated by commas. Default: generate a key in pki/backup.key',
    )
    .addOption(identityOption())
    .option('--every <time>', 'Interval between backups. Default: 1d', checkedBy(parseTimerPeriod))
    .option('--keep <count>', 'Number of backups to keep. Default: all', checkedBy(parseKeep))
    .addHelpText('after', SCHEDULE_NOTES)
    .action((target, flags) => run(flags, (code, cluster) => code.scheduleBackups(target, flags, cluster)));

  group
    .command('add-learner')
    .description('Set up an invited learner (a non-voting read replica) that gateways can use.')
    .argument('<address>', 'Address of the machine for the learner', nodeAddress)
    .option(
      '--for <hypervisors>',
      'Configure the gateways at these addresses over SSH to prefer the learner. Without SSH, use gateway assign --prefer',
      addMachines,
    )
    .option('--reports', 'Allow the learner to forward the SSH host keys and passwords that guests report')
    .option('--tokens', 'Allow the learner to forward requests for identity tokens')
    .option('--force', 'Add the learner even if its address belonged to a voter')
    .option(...NEW_PACKAGE)
    .addHelpText('after', TWINS.learner)
    .action((address, flags) => run(flags, (code, cluster) => code.addLearner(address, flags, cluster)));

  group
    .command('replace')
    .description('Replace a dead voter, or one that has lost its data.')
    .argument('<id>', 'ID of the voter to replace', flagParser(identifier()))
    .argument(
      '[address]',
      'Address of a new machine. Default: reuse the old machine, and move its data to a subfolder',
      nodeAddress,
    )
    .option(...NEW_PACKAGE)
    .addHelpText('after', TWINS.replace)
    .action((id, address, flags) => run(flags, (code, cluster) => code.replace(id, address, cluster)));

  group
    .command('move')
    .description('Move nodes to the new addresses of their machines.')
    .argument('<addresses...>', 'The new addresses', addAddress)
    .option('--force', `${NO_QUORUM}, and move nodes even if gateways would lose contact with the cluster`)
    .addHelpText('after', TWINS.move)
    .action((addresses, flags) => run(flags, (code, cluster) => code.move(addresses, cluster)));

  group
    .command('restore')
    .description('Create a new cluster from a backup, on old or new machines.')
    .argument('[source]', 'A backup, or a folder or s3://BUCKET/PREFIX to use the newest backup there')
    .argument('[addresses...]', 'The machines of the voters. Default: the current voters', addAddress)
    .option(
      '--checksum <hex>',
      'Require the backup checksum to start with these digits. Skips the confirmation, unless a node has newer data',
      parseChecksum,
    )
    .option('--force', 'Restore even if the existing cluster has a quorum, or may have one')
    .addOption(
      new Option('--abandon', 'Give up an unfinished restore, and keep the old cluster').conflicts([
        'checksum',
        'force',
      ]),
    )
    .addOption(identityOption())
    .addOption(clusterOption())
    .option(...NEW_PACKAGE)
    .addHelpText('after', TWINS.restore)
    .action((source, addresses, flags) => {
      if ((source === undefined) !== (flags.abandon === true))
        throw new CommandError('specify either a backup to restore or --abandon, but not both', EXIT.usage);
      return run(flags, (code, cluster) =>
        flags.abandon ? code.abandonRestore(cluster) : code.restore(source, addresses, flags, cluster),
      );
    });

  for (const command of group.commands)
    command
      .option('--dry_run', 'Show the machines and the plan, and change nothing')
      .option('--yes', 'Answer each question with yes')
      .option(
        '--ssh <user>',
        'SSH user: root, or a user with sudo. Default: the user from the last change, or root',
        userName,
      )
      .option(
        '--dir <path>',
        'Directory with the keys. Default: the key directory of the context, or pki',
        flagParser(path()),
      )
      .option('--context <name>', 'Context of the cluster. Default: the current one');
  return group.addHelpText('after', NOTES);
}

const NOTES = `
These commands need the directory pki, and the Debian package on the machines.
Each command inspects all machines over SSH before it changes any, and deletes no data.
Only one command can run at a time. After a failure or an interruption, run it again.`;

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
    throw new InvalidArgumentError('expected at least 1h, because the timer runs once an hour');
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
