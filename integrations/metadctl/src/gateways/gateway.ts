import { basename } from 'node:path';
import { isLoopback, readUserText } from '@metad/cluster-api/internal';
import type { AssignedNetwork } from '@metad/metad-api/client';
import { BRIDGE_NAME, BRIDGE_PATTERN, GATEWAY_NAME, MAX_VLAN } from '@metad/metad-api/internal/vm';
import { Command, InvalidArgumentError } from 'commander';
import { shortDigest } from '../../../operator-shared/src/gateway-checks.ts';
import { plural, printable, shellWord, shortTime } from '../../../operator-shared/src/text.ts';
import { parseNetwork } from '../framework/argument-parsers.ts';
import { usageError } from '../framework/command-error.ts';
import { confirm, hasTerminal } from '../framework/confirm.ts';
import { timeoutOption } from '../framework/flag-parser.ts';
import { connectionFlagsOf, type ManageSession, manageCommand } from '../framework/manage-command.ts';
import {
  type AddedGateway,
  addGateway,
  type BridgedNetwork,
  describeCreated,
  enrollmentSteps,
} from './add-gateway.ts';
import { assignGateways } from './assign-gateways.ts';
import { formatGateway, listGateways, readStatuses } from './show-gateway.ts';

interface AddFlags {
  readonly network?: readonly BridgedNetwork[];
  readonly managed_bridges?: readonly string[];
  readonly out?: string;
  readonly nodes?: string;
  readonly prefer?: string;
  readonly fixed_nodes?: true;
  readonly expires?: string;
}

interface AssignFlags {
  readonly all?: true;
  readonly network?: readonly AssignedNetwork[];
  readonly withdraw?: readonly BridgedNetwork[];
  readonly like?: string;
  readonly prefer?: string;
  readonly force?: true;
  readonly accept?: true;
  readonly dry_run?: true;
  readonly yes?: true;
  readonly wait?: true;
  readonly timeout: number;
}

const NAME = [
  '<name>',
  'Name of the gateway, usually the name of the hypervisor that it runs on',
  parseName,
] as const;

export function gatewayCommand(): Command {
  return new Command('gateway')
    .description('Manage gateways: the proxies on hypervisors that forward metadata requests from VMs.')
    .addCommand(addCommand())
    .addCommand(assignCommand())
    .addCommand(listCommand())
    .addCommand(showCommand())
    .addCommand(muteCommand('mute'))
    .addCommand(muteCommand('unmute'))
    .addCommand(removeCommand());
}

const ADD_EXAMPLE = `
For example, for a hypervisor whose VMs on the bridge br0 are in the network lan:

  metadctl gateway add hv1 --network lan=br0
  scp hv1.gateway.yaml root@hv1: && ssh root@hv1 metad-gateway setup hv1.gateway.yaml

With --managed-bridges, metadctl gateway assign adds networks later, without a new file.
To change the key or the file's own networks, add the gateway again and install the new file. Then run
metadctl gateway remove hv1 --keep-newest.`;

