import { BlockList, isIP, isIPv4, isIPv6 } from 'node:net';

/** An address to listen on. */
export interface ListenAddress {
  /** An IP address or a name. Null: all interfaces. */
  readonly host: string | null;
  /** 0: the system chooses a free port. */
  readonly port: number;
}

/** An additional metadata port, whose clients are in one network. */
export interface NetworkListener {
  readonly network: string;
  readonly address: ListenAddress;
}

const HOST_AND_PORT = /^(?:\[([^\]]+)\]|([^:[\]]*)):(\d{1,5})$/;
const NAME = /^[A-Za-z0-9_](?:[A-Za-z0-9_.-]*[A-Za-z0-9_])?\.?$/;
const DIGITS_AND_DOTS = /^[\d.]+$/;

/**
 * Reads `HOST:PORT`, `[IPV6]:PORT` or `:PORT`. Returns null for anything else. Removes a dot at the end of the host name:
 * all nodes of a new cluster must have equal addresses, whether they are written with the dot or without it.
 */
export function parseAddress(text: string): ListenAddress | null {
  const match = HOST_AND_PORT.exec(text);
  if (match === null) return null;
  const [, bracketed, unbracketed = '', digits] = match;
  const port = Number(digits);
  if (port > 65_535) return null;
  if (bracketed !== undefined) return isIPv6(bracketed) ? { host: bracketed, port } : null;
  if (unbracketed === '') return { host: null, port };
  return isHostName(unbracketed) ? { host: unbracketed.replace(/\.$/, ''), port } : null;
}

/** An address to connect to. */
export interface DialAddress {
  readonly host: string;
  readonly port: number;
}

/** Reads `HOST:PORT` or `[IPV6]:PORT`. Returns null for anything else, and for port 0. */
export function parseDialAddress(text: string): DialAddress | null {
  const { host, port } = parseAddress(text) ?? { host: null, port: 0 };
  return host === null || port === 0 ? null : { host, port };
}

/** Returns the host of `HOST:PORT` in lower case and without a dot at its end, to compare it with a `Host` header. */
export function hostNameIn(address: string): string {
  return (parseAddress(address)?.host ?? '').toLowerCase().replace(/\.$/, '');
}

/** Writes `HOST:PORT`, `[IPV6]:PORT` or `:PORT`. Membership records and log lines use this form. */
export function formatAddress({ host, port }: ListenAddress): string {
  if (host === null) return `:${port}`;
  return isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`;
}

const loopback = new BlockList();
loopback.addSubnet('127.0.0.0', 8, 'ipv4');
loopback.addAddress('::1', 'ipv6');

/**
 * Whether only this machine can connect to the address. False for names other than `localhost`, because they may
 * resolve to any address.
 */
export function isLoopback({ host }: ListenAddress): boolean {
  if (host === null) return false;
  if (isIP(host) === 0) return host.toLowerCase() === 'localhost';
  return loopback.check(host, isIPv4(host) ? 'ipv4' : 'ipv6');
}

const unspecified = new BlockList();
unspecified.addAddress('0.0.0.0', 'ipv4');
unspecified.addAddress('::', 'ipv6');

/** Whether the address means all interfaces. Other nodes cannot connect to such an address. */
export function isWildcard({ host }: ListenAddress): boolean {
  if (host === null) return true;
  return isIP(host) !== 0 && unspecified.check(host, isIPv4(host) ? 'ipv4' : 'ipv6');
}

/** Returns the address of a node as `formatAddress` writes it, or null when other nodes can't connect to it. */
export function readNodeAddress(text: string): string | null {
  const address = parseDialAddress(text);
  return address === null || isWildcard(address) ? null : formatAddress(address);
}

/** Returns the address at which processes on this machine reach a port. */
export function localAddress(listen: ListenAddress): string {
  return formatAddress(isWildcard(listen) ? { ...listen, host: '127.0.0.1' } : listen);
}

export function isHostName(text: string): boolean {
  return isIPv4(text) || (NAME.test(text) && !DIGITS_AND_DOTS.test(text));
}
