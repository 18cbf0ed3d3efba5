import { type Change, type StateView, type Version, version } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import { LOOK_LEAVES } from '../steps.ts';
import { type ClientProfile, type ClientProfiles, NO_PROFILE, profileAt } from '../view/client-profiles.ts';
import { dependsOn } from '../view/scope.ts';
import type { ChangeFeed } from './change-feed.ts';
import type { NamedChange } from './change-window.ts';
import { type Clock, Deadlines } from './deadlines.ts';
import { mayFollowHandover } from './handover.ts';
import { deliveredChanges, ProfileComparison, type Verdict } from './profile-comparison.ts';
import { type WaitEnd, Waiter, type WaitListener, type WaitOptions, type WaitQuery } from './waiter.ts';
import { WaiterIndex } from './waiter-index.ts';

/** The state of a client's view when its wait begins. */
interface Seen {
  readonly profile: ClientProfile;
  /** The version at which the profile was read. */
  readonly version: Version;
  readonly since: Version;
  /** Whether something that the client sees may have changed after `since`. */
  readonly verdict: Verdict;
}

/** A query within one read transaction. */
interface QueryInView extends WaitQuery {
  readonly view: StateView;
  readonly version: Version;
  readonly since: Version;
  readonly profile: ClientProfile;
}

/** The cost of one comparison besides the compared leaves, in leaves. Most of it is reading the rules and the mapping. */
const LEAVES_PER_COMPARISON = 4 * LOOK_LEAVES;

/** Under steady writes the state may stay ahead of the feed. Undecided waits end after this time without a comparison. */
const MAX_UNDECIDED_MS = 1000;

/** Waiters told in one turn of the event loop. Each of them reads and renders. */
const MAX_TOLD_PER_TURN = 64;

/**
 * Holds requests until their answer may have changed.
 *
 * No change is missed: in one synchronous turn a request is compared with all delivered changes and registered for the
 * later ones. When it is unknown what changed, the wait ends. An unnecessary answer is harmless.
 */
export class Waiters {
  readonly #feed: ChangeFeed;
  readonly #profiles: ClientProfiles;
  readonly #clock: Clock;
  readonly #random: () => number;
  /** The waiters in state `parked`. */
  readonly #index = new WaiterIndex<Waiter>();
  /** The waiters in state `undecided`, with the last version before their profile or a layer changed. */
  readonly #undecided = new Map<Waiter, Version>();
  #isDeciding = false;
  /** The time of the last comparison, or since which one is due. */
  #decidedAt = 0;
  /** The waiters in state `delayed`. */
  readonly #delayed = new Set<Waiter>();
  readonly #deadlines: Deadlines<Waiter>;
  /** Ended waiters that are not told yet. One batch is told in each turn. */
  readonly #batches: [waiter: Waiter, end: WaitEnd][][] = [];
  #isTelling = false;
  #isStopped = false;

