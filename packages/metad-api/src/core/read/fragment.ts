import type { Version } from '@metad/kv-store';
import { type Answer, type Body, shareable } from '../http/answer.ts';
import type { Listing } from '../render/listing.ts';
import type { Cached } from '../second-chance-cache.ts';
import type { Slots } from '../wait/change-stamps.ts';

/** Rendered content: a whole response without its version, or the text of one field of a document. */
export type Content = Pick<Answer, 'status' | 'contentType' | 'body' | 'length'>;

/** What a `Fragment` contains at one moment. It is immutable, so a read can keep it over many turns. */
export interface Part extends Content {
  /** How much of the limits of one response the part uses: see `LeafReader.size`. */
  readonly size: number;
  /** Whether the part is a field of the text format that sorts as a value: see `sortKeyOf`. */
  readonly isValue: boolean;
  /** Set if the part is a listing. Its body is then empty. */
  readonly listing?: Listing | undefined;
}

/** A part that is not cached yet. */
export interface NewPart extends Part {
  /** The cached parts from which a large body was assembled. They stay cached as long as it does. */
  readonly sources?: readonly CachedPart[];
  /** The number of bytes that the body shares with the buffers of those parts. */
  readonly borrowed?: number;
}

export function partOf(whole: Answer): NewPart {
  const { status, contentType, length } = whole;
  return { status, contentType, body: shareable(whole), length, size: 0, isValue: false };
}

/** A part, and the fragment that contained it when it was found or stored. */
export interface CachedPart extends Part {
  readonly fragment: Fragment;
}

/** An entry of the cache. It is valid from version `readAt` until a change updates one of its slots in `ChangeStamps`. */
export interface Entry extends Cached {
  readonly readAt: Version;
  readonly slots: Slots;
}

/** Few fragments need these fields, so they are kept in an object of their own. */
interface Sharing {
  listing: Listing | undefined;
  sources: readonly Fragment[];
  /** The fragments that have this one as a source. */
  readonly borrowers: Set<Fragment>;
}

/** The status of a fragment that has no content. */
const EMPTY = 0;
const NO_PARTS: readonly CachedPart[] = [];
const NO_SOURCES: readonly Fragment[] = [];

/**
 * Rendered text that clients share: a whole response, a field or a listing. Its key describes its targets and the rules
 * below them, so all clients that see the same data share one fragment.
 *
 * A fragment is refreshed in place. After a change, the first reader refreshes it for all cached responses that contain
 * it.
 */
export class Fragment implements Entry, Part {
  isUsed = false;
  weight = 0;
  readAt: Version;
  readonly slots: Slots;
  /** Empty once the fragment is evicted. */
  key: string;
  status = EMPTY;
  contentType = '';
  body: Body = '';
  length = 0;
  size = 0;
  /** It never changes, because cached responses list their fields in an order that depends on it. */
  readonly isValue: boolean;
  /**
   * Whether the fragment was refreshed or found valid since `AnswerCache.sweep` last checked it.
   */
  isNeeded = true;
  #sharing: Sharing | null = null;

  constructor(key: string, { readAt, slots, isValue }: Pick<Fragment, 'readAt' | 'slots' | 'isValue'>) {
    this.key = key;
    this.readAt = readAt;
    this.slots = slots;
    this.isValue = isValue;
  }

  get isEmpty(): boolean {
    return this.status === EMPTY;
  }

  get part(): CachedPart {
    const { status, contentType, body, length, size, isValue } = this;
    const listing = this.#sharing?.listing;
    return { status, contentType, body, length, size, isValue, listing, fragment: this };
  }

  /**
   * Replaces the content. If a source has changed in the meantime, the fragment
   * stays empty, because it would keep buffers in memory for which no entry of the cache is charged.
   */
  fill({ status, contentType, body, length, size, listing, sources = NO_PARTS }: NewPart): void {
    this.clear();
    this.size = size;
    if (!sources.every((source) => source.fragment.#contains(source))) return;
    this.status = status;
    this.contentType = contentType;
    this.body = body;
    this.length = length;
    if (listing === undefined && sources.length === 0) return;
    const sharing = this.#share();
    sharing.listing = listing;
    sharing.sources = sources.map(({ fragment }) => fragment);
    for (const source of sharing.sources) source.#share().borrowers.add(this);
  }

  /** Drops the content, and that of all fragments that were assembled from it. `size` stays, as an estimate. */
  clear(): void {
    const sharing = this.#sharing;
    this.status = EMPTY;
    this.body = '';
    this.length = 0;
    this.#sharing = null;
    if (sharing === null) return;
    for (const source of sharing.sources) source.#sharing?.borrowers.delete(this);
    for (const borrower of sharing.borrowers) borrower.clear();
  }

  markNeeded(): void {
    this.isNeeded = true;
    for (const source of this.#sharing?.sources ?? NO_SOURCES) source.markNeeded();
  }

  /** Protects the sources from eviction, which would empty this fragment too. */
  markSourcesUsed(): void {
    if (this.#sharing === null) return;
    for (const source of this.#sharing.sources) {
      source.isUsed = true;
      source.markSourcesUsed();
    }
  }

  #contains({ body, listing }: Part): boolean {
    return !this.isEmpty && this.body === body && this.#sharing?.listing === listing;
  }

  #share(): Sharing {
    this.#sharing ??= { listing: undefined, sources: NO_SOURCES, borrowers: new Set() };
    return this.#sharing;
  }
}
