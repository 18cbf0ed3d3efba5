import { canonicalPath, segmentsOf } from '@metad/kv-store/internal/portable';
import { profileNameOf } from '@metad/kv-store/internal/vm/host-model';
import type { RosterSort, StateFilter } from '@metad/metad-api/client';
import { HOST_LIST_SORTS, STATE_FILTERS } from '@metad/metad-api/internal/vm/host-order';
import { useLayoutEffect, useState } from 'preact/hooks';

// The console's routes: `LINKS` builds the link to each page, and `routeOf` parses it. The route is in the URL's
// fragment. A browser does not send the fragment. So links work below any path of a proxy, and the names in them never
// reach the proxy's log.

export const HISTORY_KINDS = [
  'all',
  'data',
  'host',
  'profile',
  'mapping',
  'rule',
  'range',
  'network',
] as const;

export interface HistoryFilter {
  readonly kind: (typeof HISTORY_KINDS)[number];
  /** A path of the data, or the name of a host, a profile, an address, a range or a network. Empty: all. */
  readonly name: string;
  readonly author: string;
}

/** The search, filters and order of the host list. An empty text matches all hosts. */
export interface HostFilter {
  readonly query: string;
  readonly network: string;
  readonly tenant: string;
  readonly profile: string;
  readonly state: StateFilter | '';
  readonly sort: RosterSort;
  readonly descending: boolean;
}

export type Route =
  | { readonly type: 'start' | 'guests' | 'cluster' | 'profiles' | 'networks' | 'gateways' | 'unknown' }
  | { readonly type: 'gateway' | 'profile'; readonly name: string }
  /** `cursors` has the cursor of each page after the first, up to the shown one. */
  | { readonly type: 'hosts'; readonly filter: HostFilter; readonly cursors: readonly string[] }
  /** These prefill the form. `like` specifies a host to copy. */
  | {
      readonly type: 'addHost';
      readonly address: string;
      readonly like: string;
      readonly name: string;
      readonly uuid: string;
      /** The network of the addresses that are typed without one. */
      readonly network: string;
    }
  /** For a host and a client, `path` is the path that the page explains. */
  | { readonly type: 'host'; readonly name: string; readonly path: string }
  | { readonly type: 'client'; readonly address: string; readonly path: string }
  | { readonly type: 'data'; readonly path: string }
  | { readonly type: 'history'; readonly filter: HistoryFilter }
  | { readonly type: 'version'; readonly version: number };

export const SELF = '/self';

/** Longer than any path that a node accepts, with every byte escaped. */
const MAX_LINK_CHARACTERS = 64 * 1024;

const encode = (name: string): string => encodeURIComponent(name.toWellFormed());

function withQuery(link: string, query: Readonly<Record<string, string | undefined>>): string {
  const given = Object.entries(query).flatMap(([name, text]) => (text ? `${name}=${encode(text)}` : []));
  return given.length === 0 ? link : `${link}?${given.join('&')}`;
}

export const LINKS = {
  guests: '#/guests',
  cluster: '#/cluster',
  profiles: '#/profiles',
  profile: (name: string) => `#/profiles/${encode(name)}`,
  networks: '#/networks',
  gateways: '#/gateways',
  gateway: (name: string) => `#/gateways/${encode(name)}`,
  addHost: (address = '', like = '', name = '', uuid = '') =>
    withQuery('#/add-host', { address, like, name, uuid }),
  addHostIn: (network: string) => withQuery('#/add-host', { network }),
  history: ({ kind, name, author }: Partial<HistoryFilter> = {}) =>
    withQuery('#/history', { kind: kind === 'all' ? '' : kind, name, author }),
  version: (version: number) => `#/history/${version}`,
  hosts: (
    { query: q, network, tenant, profile, state, sort, descending }: Partial<HostFilter> = {},
    cursors: readonly string[] = [],
  ) =>
    withQuery('#/hosts', {
      q,
      network,
      tenant,
      profile,
      state,
      sort: sort === 'name' ? '' : sort,
      order: descending ? 'desc' : '',
      after: cursors.join(' '),
    }),
  host: (name: string, path = SELF) =>
    withQuery(`#/hosts/${encode(name)}`, { path: path === SELF ? '' : path }),
  client: (address: string, path = SELF) =>
    withQuery(`#/clients/${encode(address)}`, { path: path === SELF ? '' : path }),
  data: (path: string) => ['#/data', ...segmentsOf(canonicalPath(path)).map(encode)].join('/'),
};

