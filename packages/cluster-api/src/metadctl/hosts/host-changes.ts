import type { BatchOperation, BatchPatch, HostPatch, JsonValue } from '@metad/metad-api/client';
import { type Difference, recordDifferences } from '../../operator/differences.ts';
import {
  type Grant,
  grantDifferences,
  grantDocument,
  isEmpty,
  isSame,
  NO_GRANT,
} from '../../operator/grant.ts';
import { targetOf } from '../../operator/values.ts';
import type { PlannedWrite } from '../command/write.ts';
import { type Client, differs, firstGrant, type Host } from './host-record.ts';

/** The parts of a host that all its addresses share. An omitted one stays. */
export type Settings = Pick<HostPatch, 'instanceId' | 'tenant' | 'session' | 'networks' | 'identity'>;

/** New boot files, and the changes of the data that go with them. */
export interface BootChange {
  readonly differences: readonly Difference[];
  readonly warnings: readonly string[];
  readonly cloudInit?: JsonValue;
  readonly operations: readonly BatchOperation[];
}

export interface HostChange {
  readonly before: Host;
  /** All addresses after the change. */
  readonly clients: readonly Client[];
  /** The grant for the next address, if there is none. Default: that of the first address before. */
  readonly parked?: Grant;
  /** The present owner of each new address. An address with an owner is taken over. */
  readonly owners?: ReadonlyMap<string, Host>;
  readonly settings?: Settings;
  readonly boot?: BootChange | null;
}

/** Plans one write, which fails if the host or the owner of a new address has changed since it was read. */
export function planChange(change: HostChange): PlannedWrite {
  const { before, owners = new Map<string, Host>(), boot } = change;
  const { name, isEarlier } = before;
  const operations = name === null || isEarlier ? clientOperations(change) : hostOperations(name, change);
  return {
    differences: [...clientDifferences(change), ...settingDifferences(change), ...(boot?.differences ?? [])],
    warnings: boot?.warnings ?? [],
    batch: {
      if: [before, ...owners.values()].flatMap(({ conditions }) => conditions),
      do: [...operations, ...(boot?.operations ?? [])],
    },
  };
}

/** Plans to end a host. */
export function planRemoval(host: Host): PlannedWrite {
  const { record, conditions } = host;
  if (record === null) return planChange({ before: host, clients: [] });
  const { name, instanceId, tenant, session, identity, files } = record;
  return {
    differences: [
      ...clientDifferences({ before: host, clients: [], parked: NO_GRANT }),
      ...recordDifferences(
        `host ${name}`,
        { instanceId, tenant, session, ...identityMembers(identity), files },
        null,
      ),
    ],
    batch: { if: conditions, do: [{ delete: targetOf('/v1/hosts', `/${name}`) }] },
  };
}

function hostOperations(name: string, change: HostChange): (BatchOperation | BatchPatch)[] {
  const { before, clients, parked = firstGrant(before), owners, settings, boot } = change;
  const addresses = clients.map(({ address }) => address);
  const hasNewAddresses = addresses.join() !== before.clients.map(({ address }) => address).join();
  const isNew = before.record === null;
  const isUniform = !differs(clients);
  const hasNewGrant = isNew || clientDifferences(change).length > 0;
  const parts = {
    ...settings,
    ...((isNew || hasNewAddresses) && { addresses }),
    ...(isUniform && hasNewGrant && grantDocument(clients[0] ?? parked)),
    ...([...(owners?.keys() ?? [])].some((address) => ownerOf(address, change)) && { takeOver: true }),
    cloudInit: boot?.cloudInit,
  };
  const value = Object.fromEntries(Object.entries(parts).filter(([, part]) => part !== undefined));
  const target = targetOf('/v1/hosts', `/${name}`);
  const write = isNew
    ? { put: target, value: value as JsonValue }
    : { patch: target, value: value as JsonValue };
  if (isUniform) return [write];
  // An address that loses both its mapping and its rules would be released.
  const kept = clients.map((client) => (isEmpty(client) ? { ...client, rules: [] } : client));
  return [write, ...kept.flatMap((client) => grantOperations(client, presentGrant(client.address, before)))];
}

/** For addresses without a host, and for all below feature level 3. */
function clientOperations({ before, clients }: HostChange): BatchOperation[] {
  const gone = before.clients.filter(({ address }) => !clients.some((one) => one.address === address));
  return [...gone.map(({ address }) => ({ address, ...NO_GRANT })), ...clients].flatMap((client) =>
    grantOperations(client, presentGrant(client.address, before)),
  );
}

function presentGrant(address: string, { clients }: Host): Grant | undefined {
  return clients.find((client) => client.address === address);
}

/** Writes only the parts that change. Without `present`, it writes both. */
function grantOperations(client: Client, present: Grant | undefined): BatchOperation[] {
  const { address } = client;
  const { mapping, rules } = grantDocument(client);
  const target = targetOf('/v1/mapping', `/${address}`);
  const operations: BatchOperation[] = [];
  if (present === undefined || !isSame(present, { ...present, mapping: client.mapping }))
    operations.push(client.mapping.size === 0 ? { delete: target } : { post: target, value: mapping });
  if (present === undefined || !isSame(present, { ...present, rules }))
    operations.push(
      rules === null
        ? { delete: '/v1/rule', hosts: [address] }
        : { put: '/v1/rule', value: { [address]: rules } },
    );
  return operations;
}

/** The name of the host that loses this address, or a text for a client without one. Null if it is free. */
function ownerOf(address: string, { owners }: HostChange): string | null {
  const owner = owners?.get(address);
  if (owner === undefined) return null;
  return owner.record?.name ?? (owner.clients.every(isEmpty) ? null : '(no host)');
}

function clientDifferences(change: HostChange): Difference[] {
  const { before, clients, parked = firstGrant(before), owners } = change;
  const addresses = new Set([...before.clients, ...clients].map(({ address }) => address));
  if (addresses.size === 0) return grantDifferences(before.name ?? '', firstGrant(before), parked);
  return [...addresses].flatMap((address) => {
    const owner = owners?.get(address);
    const after = clients.find((client) => client.address === address);
    const present = presentGrant(address, owner ?? before) ?? NO_GRANT;
    const changes = grantDifferences(address, present, after ?? NO_GRANT);
    const taken = ownerOf(address, change);
    const from = owner === undefined ? before.name : taken;
    const to = after === undefined ? null : before.name;
    // Usually the mapping shows that an address comes or goes.
    const namesOwner = from !== to && (taken !== null || changes.length === 0);
    return namesOwner ? [{ place: `host of ${address}`, from, to }, ...changes] : changes;
  });
}

/** The parts of an identity as lists, for people. */
export function identityMembers(identity: Settings['identity']): {
  audiences?: readonly string[];
  claims?: readonly string[];
} {
  if (identity === undefined) return {};
  const claims = Object.entries(identity?.claims ?? {}).map((claim) => claim.join('='));
  return { audiences: identity?.audiences ?? [], claims: claims.sort() };
}

function settingDifferences({ before, settings = {} }: HostChange): Difference[] {
  const { identity, ...plain } = settings;
  const given = Object.entries({ ...plain, ...identityMembers(identity) }).filter(
    ([, value]) => value !== undefined,
  );
  const present = new Map(Object.entries({ ...before.record, ...identityMembers(before.record?.identity) }));
  const name = `host ${before.name}`;
  const from = Object.fromEntries(given.map(([member]) => [member, present.get(member)]));
  // The first member keeps a record from counting as empty.
  return recordDifferences(name, { name, ...from }, { name, ...Object.fromEntries(given) });
}
