import { parentOf } from '@metad/kv-store/internal';
import { type CompactSet, Groups, itemsOf, withItem, withoutItem } from '../compact-set.ts';
import type { Client } from '../view/client.ts';
import type { Clients } from '../view/clients.ts';
import type { Entitlement } from '../view/entitlements.ts';
import { scopeKey, scopeOf, sharedSourceAt } from '../view/scope.ts';
import { type WaitQuery, Watch, type WatchGroup } from './watch.ts';

/** A client with more watches gets a new one for each wait, because a search for an idle one would cost more. */
const MAX_SEARCHED = 16;
/** These two constants limit the memory of an idle watch. */
const MAX_IDLE_PATH = 128;
const MAX_IDLE_INTERESTS = 16;

/**
 * Finds the watches that a change affects. The cost of a lookup depends on the depth of the path and on the number of
 * watches found, not on the number of all watches.
 */
export class WatchIndex {
  readonly #clients: Clients;
  /** By path, then by scope key. */
  readonly #groups = new Map<string, Map<WatchGroup['key'], WatchGroup>>();
  /** By each of the data paths at or below which a change may affect the group: see `QueryScope.interests`. */
  readonly #byInterest = new Groups<string, WatchGroup>();
  /** By the network whose ranges may apply to the watch, or by `PROFILES`: see `sharedSourceAt`. */
  readonly #byNetwork = new Groups<string, Watch>();

  constructor(clients: Clients) {
    this.#clients = clients;
  }

  findIdle({ client, path }: WaitQuery): Watch | null {
    if (hasMany(client)) return null;
    for (const watch of watchesOf(client)) if (watch.state === 'idle' && watch.path === path) return watch;
    return null;
  }

  /** Whether it pays to keep a watch for the client's next wait. */
  isWorthKeeping({ client, path, group }: Watch): boolean {
    const interests = group?.scope.interests.length ?? 0;
    return path.length <= MAX_IDLE_PATH && interests <= MAX_IDLE_INTERESTS && !hasMany(client);
  }

  create({ client, path }: WaitQuery, entitlement: Entitlement): Watch {
    // The path may be a slice, which would keep a long query in memory.
    const watch = new Watch(this.#clients.pin(client), Buffer.from(path).toString(), entitlement);
    watch.client.watches = withItem(watch.client.watches, watch);
    return watch;
  }

  /** Lets changes find the watch, by what it sees under this entitlement. */
  start(watch: Watch, entitlement: Entitlement): void {
    if (watch.entitlement !== entitlement) this.#leaveGroup(watch);
    watch.entitlement = entitlement;
    watch.group ??= this.#joinGroup(watch);
    watch.group.waiting = withItem(watch.group.waiting, watch);
    watch.state = 'waiting';
  }

  /** Undoes `start`, and gives the watch another state. */
  pause(watch: Watch, state: Exclude<Watch['state'], 'waiting'>): void {
    if (watch.group !== null) watch.group.waiting = withoutItem(watch.group.waiting, watch);
    watch.state = state;
  }

  delete(watch: Watch): void {
    this.#leaveGroup(watch);
    watch.client.watches = withoutItem(watch.client.watches, watch);
    this.#clients.maybeUnpin(watch.client);
  }

  /**
   * Calls `visit` for each waiting watch whose response would show a leaf at `path`, or has that leaf in one of its layers
   * (the merged targets of a mapping key). In a layer, the leaf may be shadowed by a later layer. `visit` may pause
   * the watch.
   */
  eachShown(
    path: string,
    tenant: string | undefined,
    visit: (watch: Watch, mayBeShadowed: boolean) => void,
  ): void {
    if (this.#byInterest.isEmpty) return;
    for (let ancestor: string | null = path; ancestor !== null; ancestor = parentOf(ancestor)) {
      for (const { scope, showsAll, waiting } of this.#byInterest.get(ancestor)) {
        if (waiting === null) continue;
        const isShown = showsAll || scope.shows(path, tenant);
        if (isShown || scope.merges(path, tenant))
          for (const watch of itemsOf(waiting)) visit(watch, !isShown);
      }
    }
  }

  /** Returns all watches. The list is a copy, so that the caller may change the index in the meantime. */
  all(): readonly Watch[] {
    return [...this.#clients.pinned.values().flatMap(watchesOf)];
  }

  ofClient(name: string): Iterable<Watch> {
    return watchesOf(this.#clients.pinned.get(name));
  }

  /** The watches that a change of a shared source may affect: see `sharedSourceOf`. */
  ofNetwork(network: string): Iterable<Watch> {
    return this.#byNetwork.get(network);
  }

  #joinGroup(watch: Watch): WatchGroup {
    const { entitlement, path } = watch;
    const source = sourceOf(watch);
    if (source !== null) this.#byNetwork.add(source, watch);
    const atPath = this.#groups.getOrInsertComputed(path, () => new Map());
    const group = atPath.getOrInsertComputed(scopeKey(entitlement, path), (key) => {
      const scope = scopeOf(entitlement, path);
      const created = { key, scope, showsAll: scope.showsAll, size: 0, waiting: null };
      for (const interest of scope.interests) this.#byInterest.add(interest, created);
      return created;
    });
    group.size += 1;
    return group;
  }

  #leaveGroup(watch: Watch): void {
    const { group, path } = watch;
    if (group === null) return;
    watch.group = null;
    const source = sourceOf(watch);
    if (source !== null) this.#byNetwork.delete(source, watch);
    group.size -= 1;
    if (group.size > 0) return;
    const atPath = this.#groups.get(path);
    atPath?.delete(group.key);
    if (atPath?.size === 0) this.#groups.delete(path);
    for (const interest of group.scope.interests) this.#byInterest.delete(interest, group);
  }
}

function watchesOf(client: Client | undefined): Iterable<Watch> {
  return itemsOf((client?.watches ?? null) as CompactSet<Watch>);
}

function hasMany({ watches }: Client): boolean {
  return watches instanceof Set && watches.size > MAX_SEARCHED;
}

function sourceOf({ client: { name }, entitlement, path }: Watch): string | null {
  return name === null ? null : sharedSourceAt(name, entitlement, path);
}
