import { type Change, type Version, version } from '@metad/kv-store';
import { isReadDamage, type StateView } from '@metad/kv-store/internal';
import { scheduler } from '../scheduler.ts';
import { QUERY_COST } from '../steps.ts';
import type { BootViews } from '../view/boot-views.ts';
import type { Clients } from '../view/clients.ts';
import { type Entitlement, sharedSourceOf } from '../view/entitlements.ts';
import { guestAccessOf } from '../view/guest-access.ts';
import { dependsOn } from '../view/scope.ts';
import type { ChangeFeed } from './change-feed.ts';
import type { NamedChange } from './change-window.ts';
import { type Clock, Deadlines } from './deadlines.ts';
import { type ComparisonResult, EntitlementComparison } from './entitlement-comparison.ts';
import { mayFollowHandover, mayHaveOtherName } from './handover.ts';
import { Notifications } from './notifications.ts';
import type { WaitEnd, WaitListener, WaitOptions, WaitQuery, Watch } from './watch.ts';
import { WatchIndex } from './watch-index.ts';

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

/** Each watch is visited at least this often, and is released if it is idle then. A client that was woken soon waits again. */
const VISIT_EVERY_MS = 30_000;
const MAX_IDLE = 20_000;

/**
 * Holds long polls and streams until their response may have changed. A "wait" is one long poll, or the time between
 * two events of a stream. A client's "entitlement" is its rules, its mapping and its boot files.
 *
 * No change is missed: in one synchronous turn, `hold` compares a request with all published changes and registers it
 * for the later ones. Never put an `await` between the two.
 *
 * A change of data finds its watches by path, and ends a wait only if the client sees the changed leaf. A change of
 * rules, of a mapping or in a layer (one of several merged targets of a mapping key) makes its watches `undecided`,
 * until an `EntitlementComparison` tells whether they see a difference.
 *
 * When it is unknown what changed, the wait ends. An unnecessary response is harmless; a missing one is not.
 * `waiters.model.test.ts` checks both directions with random commands, against `naive-view.ts`.
 */
export class Waiters {
  readonly #feed: ChangeFeed;
  readonly #bootViews: BootViews | null;
  readonly #clock: Clock;
  readonly #random: () => number;
  readonly #index: WatchIndex;
  /** The watches in state `undecided`, with the last version before their entitlement or a layer changed. */
  readonly #undecided = new Map<Watch, Version>();
  #isDeciding = false;
  /** The time of the last comparison, or the time at which a comparison became due. */
  #decidedAt = 0;
  readonly #deadlines: Deadlines<Watch>;
  readonly #notifications = new Notifications((watch) => this.#notify(watch));
  /** The watches in state `waiting` were checked against all changes up to this version. */
  #checkedVersion = 0;
  #idleCount = 0;
  #isStopped = false;

