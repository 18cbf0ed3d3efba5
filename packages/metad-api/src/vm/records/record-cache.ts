import type { Change, Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { type Cached, SecondChanceCache, takeIsIdle } from '../../core/second-chance-cache.ts';
import type { Feed } from '../../core/view/feed.ts';

interface CacheOptions<V> {
  readonly feed: Feed;
  readonly maxEntries: number;
  /**
   * The types of changes that invalidate entries. The names in their field `hosts` (clients or networks) must be the
   * keys of this cache.
   */
  readonly changedBy: readonly Change['type'][];
  /** Whether a change can affect entries that it does not list. */
  readonly isClearedBy?: (change: Change) => boolean;
  readonly load: (view: StateView, name: string) => V;
}

/**
 * A sweep visits every entry, so it runs only after at least this many invalidations, and at least one invalidation per
 * four entries.
 */
const MIN_INVALIDATIONS_PER_SWEEP = 1024;

/**
 * Caches values that are read from the state, by name. The values are never older than `feed.version`, and a write
 * drops only the entries that its changes list. Create the cache before any feed listener that uses it, so that it is
 * updated first.
 */
export class RecordCache<V> {
  readonly #options: CacheOptions<V>;
  readonly #entries: SecondChanceCache<string, Cached & { readonly value: V; readonly readAt: Version }>;
  #invalidations = 0;

  constructor(options: CacheOptions<V>) {
    this.#options = options;
    this.#entries = new SecondChanceCache(options.maxEntries);
    options.feed.listen((changes) => {
      if (this.#entries.weight === 0) return;
      for (const change of changes) {
        if (change.type === 'reset' || options.isClearedBy?.(change)) this.#entries.clear();
        else if ('hosts' in change && options.changedBy.includes(change.type))
          for (const name of change.hosts) this.#invalidate(name);
      }
    });
  }

  #invalidate(name: string): void {
    this.#entries.delete(name);
    this.#invalidations += 1;
    if (this.#invalidations < Math.max(MIN_INVALIDATIONS_PER_SWEEP, this.#entries.weight / 4)) return;
    this.#invalidations = 0;
    // The last request of a removed host caches null or false, and no later change invalidates that entry.
    this.#entries.sweep(Number.POSITIVE_INFINITY, (entry) => !entry.value && takeIsIdle(entry));
  }

  /** Returns the cached value, or loads it. It may open a read transaction, so it must not run inside one. */
  get(name: string): V {
    const { feed, load } = this.#options;
    const cached = this.#entries.get(name);
    if (cached !== undefined && feed.version <= Math.max(cached.readAt, feed.publishedVersion)) {
      cached.isUsed = true;
      return cached.value;
    }
    const entry = feed.read((view, readAt) => ({
      value: load(view, name),
      readAt,
      isUsed: false,
      weight: 1,
    }));
    this.#entries.set(name, entry, 1);
    return entry.value;
  }
}
