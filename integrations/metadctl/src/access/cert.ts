import { isIPv6 } from 'node:net';
import {
  CLIENT_NAME_FORM,
  identifier,
  integer,
  isClientName,
  isHostName,
  isWildcard,
  path,
} from '@metad/cluster-api/internal';
import { Command, InvalidArgumentError, Option } from 'commander';
import { flagParser } from '../framework/flag-parser.ts';
import type { ProgramOptions } from '../framework/manage-command.ts';
import type { AuthorityFlags, ClientFlags, LearnerFlags, NodeFlags } from './make-cert.ts';

export const AUTHORITY_DAYS = 3650;
const CLIENT_DAYS = 365;
const MAX_DAYS = 36_500;

/** The code of a subcommand is loaded when it runs. */
export function certCommand({ print }: ProgramOptions): Command {
  const cert = new Command('cert')
    .description('Create certificates for TLS.')
    .addHelpText('after', AFTERWORD);

  withCommonFlags(
    cert
      .command('ca')
      .description('Create a private certificate authority: ca.crt and ca.key.')
      .addOption(
        new Option('--name <name>', 'Common name in the CA certificate')
          .argParser(authorityName)
          .default('metad CA'),
      ),
    AUTHORITY_DAYS,
  ).action(async (flags: AuthorityFlags) => (await import('./make-cert.ts')).makeAuthority(flags, print));

  withCommonFlags(
    cert
      .command('node')
      .description('Create the certificate of a node: node-ID.crt and node-ID.key.')
      .requiredOption('--id <id>', 'ID of the node', flagParser(identifier()))
      .requiredOption(
        '--address <hosts>',
        'IP addresses and host names of the node, separated by commas',
        addresses,
      ),
  ).action(async (flags: NodeFlags) => (await import('./make-cert.ts')).makeNode(flags, print));

  withCommonFlags(
    cert
      .command('learner')
      .description(
        'Create a TLS server certificate for an invited learner (a read-only node that joins with an invitation). ' +
          'The certificate is not valid for client authentication.',
      )
      .requiredOption(
        '--address <hosts>',
        'IP addresses and host names of the learner, separated by commas',
        addresses,
      ),
  ).action(async (flags: LearnerFlags) => (await import('./make-cert.ts')).makeLearner(flags, print));

  withCommonFlags(
    cert
      .command('client')
      .description('Create the certificate of a client: NAME.crt and NAME.key.')
      .requiredOption(
        '--name <name>',
        'Name of the client, used in the certificate and in the file names',
        clientName,
      ),
    CLIENT_DAYS,
  ).action(async (flags: ClientFlags) => (await import('./make-cert.ts')).makeClient(flags, print));
  return cert;
}

export function daysOption(days?: number): Option {
  const help = `Days until the certificate expires${days === undefined ? '. By default, the certificate is valid until the CA expires' : ''}`;
  return new Option('--days <number>', help)
    .argParser(flagParser(integer({ min: 1, max: MAX_DAYS })))
    .default(days);
}

function withCommonFlags(command: Command, days?: number): Command {
  return command
    .addOption(
      new Option(
        '--dir <path>',
        'Directory that holds ca.crt and ca.key, and to which the new files are written',
      )
        .argParser(flagParser(path()))
        .default('.', 'current directory'),
    )
    .addOption(daysOption(days))
    .option('--force', 'Overwrite the certificate and key files if they exist')
    .addHelpText('after', EXIT_CODE);
}

const EXIT_CODE = '\nExit code: 0 on success, 1 on failure, 2 for invalid arguments.';

const AFTERWORD = `
Start with "metadctl cert ca". Then create a certificate for each node.
Keep ca.key secret: whoever has it can issue certificates that every node trusts.`;

/** Reads addresses in the spelling that certificates need; the flag may come several times. */
function addresses(raw: string, earlier: readonly string[] = []): readonly string[] {
  return [...earlier, ...raw.split(',').map((item) => hostAddress(item.trim()))];
}

export function hostAddress(text: string): string {
  // A zone (fe80::1%eth0) has a meaning on one machine only.
  if (isIPv6(text) && !text.includes('%'))
    return reachable(new URL(`http://[${text}]`).hostname.slice(1, -1));
  if (isHostName(text)) return reachable(text.toLowerCase().replace(/\.$/, ''));
  throw new InvalidArgumentError(
    `"${text}" is neither an IP address nor a host name; write them without ports, such as 10.0.0.2,node2.example`,
  );
}

function reachable(host: string): string {
  if (!isWildcard({ host, port: 0 })) return host;
  throw new InvalidArgumentError(
    `"${host}" is a wildcard address; pass the addresses at which other machines reach the node`,
  );
}

/** X.520 limits common names to this. */
const MAX_NAME_LENGTH = 64;

function authorityName(raw: string): string {
  if (/^\P{C}+$/u.test(raw) && raw.trim() !== '' && [...raw].length <= MAX_NAME_LENGTH) return raw;
  throw new InvalidArgumentError(`expected a name of 1 to ${MAX_NAME_LENGTH} printable characters`);
}

function clientName(raw: string): string {
  if (!isClientName(raw)) throw new InvalidArgumentError(`expected ${CLIENT_NAME_FORM}`);
  // Some file systems ignore case.
  if (!/^(ca|node-\d+)$/i.test(raw)) return raw;
  throw new InvalidArgumentError(
    'expected another name: "ca" and "node-ID" are reserved for the files of the CA and the nodes',
  );
}
