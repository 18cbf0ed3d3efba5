import {
  dataPathOf,
  MAX_HOST_ADDRESSES,
  networkNameOf,
  ruledGrant,
} from '@metad/kv-store/internal/host-model';
import type { ManagedHost } from '@metad/metad-api/client';
import { fromStored, type Grant, grantForNext, grantOf } from '../../shared/grant.ts';
import { editGrant, type MappingKeyEdit } from '../../shared/grant-edit.ts';
import {
  type Client,
  exists,
  grantsDiffer,
  type Host,
  hostOf,
  missingHost,
  networksAfterMove,
  readAddressWithoutHost,
} from '../../shared/hosts/host.ts';
import { type BootChange, planChange, planRemoval } from '../../shared/hosts/host-changes.ts';
import type { BatchPlan } from '../../shared/previews.ts';
import { deletionOf } from '../../shared/values.ts';
import { overrideWarnings } from '../changes/mapping-text.ts';
import { newNetworkWarnings } from '../changes/new-network-warnings.ts';
import type { PlanContext } from '../changes/review.tsx';
import { copyGrant } from './copy-grant.ts';

// Turns the host forms into batches for `Review`. A host is the record of a VM, and each of its addresses has a grant:
// a mapping with its access rules. This file reads the present state and applies the user's changes to it. The batch
// itself comes from shared/hosts/host-changes.ts, so the console writes a host in the same way as metadctl.

/** The addresses and the mapping of a host when the user began to edit it. */
export interface HostBase {
  readonly addresses: readonly string[];
  readonly mapping: Grant['mapping'];
}

/** The fields that only the form of a new host has. */
export interface NewHostOptions {
  /** The name of the host whose mapping, rules and session mode are copied. Empty for none. */
  readonly like: string;
  readonly tenant: string;
  readonly forbid: readonly string[];
}

/** The user's changes of a host. They are applied to the host as it is now, so a colleague's other changes stay. */
export interface HostEdit {
  readonly name: string;
  /** Null for a new host. */
  readonly base: HostBase | null;
  /** The addresses to add, as they were typed. */
  readonly added: readonly string[];
  readonly removed: readonly string[];
  readonly keys: readonly MappingKeyEdit[];
  /** Whether added addresses may be taken from their present owners. */
  readonly takesOver: boolean;
  readonly boot?: BootChange | null;
  /** For a new host. */
  readonly initial?: NewHostOptions;
}

export async function readHost(name: string, { client, signal }: PlanContext): Promise<Host> {
  const state = await client.hosts.get(name, { signal });
  return state.found ? hostOf(state.value, state.version) : missingHost(name);
}

export async function readExisting(name: string, context: PlanContext): Promise<Host> {
  const host = await readHost(name, context);
  if (exists(host)) return host;
  throw new Error(`Somebody has removed ${name}. The history can bring it back`);
}

/**
 * Plans to add or edit a host, like `metadctl host add` and `host edit`. Throws an error for the user if that is
 * impossible.
 */