  constructor(options: {
    readonly feed: ChangeFeed;
    readonly clients: Clients;
    readonly clock: Clock;
    /** Returns a number from 0 (included) to 1 (excluded). */
    readonly random: () => number;
  }) {
    this.#feed = options.feed;
    this.#bootViews = options.clients.bootViews;
    this.#clock = options.clock;
    this.#index = new WatchIndex(options.clients);
    this.#random = options.random;
    this.#deadlines = new Deadlines(options.clock, (watch) => this.#visit(watch));
    options.feed.listen((changes) => this.#onChanges(changes));
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Holds a request. If the response is due immediately, this returns null, and the listener is notified soon. */
  hold(query: WaitQuery, { since, timeoutMs, jitterMs }: WaitOptions, listener: WaitListener): Watch | null {
    if (this.#isStopped) {
      listener.onWaitEnd('stopped', 0);
      return null;
    }
    const idle = this.#index.findIdle(query);
    const check = this.#check(query, since, idle);
    if (idle !== null) this.#idleCount -= 1;
    const watch = idle ?? this.#index.create(query, check.entitlement);
    watch.isNew = watch.group === null;
    watch.listener = listener;
    watch.namedBy = query.namedBy;
    watch.hasEnvelope = query.hasEnvelope;
    watch.gatewayKey = query.gatewayKey;
    watch.jitterMs = jitterMs;
    watch.since = check.since;
    watch.entitlementFirstReadAt = check.version;
    watch.unchangedUntil = 0;
    this.#setDue(watch, timeoutMs);
    if (check.result === 'changed') {
      this.#finish(watch, 'changed');
      return null;
    }
    this.#index.start(watch, check.entitlement);
    if (check.result === 'undecided') {
      this.#markUndecided(watch, check.since);
      this.#startDeciding();
    }
    return watch;
  }

  /**
   * Whether the content that the client sees may have changed since version `since`. Returns false only if the content
   * is certainly unchanged.
   */
  mayHaveChanged(query: WaitQuery, since: Version): boolean {
    const { version, result } = this.#check(query, since, null);
    // A change that is not published yet may affect the client.
    return result !== 'same' || (version > this.#feed.publishedVersion && version > since);
  }

  /** Ends all waits. Later waits end at once. */
  stop(): void {
    this.#isStopped = true;
    for (const watch of this.#index.all()) {
      if (watch.state === 'idle') this.#release(watch);
      else this.end(watch, 'stopped');
    }
  }

  #check(query: WaitQuery, seen: Version | null, idle: Watch | null): InitialCheck {
    const known = this.#checkByStamps(query, seen, idle);
    if (known !== null) return known;
    const { client, path, namedBy, hasEnvelope } = query;
    return this.#feed.read((view, version) => {
      const since = seen ?? version;
      const entitlement = client.entitlementIn(view);
      const result = this.#feed.covers(since)
        ? this.#compareSince({ view, version, since, client, path, namedBy, hasEnvelope, entitlement })
        : 'changed';
      return { entitlement, version, since, result };
    });
  }

