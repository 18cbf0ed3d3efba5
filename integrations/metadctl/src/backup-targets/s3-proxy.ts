import { BlockList, isIP } from 'node:net';
import { unlessFailed } from '@metad/cluster-api/internal';
import { usageError } from '../framework/command-error.ts';

// Chooses the proxy for a bucket, as curl does. Node.js then speaks to it. Node.js could also choose, but it would
// silently ignore a proxy without a scheme, and in NO_PROXY both ranges and the subdomains of a plain name.
//
// Only a bucket is reached through a proxy. The nodes are in the same site.

export interface S3Proxy {
  /** It may hold a password, so messages show only its origin. */
  readonly url: URL;
  /** The variable that has named it. */
  readonly variable: string;
}

/** Returns the proxy for an endpoint, or undefined for a direct connection. Throws a CommandError. */
export function proxyFor(endpoint: URL, env: NodeJS.ProcessEnv): S3Proxy | undefined {
  const name = `${endpoint.protocol.slice(0, -1)}_proxy`;
  const variable = [name, name.toUpperCase()].find((one) => env[one]?.trim());
  const exceptions = (env.no_proxy || env.NO_PROXY || '').toLowerCase().split(/[\s,]+/);
  if (variable === undefined || exceptions.some((entry) => isExcepted(endpoint, entry))) return undefined;
  const text = env[variable]?.trim() ?? '';
  const url = URL.parse(text.includes('://') ? text : `http://${text}`);
  // A path means that a `/` in the password has ended the host, so even the origin would show a part of the secret.
  if (url !== null && /^https?:$/.test(url.protocol) && isPlain(url)) return { url, variable };
  throw usageError(
    `${variable}: expected http://HOST:PORT or https://HOST:PORT, with an optional percent-encoded USER:PASSWORD@; ` +
      `or add ${endpoint.hostname} to NO_PROXY`,
  );
}

function isPlain({ username, password, pathname, search, hash }: URL): boolean {
  const user = unlessFailed(() => decodeURIComponent(`${username}:${password}`));
  return user !== undefined && pathname + search + hash === '/';
}

/** An entry of NO_PROXY is `*`, a range, or an address or a domain with an optional port. */
function isExcepted({ hostname, port, protocol }: URL, entry: string): boolean {
  if (entry === '*') return true;
  const host = hostname.replace(/^\[|\]$|\.$/g, '');
  const [, bracketed, plain, onlyPort] = /^(?:\[(.+)\]|([^:]+))(?::(\d+))?$/.exec(entry) ?? [];
  if (onlyPort !== undefined && onlyPort !== (port || (protocol === 'https:' ? '443' : '80'))) return false;
  const pattern = bracketed ?? plain ?? entry;
  if (isIP(host) !== 0) return isInRange(host, pattern);
  const domain = pattern.replace(/^\*?\.|\.$/g, '');
  return host === domain || host.endsWith(`.${domain}`);
}

function isInRange(address: string, range: string): boolean {
  const [family, maxBits] = isIP(address) === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  const [, first = '', bits = maxBits] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(range) ?? [];
  if (isIP(first) !== isIP(address) || Number(bits) > maxBits) return false;
  const list = new BlockList();
  list.addSubnet(first, Number(bits), family);
  return list.check(address, family);
}
