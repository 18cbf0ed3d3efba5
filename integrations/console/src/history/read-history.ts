import { canonicalPath, ROOT } from '@metad/kv-store/internal/portable';
import {
  allAddressesOf,
  dataPathOf,
  fileOwnerOf,
  profilePathOf,
} from '@metad/kv-store/internal/vm/host-model';
import type {
  CredentialScopes,
  HistoryEntry,
  HistoryOptions,
  HistoryPage,
  MetadManageClient,
} from '@metad/metad-api/client';
import { differencesIn } from '../../../operator-shared/src/differences.ts';
import type { LinkedDifference } from '../parts/differences.tsx';
import { type HistoryFilter, LINKS, linkOfOwner } from '../state/route.ts';
import { mayAccess, maySeeHosts } from '../state/scopes.ts';
import type { SignedIn } from '../state/session.ts';
import type { ReadOptions } from '../state/use-read.ts';

/**
 * The most addresses of a host whose history is read, because each takes two searches of the history. A few are enough:
 * a change of a host's mapping or rules shows at all its addresses.
 */
const MAX_ADDRESSES = 2;

/** A tree (a part of the state, such as the data or the mappings) and a path in it, whose history one request reads. */
type Source = readonly [tree: HistoryOptions['tree'], path: string];
type Page = Pick<HistoryPage, 'changes' | 'next'>;

/** Reads one page of the versions that match a filter. For a host, it joins the histories of several paths. */
export async function readHistory(
  signedIn: SignedIn,
  filter: HistoryFilter,
  options: ReadOptions & { readonly before: number | undefined; readonly limit: number },
): Promise<Page> {
  const author = filter.author || undefined;
  const sources = await sourcesOf(signedIn, filter, options);
  const pages = await Promise.all(
    sources.map(([tree, path]) =>
      signedIn.client.history(path, { ...options, tree, author, partial: true, owners: true }),
    ),
  );
  return joinPages(pages, options.limit);
}

/** Reads all parts of one version that the token may read. Null if the history does not have that version. */
export async function readEntry(
  client: MetadManageClient,
  version: number,
  options: ReadOptions,
): Promise<HistoryEntry | null> {
  const { changes } = await client.history(ROOT, {
    ...options,
    before: version + 1,
    limit: 1,
    partial: true,
    owners: true,
  });
  return changes.find((one) => one.version === version) ?? null;
}

/**
 * Returns the histories to read for a filter. Those of a host are its record and files, its data at `/nodes/NAME`, and
 * the mapping and rules of its present addresses. A profile has the first two.
 */
async function sourcesOf(
  { client, scopes }: SignedIn,
  { kind, name }: HistoryFilter,
  options: ReadOptions,
): Promise<Source[]> {
  if (kind === 'all') return [[undefined, ROOT]];
  if ((kind !== 'host' && kind !== 'profile') || name === '') return [[kind, canonicalPath(name)]];
  const dataPath = kind === 'host' ? dataPathOf(name) : profilePathOf(name);
  const own: Source[] = [[kind, `/${name}`]];
  if (mayAccess(scopes, 'read', dataPath)) own.push(['data', dataPath]);
  if (kind === 'profile') return own;
  const host = await client.hosts.get(name, options);
  const addresses = host.found ? allAddressesOf(host.value).slice(0, MAX_ADDRESSES) : [];
  return [
    ...own,
    ...addresses.flatMap((one) => [['mapping', `/${one}`] as const, ['rule', `/${one}`] as const]),
  ];
}

/**
 * Joins pages of several histories by version. The result ends at the newest version at which any page ends, because an
 * older version could have changes that only the next page of that history lists.
 */
function joinPages(pages: readonly Page[], limit: number): Page {
  // 0 if every history is at its last page.
  const end = Math.max(0, ...pages.map(({ next }) => next ?? 0));
  const complete = pages.flatMap(({ changes }) => changes).filter(({ version }) => version >= end);
  const all = [...Map.groupBy(complete, ({ version }) => version).values()]
    .map((parts) => ({
      ...(parts[0] as HistoryEntry),
      changed: parts.some(({ changed }) => changed === null)
        ? null
        : parts.flatMap(({ changed }) => changed ?? []),
      records: parts.flatMap(({ records = [] }) => records),
      erased: parts.flatMap(({ erased = [] }) => erased),
      owners: Object.fromEntries(parts.flatMap(({ owners = {} }) => Object.entries(owners))),
    }))
    .sort((a, b) => b.version - a.version);
  const changes = all.slice(0, limit);
  return { changes, next: all.length > limit ? (changes.at(-1)?.version ?? null) : end || null };
}

/** Returns the differences of a version, each with a link to the page of what has changed. */
export function linkedDifferences(
  { changed, records = [] }: HistoryEntry,
  scopes: CredentialScopes,
): LinkedDifference[] {
  const linkOf = ({ kind, path }: { readonly kind: string; readonly path: string }): string | undefined => {
    if (kind === 'data') return LINKS.data(path);
    if (!maySeeHosts(scopes)) return undefined;
    if (kind === 'file') return linkOfOwner(fileOwnerOf(path));
    if (kind === 'profile') return LINKS.profile(path);
    const name = path.split('/').find(Boolean) ?? '';
    if (kind === 'mapping' || kind === 'rule') return LINKS.client(name);
    return kind === 'range' || kind === 'network' ? LINKS.networks : LINKS.host(name);
  };
  return [
    ...(changed ?? []).flatMap((change) =>
      differencesIn([change]).map((one) => ({ ...one, link: linkOf(change) })),
    ),
    ...records.flatMap((record) =>
      differencesIn([], [record]).map((one) => ({ ...one, link: linkOf(record) })),
    ),
  ];
}
