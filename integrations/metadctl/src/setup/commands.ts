import { formatAddress, isLoopback, parseAddress, path } from '@metad/cluster-api/internal';
import { Command, InvalidArgumentError, Option } from 'commander';
import { hostAddress } from '../access/cert.ts';
import { isUserName } from '../access/cluster-record.ts';
import { parseNetwork } from '../framework/argument-parsers.ts';
import { flagParser } from '../framework/flag-parser.ts';
import type { ProgramOptions } from '../framework/manage-command.ts';
import type { InitFlags } from './init.ts';
import type { SetupFlags } from './setup.ts';

// Declares `init` and `setup`. Their code is loaded when they run.

const MAX_NODES = 9;

export function initCommand(options: ProgramOptions): Command {
  return new Command('init')
    .description(
      'Create a cluster: generate its certificates and tokens, a setup file for each node, and a saved connection for metadctl.',
    )
    .argument('<addresses...>', `IP addresses or host names of the voters, at most ${MAX_NODES}`, addAddress)
    .option(
      '--ssh <user>',
      'Also set up each machine over SSH, logging in as this user: root, or a user with sudo',
      userName,
    )
    .option(
      '--package <file>',
      'With --ssh: Debian package (.deb file) to install on machines that do not have metad yet',
    )
    .option(
      '--add',
      'Add the machines as voters to the existing cluster of the current context (saved connection), instead of creating a cluster',
    )
    .addOption(listenOption())
    .option(
      '--dir <path>',
      "Directory in which to store the cluster's CA, tokens and node setup files. Default: ./pki",
      flagParser(path()),
    )
    .option('--context <name>', 'Name of the context (saved connection) for the cluster. Default: prod')
    .addHelpText('after', INIT_NOTES)
    .action(async (addresses: readonly string[], flags: InitFlags) =>
      (await import('./init.ts')).init(addresses, flags, options),
    );
}

export function setupCommand(options: ProgramOptions): Command {
  return new Command('setup')
    .description('Configure this machine as a cluster node, and start the metad service.')
    .argument(
      '[file]',
      'Setup file that metadctl init generated for this machine, or - to read standard input. ' +
        'Omit this argument to create a new single-node cluster',
    )
    .option(
      '--dry_run',
      'Check that this machine can be set up from the setup file, and change nothing. Requires the file argument',
    )
    .option(
      '--address <address>',
      'When creating a single-node cluster, the address at which other machines reach this machine. ' +
        'Default: the address of the interface with the default route',
      nodeAddress,
    )
    .addOption(listenOption())
    .option(
      '--bridge <bridge>',
      'When creating a single-node cluster, also set up a gateway (metadata proxy) on this machine for the VMs on this bridge',
    )
    .option(
      '--network <name>',
      'With --bridge: name of the metad network (address space) for the VMs on the bridge. Default: lan',
      parseNetwork,
    )
    .option(
      '--context <name>',
      'When creating a single-node cluster, the name of the context (saved connection) to create for metadctl. Default: prod',
    )
    .addHelpText('after', SETUP_NOTES)
    .action(async (file: string | undefined, flags: SetupFlags) =>
      (await import('./setup.ts')).setup(file, flags, options),
    );
}

const INIT_NOTES = `
For example, three voters, and later two more:

  metadctl init 10.0.0.1 10.0.0.2 10.0.0.3 --ssh root --package metad_*_amd64.deb
  metadctl init --add 10.0.0.4 10.0.0.5 --ssh root --package metad_*_amd64.deb

Without --ssh, run "metadctl setup FILE" on each machine, then this command again.
After a failure, run it again. It keeps all keys, settings and data that exist,
and never bootstraps a second cluster.

--add needs the directory pki, and sets up the machines. For a node that you
have started yourself, as in a container, use "metadctl member add" instead.`;

const SETUP_NOTES = `
This command needs root and the Debian package. It writes only missing files in /etc/metad, and
refuses a machine with the keys, settings or data of another node.
After a failure, run it again.`;

/** The value applies to all nodes, so it may have a loopback address or none, but not that of one machine. */
function listenOption(): Option {
  return new Option(
    '--listen <:port>',
    'Port on which new nodes serve metadata to clients. Default: :80, or :8080 on a Proxmox machine',
  ).argParser((raw) => {
    const address = parseAddress(raw);
    if (address !== null && (address.host === null || isLoopback(address))) return formatAddress(address);
    throw new InvalidArgumentError('expected a port such as :8080 or 127.0.0.1:8080');
  });
}

export function addAddress(raw: string, earlier: readonly string[] = []): readonly string[] {
  const addresses = [...earlier, ...raw.split(',').map(nodeAddress)];
  if (new Set(addresses).size < addresses.length)
    throw new InvalidArgumentError('expected each machine once');
  if (addresses.length > MAX_NODES)
    throw new InvalidArgumentError(
      `expected at most ${MAX_NODES} voters; to add more nodes as non-voting learners, run metadctl member invite`,
    );
  return addresses;
}

/** A node on loopback could never grow, and would bootstrap a new cluster whenever its data directory is empty. */
export function nodeAddress(raw: string): string {
  if (raw.includes('@'))
    throw new InvalidArgumentError('expected only the address; specify the user with --ssh');
  // A pattern after --package can match several files, and their names are valid host names.
  if (raw.endsWith('.deb'))
    throw new InvalidArgumentError('expected an address; --package takes one file, metad_VERSION_ARCH.deb');
  const host = hostAddress(raw.trim());
  if (!isLoopback({ host, port: 0 })) return host;
  throw new InvalidArgumentError('expected an address that other machines can reach');
}

export function userName(raw: string): string {
  if (isUserName(raw)) return raw;
  throw new InvalidArgumentError('expected the name of a user, such as root');
}