/** The link to the owner of boot files, which is the name of a host or the path of a profile. */
export function linkOfOwner(owner: string): string {
  const profile = profileNameOf(owner);
  return profile === null ? LINKS.host(owner) : LINKS.profile(profile);
}

export function routeOf(fragment: string): Route {
  const [, routePath = '', search = ''] = /^#?\/?([^?]*)\??(.*)$/s.exec(fragment) ?? [];
  const names = fragment.length > MAX_LINK_CHARACTERS ? null : decode(routePath);
  if (names === null) return { type: 'unknown' };
  const [page = '', ...rest] = names;
  const name = rest.join('/');
  const given = (parameter: string): string => new URLSearchParams(search).get(parameter) ?? '';
  const path = canonicalPath(given('path') || SELF);
  if (page === 'data') return { type: 'data', path: canonicalPath(`/${name}`) };
  if (page === 'hosts' && name === '')
    return { type: 'hosts', filter: hostFilterOf(given), cursors: given('after').split(' ').filter(Boolean) };
  if (page === 'hosts') return { type: 'host', name, path };
  if (page === 'clients' && name !== '') return { type: 'client', address: name, path };
  if (page === 'profiles') return name === '' ? { type: page } : { type: 'profile', name };
  if (page === 'gateways') return name === '' ? { type: page } : { type: 'gateway', name };
  if (page === 'add-host')
    return {
      type: 'addHost',
      address: given('address'),
      like: given('like'),
      name: given('name'),
      uuid: given('uuid'),
      network: given('network'),
    };
  if (page === 'history' && /^[1-9]\d{0,14}$/.test(name)) return { type: 'version', version: Number(name) };
  if (page === 'history' && name === '') {
    const kind = HISTORY_KINDS.find((one) => one === given('kind')) ?? 'all';
    return { type: 'history', filter: { kind, name: given('name'), author: given('author') } };
  }
  if (page === 'guests' || page === 'cluster' || page === 'networks') return { type: page };
  return { type: page === '' ? 'start' : 'unknown' };
}

function hostFilterOf(given: (parameter: string) => string): HostFilter {
  return {
    query: given('q'),
    network: given('network'),
    tenant: given('tenant'),
    profile: given('profile'),
    state: STATE_FILTERS.find((one) => one === given('state')) ?? '',
    sort: HOST_LIST_SORTS.find((one) => one === given('sort')) ?? 'name',
    descending: given('order') === 'desc',
  };
}

function decode(routePath: string): string[] | null {
  try {
    return routePath.split('/').map(decodeURIComponent);
  } catch (error) {
    if (error instanceof URIError) return null;
    throw error;
  }
}

export function useRoute(): Route {
  const [fragment, setFragment] = useState(location.hash);
  useLayoutEffect(() => {
    const follow = () => setFragment(location.hash);
    // After a click on a link, `hashchange` may come after the next key press, which would then edit the previous route.
    // `popstate` comes at once.
    const events = ['popstate', 'hashchange'];
    for (const event of events) addEventListener(event, follow);
    return () => {
      for (const event of events) removeEventListener(event, follow);
    };
  }, []);
  return routeOf(fragment);
}

/** Goes to a link. With `replace`, it adds no entry to the browser's history, which suits steps such as key presses. */
export function navigate(link: string, { replace = false } = {}): void {
  if (replace) location.replace(link);
  else location.assign(link);
  // The route must change at once. The browser's own event comes later, perhaps after the next key press.
  dispatchEvent(new HashChangeEvent('hashchange'));
}
