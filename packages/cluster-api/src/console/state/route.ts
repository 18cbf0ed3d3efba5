import { canonicalPath, segmentsOf } from '@metad/kv-store/internal/path';
import { useLayoutEffect, useState } from 'preact/hooks';

// The place is in the fragment. So links work below any path of a proxy, and names never reach its log.

export type Route =
  | { readonly type: 'start' | 'cluster' | 'addHost' | 'history' | 'unknown' }
  | { readonly type: 'hosts'; readonly query: string }
  | { readonly type: 'host'; readonly name: string }
  | { readonly type: 'client'; readonly address: string }
  | { readonly type: 'data'; readonly path: string };

/** Longer than any path that a node accepts, with every byte escaped. */
const MAX_LINK_CHARACTERS = 64 * 1024;

const encode = (name: string): string => encodeURIComponent(name.toWellFormed());

export const LINKS = {
  cluster: '#/cluster',
  addHost: '#/add-host',
  history: '#/history',
  hosts: (query = '') => (query === '' ? '#/hosts' : `#/hosts?q=${encode(query)}`),
  host: (name: string) => `#/hosts/${encode(name)}`,
  client: (address: string) => `#/clients/${encode(address)}`,
  data: (path: string) => ['#/data', ...segmentsOf(canonicalPath(path)).map(encode)].join('/'),
};

function routeOf(fragment: string): Route {
  const [, place = '', search = ''] = /^#?\/?([^?]*)\??(.*)$/s.exec(fragment) ?? [];
  const names = fragment.length > MAX_LINK_CHARACTERS ? null : decode(place);
  if (names === null) return { type: 'unknown' };
  const [page = '', ...rest] = names;
  const name = rest.join('/');
  if (page === 'data') return { type: 'data', path: canonicalPath(`/${name}`) };
  if (page === 'hosts' && name === '')
    return { type: 'hosts', query: new URLSearchParams(search).get('q') ?? '' };
  if (page === 'hosts') return { type: 'host', name };
  if (page === 'clients' && name !== '') return { type: 'client', address: name };
  if (page === 'add-host') return { type: 'addHost' };
  if (page === 'cluster' || page === 'history') return { type: page };
  return { type: page === '' ? 'start' : 'unknown' };
}

function decode(place: string): string[] | null {
  try {
    return place.split('/').map(decodeURIComponent);
  } catch (error) {
    if (error instanceof URIError) return null;
    throw error;
  }
}

export function useRoute(): Route {
  const [fragment, setFragment] = useState(location.hash);
  useLayoutEffect(() => {
    const follow = () => setFragment(location.hash);
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  return routeOf(fragment);
}

/** `replace` keeps steps such as key presses out of the browser's history. */
export function navigate(link: string, { replace = false } = {}): void {
  if (replace) location.replace(link);
  else location.assign(link);
  // The browser's own event comes later, perhaps after the next key press.
  dispatchEvent(new HashChangeEvent('hashchange'));
}
