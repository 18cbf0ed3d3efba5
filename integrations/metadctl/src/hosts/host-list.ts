import { canonicalPath, networkNameOf } from '@metad/kv-store/internal';
import type { RebootState, RosterHost, StateFilter } from '@metad/metad-api/client';
import { guestNameOf, REBOOT_STATES, STATE_FILTERS } from '@metad/metad-api/internal/vm';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { grantOf } from '../../../operator-shared/src/grant.ts';
import { conditionLabel, vmNameOf } from '../../../operator-shared/src/hosts/conditions.ts';
import { readNetworksIfAllowed } from '../../../operator-shared/src/hosts/held-networks.ts';
import { type AddressGrant, firstGrant, type Host, hostOf } from '../../../operator-shared/src/hosts/host.ts';
import { describeReboot } from '../../../operator-shared/src/reboots.ts';
import { plural, printable } from '../../../operator-shared/src/text.ts';
import { collect, parseNetwork, parseProfileName } from '../framework/argument-parsers.ts';
import { usageError } from '../framework/command-error.ts';
import { Listing, parseLimit } from '../framework/listing.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { GRANT_HEADINGS, grantCells } from './grant-output.ts';
import { documentsOf } from './host-show.ts';
import { readExistingProfile } from './profiles.ts';

/**
 * The value of `--cursor`. The output joins two lists of the API: the hosts, and then the addresses without a host.
 * Each list has its own cursors.
 */
interface ListPosition {
  readonly list: 'hosts' | 'clients';
  readonly cursor: string | null;
}

interface ListFlags {
  readonly prefix?: string;
  readonly search?: string;
  readonly network?: string;
  readonly instance_id?: string;
  readonly tenant?: string;
  readonly profile?: string;
  readonly state?: StateFilter;
  readonly reboot?: RebootState;
  readonly limit?: number;
  readonly cursor?: ListPosition;
  readonly format?: 'csv' | 'ansible' | 'ssh';
  readonly column?: readonly string[];
}

interface HostPage {
  readonly hosts: readonly Host[];
  readonly next: ListPosition | null;
}

const MAX_PAGE_HOSTS = 1000;

/**
 * `host list`: prints page after page, so its memory does not grow with the number of hosts. Only `--column` and
 * `--format ansible` keep something of every host.
 */
export function listCommand(): Command {
  return manageCommand(
    'list',
    'List the hosts by name, followed by configured addresses that belong to no host.',
  )
    .option('--prefix <text>', 'List only hosts whose name starts with this text')
    .option(
      '--search <text>',
      'List only hosts whose name or address contains this text. For automatically registered hosts, the VM name is also searched',
    )
    .option('--network <network>', 'List only hosts and addresses in this network', parseNetwork)
    .option('--instance_id <id>', 'List only hosts with this cloud-init instance-id')
    .option('--tenant <id>', 'List only hosts that belong to this tenant')
    .option('--profile <profile>', 'List only hosts that use this profile', parseProfileName)
    .addOption(
      new Option(
        '--state <state>',
        'List only hosts in this state. ' +
          '"served" and "refused" are the result of the host\'s latest metadata request. ' +
          '"silent" means no request in the last 10 minutes. ' +
          '"failed" means that the host reported that it could not apply a change',
      ).choices(STATE_FILTERS),
    )
    .addOption(
      new Option(
        '--reboot <state>',
        'List only hosts with this reboot risk. ' +
          'A "safe" VM can reboot while the cluster is down, whereas an "at-risk" VM needs the cluster at every boot',
      ).choices(REBOOT_STATES),
    )
    .option('--limit <number>', 'Maximum number of hosts to list. Default: no limit', parseLimit)
    .option(
      '--cursor <cursor>',
      'Show the next page of a list that --limit truncated, using the cursor printed after the previous page',
      parsePosition,
    )
    .addOption(
      new Option(
        '--format <format>',
        'Print the hosts as CSV (for spreadsheets or metadctl apply), as an Ansible inventory, or as an ssh_config file',
      ).choices(['csv', 'ansible', 'ssh']),
    )
    .option(
      '--column <key>',
      "With --format csv or ansible, also print each host's value at /nodes/NAME/KEY (repeatable)",
      collect((key) => canonicalPath(key).slice(1)),
    )
    .sessionAction((session, flags: ListFlags) => listHosts(flags, session));
}