  constructor(options: {
    readonly feed: ChangeFeed;
    readonly profiles: ClientProfiles;
    readonly clock: Clock;
    /** Returns a number from 0 (included) to 1 (excluded). */
    readonly random: () => number;
  }) {
    this.#feed = options.feed;
    this.#profiles = options.profiles;
    this.#clock = options.clock;
    this.#random = options.random;
    this.#deadlines = new Deadlines(options.clock, (waiter) => {
      this.end(waiter, waiter.state === 'delayed' ? 'changed' : 'timedOut');
    });
    options.feed.listen((changes) => this.#deliver(changes));
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Holds a request. If it has to be answered at once, this tells the listener and returns null. */
  hold<Q extends WaitQuery>(query: Q, options: WaitOptions, listener: WaitListener<Q>): Waiter | null {
    const seen = this.#isStopped ? null : this.#look(query, options.since);
    if (seen === null || seen.verdict === 'changed') {
      listener.onWaitEnd(query, seen === null ? 'stopped' : 'changed');
      return null;
    }
    const { profile, since, version: profileFirstReadAt } = seen;
    const { timeoutMs, jitterMs } = options;
    const expiresAt = this.#clock.now() + timeoutMs;
    const waiter = new Waiter(query, listener, { profile, since, profileFirstReadAt, expiresAt, jitterMs });
    this.#index.add(waiter);
    if (timeoutMs < Number.POSITIVE_INFINITY) this.#deadlines.add(waiter, timeoutMs);
    if (seen.verdict === 'undecided') {
      this.#postpone(waiter, since);
      this.#startDeciding();
    }
    return waiter;
  }

  /** Whether the client may see something else than at version `since`. False only when this is certain. */
  mayHaveChanged(query: WaitQuery, since: Version): boolean {
    const { version, verdict } = this.#look(query, since);
    // A change that is not delivered yet may concern the client.
    return verdict !== 'same' || (version > this.#feed.deliveredVersion && version > since);
  }

  /** Ends all waits. Later waits end at once. */
  stop(): void {
    this.#isStopped = true;
    const all = [...this.#index.all(), ...this.#undecided.keys(), ...this.#delayed];
    for (const waiter of all) this.end(waiter, 'stopped');
  }

  #look(query: WaitQuery, since: Version | null): Seen {
    return (
      this.#lookAtNewest(query, since) ??
      this.#feed.read((view, version) => this.#lookInView(query, since ?? version, { view, version }))
    );
  }

  /** Needs no read transaction. Most waiting clients have seen the newest version. */
  #lookAtNewest({ host }: WaitQuery, since: Version | null): Seen | null {
    const { version, deliveredVersion: changesKnownTo } = this.#feed;
    if (version !== changesKnownTo || (since !== null && since !== version)) return null;
    const profile = host === null ? NO_PROFILE : this.#profiles.known(host, { version, changesKnownTo });
    return profile && { profile, version, since: version, verdict: 'same' };
  }

  #lookInView(
    { host, path, namedBy }: WaitQuery,
    since: Version,
    at: { readonly view: StateView; readonly version: Version },
  ): Seen {
    const { version } = at;
    const changesKnownTo = this.#feed.deliveredVersion;
    const profile = profileAt(this.#profiles, host, { ...at, changesKnownTo });
    const verdict = this.#feed.covers(since)
      ? this.#judge({ ...at, since, host, path, namedBy, profile })
      : 'changed';
    return { profile, version, since, verdict };
  }

  /** Whether a change delivered after `since` concerns the client. */
  #judge(query: QueryInView): Verdict {
    const { since, path, profile, view, version } = query;
    if (mayFollowHandover(query, since, { view, feed: this.#feed })) return 'changed';
    const before = this.#hasOwnChange(query, since) ? this.#profileBefore(query) : profile;
    if (before === null) return 'changed';
    const comparison = new ProfileComparison(view, deliveredChanges(this.#feed, version));
    const verdict = comparison.judge({ path, since, before, after: profile });
    // A change that has renamed the sender need not name it, so its delivery would not find the waiter.
    const mayBeRenamed =
      query.namedBy !== undefined && version > Math.max(since, this.#feed.deliveredVersion);
    return verdict === 'same' && mayBeRenamed ? 'undecided' : verdict;
  }

  /** Whether a change delivered after `since` may have given the client another profile, as far as its path is concerned. */
  #hasOwnChange(
    { host, path, profile }: WaitQuery & { readonly profile: ClientProfile },
    since: Version,
  ): boolean {
    if (host === null || !this.#feed.latest.concernsClient(host, profile, since)) return false;
    return this.#feed.someChangeAfter(
      since,
      (change) =>
        change.type !== 'data' &&
        change.hosts.includes(change.type === 'network' ? networkNameOf(host) : host) &&
        dependsOn(change.type, profile, path),
    );
  }

  /** The client's profile at `since`; null when it is unknown or can't be compared with the present one. */
  #profileBefore({ since, host, version }: QueryInView): ClientProfile | null {
    // The view may show data whose changes are not delivered yet. The old profile would be compared with the wrong data.
    if (host === null || version > this.#feed.deliveredVersion) return null;
    return this.#profiles.earlier(host, since);
  }

  #deliver(changes: readonly Change[]): void {
    for (const change of hostsFirst(changes)) {
      switch (change.type) {
        case 'data':
          for (const path of change.paths) this.#deliverPath(path, change.version);
          break;
        case 'mapping':
        case 'rules':
        case 'owner':
          for (const host of change.hosts) this.#deliverOwn(this.#index.ofHost(host), change);
          break;
        case 'network':
          for (const name of change.hosts) this.#deliverOwn(this.#index.ofNetwork(name), change);
          break;
        case 'reset':
          for (const waiter of [...this.#index.all(), ...this.#undecided.keys()]) this.#change(waiter);
          break;
      }
    }
    this.#startDeciding();
  }

  #deliverPath(path: string, changed: Version): void {
    this.#index.eachShown(path, (waiter, mayBeShadowed) => {
      if (changed <= waiter.since) return;
      if (mayBeShadowed) this.#postpone(waiter, version(changed - 1));
      else this.#change(waiter);
    });
  }

  #deliverOwn(waiters: readonly Waiter[], change: Exclude<NamedChange, { type: 'data' }>): void {
    for (const waiter of waiters) {
      if (change.version <= waiter.since) continue;
      const matters = dependsOn(change.type, waiter.profile, waiter.path);
      if (change.version > waiter.profileFirstReadAt) {
        if (matters) this.#postpone(waiter, version(change.version - 1));
        continue;
      }
      // The change came before the request. It may be the handover that has ended the client's previous one.
      if (matters || change.type === 'owner') this.#change(waiter);
    }
  }

  #postpone(waiter: Waiter, since: Version): void {
    this.#index.delete(waiter);
    waiter.state = 'undecided';
    this.#undecided.set(waiter, since);
  }

  #startDeciding(): void {
    if (this.#undecided.size === 0 || this.#isDeciding) return;
    this.#decidedAt = this.#clock.now();
    this.#decide();
  }

  /**
   * Compares what undecided clients saw under their old profiles with what they see now. It takes about one step in each
   * turn, because one write may change the rules of all clients. No change is missed meanwhile: the comparison looks up
   * all changes since the one that made the waiter undecided, including other changes of that version.
   */
  #decide(): void {
    this.#isDeciding = false;
    // After `stop`, the state may be closed.
    if (this.#undecided.size === 0) return;
    this.#feed.read((view, version) => {
      // A change that is not delivered yet can't be told from a difference between the profiles.
      if (version > this.#feed.deliveredVersion) return this.#giveUpIfLate();
      const comparison = new ProfileComparison(view, deliveredChanges(this.#feed, version));
      this.#decidedAt = this.#clock.now();
      for (const [waiter, since] of this.#undecided) {
        const profile = profileAt(this.#profiles, waiter.host, { view, version, changesKnownTo: version });
        const { path, profile: before } = waiter;
        const look = { path, since, before, after: profile };
        // A profile that was read after `since` may already include a change that the client has not seen.
        const isTooNew =
          since < waiter.profileFirstReadAt &&
          (this.#hasOwnChange(waiter, since) || mayFollowHandover(waiter, since, { view, feed: this.#feed }));
        if (!this.#feed.covers(since) || isTooNew || comparison.judge(look) !== 'same') this.#change(waiter);
        else this.#parkAgain(waiter, profile);
        comparison.count(LEAVES_PER_COMPARISON);
        if (comparison.isStepFull) break;
      }
    });
    this.#isDeciding = this.#undecided.size > 0;
    if (this.#isDeciding) setImmediate(() => this.#decide());
  }

  #giveUpIfLate(): void {
    if (this.#clock.now() - this.#decidedAt <= MAX_UNDECIDED_MS) return;
    for (const waiter of this.#undecided.keys()) this.#change(waiter);
  }

  #parkAgain(waiter: Waiter, profile: ClientProfile): void {
    this.#undecided.delete(waiter);
    waiter.state = 'parked';
    waiter.profile = profile;
    this.#index.add(waiter);
  }

  /** Ends the wait with `changed`, now or after a random part of its jitter. */
  #change(waiter: Waiter): void {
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

  /** Ends one wait, unless it has ended already. Its listener is told later. */
  end(waiter: Waiter, end: WaitEnd): void {
    if (waiter.state === 'ended') return;
    this.#remove(waiter);
    waiter.state = 'ended';
    this.#deadlines.delete(waiter);
    this.#tellLater(waiter, end);
  }

  /** Removes the waiter from the collection of its state. */
  #remove(waiter: Waiter): void {
    if (waiter.state === 'parked') this.#index.delete(waiter);
    else if (waiter.state === 'undecided') this.#undecided.delete(waiter);
    else this.#delayed.delete(waiter);
  }

  #tellLater(waiter: Waiter, end: WaitEnd): void {
    const last = this.#batches.at(-1);
    if (last === undefined || last.length === MAX_TOLD_PER_TURN) this.#batches.push([[waiter, end]]);
    else last.push([waiter, end]);
    if (this.#isTelling) return;
    this.#isTelling = true;
    queueMicrotask(() => this.#tell());
  }

  #tell(): void {
    for (const [waiter, end] of this.#batches.shift() ?? []) waiter.tell(end);
    this.#isTelling = this.#batches.length > 0;
    if (this.#isTelling) setImmediate(() => this.#tell());
  }
}

/**
 * Puts changes of rules and mappings before the data changes of the same version. The data are then compared together with
 * the rules: new data in a place that the client may no longer read must not end its wait.
 */
function hostsFirst(changes: readonly Change[]): readonly Change[] {
  if (changes.every((change) => change.type === 'data')) return changes;
  const rank = ({ type }: Change): number => (type === 'data' ? 1 : 0);
  return [...changes].sort((a, b) => a.version - b.version || rank(a) - rank(b));
}
