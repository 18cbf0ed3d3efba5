import { networkNameOf } from '@metad/kv-store/internal/portable';
import {
  allAddressesOf,
  dataPathOf,
  defaultGrant,
  MAX_HOST_ADDRESSES,
  MAX_HOST_PROFILES,
} from '@metad/kv-store/internal/vm/host-model';
import type { ManagedHost, MetadManageClient } from '@metad/metad-api/client';
import type { HostMemberChanges } from '@metad/metad-api/internal/vm/host-members';
import {
  fromStored,
  type Grant,
  grantForNewAddress,
  grantOf,
  isEmpty,
} from '../../../operator-shared/src/grant.ts';
import { editGrant, type MappingKeyEdit } from '../../../operator-shared/src/grant-edit.ts';
import { warningsOfEmptyBoot } from '../../../operator-shared/src/hosts/held-networks.ts';
import {
  type AddressGrant,
  exists,
  grantsDiffer,
  type Host,
  hostOf,
  missingHost,
  networksAfterMove,
  readAddressWithoutHost,
} from '../../../operator-shared/src/hosts/host.ts';
import { type BootChange, planChange, planRemoval } from '../../../operator-shared/src/hosts/host-changes.ts';
import type { BatchPlan } from '../../../operator-shared/src/previews.ts';
import { deletionOf } from '../../../operator-shared/src/values.ts';
import { conflictsOfKeys } from '../changes/mapping-text.ts';
import { newNetworkWarnings } from '../changes/new-network-warnings.ts';
import type { Plan, PlanContext } from '../changes/review.tsx';
import { isKind } from '../state/session.ts';
import type { ReadOptions } from '../state/use-read.ts';
import { copyGrant } from './copy-grant.ts';

// Turns the host forms into batches for `Review`. This file reads the present state and applies the user's changes to
// it. The batch itself comes from shared/hosts/host-changes.ts, so the console writes a host in the same way as
// metadctl.
//
// Two states of a host matter. `whenOpened` is the host as the form first showed it, and serves only to find conflicts.
// `before` is the host as it is read for the plan, which may include a colleague's later changes.

/** The addresses, the mapping and the profiles of a host when the user began to edit it. */
export interface HostWhenOpened {
  readonly addresses: readonly string[];
  readonly mapping: Grant['mapping'];
  readonly profiles?: readonly string[] | undefined;
  readonly merge?: boolean | undefined;
}

/** What an address without a host reads now: its own mapping and rules, or those of its range. */
export interface PresentGrant extends AddressGrant {
  readonly range: string | null;
}

/** The fields that only the form of a new host has. */
export interface NewHostOptions {
  /** The name of the template: the host whose mapping, rules and session mode are copied. Empty for none. */
  readonly like: string;
  /** The mapping and the rules that the host keeps. Null if it has a template. */
  readonly kept: PresentGrant | null;
  readonly members: HostMemberChanges;
  /** The paths of the data that the host must not read. Each gets a forbidding rule. */
  readonly forbiddenPaths: readonly string[];
}

/** The user's changes of a host. They are applied to the host as it is now, so a colleague's other changes stay. */
export interface HostEdit {
  readonly name: string;
  /** Null for a new host. */
  readonly whenOpened: HostWhenOpened | null;
  /** The addresses to add, as they were typed. */
  readonly added: readonly string[];
  /** The addresses to remove, in the cluster's spelling. */
  readonly removed: readonly string[];
  /** The keys of the mapping to set or remove, for all addresses of the host. */
  readonly mappingEdits: readonly MappingKeyEdit[];
  /** The new list of profiles. Undefined if unchanged. */
  readonly profiles: readonly string[] | undefined;
  /** Undefined if unchanged. */
  readonly merge?: boolean | undefined;
  /** Whether added addresses may be taken from their present owners. */
  readonly takesOver: boolean;
  /** The change of the host's files for cloud-init, such as the first `user-data`. Null or absent for none. */
  readonly boot?: BootChange | null;
  /** Set only for a new host. */
  readonly newHost?: NewHostOptions;
}

/** Reads a host. If it is missing, the result has no record and no addresses. */
export async function readHost(name: string, { client, signal }: PlanContext): Promise<Host> {
  const state = await client.hosts.get(name, { signal });
  return state.found ? hostOf(state.value, state.version) : missingHost(name);
}

