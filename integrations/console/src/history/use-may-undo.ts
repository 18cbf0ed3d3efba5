import type { HistoryEntry, MetadManageClient } from '@metad/metad-api/client';
import { maySeeHosts, mayUndo } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { type ReadOptions, useRead } from '../state/use-read.ts';

/**
 * At most this many hosts, this many addresses and this many profiles are looked up; each takes one request. Beyond
 * them, Undo may be offered and then refused by the node.
 */
const MAX_HOSTS = 5;
/** Identities rarely change, and a page has many versions. */
const REFRESH_MS = 60_000;

/**
 * Returns whether to offer Undo for a version. Besides the scopes, this depends on the hosts that the version changed:
 * only `admin` may undo a change of a host with an identity. The history does not say which hosts have an identity now,
 * so this hook looks them up. It also looks up new profiles; see `removesProfileFiles`. If a lookup fails, Undo is
 * offered, and the node decides.
 */
export function useMayUndo(entry: HistoryEntry): boolean {
  const { client, scopes } = useSession();
  const isInScope = mayUndo(scopes, entry) && (scopes.admin === true || !switchesMerge(entry));
  const mustLookUpHosts = isInScope && !scopes.admin && maySeeHosts(scopes);
  const { value: needsAdmin, error } = useRead(
    `${entry.version} ${mustLookUpHosts}`,
    async (options) =>
      mustLookUpHosts &&
      ((await touchesIdentity(client, entry, options)) ||
        (await removesProfileFiles(client, entry, options))),
    { everyMs: REFRESH_MS },
  );
  return mustLookUpHosts ? needsAdmin === false || error !== undefined : isInScope;
}

function switchesMerge({ records = [] }: HistoryEntry): boolean {
  return records.some(
    ({ kind, before, after }) => kind === 'profile' && Object(before).merge !== Object(after).merge,
  );
}

/** Undoing the creation of a profile also removes the boot files that it got later, which needs `admin`. */
async function removesProfileFiles(
  client: MetadManageClient,
  { records = [] }: HistoryEntry,
  options: ReadOptions,
): Promise<boolean> {
  const created = records
    .filter(({ kind, before }) => kind === 'profile' && before === null)
    .slice(0, MAX_HOSTS);
  const states = await Promise.all(created.map(({ path }) => client.profiles.get(path, options)));
  return states.some((state) => state.found && state.value.files.length > 0);
}

async function touchesIdentity(
  client: MetadManageClient,
  { changed, within, records = [] }: HistoryEntry,
  options: ReadOptions,
): Promise<boolean> {
  const recorded = records
    .filter(({ kind }) => kind === 'host')
    .flatMap(({ before, after }) => [before, after]);
  if (recorded.some(hasIdentity)) return true;
  // These paths begin with the name of a host, or with an address.
  const ownersOf = (...kinds: string[]): string[] => {
    const changes = [...(changed ?? within ?? []), ...records].filter(({ kind }) => kinds.includes(kind));
    return [...new Set(changes.flatMap(({ path }) => path.split('/').find(Boolean) ?? []))].slice(
      0,
      MAX_HOSTS,
    );
  };
  const pages = await Promise.all([
    ...ownersOf('mapping', 'rule').map(
      async (address) => (await client.hosts.page({ ...options, address })).items,
    ),
    ...ownersOf('host', 'file').map(async (name) => {
      const host = await client.hosts.get(name, options);
      return host.found ? [host.value] : [];
    }),
  ]);
  return pages.flat().some(hasIdentity);
}

function hasIdentity(host: unknown): boolean {
  return typeof host === 'object' && host !== null && 'identity' in host && Boolean(host.identity);
}
