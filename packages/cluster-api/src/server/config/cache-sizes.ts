import { totalmem } from 'node:os';

const MIB = 1024 ** 2;

export const MIN_CACHE_BYTES = 8 * MIB;
/** Holds the responses of 100,000 hosts. */
const MAX_DEFAULT_BYTES = 160 * MIB;
/** The rest is for the program, its connections, and garbage. */
const DEFAULT_PART = 1 / 4;

/** A compiled profile with a few rules, and its owner. */
const CLIENT_BYTES = 2048;

/** The memory limit of this process's cgroup, or else the memory of the machine. */
function readMemoryLimit(): number {
  return Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem());
}

export function defaultCacheBytes(): number {
  return Math.max(Math.min(Math.floor(readMemoryLimit() * DEFAULT_PART), MAX_DEFAULT_BYTES), MIN_CACHE_BYTES);
}

export interface CacheSizes {
  readonly answerBytes: number;
  readonly clients: number;
  /** SQLite's pages. The kernel caches the file too, so a miss costs only a system call. */
  readonly writerBytes: number;
  /** Each write empties this one. */
  readonly readerBytes: number;
}

/** Divides `cache_size`. */
export function cacheSizes({
  cacheBytes = defaultCacheBytes(),
}: {
  readonly cacheBytes?: number;
}): CacheSizes {
  const part = (percent: number): number => Math.floor((cacheBytes * percent) / 100);
  return {
    answerBytes: part(65),
    clients: Math.floor(part(20) / CLIENT_BYTES),
    writerBytes: part(10),
    readerBytes: part(5),
  };
}
