import { networkNameOf } from '@metad/kv-store/internal/portable';
import { byKind, defaultGrant } from '@metad/kv-store/internal/vm/host-model';
import type { BatchOperation, BatchPatch, BootFile, HostPatch, JsonValue } from '@metad/metad-api/client';
import { type HostMembers, membersOf } from '@metad/metad-api/internal/vm/host-members';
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
import { type AddressGrant, firstGrant, grantsDiffer, type Host, waitingNetworks } from './host.ts';

// Plans the change of a host, for metadctl and the console alike. The caller reads the host and says which addresses
// and grants it shall have. The plan is one conditional batch, with the differences to show before it is sent.
//
// A host also keeps grants for future addresses. While it has no address at all, it keeps one grant for its next
// address. And when it gives up ("releases") an address, the field `next` of its record keeps the grant of that address
// for the next address in the same network. A host "awaits an address" if it has none, or none in one of its networks.

/** The settings of a host, which all its addresses share. An omitted setting stays unchanged. */
export type Settings = Pick<HostPatch, keyof HostMembers | 'networks' | 'identity' | 'profiles'>;

/** New boot files, and the changes of the data that go with them. */
export interface BootChange {
  readonly differences: readonly Difference[];
  readonly warnings: readonly string[];
  /** All boot files of the host after the change, by name. Absent if they stay as they are. */
  readonly cloudInit?: JsonValue;
  /** The same files as bytes. */
  readonly files?: ReadonlyMap<BootFile, Uint8Array>;
  /** Further writes, for the same batch. */
  readonly operations: readonly (BatchOperation | BatchPatch)[];
}

export interface HostChange {
  /** The host as it was read for this plan. */
  readonly before: Host;
  /** All addresses after the change, each with its new grant. */
  readonly addressGrants: readonly AddressGrant[];
  /**
   * The change of the grant, if it is meant for the whole host. It then also applies to the grants that the host keeps
   * for future addresses. Absent if only single addresses change.
   */
  readonly edit?: ((grant: Grant) => Grant) | undefined;
  /** The grant of a new host, before `edit` is applied. */
  readonly initialGrant?: Grant | undefined;
  /** The present owner of each new address. An address with an owner is taken over. */
  readonly owners?: ReadonlyMap<string, Host>;
  /** Whether the data of another tenant may pass to the host's tenant. */
  readonly takeData?: true | undefined;
  readonly settings?: Settings;
  readonly boot?: BootChange | null;
}