function addCommand(): Command {
  return manageCommand(
    'add',
    'Create a configuration file with a new key for a gateway (the metadata proxy on a hypervisor). ' +
      "The gateway's earlier keys stay valid.",
  )
    .argument(...NAME)
    .option(
      '--network <network>',
      'Network whose VMs the gateway may serve, optionally with the bridge and VLAN tag that the VMs use: NETWORK, NETWORK=BRIDGE or NETWORK=BRIDGE:VLAN (repeatable)',
      addNetwork,
    )
    .option(
      '--managed_bridges <patterns>',
      'Bridges of the hypervisor on which metadctl gateway assign may add networks later. ' +
        "Separate the names with commas, and use * as a wildcard, as in 'vmbr1,tn-*'",
      parsePatterns,
    )
    .option(
      '--out <path>',
      "Where to write the gateway's configuration file. Default: NAME.gateway.yaml",
      parseFile,
    )
    .option(
      '--nodes <urls>',
      'Manage port URLs of the nodes that the gateway contacts to discover the cluster members, separated by commas. ' +
        'Default: the value of --endpoints',
    )
    .option(
      '--prefer <urls>',
      'Manage port URLs of the nodes that the gateway should try first, such as a node at the same site, separated by commas. ' +
        'List invited learners (read-only nodes that have joined with an invitation) here, not in --nodes',
    )
    .option(
      '--fixed_nodes',
      'Make the gateway use only the nodes in its configuration file, instead of discovering the other cluster members',
    )
    .option(
      '--expires <when>',
      "When the gateway's key expires: a date such as 2027-01-31, or a duration from now such as 90d. Default: never",
    )
    .addHelpText('after', ADD_EXAMPLE)
    .sessionAction(async (session, name: string, flags: AddFlags, command: Command) => {
      if (!flags.network && !flags.managed_bridges)
        throw usageError('pass --network, --managed-bridges, or both');
      const { endpoints, ca } = connectionFlagsOf(command);
      const nodes = readNodes(flags.nodes ?? endpoints);
      const prefer = flags.prefer === undefined ? [] : readNodes(flags.prefer);
      const plan = {
        name,
        networks: flags.network ?? [],
        managedBridges: flags.managed_bridges,
        nodes: nodes.map(({ origin }) => origin),
        prefer: prefer.map(({ origin }) => origin),
        hasFixedNodes: flags.fixed_nodes,
        ca: ca === undefined ? null : certificatesIn(ca).join('\n'),
        file: flags.out ?? `${name}.gateway.yaml`,
        expires: flags.expires,
      };
      const isAlone = flags.fixed_nodes && new Set([...plan.nodes, ...plan.prefer]).size === 1;
      if (flags.nodes === undefined && nodes.every(isOnThisMachine))
        session.warn(
          'the gateway file lists only loopback addresses, so it works only on this machine; specify other addresses with --nodes',
        );
      else if (flags.nodes === undefined && isAlone && (await hasSeveralVoters(session)))
        session.warn(
          'the gateway file lists only one node, so the gateway has no failover; add the other nodes to "nodes" in that file',
        );
      const added = await addGateway(plan, session);
      session.show(added, { table: () => describeAdded(added), value: () => added.file });
      await warnOfLosses(added, session);
    });
}

/** A new key inherits no flags. */
async function warnOfLosses(
  { name, managedBridges, warnings = [] }: AddedGateway,
  { client, signal, warn }: ManageSession,
): Promise<void> {
  const previous = (await client.gateways.list({ signal })).filter((key) => key.name === name).at(-2);
  const dropped = previous?.managedBridges?.filter((one) => !managedBridges?.includes(one)) ?? [];
  if (dropped.length > 0)
    warn(
      `the gateway's previous key has --managed-bridges ${shellWord(dropped.join())}, which the new key does not inherit; with the new file, the gateway serves assigned networks only on the managed bridges listed in that file`,
    );
  for (const warning of warnings) warn(printable(warning));
}

const ASSIGN_EXAMPLE = `
A gateway accepts networks only on the bridges that were passed to metadctl gateway add --managed-bridges. For example:

  metadctl gateway assign --all --network red=vmbr1:20 --wait
  metadctl gateway assign hv9 --like hv1
  metadctl gateway assign hv1 hv2 --prefer https://10.0.0.6:9611`;

function assignCommand(): Command {
  return manageCommand(
    'assign',
    'Change which networks gateways serve, or which nodes they try first. All changes are stored in one write.',
  )
    .argument('[names...]', 'Names of the gateways to change')
    .option('--all', 'Change all existing gateways. Gateways that you add later are not affected')
    .option(
      '--network <network>',
      'Make the gateways serve a network on a bridge or VLAN, written as NETWORK=BRIDGE or NETWORK=BRIDGE:VLAN (repeatable)',
      addAssigned,
    )
    .option('--like <name>', 'Copy all assigned networks from the gateway with this name', parseName)
    .option(
      '--withdraw <network>',
      'Make the gateways stop serving NETWORK. ' +
        'To stop on only one bridge or VLAN, write NETWORK=BRIDGE or NETWORK=BRIDGE:VLAN (repeatable)',
      (text, earlier: BridgedNetwork[] = []) => [...earlier, parseBridged(text)],
    )
    .option(
      '--prefer <urls>',
      'Manage port URLs of the nodes that the gateways should try first, separated by commas. Pass "none" to clear the list',
    )
    .option(
      '--force',
      'Assign a bridge or VLAN even if another network still uses it. ' +
        'The old network is withdrawn from that bridge or VLAN on all gateways, without waiting for the gateways to confirm',
    )
    .option(
      '--accept',
      'After the cluster was restored from a backup, make the gateways discard their own network assignments and use the assignments stored in the cluster',
    )
    .option('--dry_run', 'Show the warnings that the change would cause, and change nothing')
    .option(
      '--yes',
      'Do not ask for confirmation, even if the change moves a VLAN to another tenant or leaves running VMs without metadata',
    )
    .option(
      '--wait',
      'Wait until the gateways confirm that they have applied their assigned networks and preferred nodes',
    )
    .addOption(
      timeoutOption('How long to wait, such as 90s or 10m; implies --wait', 60_000, 3_600_000).implies({
        wait: true,
      }),
    )
    .addHelpText('after', ASSIGN_EXAMPLE)
    .sessionAction(async (session, names: string[], flags: AssignFlags) => {
      const { all = false, network: add, withdraw: remove, like, force, accept, wait } = flags;
      if (all ? names.length > 0 : names.length === 0)
        throw usageError('either name the gateways, or pass --all');
      const prefer = flags.prefer === undefined ? undefined : readPreferred(flags.prefer);
      if (!(add || remove || like || prefer || accept || wait))
        throw usageError('pass --network, --like, --withdraw, --prefer, --accept or --wait');
      const change = { gateways: all ? ('all' as const) : names, add, remove, like, prefer, force, accept };
      await assignGateways(
        { ...change, dryRun: flags.dry_run },
        { waitMs: wait ? flags.timeout : null, yes: flags.yes ?? false },
        session,
      );
    });
}