  /**
   * The check without a read transaction: most waiting clients have seen the newest version, or at least the last change
   * that concerns their watch. Null if it does not apply.
   */
  #checkByStamps(
    { client, namedBy }: WaitQuery,
    seen: Version | null,
    idle: Watch | null,
  ): InitialCheck | null {
    const feed = this.#feed;
    const { version, latest } = feed;
    const since = seen ?? version;
    const entitlement = version === feed.publishedVersion ? client.knownEntitlement(version) : null;
    if (entitlement === null) return null;
    const interests = idle?.entitlement === entitlement ? idle.group?.scope.interests : undefined;
    const isSame =
      since === version ||
      (interests !== undefined &&
        feed.covers(since) &&
        !latest.concernsPaths(interests, since) &&
        !client.mayHaveChanged(since) &&
        !mayHaveOtherName(namedBy, since, feed));
    return isSame ? { entitlement, version, since, result: 'same' } : null;
  }

  /** Whether a change published after `since` affects the client. */
  #compareSince(query: QueryInView): ComparisonResult {
    const { since, path, entitlement, view, version } = query;
    if (mayFollowHandover(query, since, { view, feed: this.#feed })) return 'changed';
    const before = this.#mayHaveNewEntitlement(query, since) ? this.#entitlementBefore(query) : entitlement;
    if (before === null || hasOtherAccess(query, { before, after: entitlement })) return 'changed';
    const result = this.#comparisonIn(view, version).compare({ path, since, before, after: entitlement });
    // An unpublished change may have given the sender another client name. That change need not list the new name, so
    // `#onChanges` would not find the watch. An undecided watch is checked again after the change is published.
    const mayBeRenamed =
      query.namedBy !== undefined && version > Math.max(since, this.#feed.publishedVersion);
    return result === 'same' && mayBeRenamed ? 'undecided' : result;
  }

  /** The feed must cover the version since which each client is compared. */
  #comparisonIn(view: StateView, version: Version): EntitlementComparison {
    const feed = this.#feed;
    const changes = { isAhead: version > feed.publishedVersion, someLeaf: feed.someLeaf.bind(feed) };
    return new EntitlementComparison(view, changes, this.#bootViews);
  }

  /** Whether a change after `since`, up to `until`, may have given the client another entitlement at its path. */
  #mayHaveNewEntitlement(
    query: QueryWithEntitlement,
    since: Version,
    until = Number.POSITIVE_INFINITY,
  ): boolean {
    const client = query.client.name;
    if (client === null) return false;
    const source = sharedSourceOf(client, query.entitlement);
    if (!this.#feed.latest.concernsClient(client, source, since)) return false;
    return this.#feed.someChangeAfter(
      since,
      (change) =>
        change.type !== 'data' &&
        change.version <= until &&
        change.hosts.includes(change.type === 'network' ? (source ?? '') : client) &&
        mayAlterAnswer(change.type, query),
    );
  }

  /** The client's entitlement at `since`; null when it is unknown or can't be compared with the current one. */
  #entitlementBefore(query: QueryInView): Entitlement | null {
    const { since, client, version } = query;
    // The view may show data whose changes are not published yet. The old entitlement would be compared with the wrong data.
    if (version > this.#feed.publishedVersion) return null;
    const period = client.earlierEntitlement(since);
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
          for (const path of change.paths) this.#onDataChange(path, change.version, change.tenant);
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
          for (const watch of this.#index.all()) this.#endAsChanged(watch);
          break;
      }
    }
    this.#checkedVersion = this.#feed.publishedVersion;
    this.#startDeciding();
  }

  #onDataChange(path: string, changed: Version, tenant: string | undefined): void {
    this.#index.eachShown(path, tenant, (watch, mayBeShadowed) => {
      if (changed <= watch.since) return;
      if (mayBeShadowed) this.#markUndecided(watch, version(changed - 1));
      else this.#endAsChanged(watch);
    });
  }

  #onClientChange(watches: Iterable<Watch>, change: Exclude<NamedChange, { type: 'data' }>): void {
    for (const watch of watches) {
      if (watch.state !== 'waiting' || change.version <= watch.since) continue;
      const matters = mayAlterAnswer(change.type, watch);
      if (change.version > watch.entitlementFirstReadAt) {
        if (matters) this.#markUndecided(watch, version(change.version - 1));
        continue;
      }
      // The change was applied before the request began. There is no older entitlement to compare with, and the change may
      // be the handover (a new owner of the address) that ended the client's previous request.
      if (matters || change.type === 'owner') this.#endAsChanged(watch);
    }
  }

  #markUndecided(watch: Watch, since: Version): void {
    this.#index.pause(watch, 'undecided');
    watch.noteUnchanged(since);
    this.#undecided.set(watch, since);
  }

  #startDeciding(): void {
    if (this.#undecided.size === 0 || this.#isDeciding) return;
    this.#decidedAt = this.#clock.now();
    this.#decide();
  }

  /**
   * Compares what undecided clients saw under their old entitlements with what they see now. It takes about one step at
   * a time, because one write may change the rules of all clients. No change is missed in the meantime: the
   * comparison looks up all changes since the one that made the watch undecided, including other changes of that
   * version.
   */
  #decide(): void {
    this.#isDeciding = false;
    // After `stop`, the state may be closed.
    if (this.#undecided.size === 0) return;
    try {
      this.#compareOldest();
    } catch (error) {
      if (!isReadDamage(error)) throw error;
      // Outside a request, this error would stop the node. The client's own read reports the damage instead.
      const [failed] = this.#undecided.keys();
      if (failed !== undefined) this.#endAsChanged(failed);
    }
    this.#isDeciding = this.#undecided.size > 0;
    if (this.#isDeciding) scheduler.add('steps', () => this.#decide());
  }

  /** Each watch stays the first of the undecided ones until its comparison is complete. */
  #compareOldest(): void {
    this.#feed.read((view, version) => {
      // The effect of an unpublished change cannot be distinguished from a difference between the entitlements.
      if (version > this.#feed.publishedVersion) return this.#giveUpIfLate();
      const comparison = this.#comparisonIn(view, version);
      this.#decidedAt = this.#clock.now();
      for (const [watch, since] of this.#undecided) {
        const entitlement = watch.client.entitlementIn(view);
        const { path, entitlement: before } = watch;
        const views = { path, since, before, after: entitlement };
        // The watch's old entitlement may have been read after `since`, and so include a change that the client has not
        // seen. Comparing with that entitlement would miss the change.
        const isEntitlementTooNew =
          since < watch.entitlementFirstReadAt &&
          (this.#mayHaveNewEntitlement(watch, since) ||
            mayFollowHandover(watch, since, { view, feed: this.#feed }));
        const isUnknown = !this.#feed.covers(since) || isEntitlementTooNew;
        if (isUnknown || hasOtherAccess(watch, views) || comparison.compare(views) !== 'same')
          this.#endAsChanged(watch);
        else this.#keepWaiting(watch, entitlement);
        comparison.count(LEAVES_PER_COMPARISON);
        if (comparison.isStepFull) break;
      }
    });
  }

  #giveUpIfLate(): void {
    if (this.#clock.now() - this.#decidedAt <= MAX_UNDECIDED_MS) return;
    for (const watch of this.#undecided.keys()) this.#endAsChanged(watch);
  }

  #keepWaiting(watch: Watch, entitlement: Entitlement): void {
    this.#undecided.delete(watch);
    this.#index.start(watch, entitlement);
  }

  /** Ends the wait with `changed`, now or after a random fraction of its jitter. */
  #endAsChanged(watch: Watch): void {
    if (watch.state !== 'waiting' && watch.state !== 'undecided') return;
    if (watch.jitterMs === 0) {
      this.#finish(watch, 'changed');
      return;
    }
    this.#stopWaiting(watch, 'delayed');
    this.#setDue(watch, Math.min(this.#random() * watch.jitterMs, watch.dueAt - this.#clock.now()));
  }

  /** Ends the wait of a watch, unless it has ended already. Its listener is notified later. */
  end(watch: Watch, end: WaitEnd): void {
    if (watch.state !== 'ended' && watch.state !== 'idle') this.#finish(watch, end);
  }

  #finish(watch: Watch, end: WaitEnd): void {
    this.#stopWaiting(watch, 'ended');
    watch.end = end;
    this.#notifications.add(watch);
  }

  #stopWaiting(watch: Watch, state: 'delayed' | 'ended'): void {
    if (watch.state === 'waiting') watch.noteUnchanged(this.#checkedVersion);
    else if (watch.state === 'undecided') this.#undecided.delete(watch);
    this.#index.pause(watch, state);
  }

  #notify(watch: Watch): void {
    const { listener, end, unchangedUntil } = watch;
    watch.listener = null;
    watch.state = 'idle';
    this.#idleCount += 1;
    const isKept = end !== 'gone' && !this.#isStopped && this.#idleCount <= MAX_IDLE;
    if (!isKept || !this.#index.isWorthKeeping(watch)) this.#release(watch);
    listener?.onWaitEnd(end, unchangedUntil);
  }

  #release(idle: Watch): void {
    this.#idleCount -= 1;
    this.#deadlines.delete(idle);
    this.#index.delete(idle);
  }

  /** A repeated long poll usually finds that its watch will be visited before its timeout anyway. */
  #setDue(watch: Watch, afterMs: number): void {
    const now = this.#clock.now();
    watch.dueAt = now + afterMs;
    this.#deadlines.add(watch, Math.min(afterMs, VISIT_EVERY_MS), now);
  }

  #visit(watch: Watch): void {
    if (watch.state === 'idle') {
      this.#release(watch);
      return;
    }
    const leftMs = watch.dueAt - this.#clock.now();
    this.#deadlines.add(watch, leftMs > 0 ? Math.min(leftMs, VISIT_EVERY_MS) : VISIT_EVERY_MS);
    if (leftMs <= 0) this.end(watch, watch.state === 'delayed' ? 'changed' : 'timedOut');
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
