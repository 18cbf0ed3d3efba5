import type { Version } from '@metad/kv-store';
import { STATUS_OF } from '../http/problem.ts';
import { keyOf, SecondChanceCache, takeIsIdle } from '../second-chance-cache.ts';
import type { GuestAccess } from '../view/guest-access.ts';
import { METADATA_LIMITS } from '../view/leaf-reader.ts';
import { nameBelow } from '../view/readable-leaves.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import { type ChangeStamps, type Slots, slotOf, slotsOfPaths } from '../wait/change-stamps.ts';
import { isEmbedded, type RequestedResource } from './answer-keys.ts';
import { type CachedPart, type Entry, Fragment, type NewPart, type Part } from './fragment.ts';

/**
 * The cached response to one query of one client, as a list of shared fragments. The slots of this entry track changes
 * of the client's entitlement (its rules and mapping). The slots of the fragments track changes of the data.
 */
export class CachedAnswer implements Entry {
  isUsed = false;
  weight = 0;
  readonly readAt: Version;
  readonly slots: Slots;
  /** One fragment for a whole response, or one fragment for each top-level field of a document. */
  readonly fragments: Fragment | readonly Fragment[];
  readonly access: GuestAccess;
  readonly #formCode: number;
  /** One string, such as `10.0.0.5@red/self`. */
  readonly #clientAndPath: string;

  constructor(
    client: string,
    resource: RequestedResource,
    entry: Pick<CachedAnswer, 'readAt' | 'slots' | 'fragments' | 'access'>,
  ) {
    this.readAt = entry.readAt;
    this.slots = entry.slots;
    this.fragments = entry.fragments;
    this.access = entry.access;
    this.#formCode = formCodeOf(resource);
    // `join` makes a copy. Both strings may be slices, which would keep a long header in memory.
    this.#clientAndPath = [client, resource.path].join('');
  }

  /**
   * Whether this is the response to that query. `#clientAndPath` is unambiguous: a path starts with a slash, and a
   * client name contains no slash.
   */
  isFor(client: string, resource: RequestedResource): boolean {
    const text = this.#clientAndPath;
    return (
      this.#formCode === formCodeOf(resource) &&
      text.length === client.length + resource.path.length &&
      text.startsWith(client) &&
      text.endsWith(resource.path)
    );
  }
}

const FORMATS = { text: 0, json: 1, yaml: 2 } as const;

/** Packs the format and both flags into one number. */
function formCodeOf(resource: RequestedResource): number {
  const { form } = resource;
  return FORMATS[form.format] + (form.pretty ? 4 : 0) + (isEmbedded(resource) ? 8 : 0);
}

/** Responses with equal keys only evict each other: `isFor` tells them apart. */
export function cachedAnswerKey(client: string, resource: RequestedResource): number {
  return keyOf(resource.path, keyOf(client, formCodeOf(resource)));
}

/** The hash of a fragment's key. It is negative, so it never equals the key of a cached response. */
export function fragmentHash(key: string): number {
  return ~keyOf(key);
}

/** The memory of an entry besides its key and its body, measured on Node.js 26. */
const OVERHEAD_BYTES = 200;

type KnownChanges = Pick<ChangeFeed, 'publishedVersion' | 'latest' | 'covers' | 'someLeaf'>;

/** With more changed children, one read of the whole branch is cheaper than a query for each. */
const MAX_CHANGED_CHILDREN = 64;

/**
 * The cache of rendered responses of the metadata API. It has two kinds of entries: a `Fragment` is rendered text that
 * many clients share, and a `CachedAnswer` lists the fragments of one client's response. A hit needs neither SQLite nor
 * the client's entitlement.
 *
 * A write never searches the cache. It only updates `ChangeStamps`, and each use of an entry checks the stamps. So
 * entries outlive the writes that don't affect them. `answer-cache.test.ts` compares cached with uncached responses
 * under random writes.
 */
export class AnswerCache {
  readonly maxBytes: number;
  readonly #feed: KnownChanges;
  readonly #stamps: ChangeStamps;
  readonly #entries: SecondChanceCache<string | number, Fragment | CachedAnswer>;

