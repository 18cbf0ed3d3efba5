import type { GuestAccess } from '../view/guest-access.ts';

/**
 * A slot in a client's cached response, in which the request log keeps its entry for the reads of that response. In a
 * large fleet, searching the log for that entry would cause about seven CPU cache misses, a seventh of the cost of a
 * cached read.
 */
export interface Bookmark {
  /** Belongs to the request log. The cache never looks at it. */
  entry: object | null;
}

/** What the response cache tells the request log about a request. Both fields are null if its response is not cached. */
export interface CacheNotes {
  bookmark: Bookmark | null;
  /** The response has not changed since this version of the state. */
  sameSince: number | null;
}

/**
 * The information that a read provides for the envelope of its response. It is not set for requests without an
 * envelope.
 */
export interface EnvelopeNotes {
  readonly hasEnvelope: boolean;
  /** The client's access at the version of the response. `changed` is for the 404 that ends a long poll at a handover. */
  access: GuestAccess | 'changed' | null;
}
