import type { Change, Version } from '@metad/kv-store';
import { FNV_PRIME, hashOf } from '../hash.ts';
import { NETWORK_NAME } from '../http/client-name.ts';

/** The slots for paths. With fewer slots, a thousand writes a second would invalidate too many unrelated entries. */
const SLOTS = 2 ** 20;
/** Clients and networks have slots of their own, so that a write of data is never taken for a change of access. */
const CLIENT_SLOTS = 2 ** 19;

const SLASH = 0x2f;
/** The initial hash value for each kind of name. */
const START = { path: 0x811c_9dc5 | 0, client: 0x1b87_3593, network: 0x2545_f491 } as const;

/** The slots of the names on which a cache entry depends. Most entries have a single slot, which needs no list. */
export type Slots = number | readonly number[];

/**
 * Tells whether a cached response is still valid, and whether a waiting client may have missed something. It stores the
 * version of the last change that the `ChangeFeed` has published at or below each path, and of each client and network.
 *
 * Names are hashed into the slots of a fixed table. So nothing is stored for a reader, and a write costs the same
 * however much is cached. Names that share a slot only cause an unnecessary read.
 */
export class ChangeStamps {
  readonly #versions = new Float64Array(SLOTS + CLIENT_SLOTS);
  readonly #ofType = new Map<Change['type'], Version>();
  #resetAt = 0;

  /** Must be called for each published change. */
  follow(change: Change): void {
    if (change.type === 'reset') {
      this.#resetAt = change.version;
      return;
    }
    if (change.type === 'data') {
      for (const path of change.paths) this.#stampPath(path, change.version);
      return;
    }
    if (!('hosts' in change)) return;
    const kind = change.type === 'network' ? 'network' : 'client';
    if (kind === 'client' || change.hosts.some((name) => NETWORK_NAME.test(name)))
      this.#ofType.set(change.type, change.version);
    for (const name of change.hosts) this.#versions[slotOf(kind, name)] = change.version;
  }

  /** The version of the last published change that may affect one of the slots. This code runs for every read. */
  lastChange(slots: Slots): number {
    if (typeof slots === 'number') return Math.max(this.#resetAt, this.#versions[slots] ?? 0);
    let last = this.#resetAt;
    for (const slot of slots) last = Math.max(last, this.#versions[slot] ?? 0);
    return last;
  }

  /** Whether data at or below one of these paths may have changed after `since`. */
  concernsPaths(paths: readonly string[], since: Version): boolean {
    return paths.some((path) => this.lastChange(slotOf('path', path)) > since);
  }

  /** Whether the rules, the mapping or the host of `client` may have changed after `since`. */
  concernsAddress(client: string, since: Version): boolean {
    return this.lastChange(slotOf('client', client)) > since;
  }

  /** Like `concernsAddress`, and includes what the client shares with others: see `sharedSourceOf`. */
  concernsClient(client: string, source: string | null, since: Version): boolean {
    if (this.concernsAddress(client, since)) return true;
    return source !== null && this.lastChange(slotOf('network', source)) > since;
  }

  /**
   * Whether there was any change of this type after `since`. This also finds the change of a host without addresses,
   * which lists no client. A change of the type `network` is ignored if it lists only other shared sources.
   */
  hasAny(type: 'owner' | 'network', since: Version): boolean {
    return (this.#ofType.get(type) ?? 0) > since;
  }

  /**
   * Stamps the path and all its ancestors. Their hashes are intermediate values of the path's hash, so one loop is
   * enough.
   */
  #stampPath(path: string, version: Version): void {
    let hash: number = START.path;
    for (let i = 0; i < path.length; i += 1) {
      const unit = path.charCodeAt(i);
      // At index 1, the hash is that of the root, `/`. At each later slash, it is that of an ancestor.
      if (i === 1 || (unit === SLASH && i > 0)) this.#versions[slotAt(hash)] = version;
      hash = Math.imul(hash ^ unit, FNV_PRIME);
    }
    this.#versions[slotAt(hash)] = version;
  }
}

/** Returns the slot of a path, a client or a network. A path must be canonical. */
export function slotOf(kind: keyof typeof START, name: string): number {
  const slot = slotAt(hashOf(name, START[kind]));
  return kind === 'path' ? slot : SLOTS + (slot % CLIENT_SLOTS);
}

export function slotsOfPaths(paths: readonly string[]): Slots {
  const slots = paths.map((path) => slotOf('path', path));
  return slots.length === 1 ? (slots[0] ?? slots) : slots;
}

function slotAt(hash: number): number {
  return (hash ^ (hash >>> 20)) & (SLOTS - 1);
}