  constructor(feed: KnownChanges, maxBytes: number) {
    this.maxBytes = maxBytes;
    this.#feed = feed;
    this.#stamps = feed.latest;
    this.#entries = new SecondChanceCache(maxBytes, (entry) => {
      if (!(entry instanceof Fragment)) return;
      // Cached responses may still refer to the evicted fragment.
      entry.key = '';
      entry.clear();
    });
  }

  get bytes(): number {
    return this.#entries.weight;
  }

  /** Returns the fragments of a cached response, if all are valid at `version`. This code runs for every read. */
  fragmentsOf(
    client: string,
    resource: RequestedResource,
    version: Version,
  ): CachedAnswer['fragments'] | undefined {
    const cached = this.#entries.get(cachedAnswerKey(client, resource));
    const found =
      cached instanceof CachedAnswer &&
      cached.isFor(client, resource) &&
      this.#markAndCheckAnswer(cached, version)
        ? cached
        : null;
    this.#noteInResponse(resource, found, version);
    return found?.fragments;
  }

  #noteInResponse({ response }: RequestedResource, cached: CachedAnswer | null, version: Version): void {
    if (response === undefined) return;
    if (cached !== null) response.access = cached.access;
    response.sameSince = cached && this.#lastChange(cached, version);
  }

  /**
   * Returns the version from which the response has been unchanged. `readAt` can't tell this: any read of a state that
   * is ahead of the change feed refreshes the shared fragments, even if their content is the same.
   */
  #lastChange({ slots, fragments }: CachedAnswer, version: Version): number {
    if (version > this.#feed.publishedVersion) return version;
    const stamps = this.#stamps;
    let last = stamps.lastChange(slots);
    if (fragments instanceof Fragment) return Math.max(last, stamps.lastChange(fragments.slots));
    for (const fragment of fragments) last = Math.max(last, stamps.lastChange(fragment.slots));
    return last;
  }

  #markAndCheckAnswer(cached: CachedAnswer, version: Version): boolean {
    if (!this.#markAndCheck(cached, version)) return false;
    const { fragments } = cached;
    if (fragments instanceof Fragment) return this.#markAndCheckFragment(fragments, version);
    let size = 0;
    for (const fragment of fragments) {
      if (!this.#markAndCheckFragment(fragment, version)) return false;
      size += fragment.size;
    }
    // Other clients may have refreshed the fields, so that they now exceed the limits together.
    return size <= METADATA_LIMITS.maxLeaves;
  }

  /** Returns the fragment if it is valid at `version`. Its content can change in the next turn of the event loop. */
  fragment(key: string, version: Version): Fragment | undefined {
    const fragment = this.#entries.get(this.#storageKeyOf(key));
    if (!(fragment instanceof Fragment) || !this.#markAndCheckFragment(fragment, version)) return undefined;
    fragment.isNeeded = true;
    return fragment;
  }

  /**
   * Returns an outdated fragment of the branch at `path`, with the names of the children that have changed up to
   * `version`. Null if there is no such fragment, or if the changes are unknown or too many.
   */
  outdated(
    key: string,
    path: string,
    version: Version,
  ): { readonly part: Part; readonly changed: ReadonlySet<string> } | null {
    const fragment = this.#entries.get(this.#storageKeyOf(key));
    const feed = this.#feed;
    if (!(fragment instanceof Fragment) || fragment.readAt > version) return null;
    if (version > feed.publishedVersion || !feed.covers(fragment.readAt)) return null;
    const changed = new Set<string>();
    const addLeaf = (leaf: string): boolean =>
      leaf === path || changed.add(nameBelow(leaf, path)).size > MAX_CHANGED_CHILDREN;
    return feed.someLeaf([path], fragment.readAt, addLeaf) ? null : { part: fragment.part, changed };
  }

  /** Returns the size that a fragment had when it was last read, even if it is outdated; 0 if it is unknown. */
  lastSizeOf(key: string): number {
    const fragment = this.#entries.get(this.#storageKeyOf(key));
    return fragment instanceof Fragment ? fragment.size : 0;
  }

  /**
   * Stores or refreshes a fragment. `part` was read at `version`, and depends only on data at or below `interests`.
   */
  setFragment(key: string, part: NewPart, version: Version, interests: readonly string[]): CachedPart {
    const storageKey = this.#storageKeyOf(key);
    const known = this.#entries.get(storageKey);
    const { status, contentType, body, length, size, isValue, listing, sources, borrowed = 0 } = part;
    let fragment = known instanceof Fragment ? known : null;
    // A slow read may finish after a read of a newer version, and must not overwrite the newer content.
    if (fragment === null || fragment.readAt <= version) {
      if (fragment?.isValue !== isValue) {
        fragment?.clear();
        fragment = new Fragment(key, { readAt: version, slots: slotsOfPaths(interests), isValue });
      }
      fragment.readAt = version;
      fragment.isNeeded = true;
      fragment.fill(part);
      // V8 takes two bytes for each character of a text that is not Latin-1.
      const bodyBytes =
        typeof body === 'string' && body.length !== length ? 2 * body.length : length - borrowed;
      const sharingBytes = (listing?.bytes ?? 0) + (sources ? OVERHEAD_BYTES * (1 + sources.length) : 0);
      const weight = OVERHEAD_BYTES + key.length + bodyBytes + sharingBytes + bytesOf(fragment.slots);
      this.#entries.set(storageKey, fragment, weight);
    }
    return { status, contentType, body, length, size, isValue, listing, fragment };
  }

  /** Stores the list of fragments that make up a client's response. See `sharedSourceOf` for `source`. */
  setAnswer(
    resource: RequestedResource,
    fragments: CachedAnswer['fragments'],
    origin: { client: string; source: string | null; access: GuestAccess; version: Version },
  ): void {
    const { client, source, access, version } = origin;
    const clientSlot = slotOf('client', client);
    const slots = source === null ? clientSlot : [clientSlot, slotOf('network', source)];
    const bytes =
      OVERHEAD_BYTES + client.length + 2 * resource.path.length + bytesOf(fragments) + bytesOf(slots);
    const cached = new CachedAnswer(client, resource, { readAt: version, slots, fragments, access });
    this.#entries.set(cachedAnswerKey(client, resource), cached, bytes);
    this.#noteInResponse(resource, cached, version);
  }

  /**
   * Checks the next `count` entries, and releases those of removed clients and removed data. Otherwise they would stay
   * until the cache is full. Valid responses with data stay even if nobody reads them, because long polls need them later.
   */
  sweep(count: number): void {
    this.#entries.sweep(count, (entry) => {
      if (entry instanceof CachedAnswer) return !this.#markFragmentsIfLive(entry);
      const { isNeeded } = entry;
      entry.isNeeded = false;
      return !isNeeded;
    });
  }

  /** Returns whether the response is worth keeping. If it is, marks its valid fragments as needed. */
  #markFragmentsIfLive(cached: CachedAnswer): boolean {
    if (this.#isOutdated(cached)) return false;
    const fragments = cached.fragments instanceof Fragment ? [cached.fragments] : cached.fragments;
    // The last response to a removed host is a 404, which would stay valid forever.
    if (fragments[0]?.status === STATUS_OF.notFound && takeIsIdle(cached)) return false;
    if (fragments.some(({ key }) => key === '')) return false;
    // An outdated fragment stays for one more round of the sweep, in which any reader can refresh it for all clients.
    for (const fragment of fragments)
      if (!fragment.isEmpty && !this.#isOutdated(fragment)) fragment.markNeeded();
    return true;
  }

  #isOutdated({ slots, readAt }: Entry): boolean {
    return this.#stamps.lastChange(slots) > readAt;
  }

  /**
   * Returns the key under which a fragment is stored: the hash of `key`, or `key` itself if another fragment has that
   * hash. The other fragment must not be evicted: the cached responses of all clients may contain it.
   */
  #storageKeyOf(key: string): string | number {
    const hash = fragmentHash(key);
    const holder = this.#entries.get(hash);
    return holder instanceof Fragment && holder.key !== key ? key : hash;
  }

  #markAndCheckFragment(fragment: Fragment, version: Version): boolean {
    fragment.markSourcesUsed();
    return !fragment.isEmpty && this.#markAndCheck(fragment, version);
  }

  /**
   * Marks the entry as used, and returns whether it is valid at `version`. Only published changes prove that. While the
   * state is ahead of the change feed, older entries are misses, so a withdrawn rule takes effect at once.
   */
  #markAndCheck(entry: Entry, version: Version): boolean {
    entry.isUsed = true;
    const { readAt } = entry;
    if (version <= readAt) return version === readAt;
    return version <= this.#feed.publishedVersion && this.#stamps.lastChange(entry.slots) <= readAt;
  }
}

/** Estimates the memory of an array. A single slot or fragment is stored without one. */
function bytesOf(list: unknown): number {
  return Array.isArray(list) ? 48 + 8 * list.length : 0;
}