async function listHosts(flags: ListFlags, session: ManageSession): Promise<void> {
  if (flags.profile !== undefined) await readExistingProfile(flags.profile, session);
  if (flags.column !== undefined && flags.format === undefined) throw usageError('--column needs --format');
  if (flags.column !== undefined && flags.format === 'ssh')
    throw usageError('--column cannot be used with --format ssh');
  let printer: Awaited<ReturnType<typeof printerFor>> | undefined;
  let left = flags.limit ?? Number.POSITIVE_INFINITY;
  let position: ListPosition | null = flags.cursor ?? { list: 'hosts', cursor: null };
  while (position !== null && left > 0 && !session.isOutputClosed()) {
    const page: HostPage = await readPage(position, Math.min(left, MAX_PAGE_HOSTS), flags, session);
    printer ??= await printerFor(flags, await needsLabels(page, session), session);
    printer.add(page.hosts);
    left -= page.hosts.length;
    position = page.next;
  }
  printer?.end();
  if (flags.reboot === 'at-risk' && position === null) await warnOfUnknown(flags, session);
  if (position !== null && left <= 0)
    process.stderr.write(`For more, add --cursor ${position.list}.${printable(position.cursor ?? '')}\n`);
}

/**
 * Warns of the hosts whose reboot risk is unknown. Otherwise `--reboot at-risk` would suggest that all hosts are safe
 * while no gateway reports.
 */
async function warnOfUnknown(flags: ListFlags, session: ManageSession): Promise<void> {
  // The node does not support some of the filters, so the hosts are counted here, up to about a page. The list has already warned of
  // unresponsive nodes.
  const quiet = { ...session, warn: () => undefined };
  let count = 0;
  let position: ListPosition | null = { list: 'hosts', cursor: null };
  while (position !== null && count < MAX_PAGE_HOSTS) {
    const page: HostPage = await readPage(position, MAX_PAGE_HOSTS, { ...flags, reboot: 'unknown' }, quiet);
    count += page.hosts.length;
    position = page.next;
  }
  const hosts = `${position === null ? '' : 'at least '}${plural(count, 'more host')}`;
  if (count > 0)
    session.warn(
      `it is unknown whether ${hosts} can reboot without the cluster; list them with --reboot unknown`,
    );
}

/** Whether the list gets a column for the names of enrolled VMs. Its headings are printed with the first page. */
async function needsLabels({ hosts, next }: HostPage, session: ManageSession): Promise<boolean> {
  if (hosts.some(({ record }) => record?.enrolled)) return true;
  return next?.list === 'hosts' && (await readNetworksIfAllowed(session)).some(({ enroll }) => enroll);
}

async function printerFor(flags: ListFlags, hasLabels: boolean, session: ManageSession) {
  const { format, column, network } = flags;
  if (format !== undefined) {
    const printer = await (await import('./host-list-formats.ts')).hostPrinter(
      format,
      column ?? [],
      hasLabels,
      session,
    );
    // A CSV table lists all addresses of a host, even with `--network`, because `apply` would release those that it
    // omits.
    const networkFilter = format === 'csv' ? undefined : network;
    const listed = ({ name, addressGrants, record }: Host) =>
      name === null
        ? []
        : [
            {
              name,
              label: record ? vmNameOf(record) : undefined,
              guestName: record?.enrolled && (guestNameOf(record.enrolled) || name),
              addresses: inNetwork(addressGrants, networkFilter).map(({ address }) => address),
            },
          ];
    return { add: (hosts: readonly Host[]) => printer.add(hosts.flatMap(listed)), end: printer.end };
  }
  const listing = new Listing(session, [
    'NAME',
    'ADDRESS',
    ...(flags.reboot ? ['VM', 'UUID', 'REBOOT'] : GRANT_HEADINGS),
    ...(hasLabels ? ['CONDITION', 'ENROLLED VM'] : []),
  ]);
  const isFiltered =
    (flags.prefix ??
      flags.search ??
      network ??
      flags.instance_id ??
      flags.tenant ??
      flags.profile ??
      flags.state ??
      flags.reboot ??
      flags.cursor) !== undefined;
  return {
    add: (hosts: readonly Host[]) => listing.add(hosts.flatMap((host) => entriesOf(host, flags, hasLabels))),
    end: () =>
      listing.end(
        isFiltered ? 'No host matches.' : 'There are no hosts. Add one with metadctl host add NAME ADDRESS.',
      ),
  };
}

