import {
  type ManagedHost,
  MetadError,
  type MetadManageClient,
  type UnnamedClient,
} from '@metad/metad-api/client';
import { isKind } from '../state/session.ts';
import type { ReadOptions } from '../state/use-read.ts';

export const PAGE_HOSTS = 50;
/** An address without a network is also looked up in this many networks that have settings. */
const MAX_NETWORKS = 20;

const ADDRESS = /^(?:\d{1,3}(?:\.\d{1,3}){3}|[\da-f.]*:[\da-f.]*:[\da-f:.]*)$/i;

export interface Found {
  readonly hosts: readonly ManagedHost[];
  readonly cursor: string | null;
  /** Set if the query is an address. */
  readonly address: string | null;
  /** The first addresses that have a mapping or rules, and no host. Only for the first page without a query. */
  readonly clients: readonly UnnamedClient[];
  /** False below feature level 3. */
  readonly hasHosts: boolean;
}

/** Finds hosts by `PREFIX`, `ADDRESS`, `@NETWORK`, or either with `@NETWORK`. Each of these has an index in the node. */
export async function findHosts(
  client: MetadManageClient,
  query: string,
  options: ReadOptions & { readonly cursor: string | null },
): Promise<Found> {
  const [, text = '', network = ''] = /^([^@]*)@?(.*)$/s.exec(query.trim()) ?? [];
  const byName = {
    ...options,
    prefix: text || undefined,
    network: network || undefined,
    pageSize: PAGE_HOSTS,
  };
  const address = ADDRESS.test(text) ? [text, network].filter(Boolean).join('@') : null;
  const isFirstPage = options.cursor === null;
  try {
    const [named, bound, unnamed] = await Promise.all([
      pageOrNothing(client, byName),
      isFirstPage && address !== null ? findOwners(client, address, options) : [],
      isFirstPage && query === '' ? client.clients.page({ ...options, pageSize: PAGE_HOSTS }) : null,
    ]);
    const hosts = new Map([...bound, ...named.items].map((host) => [host.name, host]));
    return {
      hosts: [...hosts.values()],
      cursor: named.cursor,
      address,
      clients: unnamed?.items ?? [],
      hasHosts: true,
    };
  } catch (error) {
    if (!(error instanceof MetadError && error.status === 409)) throw error;
    return { hosts: [], cursor: null, address, clients: [], hasHosts: false };
  }
}

async function findOwners(
  client: MetadManageClient,
  address: string,
  options: ReadOptions,
): Promise<ManagedHost[]> {
  const networks = address.includes('@')
    ? []
    : (await client.networks.page({ ...options, pageSize: MAX_NETWORKS })).items;
  const addresses = [address, ...networks.map(({ name }) => `${address}@${name}`)];
  const pages = await Promise.all(
    addresses.map((one) => pageOrNothing(client, { ...options, address: one })),
  );
  return pages.flatMap(({ items }) => items);
}

/** The node refuses half-typed addresses and impossible networks. No host has them. */
async function pageOrNothing(
  client: MetadManageClient,
  filter: Parameters<MetadManageClient['hosts']['page']>[0],
) {
  try {
    return await client.hosts.page(filter);
  } catch (error) {
    if (isKind(error, 'invalid') && error.status === 400) return { items: [], cursor: null };
    throw error;
  }
}
