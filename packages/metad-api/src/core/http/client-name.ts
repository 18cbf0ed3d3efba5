import { canonicalMac, DEFAULT_NETWORK } from '@metad/kv-store/internal';
import { canonicalAddress } from './ip-address.ts';

// A client is named `ADDRESS` in the default network, and `ADDRESS@NETWORK` in any other network. Mappings, rules,
// session tokens and budgets all use this name. Ranges are named in the same way: `10.0.8.0/24@red`. The address is an
// IP address or a MAC address.

export const NETWORK_NAME = /^[a-z0-9][a-z0-9._-]{0,62}$/;
export const EXPECTED_NETWORK =
  'expected the name of a network: up to 63 lower-case letters, digits, ".", "_" and "-", starting with a letter or digit';

/** The name under which a canonical address or range of a network is stored. */
export function inNetwork(address: string, network: string): string {
  return network === DEFAULT_NETWORK ? address : `${address}@${network}`;
}

/**
 * Returns the stored name of `ADDRESS` or `ADDRESS@NETWORK`; null for any other text. It accepts a MAC address only
 * with colons, because other spellings, such as `52-54-00-00-00-13`, are also valid names of hosts.
 */
export function canonicalClient(text: string): string | null {
  return text.includes(':') ? clientInAnySpelling(text) : canonicalIpClient(text);
}

/** Like `canonicalClient`, with every spelling of a MAC address. Use it where the text can't be the name of a host. */
export function clientInAnySpelling(text: string): string | null {
  return clientBy((address) => canonicalAddress(address) ?? canonicalMac(address), text);
}

/** Like `canonicalClient`, but only for IP addresses. */
export function canonicalIpClient(text: string): string | null {
  return clientBy(canonicalAddress, text);
}

function clientBy(canonical: (address: string) => string | null, text: string): string | null {
  const at = text.indexOf('@');
  if (at < 0) return canonical(text);
  const [address, network] = [canonical(text.slice(0, at)), text.slice(at + 1)];
  return address !== null && NETWORK_NAME.test(network) ? inNetwork(address, network) : null;
}

/** Returns the name of a canonical client or range without its `@NETWORK`. */
export function addressOf(client: string): string {
  const at = client.indexOf('@');
  return at < 0 ? client : client.slice(0, at);
}
