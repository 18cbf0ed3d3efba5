import type { GuestAccess } from '../view/guest-access.ts';

/**
 * A slot in a client's cached answer, in which the request log keeps its entry for the reads of that answer. In a large
 * fleet, searching the log for that entry would cause about seven CPU cache misses, a seventh of the cost of a cached
 * read.
 */
export interface Bookmark {
  /** Belongs to the request log. The cache never looks at it. */
  entry: object | null;
}

/** What the answer cache tells the request log about a request. Both fields are null if its answer is not cached. */
export interface CacheNotes {
  bookmark: Bookmark | null;
  /** The answer has not changed since this version of the state. */
  sameSince: number | null;
}

/** What a read tells the envelope of its request. Requests without an envelope are told nothing. */
export interface EnvelopeNotes {
  readonly hasEnvelope: boolean;
  /** The client's access at the version of the answer. `changed` is for the 404 that ends a long poll at a handover. */
  access: GuestAccess | 'changed' | null;
}