/** Plans one write, which fails if the host or the owner of a new address has changed since it was read. */
export function planChange(change: HostChange): BatchPlan {
  const { before, owners = new Map<string, Host>(), boot } = change;
  const operations = before.name === null ? addressOperations(change) : hostOperations(before.name, change);
  return {
    differences: [
      ...addressDifferences(change),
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
  if (record === null) return planChange({ before: host, addressGrants: [] });
  const { name, identity, profiles, files, enrolled } = record;
  return {
    differences: [
      ...addressDifferences({ before: host, addressGrants: [], edit: () => NO_GRANT }),
      ...releasedGrantDifferences({ before: host, addressGrants: [], edit: () => NO_GRANT }),
      ...recordDifferences(
        `host ${name}`,
        { ...membersOf(record), ...identityFields(identity), profiles, files, enrolled },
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
  const { before, addressGrants, owners, settings, boot } = change;
  const { addresses, macs } = byKind(addressGrants.map(({ address }) => address));
  const old = byKind(before.addressGrants.map(({ address }) => address));
  const isNew = before.record === null;
  const hostGrant = hostWideGrant(change);
  const next = [...editedReleasedGrants(change)].filter(
    ([network, grant]) => !isSame(grant, hostGrant ?? releasedGrantsOf(before.record).get(network) ?? grant),
  );
  const fields = {
    ...settings,
    ...((isNew || addresses.join() !== old.addresses.join()) && { addresses }),
    ...(macs.join() !== old.macs.join() && { macs }),
    // The cluster gives a new host `defaultGrant`, so that grant need not be sent.
    ...(hostGrant &&
      !(isNew && isSame(hostGrant, fromStored(defaultGrant(name)))) &&
      grantDocument(hostGrant)),
    ...(next.length > 0 && {
      next: Object.fromEntries(next.map(([network, grant]) => [network, grantDocument(grant)])),
    }),
    ...([...(owners?.keys() ?? [])].some((address) => formerOwnerOf(address, change)) && { takeOver: true }),
    takeData: change.takeData,
    cloudInit: boot?.cloudInit,
  };
  const value = Object.fromEntries(Object.entries(fields).filter(([, field]) => field !== undefined));
  const target = targetOf('/v1/hosts', `/${name}`);
  const write = isNew
    ? { put: target, value: value as JsonValue }
    : { patch: target, value: value as JsonValue };
  return [
    write,
    ...addressGrants.flatMap((addressGrant) => {
      const present = hostGrant ?? presentGrant(addressGrant.address, before);
      if (present !== undefined && isSame(present, addressGrant)) return [];
      // An address that loses both its mapping and its rules would be released. An empty list of rules keeps it.
      return grantOperations(isEmpty(addressGrant) ? { ...addressGrant, rules: [] } : addressGrant, present);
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
  const { before, addressGrants, edit } = change;
  const edited = editedGrant(change);
  const isGrantEdited = before.record === null || !isSame(edited, firstGrant(before));
  const awaitsAddress = addressGrants.length === 0 || waitingNetworks(before, addressGrants).length > 0;
  // A grant for the whole host would also apply to its future addresses. The change of a single address must not reach
  // the future addresses.
  if (edit === undefined && awaitsAddress) return null;
  const released = editedReleasedGrants(change);
  if (grantsDiffer([...(addressGrants.length === 0 ? [edited] : addressGrants), ...released.values()]))
    return awaitsAddress && isGrantEdited ? edited : null;
  const isChanged = (addressGrant: AddressGrant) =>
    !isSame(addressGrant, presentGrant(addressGrant.address, before) ?? NO_GRANT);
  const changesGrant =
    addressGrants.length === 0 ? isGrantEdited : before.record === null || addressGrants.some(isChanged);
  return changesGrant || releasedGrantDifferences(change).length > 0 ? (addressGrants[0] ?? edited) : null;
}

/** Returns the grant of the host as a whole after `edit`: its initial grant if it is new, or else its first grant. */
function editedGrant({ before, initialGrant = firstGrant(before), edit }: HostChange): Grant {
  return edit?.(initialGrant) ?? initialGrant;
}

/**
 * Returns the grants of the released addresses after the change, by network. A new address uses up the grant of its
 * network.
 */
function editedReleasedGrants({ before, addressGrants, edit }: HostChange): Map<string, Grant> {
  const released = releasedGrantsOf(before.record);
  for (const { address } of addressGrants)
    if (presentGrant(address, before) === undefined) released.delete(networkNameOf(address));
  return new Map([...released].map(([network, grant]) => [network, edit?.(grant) ?? grant]));
}

function releasedGrantDifferences(change: HostChange): Difference[] {
  const { name, record } = change.before;
  return [...editedReleasedGrants(change)].flatMap(([network, grant]) =>
    grantDifferences(`${name}@${network}`, releasedGrantsOf(record).get(network) ?? NO_GRANT, grant),
  );
}

/** Writes the mapping and rules of addresses that have no host. */
function addressOperations({ before, addressGrants }: HostChange): BatchOperation[] {
  const gone = before.addressGrants.filter(
    ({ address }) => !addressGrants.some((one) => one.address === address),
  );
  return [...gone.map(({ address }) => ({ address, ...NO_GRANT })), ...addressGrants].flatMap(
    (addressGrant) => grantOperations(addressGrant, presentGrant(addressGrant.address, before)),
  );
}

function presentGrant(address: string, { addressGrants }: Host): Grant | undefined {
  return addressGrants.find((one) => one.address === address);
}

/** Writes the mapping and the rules of an address, each only if it changes. Writes both if `present` is undefined. */
function grantOperations(addressGrant: AddressGrant, present: Grant | undefined): BatchOperation[] {
  const { address } = addressGrant;
  const { mapping, rules } = grantDocument(addressGrant);
  const target = targetOf('/v1/mapping', `/${address}`);
  const operations: BatchOperation[] = [];
  if (present === undefined || !isSame(present, { ...present, mapping: addressGrant.mapping }))
    operations.push(addressGrant.mapping.size === 0 ? { delete: target } : { post: target, value: mapping });
  if (present === undefined || !isSame(present, { ...present, rules }))
    operations.push(
      rules === null
        ? { delete: '/v1/rule', hosts: [address] }
        : { put: '/v1/rule', value: { [address]: rules } },
    );
  return operations;
}

/** The name of the host that loses this address, or "(no host)" if only a grant exists. Null if it is free. */
function formerOwnerOf(address: string, { owners }: HostChange): string | null {
  const owner = owners?.get(address);
  if (owner === undefined) return null;
  return owner.record?.name ?? (owner.addressGrants.every(isEmpty) ? null : '(no host)');
}

/**
 * Returns the differences in the grant and the owner of each address. For a host without addresses,
 * returns the differences in the grant that it keeps for its next address.
 */
function addressDifferences(change: HostChange): Difference[] {
  const { before, addressGrants, owners } = change;
  const addresses = new Set([...before.addressGrants, ...addressGrants].map(({ address }) => address));
  if (addresses.size === 0)
    return grantDifferences(before.name ?? '', firstGrant(before), editedGrant(change));
  return [...addresses].flatMap((address) => {
    const owner = owners?.get(address);
    const after = addressGrants.find((one) => one.address === address);
    const present = presentGrant(address, owner ?? before) ?? NO_GRANT;
    const changes = grantDifferences(address, present, after ?? NO_GRANT);
    const formerOwner = formerOwnerOf(address, change);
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