/** Reads what an address gets without a host. Null if it is invalid, has a host, or gets nothing. */
export async function readPresentGrant(
  typed: string,
  client: MetadManageClient,
  options: ReadOptions,
): Promise<PresentGrant | null> {
  const explained = await client.explain({ ip: typed, limit: 1 }, options).catch((error: unknown) => {
    if (!isKind(error, 'invalid')) throw error;
  });
  if (explained === undefined || explained.host !== null) return null;
  const { ip: address, range } = explained;
  if (range !== null) {
    const state = await client.ranges.get(range, options);
    return state.found ? { address, range, ...grantOf(state.value) } : null;
  }
  const [own] = (await readAddressWithoutHost(address, { client, ...options })).addressGrants;
  return own === undefined || isEmpty(own) ? null : { ...own, range };
}

/** Reads a host. Throws an error for the user if it is missing. */
export async function readExisting(name: string, context: PlanContext): Promise<Host> {
  const host = await readHost(name, context);
  if (exists(host)) return host;
  throw new Error(`Somebody has removed ${name}. You can undo the removal on the History page`);
}

/**
 * Plans to add or edit a host, like `metadctl host add` and `host edit`. Throws an error for the user if that is
 * impossible.
 *
 * An address that stays keeps its grant. An added address starts from the first of these grants that applies:
 * 1. the grant of the address that it replaces;
 * 2. for a new host, the initial grant (see `initialGrantOf`);
 * 3. the grant that the cluster itself would give this host's next address in that network.
 *
 * Then the user's changes of the mapping and the rules are applied to every grant.
 */
export async function planHost(change: HostEdit, context: PlanContext): Promise<BatchPlan & Plan> {
  const { name, mappingEdits, boot = null, newHost, profiles } = change;
  const isNew = change.whenOpened === null;
  const before = await (isNew ? readHost : readExisting)(name, context);
  if (isNew && exists(before)) throw new Error('A host with this name exists. Choose another name');
  const { owners, alreadyOwned } = await readOwners(change, context);
  const template = newHost?.like ? await readHost(newHost.like, context) : null;
  if (template?.record === null)
    throw new Error(`There is no host ${newHost?.like} to copy the settings from`);
  const edit = (grant: Grant) =>
    editGrant(grant, { path: mappingEdits, forbid: newHost?.forbiddenPaths ?? [] });
  const initialGrant = isNew
    ? initialGrantOf(name, template?.record ?? null, newHost?.kept ?? null)
    : undefined;
  // An address that the user has only spelt differently is both removed and added in the form. It stays.
  const removed = before.addressGrants.filter(
    ({ address }) => change.removed.includes(address) && !alreadyOwned.has(address),
  );
  // If exactly one address replaces another, it inherits the grant and the position of the replaced address.
  const [replaced] = removed.length === 1 && owners.size === 1 ? removed : [];
  const added = [...owners.keys()].map((address) => ({
    address,
    ...edit(replaced ?? initialGrant ?? grantForNewAddress(before, networkNameOf(address))),
  }));
  const addressGrants = [
    ...before.addressGrants.flatMap((one) => {
      if (one === replaced) return added;
      return removed.includes(one) ? [] : { address: one.address, ...edit(one) };
    }),
    ...(replaced === undefined ? added : []),
  ];
  // The host is in the networks of its addresses, and in those where it still waits for an address. If `networks` is
  // undefined, the cluster works them out.
  const keptNetworks = added[0] && networksAfterMove(before, added[0].address);
  const networks =
    keptNetworks &&
    [...new Set([...keptNetworks, ...addressGrants.map(({ address }) => networkNameOf(address))])].sort();
  const settings = {
    networks,
    profiles,
    ...newHost?.members,
    merge: change.merge,
    session: template?.record.session,
  };
  const { takeData } = context;
  const plan = planChange({ before, addressGrants, edit, initialGrant, owners, boot, settings, takeData });
  const isBare = isNew && boot === null && !(await haveFiles(profiles ?? [], context));
  const bare = isBare ? [{ name, addresses: [...owners.keys()] }] : [];
  const warnings = [
    ...(await warningsOfEmptyBoot(bare, 'enter its user-data in the form', context)),
    ...(await newNetworkWarnings([...owners.keys()], context)),
    ...(grantsDiffer(addressGrants) ? [`The addresses of ${name} differ in their mappings or rules.`] : []),
    ...(template && grantsDiffer(template.addressGrants)
      ? [
          `The addresses of ${template.name} differ in their mappings or rules. The new host copies those of the first address.`,
        ]
      : []),
  ];
  // The write also fails if the template has changed since it was copied.
  const batch = { ...plan.batch, if: [...(plan.batch.if ?? []), ...(template?.conditions ?? [])] };
  const conflicts = conflictsOf(change, before, addressGrants);
  return { ...plan, batch, conflicts, warnings: [...warnings, ...(plan.warnings ?? [])] };
}

