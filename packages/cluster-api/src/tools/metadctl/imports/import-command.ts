import { canonicalPath } from '@metad/kv-store';
import { Command, InvalidArgumentError } from 'commander';
import { MAX_FILE_BYTES } from '../../../common/files/user-file.ts';
import { size } from '../../../common/values/values.ts';
import { planCommand } from '../apply/apply-commands.ts';
import { parseNetwork } from '../framework/argument-parsers.ts';
import { flagParser } from '../framework/flag-parser.ts';
import { type ProgramOptions, withClient } from '../framework/manage-command.ts';
import type { ImportFlags, Source } from './import.ts';

/** `import`: copies the content of another store. Its code is loaded only when the command runs. */
export function importCommand(options: ProgramOptions): Command {
  const run = async (source: Source, flags: ImportFlags, command: Command): Promise<void> => {
    const { importFrom } = await import('./import.ts');
    await withClient(command, options, (session) => importFrom(source, flags, session));
  };
  const metad = serverCommand(
    'metad',
    'Copy data, mappings and rules from the manage port of the original Metad.',
  )
    .option('--network <network>', 'Network for the imported mappings and rules', parseNetwork)
    .action((url: URL, flags: ImportFlags, command: Command) => run({ type: 'metad', url }, flags, command));
  const etcd = serverCommand('etcd', "Copy keys from etcd. The original Metad's groups become networks.")
    .option('--prefix <path>', 'Only the data below this path, which becomes the root', (path) =>
      canonicalPath(path),
    )
    .option(
      '--group <group[=network]>',
      'Import only this group of the original Metad (repeatable)',
      addGroup,
    )
    .option('--source_user <name>', 'User name for etcd authentication')
    .option('--source_password_file <path>', 'File with the password of the etcd user')
    .action((url: URL, flags: ImportFlags, command: Command) => run({ type: 'etcd', url }, flags, command));
  const consul = sourceCommand('consul', 'Copy the keys from the output of consul kv export.')
    .argument('<file>', 'The export; - is standard input')
    .action((file: string, flags: ImportFlags, command: Command) =>
      run({ type: 'consul', file }, flags, command),
    );
  return new Command('import')
    .description('Copy the content of the original Metad, etcd or Consul.')
    .addCommand(metad)
    .addCommand(etcd)
    .addCommand(consul);
}

function sourceCommand(name: string, description: string): Command {
  return planCommand(name, description).option(
    '--max_value_size <size>',
    "The nodes' max_value_size, if it is not the default. Larger values are left out",
    (text) => flagParser(size({ min: 1, max: MAX_FILE_BYTES }))(text),
  );
}

function serverCommand(name: string, description: string): Command {
  return sourceCommand(name, description)
    .argument('<url>', 'HOST:PORT or http(s)://HOST:PORT', parseUrl)
    .option('--source_ca <path>', 'CA certificates for verifying the source (PEM)')
    .option('--source_cert <path>', 'Client certificate for the source (PEM)')
    .option('--source_key <path>', 'Private key of --source_cert (PEM)');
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
