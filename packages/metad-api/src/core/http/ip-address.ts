import { isIPv4, isIPv6 } from 'node:net';
import ipaddr from 'ipaddr.js';
import { BoundedCache } from '../bounded-cache.ts';

const MAPPED = '::ffff:';
const [ZERO, DOT] = [0x30, 0x2e];

/**
 * Returns the canonical spelling of an IP address, under which it is stored and looked up: dotted decimal, or RFC 5952.
 * An IPv4-mapped IPv6 address becomes its IPv4 address. Returns null for anything but a plain address: leading zeros,
 * zones, ports, prefix lengths, brackets and spaces are not allowed.
 */
export function canonicalAddress(text: string): string | null {
  if (isIPv4(text)) return text;
  // Dual-stack sockets show IPv4 clients like this. Parsing would take a hundred times as long.
  if (text.startsWith(MAPPED) && isIPv4(text.slice(MAPPED.length))) return text.slice(MAPPED.length);
  if (!isIPv6(text) || text.includes('%')) return null;
  const address = ipaddr.IPv6.parse(text);
  return address.isIPv4MappedAddress() ? address.toIPv4Address().toString() : address.toString();
}

/**
 * Returns a name for all the addresses that one machine can easily use: an IPv4 address itself, or the /64 subnet of an
 * IPv6 address. Budgets track usage under this name. The name is unrelated to the named networks in `ADDRESS@NETWORK`.
 */
export function subnetOf(address: string): string {
  const canonical = canonicalAddress(address.replace(/%.*$/s, '')) ?? address;
  if (!isIPv6(canonical)) return canonical;
  return ipaddr.IPv6.parse(canonical).parts.slice(0, 4).join(':');
}

interface ProxySettings {
  readonly xff: boolean;
  /** Addresses and ranges. An empty list means the proxies on this machine. */
  readonly trustedProxies: readonly string[];
}

type Prefix = ReturnType<typeof ipaddr.parseCIDR>;

const MAX_REMEMBERED = 8192;
/** Longer headers are not cached, so that clients can't fill the memory. Proxies write shorter ones. */
const MAX_REMEMBERED_LENGTH = 256;
/** Limits the work per request. No real chain of proxies is longer. */
const MAX_ELEMENTS = 32;

/** The proxies that are trusted by default. Any other machine on the network could forge the header. */
const THIS_MACHINE = ['127.0.0.0/8', '::1'];

/** The remote end of a connection. */
interface Peer {
  readonly address: string | null;
  readonly isTrusted: boolean;
}

/** The proxies whose `X-Forwarded-For` identifies a client. */
export class TrustedProxies {
  readonly #xff: boolean;
  readonly #prefixes: readonly Prefix[];
  /** The IPv4 prefixes as numbers: the first address and the number of addresses. */
  readonly #ranges: readonly { readonly first: number; readonly size: number }[];
  readonly #peers = new BoundedCache<Peer>({ maxWeight: MAX_REMEMBERED });
  readonly #headers = new BoundedCache<string | null>({ maxWeight: MAX_REMEMBERED });