async function readPage(
  { list, cursor }: ListPosition,
  pageSize: number,
  flags: ListFlags,
  session: ManageSession,
): Promise<HostPage> {
  const { client, signal } = session;
  const { prefix, search, network, profile, instance_id: instanceId } = flags;
  if ((flags.tenant ?? flags.state ?? flags.reboot) !== undefined)
    return await readPageWithStates(cursor, pageSize, flags, session);
  if (list === 'clients') {
    const page = await client.clients.page({ cursor, pageSize, signal });
    const addressGrants = page.items.map((item) => ({ address: item.address, ...grantOf(item) }));
    return {
      hosts: inNetwork(addressGrants, network).map(addressWithoutHost),
      next: page.cursor === null ? null : { list, cursor: page.cursor },
    };
  }
  const page = await client.hosts.page({
    prefix,
    search,
    network,
    profile,
    instanceId,
    conditions: true,
    cursor,
    pageSize,
    signal,
  });
  const hosts = page.items.map((record) => hostOf(record, page.version));
  if (page.cursor !== null) return { hosts, next: { list, cursor: page.cursor } };
  const listsAddressesWithoutHost =
    (prefix ?? search ?? profile ?? instanceId) === undefined &&
    (await client.clients.page({ pageSize: 1, signal })).items.length > 0;
  return { hosts, next: listsAddressesWithoutHost ? { list: 'clients', cursor: null } : null };
}

/**
 * Reads a page of `/v1/roster`, which can filter by tenant, state and reboot. The filters by prefix, profile and
 * instance id are applied here.
 */
async function readPageWithStates(
  cursor: string | null,
  pageSize: number,
  { prefix = '', search: text, instance_id: instanceId, network, profile, tenant, state, reboot }: ListFlags,
  { client, signal, warn }: ManageSession,
): Promise<HostPage> {
  const search = text ?? instanceId ?? (prefix || undefined);
  const page = await client.fleet.roster({
    search,
    network,
    tenant,
    state,
    reboot,
    cursor,
    pageSize,
    signal,
  });
  if (state !== undefined && cursor === null && page.silent.length > 0)
    warn(
      'some nodes did not respond, so the listed state may be wrong for hosts that use those nodes; see metadctl status',
    );
  return {
    hosts: page.hosts
      .filter((host) => host.name.startsWith(prefix) && (instanceId ?? host.instanceId) === host.instanceId)
      .filter(({ profiles }) => profile === undefined || profiles?.includes(profile))
      .map((host) => hostOf(host, client.version)),
    next: page.cursor === null ? null : { list: 'hosts', cursor: page.cursor },
  };
}

function addressWithoutHost(grant: AddressGrant): Host {
  return { name: null, addressGrants: [grant], record: null, conditions: [] };
}

function inNetwork(
  addressGrants: readonly AddressGrant[],
  network: string | undefined,
): readonly AddressGrant[] {
  return addressGrants.filter(({ address }) => network === undefined || networkNameOf(address) === network);
}

/** Returns one list entry for each address of a host, or a single entry if it has no address. */
function entriesOf(host: Host, { network, reboot }: ListFlags, hasLabels: boolean) {
  const { record } = host;
  const vm = reboot && (record as RosterHost | null)?.vm;
  const vmCells = () =>
    [vm ? `${vm.name} on ${vm.gateway}` : '-', vm?.uuid ?? '-', describeReboot(vm)].map(printable);
  const addressGrants = inNetwork(host.addressGrants, network);
  return documentsOf(host, addressGrants).map((document, at) => {
    const grant = addressGrants[at];
    const cells = [
      printable(host.name ?? '-'),
      grant?.address ?? '-',
      ...(reboot ? vmCells() : grantCells(grant ?? firstGrant(host))),
      ...(hasLabels
        ? [
            record?.condition ? conditionLabel(record.condition) : '-',
            printable((record && vmNameOf(record)) || '-'),
          ]
        : []),
    ];
    return { document: { ...document, ...(vm && { vm }) }, cells, value: grant?.address ?? null };
  });
}

function parsePosition(text: string): ListPosition {
  const [, list, cursor] = /^(hosts|clients)\.([\w-]{0,2048})$/.exec(text) ?? [];
  if (list === 'hosts' || list === 'clients') return { list, cursor: cursor || null };
  throw new InvalidArgumentError('Expected the cursor that an earlier host list has printed.');
}
