import { isIP } from 'node:net';
import ipaddr from 'ipaddr.js';

export type Address = ipaddr.IPv4 | ipaddr.IPv6;

/** An address with the length of its subnet. Unlike a range, it keeps its host bits. */
export interface Prefix {
  readonly address: Address;
  readonly length: number;
}

export function parseAddress(text: string): Address | undefined {
  // The library also takes forms such as 10.1 and 010.0.0.1, which guests refuse.
  return isIP(text) !== 0 && !text.includes('%') && ipaddr.isValid(text) ? ipaddr.parse(text) : undefined;
}

/**
 * Parses `ADDRESS/LENGTH` and `ADDRESS/NETMASK`. A bare address is accepted only with `lengthOf`, which gives its
 * prefix length.
 */
export function parsePrefix(text: string, lengthOf?: (address: Address) => number): Prefix | undefined {
  const [first = '', mask, more] = text.split('/', 3);
  const address = parseAddress(first);
  if (address === undefined || more !== undefined) return undefined;
  const length = mask === undefined ? lengthOf?.(address) : parseLength(mask, address);
  return length === undefined ? undefined : { address, length };
}

function parseLength(text: string, address: Address): number | undefined {
  if (/^\d{1,3}$/.test(text)) return Number(text) <= bitsOf(address) ? Number(text) : undefined;
  const mask = parseAddress(text);
  return mask?.kind() === address.kind() ? (mask.prefixLengthFromSubnetMask() ?? undefined) : undefined;
}

export function bitsOf(address: Address): number {
  return address.kind() === 'ipv4' ? 32 : 128;
}

export function defaultDestination(gateway: Address): Prefix {
  return { address: ipaddr.parse(gateway.kind() === 'ipv4' ? '0.0.0.0' : '::'), length: 0 };
}

export function netmaskOf({ address, length }: Prefix): string {
  return String((address.kind() === 'ipv4' ? ipaddr.IPv4 : ipaddr.IPv6).subnetMaskFromPrefixLength(length));
}

export function contains({ address, length }: Prefix, other: Address): boolean {
  return address.kind() === other.kind() && other.match(address, length);
}
