/**
 * A slot in a client's cached answer, in which the request log keeps its entry for the reads of that answer. In a large
 * fleet, a search of the log has about seven CPU cache misses, which is a seventh of the cost of a cached read.
 */
export interface Bookmark {
  /** Belongs to the request log. The cache never looks at it. */
  entry: object | null;
}

/** What the answer cache tells the request log about a request. Both members are null if its answer is not cached. */
export interface CacheNotes {
  bookmark: Bookmark | null;
  /** The answer was the same at all versions from this one on. */
  sameSince: number | null;
}
