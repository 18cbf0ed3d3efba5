import { parentOf } from '@metad/kv-store/internal';
import { type CompactSet, Groups, itemsOf, withItem, withoutItem } from '../compact-set.ts';
import type { Entitlement } from '../view/entitlements.ts';
import { type QueryScope, scopeKey, scopeOf, sharedSourceAt } from '../view/scope.ts';
import type { Clock } from './deadlines.ts';

/** A group without waiters is kept until the next sweep, because a client that was woken soon waits again. */
const SWEEP_AFTER_MS = 30_000;
/** These three constants limit the memory of groups without waiters. */
const MAX_EMPTY_GROUPS = 20_000;
const MAX_KEPT_PATH = 128;
const MAX_KEPT_INTERESTS = 16;

type ScopeKey = ReturnType<typeof scopeKey>;

/** The fields of a waiter (a long poll or a stream that waits for a change) that the index needs. */
export interface Indexed<W extends object> {
  /** The client, `ADDRESS` or `ADDRESS@NETWORK`. Null for a client that can't be identified. */
  readonly client: string | null;
  readonly path: string;
  readonly entitlement: Entitlement;
  /** Set by the index; null while the waiter is not in the index. */
  group: WaiterGroup<W> | null;
}

/** Waiters that see the same data, so that a change affects all of them or none. */
export interface WaiterGroup<W extends object> {
  readonly path: string;
  /** See `scopeKey`. */
  readonly key: ScopeKey;
  readonly scope: QueryScope;
  /** A copy of `scope.showsAll`, which is slow to compute. */
  readonly showsAll: boolean;
  waiters: CompactSet<W>;
}

/**
 * Finds the waiters that a change affects. The cost of a lookup depends on the depth of the path and on the number of
 * waiters found, not on the number of all waiters.
 */
export class WaiterIndex<W extends Indexed<W>> {
  /** By path, then by scope key. */
  readonly #groups = new Map<string, Map<ScopeKey, WaiterGroup<W>>>();
  /** By each of the data paths at or below which a change may affect the group: see `QueryScope.interests`. */
  readonly #byInterest = new Groups<string, WaiterGroup<W>>();
  readonly #byClient = new Groups<string, W>();
  /** By the network whose ranges may apply to the waiter, or by `PROFILES`: see `sharedSourceAt`. */
  readonly #byNetwork = new Groups<string, W>();
  readonly #clock: Clock;
  #emptyGroups = 0;
  #sweptAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(waiter: W): void {
    const { client, path, entitlement } = waiter;
    const key = scopeKey(entitlement, path);
    const group = this.#groups.get(path)?.get(key) ?? this.#createGroup(key, waiter);
    if (group.waiters === null) this.#emptyGroups -= 1;
    group.waiters = withItem(group.waiters, waiter);
    waiter.group = group;
    if (client === null) return;
    this.#byClient.add(client, waiter);
    const source = sharedSourceAt(client, entitlement, path);
    if (source !== null) this.#byNetwork.add(source, waiter);
  }

  delete(waiter: W): void {
    const { client, group } = waiter;
    if (group === null) return;
    if (this.#clock.now() - this.#sweptAt >= SWEEP_AFTER_MS) this.#dropEmptyGroups();
    waiter.group = null;
    group.waiters = withoutItem(group.waiters, waiter);
    if (group.waiters === null) this.#leaveEmpty(group);
    if (client === null) return;
    this.#byClient.delete(client, waiter);
    const source = sharedSourceAt(client, waiter.entitlement, waiter.path);
    if (source !== null) this.#byNetwork.delete(source, waiter);
  }

  /**
   * Calls `visit` for each waiter whose response would show a leaf at `path`, or has that leaf in one of its layers
   * (the merged targets of a mapping key). In a layer, the leaf may be shadowed by a later layer. `visit` may delete
   * the waiter.
   */
  eachShown(path: string, visit: (waiter: W, mayBeShadowed: boolean) => void): void {
    if (this.#byInterest.isEmpty) return;
    for (let ancestor: string | null = path; ancestor !== null; ancestor = parentOf(ancestor)) {
      for (const { scope, showsAll, waiters } of this.#byInterest.get(ancestor)) {
        if (waiters === null) continue;
        const isShown = showsAll || scope.shows(path);
        if (isShown || scope.merges(path)) for (const waiter of itemsOf(waiters)) visit(waiter, !isShown);
      }
    }
  }

  /** Returns all waiters. The list is a copy, so that the caller may change the index in the meantime. */
  all(): readonly W[] {
    return [...this.#groups.values()].flatMap((atPath) =>
      [...atPath.values()].flatMap(({ waiters }) => [...itemsOf(waiters)]),
    );
  }

  /** Returns the waiters of one client, as a copy. */
  ofClient(client: string): readonly W[] {
    return [...this.#byClient.get(client)];
  }

  /** The waiters that a change of a shared source may affect: see `sharedSourceOf`. Returns a copy. */
  ofNetwork(network: string): readonly W[] {
    return [...this.#byNetwork.get(network)];
  }

  #dropEmptyGroups(): void {
    this.#sweptAt = this.#clock.now();
    for (const atPath of this.#emptyGroups > 0 ? this.#groups.values() : [])
      for (const group of atPath.values()) if (group.waiters === null) this.#deleteGroup(group);
  }

  #createGroup(key: ScopeKey, { entitlement, path }: W): WaiterGroup<W> {
    const scope = scopeOf(entitlement, path);
    const group: WaiterGroup<W> = { path, key, scope, showsAll: scope.showsAll, waiters: null };
    this.#groups.getOrInsertComputed(path, () => new Map()).set(key, group);
    for (const interest of scope.interests) this.#byInterest.add(interest, group);
    this.#emptyGroups += 1;
    return group;
  }

  #leaveEmpty(group: WaiterGroup<W>): void {
    this.#emptyGroups += 1;
    const isSmall = group.path.length <= MAX_KEPT_PATH && group.scope.interests.length <= MAX_KEPT_INTERESTS;
    if (!isSmall || this.#emptyGroups > MAX_EMPTY_GROUPS) this.#deleteGroup(group);
  }

  #deleteGroup(group: WaiterGroup<W>): void {
    const { path, key, scope } = group;
    const atPath = this.#groups.get(path);
    this.#emptyGroups -= 1;
    atPath?.delete(key);
    if (atPath?.size === 0) this.#groups.delete(path);
    for (const interest of scope.interests) this.#byInterest.delete(interest, group);
  }
}
