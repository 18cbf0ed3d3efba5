import type { HostCondition, HostListOptions, ManagedHost } from '@metad/metad-api/client';
import { canonicalClient, clientInAnySpelling } from '@metad/metad-api/internal';
import { vmNameOf } from '../../../operator-shared/src/hosts/conditions.ts';
import {
  type AddressGrant,
  exists,
  type Host,
  hostOf,
  missingHost,
  readAddressWithoutHost,
} from '../../../operator-shared/src/hosts/host.ts';
import { listUpTo, printable } from '../../../operator-shared/src/text.ts';
import { CommandError, EXIT, notFound, statusOf } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';

// Finds the host that a command's argument refers to: by its name, its id or one of its addresses.

/**
 * The host that an argument refers to. If the argument was an address, `addressGrants` has only that address. Otherwise
 * it has all addresses of the host.
 */
export interface SelectedHost {
  readonly host: Host;
  readonly addressGrants: readonly AddressGrant[];
  readonly isByAddress: boolean;
}

const MAX_NAMED = 10;
/** The longest search that a node accepts. */
const MAX_LABEL_CHARACTERS = 1024;

export const HOST_ARGUMENT = ['<host>', 'Name, IP address, MAC address or ID of the host'] as const;

/** A VM's owner chooses its name. So only a command that shows or waits may pass this. */
export const OR_BY_VM = { takesVmName: true };

/** No host has this name, and neither has the VM of one. */
export class UnknownName extends CommandError {}

/**
 * Finds a host by its name, its id or an address. A MAC address without colons may also be a name, and the name wins.
 * Throws a CommandError for an unknown name, but not for an address.
 */
export async function selectHost(
  text: string,
  session: ManageSession,
  { takesVmName = false } = {},
): Promise<SelectedHost> {
  const address = canonicalClient(text);
  if (address !== null) return selectAddress(address, session);
  const hostByName = await readHost(text, session);
  // The ids that the cluster gives to hosts start with `h-`.
  const mayBeId = !exists(hostByName) && text.startsWith('h-');
  const host = mayBeId ? await findHost({ id: text }, session) : hostByName;
  if (host !== null && exists(host)) return { host, addressGrants: host.addressGrants, isByAddress: false };
  const mac = clientInAnySpelling(text);
  if (mac !== null) return selectAddress(mac, session);
  const named = await findByVmName(text, session);
  // A VM that is unreported or transient may be deleted, and a new one may have its name.
  const [only, ...others] = named.filter(
    ({ condition }) => condition?.vm?.own && condition.code !== 'transient',
  );
  if (takesVmName && only !== undefined && others.length === 0) {
    process.stderr.write(`The VM "${printable(text)}" has the host ${printable(only.name)}.\n`);
    return selectHost(only.name, session);
  }
  const message = `no host is called "${printable(text)}"; ${describeNamed(named) ?? 'metadctl host list shows all hosts'}`;
  throw new (only === undefined ? UnknownName : CommandError)(message, EXIT.notFound);
}

/** Finds no host if the credential may not list hosts. */
async function findByVmName(text: string, { client, signal }: ManageSession): Promise<ManagedHost[]> {
  if (text === '' || text.length > MAX_LABEL_CHARACTERS) return [];
  const hosts: ManagedHost[] = [];
  try {
    for await (const host of client.hosts.list({ search: text, conditions: true, signal }))
      if (vmNameOf(host) === text) hosts.push(host);
  } catch (error) {
    if (statusOf(error) !== 403) throw error;
  }
  return hosts;
}

/** Lists the enrolled hosts whose VM has this name. Returns null if there is none. */
export async function describeLabel(text: string, session: ManageSession): Promise<string | null> {
  return describeNamed(await findByVmName(text, session));
}

function describeNamed(hosts: readonly ManagedHost[]): string | null {
  const names = hosts.map(({ name }) => name);
  return names.length === 0 ? null : `a VM with that name is registered as ${listUpTo(MAX_NAMED, names)}`;
}

export async function readCondition(
  name: string,
  { client, signal }: ManageSession,
  consistency?: 'local',
): Promise<HostCondition | undefined> {
  const { items } = await client.hosts.page({
    prefix: name,
    pageSize: 1,
    conditions: true,
    consistency,
    signal,
  });
  return items.find((host) => host.name === name)?.condition;
}

async function selectAddress(address: string, session: ManageSession): Promise<SelectedHost> {
  const host = await readOwner(address, session);
  return {
    host,
    addressGrants: host.addressGrants.filter((one) => one.address === address),
    isByAddress: true,
  };
}

/** Like `selectHost`, but also throws for an unknown address. */
export async function selectExistingHost(
  text: string,
  session: ManageSession,
  how?: typeof OR_BY_VM,
): Promise<SelectedHost> {
  const selected = await selectHost(text, session, how);
  if (exists(selected.host)) return selected;
  throw notFound(
    `${text} has neither a /self mapping nor access rules; add it with metadctl host add NAME ${text}`,
  );
}

async function findHost(filter: HostListOptions, { client, signal }: ManageSession): Promise<Host | null> {
  const { items, version } = await client.hosts.page({ ...filter, pageSize: 1, signal });
  return items[0] === undefined ? null : hostOf(items[0], version);
}

/** Reads a host by its name. For an unknown name, it returns a host for which `exists` is false. */
export async function readHost(name: string, { client, signal }: ManageSession): Promise<Host> {
  // Unlike a read by name, the list accepts any text.
  const { items, version } = await client.hosts.page({ prefix: name, pageSize: 1, signal });
  return items[0]?.name === name ? hostOf(items[0], version) : missingHost(name);
}

/** Returns the host that has an address. If there is none, the result has only this address. */
export async function readOwner(address: string, session: ManageSession): Promise<Host> {
  return (await findHost({ address }, session)) ?? readAddressWithoutHost(address, session);
}
