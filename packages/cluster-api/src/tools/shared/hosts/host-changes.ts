import { networkNameOf, unruledGrant } from '@metad/kv-store/internal/host-model';
import type { BatchOperation, BatchPatch, HostPatch, JsonValue } from '@metad/metad-api/client';
import { type Difference, recordDifferences } from '../differences.ts';
import {
  fromStored,
  type Grant,
  grantDifferences,
  grantDocument,
  isEmpty,
  isSame,
  NO_GRANT,
  releasedGrantsOf,
} from '../grant.ts';
import type { BatchPlan } from '../previews.ts';
import { targetOf } from '../values.ts';
import { type Client, firstGrant, grantsDiffer, type Host, waitingNetworks } from './host.ts';

// Plans the change of a host, for metadctl and the console alike. A host is the record of a VM. Each of its addresses
// has a grant: a mapping with its access rules. The caller reads the host and says which addresses and grants it shall
// have. The plan is one conditional batch, with the differences to show before it is sent.
//
// A host also keeps grants for future addresses: one while it has no address at all, and in `next` those of addresses
// that it has released, by network.

/** The settings of a host, which all its addresses share. An omitted setting stays unchanged. */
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
  /** All addresses after the change, each with its new grant. */
  readonly clients: readonly Client[];
  /**
   * The change of the grant, if it is meant for the whole host. It then also applies to the grants that the host keeps
   * for future addresses. Absent if only single addresses change.
   */
  readonly edit?: ((grant: Grant) => Grant) | undefined;
  /** The grant of a new host, before `edit` is applied. */
  readonly start?: Grant | undefined;
  /** The present owner of each new address. An address with an owner is taken over. */
  readonly owners?: ReadonlyMap<string, Host>;
  readonly settings?: Settings;
  readonly boot?: BootChange | null;
}

/** Plans one write, which fails if the host or the owner of a new address has changed since it was read. */
export function planChange(change: HostChange): BatchPlan {
  const { before, owners = new Map<string, Host>(), boot } = change;
  const { name, isLegacyCluster } = before;
  const operations =
    name === null || isLegacyCluster ? clientOperations(change) : hostOperations(name, change);
  return {
    differences: [
      ...clientDifferences(change),
      ...releasedGrantDifferences(change),
      ...settingDifferences(change),
      ...(boot?.differences ?? []),
    ],
    warnings: boot?.warnings ?? [],
    batch: {
      if: [before, ...owners.values()].flatMap(({ conditions }) => conditions),
      do: [...operations, ...(boot?.operations ?? [])],
    },
  };
}

/** Plans to remove a host. The write fails if the host has changed since it was read. */
export function planRemoval(host: Host): BatchPlan {
  const { record, conditions } = host;
  if (record === null) return planChange({ before: host, clients: [] });
  const { name, instanceId, tenant, session, identity, files } = record;
  return {
    differences: [
      ...clientDifferences({ before: host, clients: [], edit: () => NO_GRANT }),
      ...releasedGrantDifferences({ before: host, clients: [], edit: () => NO_GRANT }),
      ...recordDifferences(
        `host ${name}`,
        { instanceId, tenant, session, ...identityFields(identity), files },
        null,
      ),
    ],
    batch: { if: conditions, do: [{ delete: targetOf('/v1/hosts', `/${name}`) }] },
  };
}

/**
 * Returns the write of the host's record, followed by writes for the addresses whose grants the record's write does not
 * set.
 */
function hostOperations(name: string, change: HostChange): (BatchOperation | BatchPatch)[] {
  const { before, clients, owners, settings, boot } = change;
  const addresses = clients.map(({ address }) => address);
  const hasNewAddresses = addresses.join() !== before.clients.map(({ address }) => address).join();
  const isNew = before.record === null;
  const hostGrant = hostWideGrant(change);
  const next = [...editedReleasedGrants(change)].filter(
    ([network, grant]) => !isSame(grant, hostGrant ?? releasedGrantsOf(before.record).get(network) ?? grant),
  );
  const parts = {
    ...settings,
    ...((isNew || hasNewAddresses) && { addresses }),
    // A new host gets `unruledGrant` by default, so that grant need not be sent.
    ...(hostGrant &&
      !(isNew && isSame(hostGrant, fromStored(unruledGrant(name)))) &&
      grantDocument(hostGrant)),
    ...(next.length > 0 && {
      next: Object.fromEntries(next.map(([one, grant]) => [one, grantDocument(grant)])),
    }),
    ...([...(owners?.keys() ?? [])].some((address) => ownerOf(address, change)) && { takeOver: true }),
    cloudInit: boot?.cloudInit,
  };
  const value = Object.fromEntries(Object.entries(parts).filter(([, part]) => part !== undefined));
  const target = targetOf('/v1/hosts', `/${name}`);
  const write = isNew
    ? { put: target, value: value as JsonValue }
    : { patch: target, value: value as JsonValue };
  return [
    write,
    ...clients.flatMap((client) => {
      const present = hostGrant ?? presentGrant(client.address, before);
      if (present !== undefined && isSame(present, client)) return [];
      // An address that loses both its mapping and its rules would be released. An empty list of rules keeps it.
      return grantOperations(isEmpty(client) ? { ...client, rules: [] } : client, present);
    }),
  ];
}