  /** Throws a RangeError when `trustedProxies` contains something other than addresses and ranges. */
  constructor({ xff, trustedProxies }: ProxySettings) {
    this.#xff = xff;
    this.#prefixes = (trustedProxies.length > 0 ? trustedProxies : THIS_MACHINE).map(parsePrefix);
    this.#ranges = this.#prefixes.flatMap(([address, bits]) => {
      const [number, size] = [ipv4Number(address.toString()), 2 ** (32 - bits)];
      return number < 0 ? [] : [{ first: number - (number % size), size }];
    });
  }

  /** Whether an address is that of a trusted proxy, whose connections carry the requests of many clients. */
  has(address: string): boolean {
    return this.#xff && this.#readPeer(address).isTrusted;
  }

  /**
   * Whether every address in `X-Forwarded-For` after the first is that of a trusted proxy. If the client only forwards
   * another sender's request, as an open proxy does, its own address comes later in the header.
   */
  hasAllForwarders(forwardedFor: string): boolean {
    if (!forwardedFor.includes(',')) return true;
    const [, ...forwarders] = forwardedFor.split(',').filter((element) => element.trim() !== '');
    return forwarders.length < MAX_ELEMENTS && forwarders.every((address) => this.has(address.trim()));
  }

  /**
   * Returns the canonical address of the client that sent a request, or null if it cannot be determined.
   *
   * Clients can write anything into X-Forwarded-For, and each proxy appends the address that it was called from. So the
   * client is the right-most address that is not a trusted proxy. If all addresses are trusted, the client may have
   * written the header itself, and is unknown.
   */
  clientIp(peerAddress: string | undefined, forwardedFor?: string): string | null {
    if (peerAddress === undefined) return null;
    const peer = this.#readPeer(peerAddress);
    if (!this.#xff || forwardedFor === undefined || !peer.isTrusted) return peer.address;
    const client = this.#readIpv4Peer(forwardedFor);
    if (client !== null) return client.isTrusted ? null : client.address;
    const forwarded = remembered(this.#headers, forwardedFor, (header) =>
      rightMostUntrusted(header, this.#prefixes),
    );
    return forwarded === '' ? peer.address : forwarded;
  }

  #readPeer(text: string): Peer {
    return this.#readIpv4Peer(text) ?? remembered(this.#peers, text, this.#readOtherPeer);
  }

  /**
   * Parses an IPv4 address and checks whether it is trusted. Returns null for any other text. This code runs for every
   * read. It uses no cache, because a large fleet would overflow the cache, which is then slower.
   */
  #readIpv4Peer(text: string): Peer | null {
    const address = text.startsWith(MAPPED) ? text.slice(MAPPED.length) : text;
    const number = ipv4Number(address);
    if (number < 0) return null;
    for (const { first, size } of this.#ranges)
      if (number >= first && number < first + size) return { address, isTrusted: true };
    return { address, isTrusted: false };
  }

  readonly #readOtherPeer = (text: string): Peer => {
    const address = readAddress(text);
    return { address, isTrusted: address !== null && isTrusted(address, this.#prefixes) };
  };
}

/** The value of a canonical IPv4 address; -1 for any other text. */
function ipv4Number(text: string): number {
  let number = 0;
  let octet = -1;
  let dots = 0;
  for (let i = 0; i < text.length; i += 1) {
    const digit = text.charCodeAt(i) - ZERO;
    if (digit === DOT - ZERO && octet >= 0) {
      number = number * 256 + octet;
      octet = -1;
      dots += 1;
    } else if (digit < 0 || digit > 9 || octet === 0) return -1;
    else octet = Math.max(octet, 0) * 10 + digit;
    if (octet > 255) return -1;
  }
  return dots === 3 && octet >= 0 ? number * 256 + octet : -1;
}

function remembered<T>(cache: BoundedCache<T>, text: string, read: (text: string) => T): T {
  const known = cache.get(text);
  if (known !== undefined) return known;
  const value = read(text);
  if (text.length <= MAX_REMEMBERED_LENGTH) cache.set(text, value);
  return value;
}

/**
 * Returns the right-most address that is not trusted, or null if there is none or it is malformed. Returns the empty
 * string if the header has no elements. Empty elements are ignored.
 */
function rightMostUntrusted(header: string, trusted: readonly Prefix[]): string | null {
  let rest = header;
  let isEmpty = true;
  for (let count = 0; count < MAX_ELEMENTS; count += 1) {
    const comma = rest.lastIndexOf(',');
    const element = rest.slice(comma + 1).trim();
    if (element !== '') {
      const address = readAddress(element);
      if (address === null || !isTrusted(address, trusted)) return address;
      isEmpty = false;
    }
    if (comma < 0) return isEmpty ? '' : null;
    rest = rest.slice(0, comma);
  }
  return null;
}

/** Reads an address from a header or a socket. It may have a port, brackets and a zone. */
export function readAddress(text: string): string | null {
  const bracketed = /^\[([^\]]*)\](?::\d{1,5})?$/.exec(text);
  const withPort = /^([\d.]+):\d{1,5}$/.exec(text);
  const address = bracketed?.[1] ?? withPort?.[1] ?? text;
  return canonicalAddress(address.replace(/%.*$/s, ''));
}

export function isAddressRange(text: string): boolean {
  return readPrefix(text) !== null;
}

function parsePrefix(text: string): Prefix {
  const prefix = readPrefix(text);
  if (prefix === null) {
    throw new RangeError(
      `${JSON.stringify(text)} is not an IP address or range; write one such as 10.0.0.1 or 10.0.0.0/8`,
    );
  }
  return prefix;
}

/** An IPv4-mapped IPv6 range becomes its IPv4 range. Returns null if the range also contains other IPv6 addresses. */
export function readPrefix(text: string): Prefix | null {
  const [address = '', length, ...rest] = text.split('/');
  const canonical = canonicalAddress(address);
  if (canonical === null || rest.length > 0) return null;
  const parsed = ipaddr.parse(canonical);
  const bits = parsed.kind() === 'ipv4' ? 32 : 128;
  if (length === undefined) return [parsed, bits];
  const mappedBits = bits === 32 && address.includes(':') ? 96 : 0;
  const given = /^\d{1,3}$/.test(length) ? Number(length) - mappedBits : -1;
  return given >= 0 && given <= bits ? [parsed, given] : null;
}

function isTrusted(address: string, prefixes: readonly Prefix[]): boolean {
  const parsed = ipaddr.parse(address);
  return prefixes.some(([network, bits]) => parsed.kind() === network.kind() && parsed.match(network, bits));
}
