import { parentOf } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import { type ClientProfile, followsRanges } from '../view/client-profiles.ts';
import { type QueryScope, scopeKey, scopeOf } from '../view/scope.ts';

export interface Indexed<W> {
  /** Null for a client that can't be identified. */
  readonly host: string | null;
  readonly path: string;
  readonly profile: ClientProfile;
  /** Set by the index; null while the waiter is not in the index. */
  group: WaiterGroup<W> | null;
}

/** Waiters that see the same data, so that a change concerns all of them or none. */
export interface WaiterGroup<W> {
  readonly path: string;
  /** See `scopeKey`. */
  readonly key: object | string;
  readonly scope: QueryScope;
  readonly waiters: Set<W>;
}

/**
 * Finds the waiters that a change concerns. The cost of a lookup depends on the depth of the path and on the number of
 * waiters found, not on the number of all waiters.
 */
export class WaiterIndex<W extends Indexed<W>> {
  /** By path, then by scope key. */
  readonly #groups = new Map<string, Map<object | string, WaiterGroup<W>>>();
  readonly #byInterest = new Map<string, Set<WaiterGroup<W>>>();
  /** A set only for a client with several waiters. Most have one. */
  readonly #byHost = new Map<string, W | Set<W>>();
  /** Only the waiters to which a range may apply. */
  readonly #byNetwork = new Map<string, Set<W>>();

  add(waiter: W): void {
    const { host, path, profile } = waiter;
    const key = scopeKey(profile, path);
    const group = this.#groups.get(path)?.get(key) ?? this.#createGroup(key, waiter);
    group.waiters.add(waiter);
    waiter.group = group;
    if (host === null) return;
    this.#addToHost(host, waiter);
    if (followsRanges(profile)) addTo(this.#byNetwork, networkNameOf(host), waiter);
  }

  delete(waiter: W): void {
    const { host, group } = waiter;
    if (group === null) return;
    waiter.group = null;
    group.waiters.delete(waiter);
    if (group.waiters.size === 0) this.#deleteGroup(group);
    if (host === null) return;
    this.#deleteFromHost(host, waiter);
    if (followsRanges(waiter.profile)) deleteFrom(this.#byNetwork, networkNameOf(host), waiter);
  }

  /**
   * Calls `visit` for each waiter whose client sees the leaf at `path`, if it exists, or has it in a layer. `visit` may delete
   * the waiter.
   */
  eachShown(path: string, visit: (waiter: W, mayBeShadowed: boolean) => void): void {
    if (this.#byInterest.size === 0) return;
    for (let ancestor: string | null = path; ancestor !== null; ancestor = parentOf(ancestor)) {
      for (const { scope, waiters } of this.#byInterest.get(ancestor) ?? []) {
        const isShown = scope.shows(path);
        if (isShown || scope.merges(path)) for (const waiter of waiters) visit(waiter, !isShown);
      }
    }
  }

  /** Returns a copy, so that the caller may change the index meanwhile. */
  all(): readonly W[] {
    return [...this.#groups.values()].flatMap((atPath) =>
      [...atPath.values()].flatMap(({ waiters }) => [...waiters]),
    );
  }

  /** Returns a copy, like `all`. */
  ofHost(host: string): readonly W[] {
    const found = this.#byHost.get(host);
    if (found === undefined) return [];
    return found instanceof Set ? [...found] : [found];
  }

  /** The waiters that a change of the network's ranges may concern. Returns a copy. */
  ofNetwork(network: string): readonly W[] {
    return [...(this.#byNetwork.get(network) ?? [])];
  }

  #addToHost(host: string, waiter: W): void {
    const found = this.#byHost.get(host);
    if (found === undefined) this.#byHost.set(host, waiter);
    else if (found instanceof Set) found.add(waiter);
    else if (found !== waiter) this.#byHost.set(host, new Set([found, waiter]));
  }

  #deleteFromHost(host: string, waiter: W): void {
    const found = this.#byHost.get(host);
    if (found === waiter) this.#byHost.delete(host);
    else if (found instanceof Set && found.delete(waiter) && found.size === 0) this.#byHost.delete(host);
  }

  #createGroup(key: object | string, { profile, path }: W): WaiterGroup<W> {
    const group: WaiterGroup<W> = { path, key, scope: scopeOf(profile, path), waiters: new Set() };
    const atPath = this.#groups.get(path);
    if (atPath === undefined) this.#groups.set(path, new Map([[key, group]]));
    else atPath.set(key, group);
    for (const interest of group.scope.interests) addTo(this.#byInterest, interest, group);
    return group;
  }

  #deleteGroup(group: WaiterGroup<W>): void {
    const { path, key, scope } = group;
    const atPath = this.#groups.get(path);
    atPath?.delete(key);
    if (atPath?.size === 0) this.#groups.delete(path);
    for (const interest of scope.interests) deleteFrom(this.#byInterest, interest, group);
  }
}

function addTo<T>(sets: Map<string, Set<T>>, key: string, item: T): void {
  const set = sets.get(key);
  if (set === undefined) sets.set(key, new Set([item]));
  else set.add(item);
}

function deleteFrom<T>(sets: Map<string, Set<T>>, key: string, item: T): void {
  const set = sets.get(key);
  set?.delete(item);
  if (set?.size === 0) sets.delete(key);
}
