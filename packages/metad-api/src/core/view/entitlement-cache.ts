import type { Change, Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { BoundedCache } from '../bounded-cache.ts';
import { type Cached, SecondChanceCache, takeIsIdle } from '../second-chance-cache.ts';
import type { BootViews } from './boot-views.ts';
import {
  compileEntitlement,
  type Entitlement,
  EntitlementReader,
  type GrantSources,
  NO_ENTITLEMENT,
  type OwnGrant,
  readOwnGrant,
  weightOf,
} from './entitlements.ts';
import type { Feed } from './record-cache.ts';

interface StampedFeed extends Feed {
  readonly latest: { concernsClient(client: string, entitlement: Entitlement, since: Version): boolean };
  covers(since: Version): boolean;
  listenFirst(listener: (changes: readonly Change[]) => void): void;
}

/** A client had this entitlement from one version until another, both included, and perhaps for longer. */
export interface Period {
  readonly entitlement: Entitlement;
  readonly from: Version;
  until: Version;
}

interface ClientEntry extends Period, Cached {
  readonly client: string;
  /** The entitlements before the client's last changes, newest first. */
  earlier: readonly Period[];
}

const MAX_EARLIER = 8;
const NO_PERIODS: readonly Period[] = [];
/** Heavier entitlements are always cached, because they cost too much to compile for one read. */
const MAX_SHORT_LIVED_WEIGHT = 4;
/** Enough to keep an entitlement from a new connection to its first read, or between two reads in a row. */
const MAX_SHORT_LIVED = 256;
/** Connections and reads below `/self` may fill this fraction of the cache. The rest is for long polls and other paths. */
const SELF_READS_FRACTION = 1 / 8;
const ENTRIES_PER_SWEEP = 1000;

/** Caches the entitlement of each client. As in `AnswerCache`, each use of an entry checks the feed's stamps. */
export class Entitlements {
  readonly sources: GrantSources | null;
  /** Null if this node serves no boot files. */
  readonly bootViews: BootViews | null;
  readonly #feed: StampedFeed;
  readonly #capacity: number;
  readonly #reader: EntitlementReader;
  readonly #entries: SecondChanceCache<string, ClientEntry>;
  readonly #shortLived = new BoundedCache<Period & { readonly own: OwnGrant }>({
    maxWeight: MAX_SHORT_LIVED,
  });
  #lastId = 0;
  /** Whether any client had a derived key at the version that was read last. */
  #derivedKeyUse: { readonly at: Version; readonly isUsed: boolean } | null = null;

  constructor(feed: StampedFeed, capacity: number, sources: GrantSources | null) {
    this.sources = sources;
    this.bootViews = sources?.bootViews ?? null;
    this.#feed = feed;
    this.#capacity = capacity;
    this.#reader = new EntitlementReader(sources);
    this.#entries = new SecondChanceCache(capacity);
    // A repair replaces the rows without a new version.
    feed.listenFirst((changes) => {
      if (!changes.some(({ type }) => type === 'reset')) return;
      this.#derivedKeyUse = null;
      this.#entries.clear();
      this.#shortLived.clear();
    });
  }

  /** The cached entitlement at this version or a later one; null when it is missing or may be out of date. */
  known(client: string | null, version: Version): Entitlement | null {
    if (client === null) return NO_ENTITLEMENT;
    const entry = this.#entries.get(client);
    if (entry === undefined || !this.#isValid(client, entry, version)) return null;
    entry.isUsed = true;
    return entry.entitlement;
  }

  /** Like `known`, but also finds what `forSelf` has recently returned. */
  knownForSelf(client: string, version: Version): Entitlement | null {
    return this.#validShortLived(client, version)?.entitlement ?? this.known(client, version);
  }

  /** The entitlement in the newest state. It may open a read transaction, so it must not run inside one. */
  current(client: string | null): Entitlement {
    return this.known(client, this.#feed.version) ?? this.#feed.read((view) => this.in(view, client));
  }

  /** The entitlement at the version of the view. */
  in(view: StateView, client: string | null): Entitlement {
    if (client === null) return NO_ENTITLEMENT;
    const version = view.version();
    const known = this.known(client, version);
    if (known !== null) return known;
    // The grant was often just read when the guest connected.
    return this.#load(
      view,
      client,
      this.#validShortLived(client, version)?.own ?? readOwnGrant(view, client),
    );
  }

  /**
   * Returns an entitlement for a connection, or for a read below `/self`, whose response is then cached. In a large
   * fleet, caching each such entitlement would cost a third of that read, and evict the entitlements of waiting
   * clients. So once the cache is well filled, the result is short-lived, and does not include `boot`.
   */
  forSelf(view: StateView, client: string): Entitlement {
    const version = view.version();
    const known = this.knownForSelf(client, version);
    if (known !== null) return known;
    const own = readOwnGrant(view, client);
    const isCached =
      this.#entries.weight < SELF_READS_FRACTION * this.#capacity ||
      own.mapping === null ||
      weightOf(own, this.#capacity) > MAX_SHORT_LIVED_WEIGHT;
    if (isCached) return this.#load(view, client, own);
    // Looking up the client's host would take a twelfth of a first read.
    if (this.#derivedKeyUse?.at !== version)
      this.#derivedKeyUse = { at: version, isUsed: this.sources?.hasDerivedKeys(view) ?? false };
    const derived = this.#derivedKeyUse.isUsed ? this.sources?.derivedKeyOf(view, client) : undefined;
    this.#lastId += 1;
    const entitlement = compileEntitlement(this.#lastId, own, derived);
    this.#shortLived.set(client, { entitlement, from: version, until: version, own });
    return entitlement;
  }

  /** The last outdated entitlement that was read up to `version`. The client may have changed after its period. */
  earlier(client: string, version: Version): Period | undefined {
    return this.#entries.get(client)?.earlier.find(({ from }) => from <= version);
  }

  /** Checks some entries, and releases the outdated entitlements that no long poll can need, such as those of removed hosts. */
  sweep(): void {
    const feed = this.#feed;
    this.#entries.sweep(ENTRIES_PER_SWEEP, (entry) => {
      if (!entry.earlier.some(({ until }) => feed.covers(until))) entry.earlier = NO_PERIODS;
      if (this.#isValid(entry.client, entry, feed.publishedVersion))
        // The last request of a removed host leaves such an entry, and no later change invalidates it.
        return entry.entitlement === NO_ENTITLEMENT && entry.earlier.length === 0 && takeIsIdle(entry);
      return !feed.covers(entry.until);
    });
  }

  #load(view: StateView, client: string, own: OwnGrant): Entitlement {
    const entitlement = this.#reader.read(view, client, own);
    const last = this.#entries.get(client);
    let earlier = last?.earlier ?? NO_PERIODS;
    // While the state is ahead of the feed, unchanged clients are read again too.
    if (last && (last.entitlement.id !== entitlement.id || !this.#isValid(client, last, last.until))) {
      earlier = [last, ...earlier].slice(0, MAX_EARLIER);
      last.earlier = NO_PERIODS;
    }
    const from = view.version();
    const entry = { client, entitlement, from, until: from, earlier, isUsed: true, weight: 0 };
    // One change for all clients must not halve the capacity.
    this.#entries.set(client, entry, Math.max(weightOf(own, this.#capacity), earlier.length));
    this.#shortLived.delete(client);
    return entitlement;
  }

  #validShortLived(client: string, version: Version) {
    const entry = this.#shortLived.get(client);
    return entry !== undefined && this.#isValid(client, entry, version) ? entry : null;
  }

  /** Also extends the period. Only published changes prove that a client is unchanged. */
  #isValid(client: string, period: Period, version: Version): boolean {
    const { latest, publishedVersion } = this.#feed;
    if (period.until < publishedVersion) {
      if (latest.concernsClient(client, period.entitlement, period.until)) return false;
      period.until = publishedVersion;
    }
    return version <= period.until;
  }
}
