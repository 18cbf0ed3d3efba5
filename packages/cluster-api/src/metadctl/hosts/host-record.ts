import { hostNamedBy, networkNameOf } from '@metad/kv-store/internal/host-model';
import type { BatchCondition, HostListOptions, ManagedHost } from '@metad/metad-api/client';
import { canonicalClient } from '@metad/metad-api/internal';
import { type Grant, grantOf, isEmpty, isSame, NO_GRANT, type Target } from '../../operator/grant.ts';
import { printable } from '../../operator/text.ts';
import { CommandError, EXIT } from '../command/command-error.ts';
import type { ManageSession } from '../command/manage-command.ts';
import { needsUpgrade, unlessEarlier } from '../grants/level.ts';

/** An address, with everything that decides what it sees. */
export interface Client extends Grant {
  readonly address: string;
}

/** A machine as it was read. It may be missing: then it has no record, and no client with a mapping or rules. */
export interface Host {
  /** Null for an address that belongs to no host. */
  readonly name: string | null;
  readonly clients: readonly Client[];
  /** Null without a name, and below feature level 3. */
  readonly record: ManagedHost | null;
  /** Whether the cluster is below feature level 3. The key `node` of a mapping then gives a client its name. */
  readonly isEarlier: boolean;
  /** These hold while the host is unchanged. Below feature level 3, they don't cover its rules. */
  readonly conditions: readonly BatchCondition[];
}

/** A host, and those of its clients that an argument names. */
export interface Named {
  readonly host: Host;
  readonly clients: readonly Client[];
  readonly isByAddress: boolean;
}

export const HOST_ARGUMENT = ['<host>', 'Name, address or id'] as const;

export function hostOf(record: ManagedHost, version: number): Host {
  const { name, addresses, differs } = record;
  return {
    name,
    clients: addresses.map((address) => ({ address, ...grantOf(differs[address] ?? record) })),
    record,
    isEarlier: false,
    conditions: [{ tree: 'host', path: `/${name}`, version }],
  };
}

export function exists({ record, clients }: Host): boolean {
  return record !== null || !clients.every(isEmpty);
}

export function differs(clients: readonly Grant[]): boolean {
  return clients.some((client) => !isSame(client, clients[0] ?? client));
}

/** The grant of the first address, or the one that waits for an address. */
export function firstGrant({ clients, record }: Host): Grant {
  return clients[0] ?? (record === null ? NO_GRANT : grantOf(record));
}

/** The networks of a host in which none of these addresses is. */
export function waitingNetworks({ record }: Host, clients: readonly Client[]): string[] {
  const used = new Set(clients.map(({ address }) => networkNameOf(address)));
  return record?.networks.filter((network) => !used.has(network)) ?? [];
}

/** Finds a host by its name, its id or an address. Throws a CommandError for an unknown name, but not for an address. */
export async function readNamed(text: string, session: ManageSession): Promise<Named> {
  const address = canonicalClient(text);
  if (address !== null) {
    const host = await readOwner(address, session);
    return { host, clients: host.clients.filter((one) => one.address === address), isByAddress: true };
  }
  const named = await readHost(text, session);
  const mayBeId = !exists(named) && !named.isEarlier && text.startsWith('h-');
  const host = mayBeId ? await findHost({ id: text }, session) : named;
  if (host !== null && exists(host)) return { host, clients: host.clients, isByAddress: false };
  throw new CommandError(
    `no host is called "${printable(text)}"; metadctl host list shows all hosts`,
    EXIT.notFound,
  );
}

/** Like `readNamed`, but also throws for an unknown address. */
export async function readExisting(text: string, session: ManageSession): Promise<Named> {
  const named = await readNamed(text, session);
  if (exists(named.host)) return named;
  throw new CommandError(
    `${text} has neither a mapping nor rules; add it with metadctl host add NAME ${text}`,
    EXIT.notFound,
  );
}

async function findHost(filter: HostListOptions, { client, signal }: ManageSession): Promise<Host | null> {
  const { items, version } = await client.hosts.page({ ...filter, pageSize: 1, signal });
  return items[0] === undefined ? null : hostOf(items[0], version);
}

export async function readHost(name: string, session: ManageSession): Promise<Host> {
  const { client, signal } = session;
  // Unlike a read of the name, a list tells a missing host from a node that knows no hosts.
  const page = await unlessEarlier(client.hosts.page({ prefix: name, pageSize: 1, signal }));
  if (page === null) return readEarlierHost(name, session);
  const [record] = page.items;
  if (record?.name === name) return hostOf(record, page.version);
  const conditions = [{ tree: 'host', path: `/${name}`, absent: true }] as const;
  return { name, clients: [], record: null, isEarlier: false, conditions };
}

/** Returns the host that has an address, or else the address alone. Below feature level 3, it is always alone. */
export async function readOwner(address: string, session: ManageSession): Promise<Host> {
  const { client, signal } = session;
  const page = await unlessEarlier(client.hosts.page({ address, pageSize: 1, signal }));
  if (page === null && address.includes('@')) throw needsUpgrade(`the address ${address}`);
  const record = page?.items[0];
  if (page !== null && record !== undefined) return hostOf(record, page.version);
  return readAlone(address, { isEarlier: page === null }, session);
}

async function readAlone(
  address: string,
  { isEarlier }: Pick<Host, 'isEarlier'>,
  { client, signal }: ManageSession,
): Promise<Host> {
  const path = `/${address}`;
  const mapped = await client.mapping.get(path, { signal });
  const ruled = await client.rules.get({ hosts: [address], signal });
  const mapping = mapped.found && typeof mapped.value === 'object' ? mapped.value : {};
  const grant = grantOf({ mapping, rules: Object.values(ruled.rules)[0] ?? null });
  const conditions: BatchCondition[] = [
    { tree: 'mapping', path, ...(mapped.found ? { version: mapped.version } : { absent: true }) },
  ];
  if (!isEarlier)
    conditions.push({ tree: 'rule', path, ...(grant.rules ? { version: ruled.version } : { absent: true }) });
  const name = isEarlier ? nameIn(grant.mapping) : null;
  return { name, clients: [{ address, ...grant }], record: null, isEarlier, conditions };
}

/** `web-1` if the key `node` leads to `/nodes/web-1`. */
export function nameIn(mapping: Grant['mapping']): string | null {
  const target = mapping.get('/node');
  return typeof target === 'string' ? hostNamedBy(target) : null;
}

async function readEarlierHost(name: string, session: ManageSession): Promise<Host> {
  const parts: Host[] = [];
  for (const [address, mapping] of await readMappings(session))
    if (nameIn(mapping) === name) parts.push(await readAlone(address, { isEarlier: true }, session));
  return {
    name,
    clients: parts.flatMap(({ clients }) => clients),
    record: null,
    isEarlier: true,
    conditions: parts.flatMap(({ conditions }) => conditions),
  };
}

/** Downloads the mappings of the default network, by address. Below feature level 3 there is no index of names. */
export async function readMappings({
  client,
  signal,
}: ManageSession): Promise<Map<string, Grant['mapping']>> {
  const mappings = new Map<string, Map<string, Target>>();
  for await (const [path, target] of client.mapping.leaves('/', { signal })) {
    const [, address = '', key = ''] = /^\/([^/]+)(.*)$/s.exec(path) ?? [];
    mappings.set(address, (mappings.get(address) ?? new Map<string, Target>()).set(key, target));
  }
  return mappings;
}
