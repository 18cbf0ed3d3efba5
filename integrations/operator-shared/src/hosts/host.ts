import { networkNameOf } from '@metad/kv-store/internal/portable';
import { allAddressesOf, hostNamedBy } from '@metad/kv-store/internal/vm/host-model';
import type { BatchCondition, ManagedHost, MetadManageClient } from '@metad/metad-api/client';
import { type Grant, grantOf, isEmpty, isSame, NO_GRANT } from '../grant.ts';

export interface AddressGrant extends Grant {
  readonly address: string;
}

/**
 * A host, or an address that belongs to no host, as it was read before a change. It may be missing: then it has no
 * record, and no address with a mapping or rules.
 */
export interface Host {
  /** Null for an address that belongs to no host. */
  readonly name: string | null;
  /** The host's IP addresses and then its MAC addresses, each with its grant. */
  readonly addressGrants: readonly AddressGrant[];
  /** The host as the API returns it. Null if it is missing or has no name. */
  readonly record: ManagedHost | null;
  /** Batch conditions that hold while the host is unchanged. */
  readonly conditions: readonly BatchCondition[];
}

/** Stands for a host that does not exist. Its condition holds while nobody creates the host. */
export function missingHost(name: string): Host {
  const conditions = [{ tree: 'host', path: `/${name}`, absent: true }] as const;
  return { name, addressGrants: [], record: null, conditions };
}

/** Converts a record of the API. `version` is the version at which it was read, for the condition. */
export function hostOf(record: ManagedHost, version: number): Host {
  const { name } = record;
  return {
    name,
    addressGrants: allAddressesOf(record).map((address) => ({ address, ...grantOfAddress(record, address) })),
    record,
    conditions: [{ tree: 'host', path: `/${name}`, version }],
  };
}

export function grantOfAddress(record: ManagedHost, address: string): Grant {
  return grantOf(record.differs[address] ?? record.macsDiffer?.[address] ?? record);
}

export function exists({ record, addressGrants }: Host): boolean {
  return record !== null || !addressGrants.every(isEmpty);
}

export function grantsDiffer(grants: readonly Grant[]): boolean {
  return grants.some((grant) => !isSame(grant, grants[0] ?? grant));
}

/**
 * Returns the grant of the host's first address, or else its parked grant: the one that it keeps for its next address.
 */
export function firstGrant({ addressGrants, record }: Host): Grant {
  return addressGrants[0] ?? (record === null ? NO_GRANT : grantOf(record));
}

/**
 * Returns the networks of a host in which it has none of these addresses. The host waits for an address in each of
 * them, which a DHCP hook may bind.
 */
export function waitingNetworks({ record }: Host, addressGrants: readonly AddressGrant[]): string[] {
  const used = new Set(addressGrants.map(({ address }) => networkNameOf(address)));
  return record?.networks.filter((network) => !used.has(network)) ?? [];
}

/**
 * Returns the networks that a host keeps, besides those of its addresses, when it gets `address`. Undefined means that
 * the write does not specify any networks, and the cluster chooses them.
 */
export function networksAfterMove(host: Host, address: string): readonly string[] | undefined {
  const waiting = waitingNetworks(host, host.addressGrants);
  if (host.addressGrants.length > 0) return waiting.length > 0 ? waiting : undefined;
  // A host without addresses that moves to another network must leave its old one, whose DHCP hook could bind it again.
  return waiting.length === 1 && waiting[0] !== networkNameOf(address) ? [] : undefined;
}

/** Reads the mapping and rules of one address, as if it belonged to no host. */
export async function readAddressWithoutHost(
  address: string,
  {
    client,
    signal,
    consistency,
  }: { readonly client: MetadManageClient; readonly signal: AbortSignal; readonly consistency?: 'local' },
): Promise<Host> {
  const path = `/${address}`;
  const mappingRead = await client.mapping.get(path, { signal, consistency });
  const rulesRead = await client.rules.get({ hosts: [address], signal, consistency });
  const mapping = mappingRead.found && typeof mappingRead.value === 'object' ? mappingRead.value : {};
  const grant = grantOf({ mapping, rules: Object.values(rulesRead.rules)[0] ?? null });
  const conditions: BatchCondition[] = [
    { tree: 'mapping', path, ...(mappingRead.found ? { version: mappingRead.version } : { absent: true }) },
    { tree: 'rule', path, ...(grant.rules ? { version: rulesRead.version } : { absent: true }) },
  ];
  return { name: null, addressGrants: [{ address, ...grant }], record: null, conditions };
}

/** Returns the host name that a mapping implies: `web-1` if the key `node` leads to `/nodes/web-1`. */
export function nameIn(mapping: Grant['mapping']): string | null {
  const target = mapping.get('/node');
  return typeof target === 'string' ? hostNamedBy(target) : null;
}
