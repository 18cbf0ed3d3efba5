import type { Grant } from '../../commands/grant.ts';
import { profilePathOf } from '../commands/profile.ts';
import { type Binding, dataPathOf } from '../commands/registry.ts';
import { type OwnerRecord, type Reach, reachOf, Tenants } from '../commands/tenants.ts';
import type { RowKind } from '../registry/registry-view.ts';

/** The readers of one state, such as the state before or after a write. See `Exposure` for what a reader is. */
export class Readers extends Tenants {
  readonly #read: (kind: RowKind, name: string) => string | null;
  readonly #grantOf: (client: string) => Grant;

  constructor(
    read: (kind: RowKind, name: string) => string | null,
    grantOf: (client: string) => Grant,
    parse?: (text: string) => OwnerRecord,
  ) {
    super(read, parse);
    this.#read = read;
    this.#grantOf = grantOf;
  }

  /** Returns the registered host of an address. Returns any other name as it is. */
  readerOf(client: string): string {
    const binding: Binding | null = JSON.parse(this.#read('address', client) ?? 'null');
    return binding !== null && this.registered(binding.host) ? binding.host : client;
  }

  /** Where the grants and the profiles of a reader lead, apart from its own data. */
  reachOf(reader: string): Reach[] {
    if (reader.includes('/')) {
      const range = this.#read('range', reader);
      return range === null ? [] : reachOf(JSON.parse(range));
    }
    const host = this.registered(reader);
    if (host === null) return this.readerOf(reader) === reader ? reachOf(this.#grantOf(reader)) : [];
    const { addresses, parked, next = [], profiles = [] } = host;
    const grants = [...addresses.map(this.#grantOf), ...next.map(([, grant]) => grant)];
    if (parked) grants.push(parked);
    const own = dataPathOf(reader);
    const reach = profiles.map(profilePathOf).map((path): Reach => [path, path]);
    for (const grant of grants) for (const one of reachOf(grant)) if (one[1] !== own) reach.push(one);
    return reach;
  }
}

/** Returns the text of an `Exposure` from pairs of a path and a tenant, or null if there are none. */
export function exposureText(
  pairs: Iterable<readonly [string, string]>,
  isUnconfirmed = false,
): string | null {
  const byPath = Map.groupBy(pairs, ([path]) => path);
  if (byPath.size === 0) return null;
  const paths = [...byPath.keys()]
    .sort()
    .map((path) => [path, [...new Set(byPath.get(path)?.map(([, tenant]) => tenant))].sort()]);
  return JSON.stringify({ paths: Object.fromEntries(paths), unconfirmed: isUnconfirmed || undefined });
}
