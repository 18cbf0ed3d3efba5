import {
  dataPathOf,
  MAX_HOST_ADDRESSES,
  networkNameOf,
  ruledGrant,
} from '@metad/kv-store/internal/host-model';
import type { ManagedHost } from '@metad/metad-api/client';
import { fromStored, type Grant, grantForNext, grantOf } from '../../shared/grant.ts';
import { editGrant, type Key } from '../../shared/grant-edit.ts';
import {
  type Client,
  differs,
  exists,
  type Host,
  hostOf,
  missingHost,
  networksAfterMove,
  readAlone,
} from '../../shared/hosts/host.ts';
import { type BootChange, planChange, planRemoval } from '../../shared/hosts/host-changes.ts';
import type { BatchPlan } from '../../shared/previews.ts';
import { deletionOf } from '../../shared/values.ts';
import { overrideWarnings } from '../changes/mapping-text.ts';
import { newNetworkWarnings } from '../changes/new-network-warnings.ts';
import type { Planning } from '../changes/review.tsx';
import { grantLike } from './copy-grant.ts';

/** A host when the user began to edit it. */
export interface HostBase {
  readonly addresses: readonly string[];
  readonly mapping: Grant['mapping'];
}

/** What a new host begins with. */
export interface Origin {
  /** The host whose mapping, rules and session mode it gets. Empty for none. */
  readonly like: string;
  readonly tenant: string;
  readonly forbid: readonly string[];
}

/** What the user has changed. It is applied to the host as it is now, so a colleague's other changes stay. */
export interface HostEdit {
  readonly name: string;
  /** Null for a new host. */
  readonly base: HostBase | null;
  readonly added: readonly string[];
  readonly removed: readonly string[];
  readonly keys: readonly Key[];
  readonly takesOver: boolean;
  readonly boot?: BootChange | null;
  /** For a new host. */
  readonly origin?: Origin;
}

export async function readHost(name: string, { client, signal }: Planning): Promise<Host> {
  const state = await client.hosts.get(name, { signal });
  return state.found ? hostOf(state.value, state.version) : missingHost(name);
}

export async function readExisting(name: string, planning: Planning): Promise<Host> {
  const host = await readHost(name, planning);
  if (exists(host)) return host;
  throw new Error(`Somebody has removed ${name}. The history can bring it back`);
}

/** Like `metadctl host add` and `host edit`. */
export async function planHost(change: HostEdit, planning: Planning): Promise<BatchPlan> {
  const { name, keys, boot = null, origin } = change;
  const isNew = change.base === null;
  const before = await (isNew ? readHost : readExisting)(name, planning);
  if (isNew && exists(before)) throw new Error('A host with this name exists. Choose another name');
  const { owners, own } = await readOwners(change, planning);
  const model = origin?.like ? await readHost(origin.like, planning) : null;
  if (model?.record === null) throw new Error(`There is no host ${origin?.like} to make this one like`);
  const edit = (grant: Grant) => editGrant(grant, { path: keys, forbid: origin?.forbid ?? [] });
  const start = isNew ? firstGrantOf(name, model?.record ?? null) : undefined;
  const gone = before.clients.filter(({ address }) => change.removed.includes(address) && !own.has(address));
  // An address that replaces one other keeps its mapping and rules.
  const [moved] = gone.length === 1 && owners.size === 1 ? gone : [];
  const added = [...owners.keys()].map((address) => ({
    address,
    ...edit(moved ?? start ?? grantForNext(before, networkNameOf(address))),
  }));
  const clients = [
    ...before.clients.flatMap((one) => {
      if (one === moved) return added;
      return gone.includes(one) ? [] : { address: one.address, ...edit(one) };
    }),
    ...(moved === undefined ? added : []),
  ];
  const kept = added[0] && networksAfterMove(before, added[0].address);
  const networks =
    kept && [...new Set([...kept, ...clients.map(({ address }) => networkNameOf(address))])].sort();
  const settings = { networks, tenant: origin?.tenant || undefined, session: model?.record.session };
  const plan = planChange({ before, clients, edit, start, owners, boot, settings });
  const warnings = [
    ...conflictWarnings(change, before, clients),
    ...(await newNetworkWarnings([...owners.keys()], planning)),
    ...(differs(clients) ? [`The addresses of ${name} differ in their mappings or rules.`] : []),
    ...(model && differs(model.clients)
      ? [`The addresses of ${model.name} differ. This host is like the first.`]
      : []),
  ];
  const batch = { ...plan.batch, if: [...(plan.batch.if ?? []), ...(model?.conditions ?? [])] };
  return { ...plan, batch, warnings: [...warnings, ...(plan.warnings ?? [])] };
}

export function firstGrantOf(name: string, model: ManagedHost | null): Grant {
  return model === null
    ? fromStored(ruledGrant(name))
    : grantLike(grantOf(model), { model: model.name, name });
}

/** The form shows the host as it was. Says where a colleague's change makes the result differ from it. */
function conflictWarnings(
  { base, added, removed, keys }: HostEdit,
  { record }: Host,
  after: readonly Client[],
): string[] {
  if (base === null || record === null) return [];
  const warnings = overrideWarnings(keys, { base: base.mapping, present: grantOf(record).mapping });
  const isOvertaken = String(record.addresses.toSorted()) !== String(base.addresses.toSorted());
  if (!isOvertaken || added.length + removed.length === 0) return warnings;
  const result = after.map(({ address }) => address).join(', ') || 'none';
  return [
    `Somebody else has changed the addresses meanwhile. With both changes, the host has ${result}.`,
    ...warnings,
  ];
}

/** The owners of the added addresses, in the cluster's spelling. `own` has those that the host has already. */
async function readOwners({ name, added, takesOver }: HostEdit, planning: Planning) {
  if (added.length > MAX_HOST_ADDRESSES)
    throw new Error(`A host can have at most ${MAX_HOST_ADDRESSES} addresses`);
  const [owners, own] = [new Map<string, Host>(), new Set<string>()];
  for (const typed of added) {
    const { ip: address, host } = await planning.client.explain(
      { ip: typed, limit: 1 },
      { signal: planning.signal },
    );
    if (host === name) {
      own.add(address);
      continue;
    }
    const owner = await (host
      ? readHost(host, planning)
      : readAlone(address, { isEarlier: false }, planning));
    if (exists(owner) && !takesOver)
      throw new Error(
        `${address} ${host ? `belongs to the host ${host}` : 'has a mapping or rules of its own'}. Choose another address, or let the form take it over`,
      );
    owners.set(address, owner);
  }
  return { owners, own };
}

const MAX_NAMED_READERS = 5;

/** Like `metadctl host remove`. The preview lists the values that `withData` removes. */
export async function planEnd(name: string, withData: boolean, planning: Planning): Promise<BatchPlan> {
  const plan = planRemoval(await readExisting(name, planning));
  if (!withData) return plan;
  const path = dataPathOf(name);
  const { client, signal } = planning;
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