/**
 * Returns the grant to write for the whole host. Null if its addresses are written one by one, or not at all.
 * - It is null if only single addresses change while the host awaits an address.
 * - Otherwise, if all its grants are equal after the change, that grant is returned, unless none of them changes.
 * - If they differ, the edited grant is returned only for a host that awaits an address. `hostOperations` then writes
 *   the grants that differ from it.
 */
function hostWideGrant(change: HostChange): Grant | null {
  const { before, clients, edit } = change;
  const edited = editedGrant(change);
  const isGrantEdited = before.record === null || !isSame(edited, firstGrant(before));
  const awaitsAddress = clients.length === 0 || waitingNetworks(before, clients).length > 0;
  // A grant for the whole host would also apply to its future addresses. The change of a single address must not reach
  // the future ones.
  if (edit === undefined && awaitsAddress) return null;
  const next = editedReleasedGrants(change);
  if (grantsDiffer([...(clients.length === 0 ? [edited] : clients), ...next.values()]))
    return awaitsAddress && isGrantEdited ? edited : null;
  const isChanged = (client: Client) => !isSame(client, presentGrant(client.address, before) ?? NO_GRANT);
  const changesGrant =
    clients.length === 0 ? isGrantEdited : before.record === null || clients.some(isChanged);
  return changesGrant || releasedGrantDifferences(change).length > 0 ? (clients[0] ?? edited) : null;
}

function editedGrant({ before, start = firstGrant(before), edit }: HostChange): Grant {
  return edit?.(start) ?? start;
}

/**
 * Returns the grants of the released addresses after the change, by network. A new address uses up the grant of its
 * network.
 */
function editedReleasedGrants({ before, clients, edit }: HostChange): Map<string, Grant> {
  const next = releasedGrantsOf(before.record);
  for (const { address } of clients)
    if (presentGrant(address, before) === undefined) next.delete(networkNameOf(address));
  return new Map([...next].map(([network, grant]) => [network, edit?.(grant) ?? grant]));
}

/** Returns the differences in the grants of the released addresses. */
function releasedGrantDifferences(change: HostChange): Difference[] {
  const { name, record } = change.before;
  return [...editedReleasedGrants(change)].flatMap(([network, grant]) =>
    grantDifferences(`${name}@${network}`, releasedGrantsOf(record).get(network) ?? NO_GRANT, grant),
  );
}

/**
 * Writes the mapping and rules of each address directly. This is for addresses without a host, and for all addresses
 * below feature level 3, where the cluster has no records of hosts.
 */
function clientOperations({ before, clients }: HostChange): BatchOperation[] {
  const gone = before.clients.filter(({ address }) => !clients.some((one) => one.address === address));
  return [...gone.map(({ address }) => ({ address, ...NO_GRANT })), ...clients].flatMap((client) =>
    grantOperations(client, presentGrant(client.address, before)),
  );
}

function presentGrant(address: string, { clients }: Host): Grant | undefined {
  return clients.find((client) => client.address === address);
}

/** Writes the mapping and the rules of an address, each only if it changes. Without `present`, it writes both. */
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

/**
 * Returns the differences in the grant and the owner of each address. For a host without any, those of its own grant.
 */
function clientDifferences(change: HostChange): Difference[] {
  const { before, clients, owners } = change;
  const addresses = new Set([...before.clients, ...clients].map(({ address }) => address));
  if (addresses.size === 0)
    return grantDifferences(before.name ?? '', firstGrant(before), editedGrant(change));
  return [...addresses].flatMap((address) => {
    const owner = owners?.get(address);
    const after = clients.find((client) => client.address === address);
    const present = presentGrant(address, owner ?? before) ?? NO_GRANT;
    const changes = grantDifferences(address, present, after ?? NO_GRANT);
    const formerOwner = ownerOf(address, change);
    const from = owner === undefined ? before.name : formerOwner;
    const to = after === undefined ? null : before.name;
    // Usually the differences of its mapping show that an address comes or goes. The owner gets a line of its own only
    // for a takeover, or if there are no such differences.
    const showsOwnerChange = from !== to && (formerOwner !== null || changes.length === 0);
    return showsOwnerChange
      ? [{ kind: 'record', place: `host of ${address}`, from, to }, ...changes]
      : changes;
  });
}

/** Returns the audiences and JWT claims of a host's identity as lists of texts, for display. */
export function identityFields(identity: Settings['identity']): {
  audiences?: readonly string[];
  claims?: readonly string[];
} {
  if (identity === undefined) return {};
  const claims = Object.entries(identity?.claims ?? {}).map((claim) => claim.join('='));
  return { audiences: identity?.audiences ?? [], claims: claims.sort() };
}

function settingDifferences({ before, settings = {} }: HostChange): Difference[] {
  const { identity, ...otherSettings } = settings;
  const given = Object.entries({ ...otherSettings, ...identityFields(identity) }).filter(
    ([, value]) => value !== undefined,
  );
  if (given.length === 0) return [];
  const present = new Map(Object.entries({ ...before.record, ...identityFields(before.record?.identity) }));
  const name = `host ${before.name}`;
  const from = Object.fromEntries(given.map(([field]) => [field, present.get(field)]));
  return recordDifferences(name, from, Object.fromEntries(given));
}
