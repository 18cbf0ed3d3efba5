import { BoundedCache } from '../../core/bounded-cache.ts';
import { readPrefix } from '../../core/http/ip-address.ts';

const parsed = new BoundedCache<string>({ maxWeight: 8192 });

/**
 * Encodes an address or a range as text: `4` or `6`, then one character for each bit of the prefix. So a range contains
 * an address exactly if the text of the address starts with the text of the range. Invalid input gives `?`, which no
 * valid range contains.
 */
function bitsOf(text: string): string {
  const known = parsed.get(text);
  if (known !== undefined) return known;
  const [address, length = 0] = readPrefix(text.replace(/%.*$/s, '')) ?? [];
  if (address === undefined) return '?';
  const all = address.toByteArray().map((byte) => byte.toString(2).padStart(8, '0'));
  const bits = (address.kind() === 'ipv4' ? '4' : '6') + all.join('').slice(0, length);
  parsed.set(text, bits);
  return bits;
}

export function prefixLengthOf(range: string): number {
  return bitsOf(range).length - 1;
}

/**
 * Whether one of `ranges` contains the address. The entries must be valid addresses or ranges. For many ranges, use a
 * `PrefixSet`.
 */
export function isAmong(address: string, ranges: readonly string[]): boolean {
  return ranges.some((range) => bitsOf(address).startsWith(bitsOf(range)));
}

/**
 * A set of IP addresses and ranges, which must be valid. An entry that was added several times must be deleted as
 * often. The cost of a lookup depends on the number of different prefix lengths, not on the number of entries.
 */
export class PrefixSet {
  /** How often each entry was added, by its text from `bitsOf`. */
  readonly #counts = new Map<string, number>();
  /** The number of entries with each length of that text. */
  readonly #lengths = new Map<number, number>();

  add(range: string): void {
    count(this.#counts, bitsOf(range), 1);
    count(this.#lengths, bitsOf(range).length, 1);
  }

  delete(range: string): void {
    count(this.#counts, bitsOf(range), -1);
    count(this.#lengths, bitsOf(range).length, -1);
  }

  covers(address: string): boolean {
    if (this.#counts.size === 0) return false;
    const bits = bitsOf(address);
    for (const length of this.#lengths.keys()) if (this.#counts.has(bits.slice(0, length))) return true;
    return false;
  }
}

function count<K>(counts: Map<K, number>, key: K, change: number): void {
  const total = (counts.get(key) ?? 0) + change;
  if (total > 0) counts.set(key, total);
  else counts.delete(key);
}