function readPreferred(list: string): string[] {
  return list === 'none' ? [] : readNodes(list).map(({ origin }) => origin);
}

function listCommand(): Command {
  return manageCommand(
    'list',
    'List the gateways and their status. A gateway with several keys has one row for each key.',
  ).sessionAction(listGateways);
}

function showCommand(): Command {
  return manageCommand(
    'show',
    'Show the status of a gateway, and of each VM network interface on its hypervisor.',
  )
    .argument(...NAME)
    .sessionAction(async (session, name: string) => {
      const gateway = await session.client.gateways.show(name, { signal: session.signal });
      session.show(gateway, { table: () => formatGateway(gateway), value: () => gateway.state });
    });
}

function muteCommand(word: 'mute' | 'unmute'): Command {
  const off = word === 'mute';
  const help = off
    ? 'Mark a gateway as intentionally off, so that health checks do not warn that it is unreachable.'
    : 'Clear the mark set by gateway mute, so that health checks cover the gateway again.';
  const mark = manageCommand(word, help);
  return mark.argument(...NAME).sessionAction(async (session, name: string) => {
    await session.client.gateways.setOff(name, off, { signal: session.signal });
    const text = off
      ? `marked the gateway ${name} as off; this does not stop it. The mark is cleared when you run "metadctl gateway unmute ${name}", when the gateway next starts, or when it contacts the cluster more than an hour from now`
      : `the gateway ${name} is not marked as off; metadctl check health shows a warning if it stops reporting`;
    session.show({ name, off }, { table: () => text, value: () => name });
  });
}

function removeCommand(): Command {
  return manageCommand('remove', 'Revoke all keys of a gateway, and close its open requests.')
    .argument(...NAME)
    .option(
      '--keep_newest',
      "Keep the gateway's newest key and revoke only its older keys, to finish a key rotation",
    )
    .option('--yes', 'Do not ask for confirmation, even if running VMs would lose access to metadata')
    .sessionAction(
      async (session, name: string, { keep_newest: keeps, yes }: { keep_newest?: true; yes?: true }) => {
        const { client, signal, show } = session;
        if (hasTerminal() && !yes) await confirmRevocation(name, keeps ?? false, session);
        const { warnings = [] } = await client.gateways.remove(name, { signal, keep: keeps && 'newest' });
        for (const warning of warnings) session.warn(printable(warning));
        const text = keeps
          ? await describeKept(name, session)
          : `removed the gateway ${name}; the VMs behind it get no more metadata`;
        show({ name }, { table: () => text, value: () => name });
      },
    );
}

/** Asks for confirmation before revoking a key with which the gateway serves running VMs. */
async function confirmRevocation(name: string, keepsNewest: boolean, session: ManageSession): Promise<void> {
  const { client, signal } = session;
  const status = (await readStatuses(session)).get(name);
  if (status?.state !== 'up' || !status.counts?.served) return;
  const newest = (await client.gateways.list({ signal })).findLast((key) => key.name === name);
  if (keepsNewest && newest?.fingerprint === status.key) return;
  await confirm(
    `${plural(status.counts.served, 'NIC')} of running VMs on ${name} will get no metadata. Revoke the key?`,
    signal,
  );
}

/** Describes the remaining key. Warns if the hypervisor uses a different key, because its gateway is then cut off. */
async function describeKept(name: string, session: ManageSession): Promise<string> {
  const keys = await session.client.gateways.list({ signal: session.signal });
  const kept = keys.filter((key) => key.name === name).map(({ fingerprint }) => fingerprint);
  const used = (await readStatuses(session)).get(name)?.key ?? null;
  if (used !== null && !kept.includes(used))
    session.warn(
      `the gateway ${name} last used the key ${printable(shortDigest(used))}, which is now revoked; ` +
        'its VMs get no metadata until you install its newest configuration file with metad-gateway setup',
    );
  return `the gateway ${name} now has only the key ${kept.map(shortDigest).join(', ')}; to check that the gateway uses this key, run metad-gateway status on its hypervisor`;
}

