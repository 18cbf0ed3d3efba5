import { type Change, type Version, version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { scheduler } from '../scheduler.ts';
import { QUERY_COST } from '../steps.ts';
import type { Entitlements } from '../view/entitlement-cache.ts';
import { type Entitlement, sharedSourceOf } from '../view/entitlements.ts';
import { guestAccessOf } from '../view/guest-access.ts';
import { dependsOn } from '../view/scope.ts';
import type { ChangeFeed } from './change-feed.ts';
import type { NamedChange } from './change-window.ts';
import { type Clock, Deadlines } from './deadlines.ts';
import { type ComparisonResult, EntitlementComparison, publishedChanges } from './entitlement-comparison.ts';
import { mayFollowHandover } from './handover.ts';
import { Notifications } from './notifications.ts';
import { type WaitEnd, Waiter, type WaitListener, type WaitOptions, type WaitQuery } from './waiter.ts';
import { WaiterIndex } from './waiter-index.ts';

/** The result of checking a client's view when its wait begins. */
interface InitialCheck {
  readonly entitlement: Entitlement;
  /** The version at which the entitlement was read. */
  readonly version: Version;
  readonly since: Version;
  /** Whether something that the client sees may have changed after `since`. */
  readonly result: ComparisonResult;
}

interface QueryWithEntitlement extends WaitQuery {
  readonly entitlement: Entitlement;
}

/** A query within one read transaction. */
interface QueryInView extends QueryWithEntitlement {
  readonly view: StateView;
  readonly version: Version;
  readonly since: Version;
}

/**
 * The fixed cost of one comparison, expressed as a number of leaves. Most of it comes from reading the rules and the
 * mapping.
 */
const LEAVES_PER_COMPARISON = 4 * QUERY_COST;

/** Under steady writes the state may stay ahead of the feed. Undecided waits end after this time without a comparison. */
const MAX_UNDECIDED_MS = 1000;

/**
 * Holds long polls and streams until their response may have changed. A "wait" is one long poll, or the time between
 * two events of a stream. A client's "entitlement" is its rules, its mapping and its boot files.
 *
 * No change is missed: in one synchronous turn, `hold` compares a request with all published changes and registers it
 * for the later ones. Never put an `await` between the two.
 *
 * A change of data finds its waiters by path, and ends a wait only if the client sees the changed leaf. A change of
 * rules, of a mapping or in a layer (one of several merged targets of a mapping key) makes its waiters `undecided`,
 * until an `EntitlementComparison` tells whether they see a difference.
 *
 * When it is unknown what changed, the wait ends. An unnecessary response is harmless; a missing one is not.
 * `waiters.model.test.ts` checks both directions with random commands, against `naive-view.ts`.
 */
export class Waiters {
  readonly #feed: ChangeFeed;
  readonly #entitlements: Entitlements;
  readonly #clock: Clock;
  readonly #random: () => number;
  /** The waiters in state `waiting`. */
  readonly #index: WaiterIndex<Waiter>;
  /** The waiters in state `undecided`, with the last version before their entitlement or a layer changed. */
  readonly #undecided = new Map<Waiter, Version>();
  #isDeciding = false;
  /** The time of the last comparison, or the time at which a comparison became due. */
  #decidedAt = 0;
  /** The waiters in state `delayed`. */
  readonly #delayed = new Set<Waiter>();
  readonly #deadlines: Deadlines<Waiter>;
  readonly #notifications = new Notifications();
  /** The waiters in state `waiting` were checked against all changes up to this version. */
  #checkedVersion = 0;
  #isStopped = false;

  constructor(options: {
    readonly feed: ChangeFeed;
    readonly entitlements: Entitlements;
    readonly clock: Clock;
    /** Returns a number from 0 (included) to 1 (excluded). */
    readonly random: () => number;
  }) {
    this.#feed = options.feed;
    this.#entitlements = options.entitlements;
    this.#clock = options.clock;
    this.#index = new WaiterIndex(options.clock);
    this.#random = options.random;
    this.#deadlines = new Deadlines(options.clock, (waiter) => {
      this.end(waiter, waiter.state === 'delayed' ? 'changed' : 'timedOut');
    });
    options.feed.listen((changes) => this.#onChanges(changes));
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Holds a request. If the response is due immediately, this returns null, and the listener is notified soon. */
  hold<Q extends WaitQuery>(query: Q, options: WaitOptions, listener: WaitListener<Q>): Waiter | null {
    const check = this.#isStopped ? null : this.#check(query, options.since);
    if (check === null || check.result === 'changed') {
      const notify = (end: WaitEnd): void => listener.onWaitEnd(query, end, 0);
      if (check === null) notify('stopped');
      else this.#notifications.add({ gatewayKey: query.gatewayKey, notify }, 'changed');
      return null;
    }
    const { entitlement, since, version: entitlementFirstReadAt } = check;
    const { timeoutMs, jitterMs } = options;
    const expiresAt = this.#clock.now() + timeoutMs;
    const waiter = new Waiter(query, listener, {
      entitlement,
      since,
      entitlementFirstReadAt,
      expiresAt,
      jitterMs,
    });
    this.#index.add(waiter);
    if (timeoutMs < Number.POSITIVE_INFINITY) this.#deadlines.add(waiter, timeoutMs);
    if (check.result === 'undecided') {
      this.#markUndecided(waiter, since);
      this.#startDeciding();
    }
    return waiter;
  }

  /**
   * Whether the content that the client sees may have changed since version `since`. Returns false only if the content
   * is certainly unchanged.
   */
  mayHaveChanged(query: WaitQuery, since: Version): boolean {
    const { version, result } = this.#check(query, since);
    // A change that is not published yet may affect the client.
    return result !== 'same' || (version > this.#feed.publishedVersion && version > since);
  }

  /** Ends all waits. Later waits end at once. */
  stop(): void {
    this.#isStopped = true;
    const all = [...this.#index.all(), ...this.#undecided.keys(), ...this.#delayed];
    for (const waiter of all) this.end(waiter, 'stopped');
  }

  #check(query: WaitQuery, since: Version | null): InitialCheck {
    return (
      this.#checkAtNewest(query, since) ??
      this.#feed.read((view, version) => this.#checkInView(query, since ?? version, { view, version }))
    );
  }

  /**
   * The fast path, without a read transaction: most waiting clients have seen the newest version. Null if it does not
   * apply.
   */
  #checkAtNewest({ client }: WaitQuery, since: Version | null): InitialCheck | null {
    const { version, publishedVersion } = this.#feed;
    if (version !== publishedVersion || (since !== null && since !== version)) return null;
    const entitlement = this.#entitlements.known(client, version);
    return entitlement && { entitlement, version, since: version, result: 'same' };
  }

  #checkInView(
    { client, path, namedBy, hasEnvelope = false }: WaitQuery,
    since: Version,
    at: { readonly view: StateView; readonly version: Version },
  ): InitialCheck {
    const { version } = at;
    const entitlement = this.#entitlements.in(at.view, client);
    const result = this.#feed.covers(since)
      ? this.#compareSince({ ...at, since, client, path, namedBy, hasEnvelope, entitlement })
      : 'changed';
    return { entitlement, version, since, result };
  }

  /** Whether a change published after `since` affects the client. */
  #compareSince(query: QueryInView): ComparisonResult {
    const { since, path, entitlement, view, version } = query;
    if (mayFollowHandover(query, since, { view, feed: this.#feed })) return 'changed';
    const before = this.#mayHaveNewEntitlement(query, since) ? this.#entitlementBefore(query) : entitlement;
    if (before === null || hasOtherAccess(query, { before, after: entitlement })) return 'changed';
    const comparison = new EntitlementComparison(
      view,
      publishedChanges(this.#feed, version),
      this.#entitlements.bootViews,
    );
    const result = comparison.compare({ path, since, before, after: entitlement });
    // An unpublished change may have given the sender another client name. That change need not list the new name, so
    // `#onChanges` would not find the waiter. An undecided waiter is checked again after the change is published.
    const mayBeRenamed =
      query.namedBy !== undefined && version > Math.max(since, this.#feed.publishedVersion);
    return result === 'same' && mayBeRenamed ? 'undecided' : result;
  }

  /** Whether a change after `since`, up to `until`, may have given the client another entitlement at its path. */
  #mayHaveNewEntitlement(
    query: QueryWithEntitlement,
    since: Version,
    until = Number.POSITIVE_INFINITY,
  ): boolean {
    const { client, entitlement } = query;
    if (client === null || !this.#feed.latest.concernsClient(client, entitlement, since)) return false;
    return this.#feed.someChangeAfter(
      since,
      (change) =>
        change.type !== 'data' &&
        change.version <= until &&
        change.hosts.includes(
          change.type === 'network' ? (sharedSourceOf(client, entitlement) ?? '') : client,
        ) &&
        mayAlterAnswer(change.type, query),
    );
  }

  /** The client's entitlement at `since`; null when it is unknown or can't be compared with the current one. */
  #entitlementBefore(query: QueryInView): Entitlement | null {
    const { since, client, version } = query;
    // The view may show data whose changes are not published yet. The old entitlement would be compared with the wrong data.
    if (client === null || version > this.#feed.publishedVersion) return null;
    const period = this.#entitlements.earlier(client, since);
    if (period === undefined) return null;
    const { entitlement, until } = period;
    if (since <= until) return entitlement;
    if (!this.#feed.covers(until)) return null;
    return this.#mayHaveNewEntitlement({ ...query, entitlement }, until, since) ? null : entitlement;
  }

  #onChanges(changes: readonly Change[]): void {
    for (const change of clientChangesFirst(changes)) {
      // A reset stands for all changes since the previous batch.
      if (change.type !== 'reset') this.#checkedVersion = change.version - 1;
      switch (change.type) {
        case 'data':
          for (const path of change.paths) this.#onDataChange(path, change.version);
          break;
        case 'mapping':
        case 'rules':
        case 'owner':
          for (const client of change.hosts) this.#onClientChange(this.#index.ofClient(client), change);
          break;
        case 'network':
          for (const name of change.hosts) this.#onClientChange(this.#index.ofNetwork(name), change);
          break;
        case 'settings':
        case 'lease':
          break;
        case 'reset':
          for (const waiter of [...this.#index.all(), ...this.#undecided.keys()]) this.#endAsChanged(waiter);
          break;
      }
    }
    this.#checkedVersion = this.#feed.publishedVersion;
    this.#startDeciding();
  }

  #onDataChange(path: string, changed: Version): void {
    this.#index.eachShown(path, (waiter, mayBeShadowed) => {
      if (changed <= waiter.since) return;
      if (mayBeShadowed) this.#markUndecided(waiter, version(changed - 1));
      else this.#endAsChanged(waiter);
    });
  }

  #onClientChange(waiters: readonly Waiter[], change: Exclude<NamedChange, { type: 'data' }>): void {
    for (const waiter of waiters) {
      if (change.version <= waiter.since) continue;
      const matters = mayAlterAnswer(change.type, waiter);
      if (change.version > waiter.entitlementFirstReadAt) {
        if (matters) this.#markUndecided(waiter, version(change.version - 1));
        continue;
      }
      // The change was applied before the request began. There is no older entitlement to compare with, and the change may
      // be the handover (a new owner of the address) that ended the client's previous request.
      if (matters || change.type === 'owner') this.#endAsChanged(waiter);
    }
  }

  #markUndecided(waiter: Waiter, since: Version): void {
    this.#index.delete(waiter);
    waiter.noteUnchanged(since);
    waiter.state = 'undecided';
    this.#undecided.set(waiter, since);
  }

  #startDeciding(): void {
    if (this.#undecided.size === 0 || this.#isDeciding) return;
    this.#decidedAt = this.#clock.now();
    this.#decide();
  }

  /**
   * Compares what undecided clients saw under their old entitlements with what they see now. It takes about one step at
   * a time, because one write may change the rules of all clients. No change is missed in the meantime: the
   * comparison looks up all changes since the one that made the waiter undecided, including other changes of that
   * version.
   */
  #decide(): void {
    this.#isDeciding = false;
    // After `stop`, the state may be closed.
    if (this.#undecided.size === 0) return;
    this.#feed.read((view, version) => {
      // The effect of an unpublished change cannot be distinguished from a difference between the entitlements.
      if (version > this.#feed.publishedVersion) return this.#giveUpIfLate();
      const comparison = new EntitlementComparison(
        view,
        publishedChanges(this.#feed, version),
        this.#entitlements.bootViews,
      );
      this.#decidedAt = this.#clock.now();
      for (const [waiter, since] of this.#undecided) {
        const entitlement = this.#entitlements.in(view, waiter.client);
        const { path, entitlement: before } = waiter;
        const views = { path, since, before, after: entitlement };
        // The waiter's old entitlement may have been read after `since`, and so include a change that the client has not
        // seen. Comparing with that entitlement would miss the change.
        const isEntitlementTooNew =
          since < waiter.entitlementFirstReadAt &&
          (this.#mayHaveNewEntitlement(waiter, since) ||
            mayFollowHandover(waiter, since, { view, feed: this.#feed }));
        const isUnknown = !this.#feed.covers(since) || isEntitlementTooNew;
        if (isUnknown || hasOtherAccess(waiter, views) || comparison.compare(views) !== 'same')
          this.#endAsChanged(waiter);
        else this.#keepWaiting(waiter, entitlement);
        comparison.count(LEAVES_PER_COMPARISON);
        if (comparison.isStepFull) break;
      }
    });
    this.#isDeciding = this.#undecided.size > 0;
    if (this.#isDeciding) scheduler.add('steps', () => this.#decide());
  }

  #giveUpIfLate(): void {
    if (this.#clock.now() - this.#decidedAt <= MAX_UNDECIDED_MS) return;
    for (const waiter of this.#undecided.keys()) this.#endAsChanged(waiter);
  }

  #keepWaiting(waiter: Waiter, entitlement: Entitlement): void {
    this.#undecided.delete(waiter);
    waiter.state = 'waiting';
    waiter.entitlement = entitlement;
    this.#index.add(waiter);
  }

  /** Ends the wait with `changed`, now or after a random fraction of its jitter. */
  #endAsChanged(waiter: Waiter): void {
    if (waiter.state === 'delayed' || waiter.state === 'ended') return;
    if (waiter.jitterMs === 0) {
      this.end(waiter, 'changed');
      return;
    }
    this.#remove(waiter);
    waiter.state = 'delayed';
    this.#delayed.add(waiter);
    this.#deadlines.delete(waiter);
    const delayMs = this.#random() * waiter.jitterMs;
    this.#deadlines.add(waiter, Math.min(delayMs, waiter.expiresAt - this.#clock.now()));
  }

  /** Ends one wait, unless it has ended already. Its listener is notified later. */
  end(waiter: Waiter, end: WaitEnd): void {
    if (waiter.state === 'ended') return;
    this.#remove(waiter);
    waiter.state = 'ended';
    this.#deadlines.delete(waiter);
    this.#notifications.add(waiter, end);
  }

  /** Removes the waiter from the collection of its state. */
  #remove(waiter: Waiter): void {
    if (waiter.state === 'waiting') {
      waiter.noteUnchanged(this.#checkedVersion);
      this.#index.delete(waiter);
    } else if (waiter.state === 'undecided') this.#undecided.delete(waiter);
    else this.#delayed.delete(waiter);
  }
}

/** Whether a change of this type, to the client or to its network, can alter the response. */
function mayAlterAnswer(
  change: Exclude<NamedChange['type'], 'data'>,
  { entitlement, path, hasEnvelope }: QueryWithEntitlement,
): boolean {
  // The access in an envelope depends on the mapping at every path.
  return (hasEnvelope === true && change === 'mapping') || dependsOn(change, entitlement, path);
}

/** Whether the response has an envelope, and the two entitlements give it different access. */
function hasOtherAccess(
  { path, hasEnvelope }: WaitQuery,
  { before, after }: { readonly before: Entitlement; readonly after: Entitlement },
): boolean {
  return hasEnvelope === true && guestAccessOf(before, path) !== guestAccessOf(after, path);
}

/**
 * Puts changes of rules and mappings before the data changes of the same version. The data are then compared together with
 * the rules: new data at a path that the client may no longer read must not end its wait.
 */
function clientChangesFirst(changes: readonly Change[]): readonly Change[] {
  if (changes.every((change) => change.type === 'data')) return changes;
  const rank = ({ type }: Change): number => (type === 'data' ? 1 : 0);
  return [...changes].sort((a, b) => a.version - b.version || rank(a) - rank(b));
}
