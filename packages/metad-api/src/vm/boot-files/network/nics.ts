import { findJsonFaultLine, MAX_CHECKED_JSON_BYTES } from '../files/json-faults.ts';
import { translateNetwork } from './translation.ts';

const NETWORK_FILES = ['network-config', 'network_data.json'];

/**
 * Returns a warning if a boot file selects NICs by MAC address, but none of the host's. `macs` are the host's clients,
 * such as `52:54:00:00:00:13@lan`. One match is enough, because a host need not list all its NICs.
 */
export function findForeignNics(name: string, bytes: Buffer, macs: readonly string[]): string[] {
  if (macs.length === 0 || !NETWORK_FILES.includes(name)) return [];
  const named = name === 'network-config' ? translateNetwork(bytes).macs : macsIn(bytes.toString());
  if (named.length === 0 || macs.some((client) => named.includes(client.replace(/@.*/, '')))) return [];
  return ["the file has none of the host's MAC addresses, so the guest fails or gets no network"];
}

/** Like `findForeignNics`, for all files of a host. Each warning starts with the name of its file. */
export function warningsOfForeignNics(
  files: (name: string) => Buffer | undefined,
  macs: readonly string[],
): string[] {
  return NETWORK_FILES.flatMap((name) => {
    const bytes = macs.length === 0 ? undefined : files(name);
    return (bytes ? findForeignNics(name, bytes, macs) : []).map((text) => `${name}: ${text}`);
  });
}

function macsIn(networkData: string): string[] {
  if (networkData.length > MAX_CHECKED_JSON_BYTES || findJsonFaultLine(networkData) !== null) return [];
  const links: unknown = JSON.parse(networkData)?.links;
  const nics = Array.isArray(links) ? links.filter((link) => !['bond', 'vlan'].includes(link?.type)) : [];
  const macs: unknown[] = nics.map((nic) => nic?.ethernet_mac_address);
  return macs.flatMap((mac) => (typeof mac === 'string' && mac !== '' ? mac.toLowerCase() : []));
}