function parseName(text: string): string {
  if (GATEWAY_NAME.test(text)) return text;
  throw new InvalidArgumentError('A name has up to 64 letters, digits, ".", "_" and "-".');
}

function parseFile(text: string): string {
  if (text !== '-') return text;
  throw new InvalidArgumentError(
    'Expected a file name instead of "-", because the private key is never printed.',
  );
}

function parsePatterns(text: string, earlier: readonly string[] = []): string[] {
  const patterns = text.split(',').map((one) => one.trim());
  if (patterns.every((one) => BRIDGE_PATTERN.test(one))) return [...new Set([...earlier, ...patterns])];
  throw new InvalidArgumentError("Expected names of bridges with up to 15 characters, as in 'vmbr1,tn-*'.");
}

function addAssigned(text: string, earlier: readonly AssignedNetwork[] = []): AssignedNetwork[] {
  const { network, bridge, vlan } = parseBridged(text);
  if (bridge !== undefined) return [...earlier, { network, bridge, vlan }];
  throw new InvalidArgumentError('Name the bridge too, as in red=vmbr1:20.');
}

function parseBridged(text: string): BridgedNetwork {
  const [, name = '', bridge, tag] = /^([^=]*)(?:=([^:]*)(?::(.*))?)?$/s.exec(text) ?? [];
  const network = parseNetwork(name);
  if (bridge !== undefined && !BRIDGE_NAME.test(bridge))
    throw new InvalidArgumentError('Expected the name of a bridge after "=", as in lan=br0.');
  if (tag !== undefined && !(/^[1-9]\d*$/.test(tag) && Number(tag) <= MAX_VLAN))
    throw new InvalidArgumentError(`Expected a VLAN tag from 1 to ${MAX_VLAN}, as in lan=br0:20.`);
  return { network, bridge, vlan: tag === undefined ? undefined : Number(tag) };
}

function addNetwork(text: string, earlier: readonly BridgedNetwork[] = []): BridgedNetwork[] {
  const { network, bridge, vlan } = parseBridged(text);
  const same = earlier.find((one) => one.bridge === bridge && one.vlan === vlan);
  if (same === undefined) return [...earlier, { network, bridge, vlan }];
  if (same.network === network) return [...earlier];
  throw new InvalidArgumentError(
    bridge === undefined
      ? 'With several networks, name the bridge of each, as in lan=br0.'
      : `This bridge or VLAN is already assigned to the network ${same.network}.`,
  );
}

function readNodes(list: string): URL[] {
  return list.split(',').map((written) => {
    const url = URL.parse(written.trim());
    if (url?.protocol === 'https:') return url;
    throw usageError(
      `${printable(written)}: a gateway can connect only to a manage port with TLS, as https://HOST:PORT; ` +
        'give the nodes certificates (metadctl cert), and pass https:// URLs to --endpoints, --nodes or --prefer',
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
export function certificatesIn(file: string): string[] {
  const found = readUserText(file).match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  if (found === null) throw usageError(`${file} has no certificate`);
  return found;
}

function describeAdded({
  name,
  networks,
  managedBridges,
  file,
  expires,
  createdNetworks,
}: AddedGateway): string {
  const end = expires === null ? '' : `, until ${shortTime(expires)}`;
  const assigned = managedBridges ? [`the networks that you assign on ${managedBridges.join(', ')}`] : [];
  return [
    `added the gateway ${name} for ${[...networks, ...assigned].join(', ')}${end}`,
    ...createdNetworks.map(describeCreated),
    `wrote ${printable(file)}, which contains the gateway's private key`,
    '',
    'Copy the file to the hypervisor, and run there as root:',
    `  metad-gateway setup ${shellWord(basename(file))}`,
    ...(managedBridges
      ? [
          '',
          'To assign a network to the gateway, or copy the networks of another gateway, run on this machine:',
          `  metadctl gateway assign ${name} --network NETWORK=BRIDGE:VLAN`,
          `  metadctl gateway assign ${name} --like GATEWAY`,
        ]
      : []),
    ...(createdNetworks.length > 0
      ? [
          '',
          'To register each new VM as a host automatically, run on this machine:',
          ...enrollmentSteps(createdNetworks),
        ]
      : []),
  ].join('\n');
}
