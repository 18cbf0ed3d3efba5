import { basename } from 'node:path';
import type { ManagedGateway } from '@metad/metad-api/client';
import { GATEWAY_NAME } from '@metad/metad-api/internal';
import { Command, InvalidArgumentError } from 'commander';
import { readUserText } from '../../../common/files/user-file.ts';
import { isLoopback } from '../../../common/values/address.ts';
import { printable, shellWord, shortTime } from '../../shared/text.ts';
import { parseNetwork } from '../framework/argument-parsers.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import { Listing } from '../framework/listing.ts';
import {
  connectionFlagsOf,
  type ManageSession,
  manageCommand,
  type ProgramOptions,
  withClient,
} from '../framework/manage-command.ts';
import { type AddedGateway, addGateway, type BridgedNetwork } from './add-gateway.ts';

interface AddFlags {
  readonly network: readonly BridgedNetwork[];
  readonly out?: string;
  readonly nodes?: string;
  readonly expires?: string;
}

const NAME = ['<name>', 'Name of the gateway, such as that of its hypervisor', parseName] as const;

/** `gateway`: the keys with which hypervisors ask for their VMs. */
export function gatewayCommand(options: ProgramOptions): Command {
  const gateway = new Command('gateway').description('Manage the gateways on hypervisors.');
  for (const make of [addCommand, listCommand, removeCommand]) gateway.addCommand(make(options));
  return gateway;
}

const ADD_EXAMPLE = `
For example, for a hypervisor whose VMs on the bridge br0 are in the network lan:

  metadctl gateway add hv1 --network lan=br0
  scp hv1.gateway.yaml root@hv1: && ssh root@hv1 metad-gateway setup hv1.gateway.yaml

To change the key or the networks, add the gateway again and install the new file. Then run
metadctl gateway remove hv1 --keep_newest.`;

function addCommand(options: ProgramOptions): Command {
  return manageCommand('add', 'Make the file for a hypervisor, with a new key. Earlier keys stay valid.')
    .argument(...NAME)
    .requiredOption(
      '--network <network>',
      'A network that it may ask for: NETWORK, NETWORK=BRIDGE or NETWORK=BRIDGE:VLAN. Can be repeated',
      addNetwork,
    )
    .option('--out <path>', 'File to write. Default: NAME.gateway.yaml', parseFile)
    .option('--nodes <urls>', 'Manage ports that the gateway uses, separated by commas. Default: --endpoints')
    .option('--expires <when>', 'A date such as 2027-01-31, or a time from now such as 90d. Default: never')
    .addHelpText('after', ADD_EXAMPLE)
    .action((name: string, flags: AddFlags, command: Command) =>
      withClient(command, options, async (session) => {
        const { endpoints, ca } = connectionFlagsOf(command);
        const nodes = readNodes(flags.nodes ?? endpoints);
        const plan = {
          name,
          networks: flags.network,
          nodes: nodes.map(({ origin }) => origin),
          ca: ca === undefined ? null : certificatesIn(ca),
          file: flags.out ?? `${name}.gateway.yaml`,
          expires: flags.expires,
        };
        if (flags.nodes === undefined && nodes.every(isOnThisMachine))
          session.warn(
            'the file names only loopback addresses, so it works only on this machine; see --nodes',
          );
        else if (flags.nodes === undefined && nodes.length === 1 && (await hasSeveralVoters(session)))
          session.warn(
            'the file names only one node, so the gateway has no fail-over; add the others to its "nodes"',
          );
        const added = await addGateway(plan, session);
        session.show(added, { table: () => describeAdded(added), value: () => added.file });
      }),
    );
}

function listCommand(options: ProgramOptions): Command {
  return manageCommand('list', 'List the gateways, with a line for each key.').action(
    (_: unknown, command: Command) =>
      withClient(command, options, async (session) => {
        const keys = await session.client.gateways.list({ signal: session.signal });
        const listing = new Listing(session, ['NAME', 'KEY', 'CREATED', 'EXPIRES', 'NETWORKS']);
        const isFirst = (name: string, at: number): boolean => keys[at - 1]?.name !== name;
        listing.add(
          keys.map((one, at) => ({
            document: one,
            cells: cellsOf(one),
            value: isFirst(one.name, at) ? one.name : null,
          })),
        );
        listing.end('There is no gateway. To add one, run metadctl gateway add NAME --network NETWORK.');
      }),
  );
}

