import { MAX_FILE_BYTES, size } from '@metad/cluster-api/internal';
import { canonicalPath } from '@metad/kv-store/internal';
import { Command, InvalidArgumentError, Option } from 'commander';
import { planCommand } from '../apply/apply-commands.ts';
import { parseNetwork } from '../framework/argument-parsers.ts';
import { flagParser } from '../framework/flag-parser.ts';
import { withClient } from '../framework/manage-command.ts';
import type { ImportFlags, Source } from './import.ts';

/** The code of the import is loaded only when the command runs. */
export function importCommand(): Command {
  const run = async (source: Source, flags: ImportFlags, command: Command): Promise<void> => {
    const { importFrom } = await import('./import.ts');
    await withClient(command, (session) => importFrom(source, flags, session));
  };
  const metad = serverCommand(
    'metad',
    'Import data, mappings and access rules from the manage port of a server that runs the original, etcd-based Metad.',
  )
    .option(
      '--network <network>',
      'Network (named address space) to import the clients\' mappings and access rules into. Default: the network "default"',
      parseNetwork,
    )
    .action((url: URL, flags: ImportFlags, command: Command) => run({ type: 'metad', url }, flags, command));
  const etcd = serverCommand(
    'etcd',
    'Import keys from etcd. If the original Metad stored groups of mappings and access rules there, each group becomes a network.',
  )
    .option(
      '--prefix <path>',
      'Import only the data keys below this prefix, and strip the prefix from their paths',
      (path) => canonicalPath(path),
    )
    .option(
      '--group <group[=network]>',
      'Import mappings and access rules only from this group of the original Metad (repeatable). ' +
        'The group becomes a network with the same name, unless you write GROUP=NETWORK. Default: all groups',
      addGroup,
    )
    .option('--source_user <name>', 'User name for etcd authentication')
    .option('--source_password_file <path>', 'File with the password of the etcd user')
    .action((url: URL, flags: ImportFlags, command: Command) => run({ type: 'etcd', url }, flags, command));
  const consul = sourceCommand('consul', 'Import keys from a file written by consul kv export.')
    .argument('<file>', 'File with the output of consul kv export, or - to read standard input')
    .action((file: string, flags: ImportFlags, command: Command) =>
      run({ type: 'consul', file }, flags, command),
    );
  return new Command('import')
    .description('Import data from etcd, Consul or the original Metad.')
    .addCommand(metad)
    .addCommand(etcd)
    .addCommand(consul);
}

function sourceCommand(name: string, description: string): Command {
  return planCommand(name, description)
    .option(
      '--prune',
      'Remove the values, mappings and access rules that the cluster has, but the source does not have',
    )
    .addOption(
      new Option(
        '--merge',
        'Keep the values, mappings and access rules that the cluster has, but the source does not have',
      ).conflicts('prune'),
    )
    .option(
      '--max_value_size <size>',
      "Skip values larger than this size. Set this option to match the max_value_size setting of the cluster's nodes. Default: 1MiB",
      (text) => flagParser(size({ min: 1, max: MAX_FILE_BYTES }))(text),
    );
}

function serverCommand(name: string, description: string): Command {
  return sourceCommand(name, description)
    .argument('<url>', 'Address of the server to import from, as HOST:PORT or http(s)://HOST:PORT', parseUrl)
    .option(
      '--source_ca <path>',
      'PEM file with the CA certificates for verifying the server that you import from',
    )
    .option(
      '--source_cert <path>',
      'PEM file with a TLS client certificate for the server that you import from',
    )
    .option('--source_key <path>', 'PEM file with the private key for --source-cert');
}

function parseUrl(text: string): URL {
  const url = URL.parse(text.includes('://') ? text : `http://${text}`);
  if (url !== null && /^https?:$/.test(url.protocol) && url.username === '') return url;
  throw new InvalidArgumentError('Expected HOST:PORT or http(s)://HOST:PORT, without a user.');
}

function addGroup(text: string, others: ReadonlyMap<string, string> = new Map()): Map<string, string> {
  const [, group = text, written = text] = /^(.+)=([^=]*)$/s.exec(text) ?? [];
  const network = parseNetwork(written);
  if (others.has(group) || [...others.values()].includes(network))
    throw new InvalidArgumentError(
      'Each group may be listed only once, and two groups cannot share a network.',
    );
  return new Map([...others, [group, network]]);
}
