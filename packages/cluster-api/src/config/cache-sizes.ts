import { MAX_PARSED_BYTES, MAX_SENT_BYTES } from '@metad/metad-api/internal';
import { memoryLimit } from '../process/cgroups.ts';

const MIB = 1024 ** 2;

export const MIN_CACHE_BYTES = 8 * MIB;
/** Upper bound of the default. It holds the responses for 100,000 virtual machines. */
const MAX_DEFAULT_BYTES = 160 * MIB;
/**
 * The share of the memory limit that the caches get by default. The rest is for the program, its connections, and
 * garbage.
 */
const DEFAULT_PART = 1 / 4;
const PARSED_WRITES_PART = 1 / 16;
const UNSENT_RESPONSES_PART = 1 / 4;
/** A larger cache slows the writer down, because SQLite scans all cached pages at most commits that have split a page. */
const MAX_WRITER_BYTES = 4 * MIB;

/** Estimated size of one cached client: its owner, and its entitlement with a few rules. */
const CLIENT_BYTES = 2048;

export function defaultCacheBytes(): number {
  return Math.max(Math.min(Math.floor(memoryLimit() * DEFAULT_PART), MAX_DEFAULT_BYTES), MIN_CACHE_BYTES);
}

/** The memory for parsed writes. See `Transfers.parsed`. */
export function parsedWriteBytes(): number {
  return Math.min(Math.floor(memoryLimit() * PARSED_WRITES_PART), MAX_PARSED_BYTES);
}

/** The memory for responses that clients have not read yet. See `Transfers.sent`. */
export function unsentResponseBytes(): number {
  return Math.min(Math.floor(memoryLimit() * UNSENT_RESPONSES_PART), MAX_SENT_BYTES);
}

export interface CacheSizes {
  /** The cache of rendered responses of the metadata port. */
  readonly answerBytes: number;
  /** Maximum number of clients whose entitlements are cached. */
  readonly clients: number;
  /**
   * SQLite's page cache for the connection that writes the state. The kernel caches the file too, so a miss costs only
   * a system call.
   */
  readonly writerBytes: number;
  /** SQLite's page cache for the connection that only reads. It is small, because each write invalidates it. */
  readonly readerBytes: number;
}

/** Divides the setting `cache_size` between the caches of a node. */
export function cacheSizes(cacheBytes = defaultCacheBytes()): CacheSizes {
  const part = (percent: number): number => Math.floor((cacheBytes * percent) / 100);
  return {
    answerBytes: part(65),
    clients: Math.floor(part(20) / CLIENT_BYTES),
    writerBytes: Math.min(part(10), MAX_WRITER_BYTES),
    readerBytes: part(5),
  };
}
