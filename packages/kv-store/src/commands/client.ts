// Mappings and rules belong to clients: `10.0.0.5`, or `10.0.0.5@red` outside the default network. This module must also
// run in a browser.

import { isMacClient } from './mac-address.ts';

export const DEFAULT_NETWORK = 'default';

/** The client that a path of the mapping tree belongs to, which is its first segment; empty for the root. */
export function clientAt(path: string): string {
  const end = path.indexOf('/', 1);
  return path.slice(1, end < 0 ? undefined : end);
}

export function networkNameOf(client: string): string {
  const at = client.indexOf('@');
  return at < 0 ? DEFAULT_NETWORK : client.slice(at + 1);
}

/**
 * The path by which `delete` and `replace` refer to the mappings of all IP addresses of a network: the root for the
 * default network, else `/@NAME`.
 */
export function networkPath(network: string): string {
  return network === DEFAULT_NETWORK ? '/' : `/@${network}`;
}

/** The reverse of `networkPath`; null for the path of a client or of a key. */
export function networkAt(path: string): string | null {
  if (path === '/') return DEFAULT_NETWORK;
  return path.startsWith('/@') ? path.slice(2) : null;
}

/** The network whose `networkPath` covers a client. Null for a MAC address, which only its own path covers. */
export function coveringNetworkOf(client: string): string | null {
  return isMacClient(client) ? null : networkNameOf(client);
}
