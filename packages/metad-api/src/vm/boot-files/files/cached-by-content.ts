import { BoundedCache } from '../../../core/bounded-cache.ts';

const MAX_WEIGHT = 8 * 1024 * 1024;
/** The memory of an entry's own objects, in characters. */
const ENTRY_WEIGHT = 512;

/**
 * Wraps a parser in a cache whose key is the content of the file. A guest makes one request for each value, and many
 * hosts have equal files. `weigh` estimates the memory of a result, in characters.
 */
export function cachedByContent<T extends object>(
  parse: (bytes: Buffer) => T,
  weigh: (parsed: T) => number,
): (bytes: Buffer) => T {
  const cache = new BoundedCache<T>({ maxWeight: MAX_WEIGHT });
  return (bytes) => {
    // A file this large would push out many entries, so it is not cached. The YAML parser refuses it at once anyway.
    if (bytes.length > MAX_WEIGHT / 8) return parse(bytes);
    const content = bytes.toString('latin1');
    const known = cache.get(content);
    if (known !== undefined) return known;
    const parsed = parse(bytes);
    cache.set(content, parsed, ENTRY_WEIGHT + content.length + weigh(parsed));
    return parsed;
  };
}
