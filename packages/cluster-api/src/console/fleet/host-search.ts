import {
  type ManagedHost,
  MetadError,
  type MetadManageClient,
  type UnnamedClient,
} from '@metad/metad-api/client';
import { isKind } from '../state/session.ts';
import type { ReadOptions } from '../state/use-read.ts';

export const PAGE_HOSTS = 50;

const ADDRESS = /^(?:\d{1,3}(?:\.\d{1,3}){3}|[\da-f.]*:[\da-f.]*:[\da-f:.]*)$/i;

export interface Found {
  readonly hosts: readonly ManagedHost[];
  readonly cursor: string | null;
  /** Set if the query is an address, and the found hosts have it at most as a part of a longer one. */
  readonly address: string | null;
  /** The first addresses that have a mapping or rules, and no host. Only for the first page without a query. */
  readonly clients: readonly UnnamedClient[];
  /** False below feature level 3. */
  readonly hasHosts: boolean;
}

/** Finds hosts by `TEXT`, `@NETWORK` or `TEXT@NETWORK`. The host with exactly this name or address comes first. */
export async function findHosts(
  client: MetadManageClient,
  query: string,
  options: ReadOptions & { readonly cursor: string | null },
): Promise<Found> {
  const [, text = '', network = ''] = /^([^@]*)@?(.*)$/s.exec(query.trim()) ?? [];
  const filter = { ...options, network: network.toLowerCase() || undefined };
  const address = ADDRESS.test(text) ? [text, filter.network].filter(Boolean).join('@') : null;
  const isFirstPage = options.cursor === null;
  try {
    const [matching, exact, unnamed] = await Promise.all([
      pageOrNothing(client, { ...filter, search: text || undefined, pageSize: PAGE_HOSTS }),
      isFirstPage && text !== ''
        ? pageOrNothing(client, {
            ...filter,
            ...(address === null ? { prefix: text } : { address }),
            pageSize: 1,
          })
        : null,
      isFirstPage && query === '' ? client.clients.page({ ...options, pageSize: PAGE_HOSTS }) : null,
    ]);
    const first = exact?.items.filter(({ name }) => address !== null || name === text) ?? [];
    const elsewhere = matching.items.filter(({ addresses }) =>
      addresses.some((one) => one.startsWith(`${address}@`)),
    );
    const owners = address === null ? [] : [...first, ...elsewhere];
    const hosts = new Map([...first, ...owners, ...matching.items].map((host) => [host.name, host]));
    return {
      hosts: [...hosts.values()],
      cursor: matching.cursor,
      address: isFirstPage && owners.length === 0 ? address : null,
      clients: unnamed?.items ?? [],
      hasHosts: true,
    };
  } catch (error) {
    if (!(error instanceof MetadError && error.status === 409)) throw error;
    return { hosts: [], cursor: null, address, clients: [], hasHosts: false };
  }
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