function removeCommand(options: ProgramOptions): Command {
  return manageCommand('remove', 'Revoke all keys of a gateway, and end its open requests.')
    .argument(...NAME)
    .option('--keep_newest', 'Revoke only the older keys')
    .action((name: string, { keep_newest: keeps }: { keep_newest?: true }, command: Command) =>
      withClient(command, options, async ({ client, signal, show }) => {
        await client.gateways.remove(name, { signal, keep: keeps && 'newest' });
        const text = keeps
          ? describeKept(name, await client.gateways.list({ signal }))
          : `removed the gateway ${name}; the VMs behind it get no more metadata`;
        show({ name }, { table: () => text, value: () => name });
      }),
    );
}

/** Names the key, because the hypervisor is cut off if it has another one. */
function describeKept(name: string, keys: readonly ManagedGateway[]): string {
  const kept = keys.filter((key) => key.name === name).map(shortKey);
  return `the gateway ${name} now has only the key ${kept.join(', ')}; check that metad-gateway status shows it`;
}

function parseName(text: string): string {
  if (GATEWAY_NAME.test(text)) return text;
  throw new InvalidArgumentError('A name has up to 64 letters, digits, ".", "_" and "-".');
}

function parseFile(text: string): string {
  if (text !== '-') return text;
  throw new InvalidArgumentError('Expected a file: the private key is never printed.');
}

const MAX_VLAN = 4094;

function addNetwork(text: string, earlier: readonly BridgedNetwork[] = []): BridgedNetwork[] {
  const [, name = '', bridge, tag] = /^([^=]*)(?:=([^:]*)(?::(.*))?)?$/s.exec(text) ?? [];
  const network = parseNetwork(name);
  if (bridge !== undefined && !/^\w[\w.+-]{0,14}$/.test(bridge))
    throw new InvalidArgumentError('Expected the name of a bridge after "=", as in lan=br0.');
  if (tag !== undefined && !(/^[1-9]\d*$/.test(tag) && Number(tag) <= MAX_VLAN))
    throw new InvalidArgumentError(`Expected a VLAN tag from 1 to ${MAX_VLAN}, as in lan=br0:20.`);
  const vlan = tag === undefined ? undefined : Number(tag);
  const same = earlier.find((one) => one.bridge === bridge && one.vlan === vlan);
  if (same === undefined) return [...earlier, { network, bridge, vlan }];
  if (same.network === network) return [...earlier];
  throw new InvalidArgumentError(
    bridge === undefined
      ? 'With several networks, name the bridge of each, as in lan=br0.'
      : `These NICs are already in the network ${same.network}.`,
  );
}

function readNodes(list: string): URL[] {
  return list.split(',').map((written) => {
    const url = URL.parse(written.trim());
    if (url?.protocol === 'https:') return url;
    throw new CommandError(
      `${printable(written)}: a gateway reaches only a manage port with TLS, as https://HOST:PORT; ` +
        'give the nodes certificates (metadctl cert), and use such --endpoints or --nodes',
      EXIT.usage,
    );
  });
}

async function hasSeveralVoters({ client, signal }: ManageSession): Promise<boolean> {
  const { membership_config } = await client.cluster.status({ signal });
  return membership_config.membership.configs.some((voters) => voters.length > 1);
}

function isOnThisMachine({ hostname }: URL): boolean {
  return isLoopback({ host: hostname.replace(/^\[|\]$/g, ''), port: 0 });
}

/** Leaves out all but the certificates: a file with authorities may also have a private key. */
function certificatesIn(file: string): string {
  const found = readUserText(file).match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  if (found === null) throw new CommandError(`--ca: ${file} has no certificate`, EXIT.usage);
  return found.join('\n');
}

function describeAdded({ name, networks, file, expires, createdNetworks }: AddedGateway): string {
  const end = expires === null ? '' : `, until ${shortTime(expires)}`;
  return [
    `added the gateway ${name} for ${networks.join(', ')}${end}`,
    ...createdNetworks.map((one) => `created the network ${one}, in which a VM waits until it has a host`),
    `wrote ${printable(file)}, which has its private key`,
    '',
    'Copy the file to the hypervisor, and run there as root:',
    `  metad-gateway setup ${shellWord(basename(file))}`,
  ].join('\n');
}

const SHOWN_KEY_DIGITS = 12;

function shortKey({ fingerprint }: ManagedGateway): string {
  return fingerprint.slice(0, SHOWN_KEY_DIGITS);
}

function cellsOf(key: ManagedGateway): string[] {
  const { name, created, expires, networks } = key;
  const end = expires === null ? 'never' : shortTime(expires);
  return [name, shortKey(key), shortTime(created), end, networks.join(' ')];
}
