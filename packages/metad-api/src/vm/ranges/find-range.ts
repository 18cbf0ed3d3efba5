import { isMacClient, networkNameOf } from '@metad/kv-store/internal';
import type { RegistryView } from '@metad/kv-store/internal/vm';
import ipaddr from 'ipaddr.js';
import { addressOf, inNetwork } from '../../core/http/client-name.ts';
import type { StoredRange } from '../../core/view/entitlements.ts';

interface RangeRows extends Pick<RegistryView, 'has'> {
  row(kind: 'range', name: string): { readonly value: string } | undefined;
}

/**
 * Returns the range with the longest prefix that contains the client's address in its network. It looks up the names
 * that such a range can have, so the cost does not grow with the number of ranges, and there is no index to keep
 * current.
 */
export function findRange(registry: RangeRows, client: string): StoredRange | null {
  const someStartsWith = (prefix: string): boolean => registry.has('range', prefix);
  if (isMacClient(client) || !someStartsWith('')) return null;
  const network = networkNameOf(client);
  for (const range of rangesAround(addressOf(client), someStartsWith)) {
    const name = inNetwork(range, network);
    const grant = registry.row('range', name)?.value;
    if (grant !== undefined) return { name, grant };
  }
  return null;
}

interface Family {
  readonly bitsPerPart: number;
  textOf(parts: number[]): string;
  /** The start of the text of every address that begins with these parts. */
  prefixOf(parts: number[]): string;
}

const IPV4: Family = {
  bitsPerPart: 8,
  textOf: (parts) => parts.join('.'),
  prefixOf: (parts) => parts.map((part) => `${part}.`).join(''),
};

const IPV6: Family = {
  bitsPerPart: 16,
  textOf: (parts) => new ipaddr.IPv6(parts).toString(),
  // The prefix ends before the first zero group: from that group on, the text depends on where `::` is.
  prefixOf: (parts) =>
    parts
      .slice(0, [...parts, 0].indexOf(0))
      .map((part) => `${part.toString(16)}:`)
      .join(''),
};

/**
 * Yields the ranges that contain an address, longest first. It skips all prefix lengths within one part of the address
 * (an octet, or an IPv6 group) if no stored range starts with the parts before it.
 */
function* rangesAround(text: string, someStartsWith: (prefix: string) => boolean): Generator<string> {
  const address = ipaddr.parse(text);
  const [{ bitsPerPart, textOf, prefixOf }, parts] =
    address instanceof ipaddr.IPv4 ? [IPV4, address.octets] : [IPV6, address.parts];
  for (const [i, part] of [...parts.entries()].reverse()) {
    if (someStartsWith(prefixOf(parts.slice(0, i)))) {
      let base = textOf(parts);
      for (let hostBits = 0; hostBits < bitsPerPart; hostBits += 1) {
        const masked = (part >> hostBits) << hostBits;
        if (masked !== parts[i]) base = textOf(parts.fill(masked, i, i + 1));
        yield `${base}/${(i + 1) * bitsPerPart - hostBits}`;
      }
    }
    parts[i] = 0;
  }
  yield `${textOf(parts)}/0`;
}
