import { canonicalMac } from '@metad/kv-store/internal/portable';
import { allAddressesOf } from '@metad/kv-store/internal/vm/host-model';
import type { MetadManageClient, RosterHost, RosterOptions, RosterPage } from '@metad/metad-api/client';
import type { HostFilter } from '../state/route.ts';
import { isKind } from '../state/session.ts';
import type { ReadOptions } from '../state/use-read.ts';

export const PAGE_HOSTS = 50;

/** An IP address, or a MAC address with colons. */
const ADDRESS = /^(?:\d{1,3}(?:\.\d{1,3}){3}|[\da-f.]*:[\da-f.]*:[\da-f:.]*)$/i;
const NOTHING: RosterPage = { hosts: [], cursor: null, surveyed: null, silent: [] };

/** One page of the host list, with what the search has learnt about the query. */
export interface HostSearchResult extends RosterPage {
  /** Set on the first page if the query is an address, and no host has exactly this address. */
  readonly address: string | null;
}

/**
 * Converts the page's filter to the options of the API's host list. The query is `TEXT`, `@NETWORK` or `TEXT@NETWORK`.
 */
export function hostListOptions({
  query,
  network,
  tenant,
  profile,
  state,
  sort,
  descending,
}: HostFilter): RosterOptions {
  const [, text = '', typedNetwork = ''] = /^([^@]*)@?(.*)$/s.exec(query.trim()) ?? [];
  return {
    search: text || undefined,
    network: typedNetwork.toLowerCase() || network || undefined,
    tenant: tenant || undefined,
    profile: profile || undefined,
    state: state || undefined,
    sort,
    descending,
    natural: true,
  };
}

/**
 * Reads one page of the hosts that match a filter. In ascending order by name, the host with exactly the typed name or
 * address comes first, followed by the hosts that have this address in another network.
 */
export async function findHosts(
  client: MetadManageClient,
  filter: HostFilter,
  options: ReadOptions & { readonly cursor: string | null },
): Promise<HostSearchResult> {
  const listOptions = hostListOptions(filter);
  const { search: text = '', network } = listOptions;
  const address = ADDRESS.test(text) ? [text, network].filter(Boolean).join('@') : null;
  const isFirstPage = options.cursor === null;
  const listing = client.fleet.roster({ ...options, ...listOptions, pageSize: PAGE_HOSTS });
  const [page, exactPage] = await Promise.all([
    // On a later page, a refusal means a bad cursor, and the user must see that error.
    isFirstPage ? orNothing(listing) : listing,
    isFirstPage && text !== ''
      ? orNothing(
          client.hosts.page({
            ...options,
            network,
            ...(address === null ? { prefix: text } : { address }),
            pageSize: 1,
          }),
        )
      : null,
  ]);
  const { hosts, ...rest } = page ?? NOTHING;
  const exactMatch = exactPage?.items.find(({ name }) => address !== null || name === text);
  // Without colons, a MAC address is treated as an address only if nothing else matches.
  const mac = address === null && hosts.length === 0 && !exactMatch ? canonicalMac(text) : null;
  if (mac !== null)
    return await findHosts(client, { ...filter, query: filter.query.replace(text, mac) }, options);
  const inOtherNetworks = hosts.filter((host) =>
    allAddressesOf(host).some((one) => one.startsWith(`${address?.toLowerCase()}@`)),
  );
  const isAddressUnowned = isFirstPage && exactMatch === undefined && inOtherNetworks.length === 0;
  const found = { ...rest, address: isAddressUnowned ? address : null };
  if (filter.sort !== 'name' || filter.descending) return { ...found, hosts };
  // The exact match may belong to a later page. Its state is then unknown, so it is added only without a state
  // filter.
  const matchesFilter =
    exactMatch &&
    filter.state === '' &&
    !filter.profile &&
    (listOptions.tenant ?? exactMatch.tenant) === exactMatch.tenant;
  const first: RosterHost[] = matchesFilter
    ? [{ ...exactMatch, standing: null }]
    : hosts.filter(({ name }) => name === exactMatch?.name);
  return {
    ...found,
    hosts: [...new Map([...first, ...inOtherNetworks, ...hosts].map((host) => [host.name, host])).values()],
  };
}

/**
 * Turns a 400 into null. The node refuses half-typed addresses and invalid network names, which simply match no host.
 */
async function orNothing<Page>(page: Promise<Page>): Promise<Page | null> {
  try {
    return await page;
  } catch (error) {
    if (isKind(error, 'invalid') && error.status === 400) return null;
    throw error;
  }
}