export async function planHost(change: HostEdit, context: PlanContext): Promise<BatchPlan> {
  const { name, keys, boot = null, initial } = change;
  const isNew = change.base === null;
  const before = await (isNew ? readHost : readExisting)(name, context);
  if (isNew && exists(before)) throw new Error('A host with this name exists. Choose another name');
  const { owners, alreadyOwned } = await readOwners(change, context);
  const original = initial?.like ? await readHost(initial.like, context) : null;
  if (original?.record === null) throw new Error(`There is no host ${initial?.like} to make this one like`);
  const edit = (grant: Grant) => editGrant(grant, { path: keys, forbid: initial?.forbid ?? [] });
  const start = isNew ? firstGrantOf(name, original?.record ?? null) : undefined;
  const gone = before.clients.filter(
    ({ address }) => change.removed.includes(address) && !alreadyOwned.has(address),
  );
  // If exactly one address replaces another, it inherits the grant and the position of the replaced address.
  const [replaced] = gone.length === 1 && owners.size === 1 ? gone : [];
  const added = [...owners.keys()].map((address) => ({
    address,
    ...edit(replaced ?? start ?? grantForNext(before, networkNameOf(address))),
  }));
  const clients = [
    ...before.clients.flatMap((one) => {
      if (one === replaced) return added;
      return gone.includes(one) ? [] : { address: one.address, ...edit(one) };
    }),
    ...(replaced === undefined ? added : []),
  ];
  const keptNetworks = added[0] && networksAfterMove(before, added[0].address);
  const networks =
    keptNetworks &&
    [...new Set([...keptNetworks, ...clients.map(({ address }) => networkNameOf(address))])].sort();
  const settings = { networks, tenant: initial?.tenant || undefined, session: original?.record.session };
  const plan = planChange({ before, clients, edit, start, owners, boot, settings });
  const warnings = [
    ...conflictWarnings(change, before, clients),
    ...(await newNetworkWarnings([...owners.keys()], context)),
    ...(grantsDiffer(clients) ? [`The addresses of ${name} differ in their mappings or rules.`] : []),
    ...(original && grantsDiffer(original.clients)
      ? [`The addresses of ${original.name} differ. This host is like the first.`]
      : []),
  ];
  const batch = { ...plan.batch, if: [...(plan.batch.if ?? []), ...(original?.conditions ?? [])] };
  return { ...plan, batch, warnings: [...warnings, ...(plan.warnings ?? [])] };
}

/** Returns the grant with which a new host starts: a copy of the grant of the host `original`, or else the default. */
export function firstGrantOf(name: string, original: ManagedHost | null): Grant {
  return original === null
    ? fromStored(ruledGrant(name))
    : copyGrant(grantOf(original), { original: original.name, name });
}

/**
 * Warns where a colleague's change makes the result differ from the form, which shows the host as it was when the edit
 * began.
 */
function conflictWarnings(
  { base, added, removed, keys }: HostEdit,
  { record }: Host,
  after: readonly Client[],
): string[] {
  if (base === null || record === null) return [];
  const warnings = overrideWarnings(keys, { base: base.mapping, present: grantOf(record).mapping });
  const hasConflict = String(record.addresses.toSorted()) !== String(base.addresses.toSorted());
  if (!hasConflict || added.length + removed.length === 0) return warnings;
  const result = after.map(({ address }) => address).join(', ') || 'none';
  return [
    `Somebody else has changed the addresses meanwhile. With both changes, the host has ${result}.`,
    ...warnings,
  ];
}

/**
 * Reads the present owner of each added address, keyed by the cluster's spelling of the address. `alreadyOwned` has the
 * addresses that this host has already. Throws if an address is taken, unless the user allows a takeover.
 */
async function readOwners({ name, added, takesOver }: HostEdit, context: PlanContext) {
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
    const owner = await (host
      ? readHost(host, context)
      : readAddressWithoutHost(address, { isLegacyCluster: false }, context));
    if (exists(owner) && !takesOver)
      throw new Error(
        `${address} ${host ? `belongs to the host ${host}` : 'has a mapping or rules of its own'}. Choose another address, or let the form take it over`,
      );
    owners.set(address, owner);
  }
  return { owners, alreadyOwned };
}

const MAX_NAMED_READERS = 5;

/**
 * Plans to remove a host, like `metadctl host remove`. `withData` also deletes its data at `/nodes/NAME`: the cluster's
 * preview lists those values, and the plan warns of their other readers.
 */
export async function planHostRemoval(
  name: string,
  withData: boolean,
  context: PlanContext,
): Promise<BatchPlan> {
  const plan = planRemoval(await readExisting(name, context));
  if (!withData) return plan;
  const path = dataPathOf(name);
  const { client, signal } = context;
  const { items } = await client.audience.readersPage(path, {
    signal,
    pageSize: MAX_HOST_ADDRESSES + MAX_NAMED_READERS,
  });
  const others = items
    .filter(({ host }) => host !== name)
    .map(({ host, address, range }) => host ?? address ?? range);
  return {
    ...plan,
    warnings:
      others.length === 0
        ? []
        : [`Others still read ${path}, such as ${others.slice(0, MAX_NAMED_READERS).join(', ')}.`],
    batch: { ...plan.batch, do: [...plan.batch.do, deletionOf(path)] },
  };
}
