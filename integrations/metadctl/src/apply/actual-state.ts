import { isAtOrBelow, parentOf, ROOT } from '@metad/kv-store/internal';
import { profilePathOf } from '@metad/kv-store/internal/vm';
import type {
  Exposure,
  ManagedHost,
  ManagedNetwork,
  ManagedProfile,
  ManagedRange,
  UnnamedClient,
} from '@metad/metad-api/client';
import { readStoredFiles, type StoredFiles } from '../../../operator-shared/src/hosts/stored-files.ts';
import { isForbidden, valueAbove } from '../data/selection.ts';
import { onStatus } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { hideProgress, showProgress } from '../framework/progress.ts';

/**
 * Which parts of the cluster's state to read. `apply` reads only what its files concern, so it needs no other rights.
 */
export interface ReadScope {
  /** Paths of the data, none of which is below another. */
  readonly roots: readonly string[];
  readonly hosts: boolean;
  readonly ranges: boolean;
  readonly networks: boolean;
  readonly exposures: boolean;
  /** With `optional`, a credential that may not list the profiles gets none. */
  readonly profiles: 'needed' | 'optional' | false;
  /** `owner` is the name of a host, or the path of a profile. */
  readonly wantsBootFiles: (owner: string, host?: ManagedHost) => boolean;
}

/**
 * The state that the cluster has, as far as it was read. `apply` compares it with the files, and `export` writes it
 * out.
 */
export interface ActualState {
  /** The version of the first response. A condition with this version also notices changes made during the reading. */
  readonly version: number;
  /**
   * The paths of the data that were read: the requested roots. If a root has no data and one of its ancestors is a
   * value, that ancestor is listed too: writing /a/b would hide a value at /a, so the plan must know of it.
   */
  readonly roots: ReadonlySet<string>;
  readonly values: ReadonlyMap<string, string>;
  /** The paths of the values that belong to a lease. */
  readonly leased: ReadonlySet<string>;
  readonly hosts: ReadonlyMap<string, ManagedHost>;
  /** The addresses that have a mapping or rules, but belong to no host. */
  readonly addressesWithoutHost: ReadonlyMap<string, UnnamedClient>;
  readonly ranges: ReadonlyMap<string, ManagedRange>;
  readonly networks: ReadonlyMap<string, ManagedNetwork>;
  readonly profiles: ReadonlyMap<string, ManagedProfile>;
  /** Null if the cluster does not store exposures yet. */
  readonly exposures: ReadonlyMap<string, Exposure> | null;
  /** By the name of a host, or the path of a profile. */
  readonly bootFiles: ReadonlyMap<string, StoredFiles>;
}

const PARALLEL_READS = 8;
/** With more roots than this, reading whole top-level branches is quicker. */
const MAX_ROOTS = 200;

export async function readActualState(scope: ReadScope, session: ManageSession): Promise<ActualState> {
  const { client, signal } = session;
  // 0 until the first response has arrived.
  let version = 0;
  let count = 0;
  const hasVersion = Promise.withResolvers<void>();
  const noteVersion = (): void => {
    version ||= client.version;
    if (version > 0) hasVersion.resolve();
  };
  const consume = async <Item>(items: AsyncIterable<Item>, take: (item: Item) => void): Promise<void> => {
    for await (const item of items) {
      if (version === 0) noteVersion();
      take(item);
      if (++count % 10_000 === 0) showProgress(`read ${count.toLocaleString('en')} items from the cluster`);
    }
    noteVersion();
  };
  const readByName = async <Item>(
    isWanted: boolean,
    items: AsyncIterable<Item>,
    nameOf: (item: Item) => string,
  ) => {
    const found = new Map<string, Item>();
    if (isWanted) await consume(items, (item) => found.set(nameOf(item), item));
    return found;
  };
  const readData = async () => {
    const [values, leased] = [new Map<string, string>(), new Set<string>()];
    const onLeased = (path: string) => leased.add(path);
    const roots = new Set(scope.roots);
    for (const root of scope.roots) {
      const { size } = values;
      await consume(client.data.leaves(root, { signal, onLeased }), ([path, value]) =>
        values.set(path, value),
      );
      for (const [path, value] of values.size === size ? await valueAbove(client, root, signal) : [])
        if (isAtOrBelow(root, path)) {
          values.set(path, value);
          roots.add(path);
        }
    }
    hasVersion.resolve();
    return { roots, values, leased };
  };
  const readProfiles = async () => {
    const found = new Map<string, ManagedProfile>();
    if (!scope.profiles) return found;
    const reading = consume(client.profiles.list({ signal }), (one) => found.set(one.name, one));
    await reading.catch((error: unknown) => {
      if (scope.profiles === 'needed' || !isForbidden(error)) throw error;
    });
    return found;
  };
  const readRecords = async () => {
    const hosts = await readByName(scope.hosts, client.hosts.list({ signal }), ({ name }) => name);
    const addressesWithoutHost = await readByName(
      scope.hosts,
      client.clients.list({ signal }),
      ({ address }) => address,
    );
    const ranges = await readByName(scope.ranges, client.ranges.list({ signal }), ({ range }) => range);
    const networks = await readByName(scope.networks, client.networks.list({ signal }), ({ name }) => name);
    const profiles = await readProfiles();
    // This route exists only from feature level 11.
    const exposures = await readByName(
      scope.exposures,
      client.exposures.list({ signal }),
      ({ reader }) => reader,
    ).catch(onStatus(404, null));
    const owners = [
      ...[...hosts.values()].map((one) => [one.name, one.files] as const),
      ...[...profiles.values()].map((one) => [profilePathOf(one.name), one.files] as const),
    ].filter(([owner, files]) => files.length > 0 && scope.wantsBootFiles(owner, hosts.get(owner)));
    const bootFiles = new Map<string, StoredFiles>();
    const work = async (): Promise<void> => {
      for (let next = owners.pop(); next !== undefined; next = owners.pop())
        bootFiles.set(next[0], await readStoredFiles(...next, session));
    };
    await Promise.all(Array.from({ length: PARALLEL_READS }, work));
    return { hosts, addressesWithoutHost, ranges, networks, profiles, exposures, bootFiles };
  };
  try {
    // Data and records (hosts, profiles, ranges and networks) are read concurrently: the node builds a page of one kind
    // while this process parses a page of the other kind. The records wait for the first response, so that no page is
    // older than `version`.
    const [data, records] = await Promise.all([readData(), hasVersion.promise.then(readRecords)]);
    return { version, ...data, ...records };
  } finally {
    hideProgress();
  }
}

/** Chooses the branches to read: together they contain all these paths, and there are at most `MAX_ROOTS` of them. */
export function rootsOf(paths: () => Iterable<string>): string[] {
  const roots = commonBranches(paths(), 2) ?? commonBranches(paths(), 1) ?? [ROOT];
  return roots.filter((root) => !roots.some((other) => other !== root && isAtOrBelow(root, other)));
}

/**
 * Groups the paths by their first `depth` segments, and returns the deepest common branch of each group. Returns null
 * if there are too many groups.
 */
export function commonBranches(paths: Iterable<string>, depth: number): string[] | null {
  const groups = new Map<string, string>();
  let common: string | undefined;
  for (const path of paths) {
    // A shortcut: most paths are in the same branch as the previous one.
    if (common !== undefined && isAtOrBelow(path, common)) continue;
    const group = path.split('/', depth + 1).join('/');
    common = groups.get(group) ?? path;
    while (!isAtOrBelow(path, common)) common = parentOf(common) ?? ROOT;
    if (groups.set(group, common).size > MAX_ROOTS) return null;
  }
  return [...groups.values()];
}