async function haveFiles(profiles: readonly string[], { client, signal }: PlanContext): Promise<boolean> {
  for (const name of profiles.slice(0, MAX_HOST_PROFILES)) {
    const state = await client.profiles.get(name, { signal });
    if (state.found && state.value.files.length > 0) return true;
  }
  return false;
}

/**
 * Returns the grant with which a new host starts: a copy of the grant of the host `template`, or else the default. The
 * default maps the key `node` to `/nodes/NAME`. A host that keeps the grant of an address gets that key in
 * addition.
 */
export function initialGrantOf(name: string, template: ManagedHost | null, kept: Grant | null): Grant {
  if (template !== null) return copyGrant(grantOf(template), { original: template.name, name });
  const own = fromStored(defaultGrant(name));
  return kept === null ? own : editGrant(kept, { path: [...own.mapping] });
}

/**
 * Describes where a colleague's change makes the result differ from the form, which shows the host as it was when the edit
 * began.
 */
function conflictsOf(
  { whenOpened, added, removed, mappingEdits, profiles }: HostEdit,
  { record }: Host,
  after: readonly AddressGrant[],
): string[] {
  if (whenOpened === null || record === null) return [];
  const warnings = conflictsOfKeys(mappingEdits, {
    base: whenOpened.mapping,
    present: grantOf(record).mapping,
  });
  if (profiles !== undefined && String(record.profiles ?? []) !== String(whenOpened.profiles ?? []))
    warnings.push('Somebody else has changed the profiles meanwhile. Your list replaces theirs.');
  const hasConflict = String(allAddressesOf(record).toSorted()) !== String(whenOpened.addresses.toSorted());
  if (!hasConflict || added.length + removed.length === 0) return warnings;
  const result = after.map(({ address }) => address).join(', ') || 'none';
  return [
    `Somebody else has changed the addresses meanwhile. After their change and yours, the host has ${result}.`,
    ...warnings,
  ];
}

/**
 * Reads the present owner of each added address. `owners` has every address that is new to this host, in the cluster's
 * spelling; the owner of a free address is an empty `Host`. `alreadyOwned` has the addresses that this host has already.
 * Throws if an address is taken, unless the user allows a takeover or the host keeps the grant of that address.
 */
async function readOwners({ name, added, takesOver, newHost }: HostEdit, context: PlanContext) {
  if (added.length > MAX_HOST_ADDRESSES)
    throw new Error(`A host can have at most ${MAX_HOST_ADDRESSES} addresses`);
  const [owners, alreadyOwned] = [new Map<string, Host>(), new Set<string>()];
  for (const typed of added) {
    const { ip: address, host } = await context.client.explain(
      { ip: typed, limit: 1 },
      { signal: context.signal },
    );
    if (host === name) {
      alreadyOwned.add(address);
      continue;
    }
    const owner = await (host ? readHost(host, context) : readAddressWithoutHost(address, context));
    const isKept = host === null && address === newHost?.kept?.address;
    if (exists(owner) && !takesOver && !isKept)
      throw new Error(
        `${address} ${host ? `belongs to the host ${host}` : 'has a mapping or rules of its own'}. Choose another address, or select the option to take addresses from their present owners`,
      );
    owners.set(address, owner);
  }
  return { owners, alreadyOwned };
}

const MAX_NAMED_READERS = 5;

/** Plans to remove a host, like `metadctl host remove`. */
export async function planHostRemoval(name: string, context: PlanContext): Promise<BatchPlan> {
  return planRemoval(await readExisting(name, context));
}

/**
 * Lets the removal of a host or a profile also delete its data at `path`. The cluster's preview lists those values, and
 * the plan warns of their other readers.
 */
export async function withDataRemoved(
  plan: BatchPlan,
  path: string,
  { client, signal }: PlanContext,
): Promise<BatchPlan> {
  // The host's own addresses are readers too, and are filtered out below. The page size allows for them.
  const { items } = await client.audience.readersPage(path, {
    signal,
    pageSize: MAX_HOST_ADDRESSES + MAX_NAMED_READERS,
  });
  const readers = items.filter(({ host }) => host === null || dataPathOf(host) !== path);
  const others = [...new Set(readers.map(({ host, address, range }) => host ?? address ?? range))];
  return {
    ...plan,
    warnings:
      others.length === 0
        ? []
        : [
            `Other clients can still read ${path}. They include ${others.slice(0, MAX_NAMED_READERS).join(', ')}.`,
          ],
    batch: { ...plan.batch, do: [...plan.batch.do, deletionOf(path)] },
  };
}
