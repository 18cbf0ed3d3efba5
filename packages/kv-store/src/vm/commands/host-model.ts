// The rules for host names, for the first grant of a host, and for the grant of a new address. The state machine, the
// manage API, metadctl and the console all use this module, so it must also run in a browser.

import { networkNameOf } from '../../commands/client.ts';
import { type Grant, narrowest } from '../../commands/grant.ts';
import { allNetworksOf, dataPathOf, MAX_HOST_ADDRESSES, type NetworkGrant } from './registry.ts';

export * from './host-addresses.ts';
export * from './profile.ts';
export * from './tenants.ts';
export { allNetworksOf, dataPathOf, MAX_HOST_ADDRESSES };

/** The form of a host's name. A name must also not be an IP address, which this pattern does not check. */
export const HOST_NAME = /^(?=.*\w)[\w.-]{1,253}$/;

export const BOOT_FILES = [
  'user-data',
  'vendor-data',
  'meta-data',
  'network-config',
  'network_data.json',
] as const;

/** Returns NAME for the mapping target `/nodes/NAME`; null for any other target. */
export function hostNamedBy(target: string): string | null {
  return /^\/nodes\/(?!\.\.?$)([^/]+)$/.exec(target)?.[1] ?? null;
}

/** The host whose data a grant shows as `/self/node`; null for none. */
export function hostShownBy({ mapping }: Pick<Grant, 'mapping'>): string | null {
  return hostNamedBy(mapping.find(([key]) => key === '/node')?.[1] ?? '');
}

/** The first grant of a host. It has no rules, so the host can read exactly what its mapping leads to. */
export function defaultGrant(name: string): Grant {
  return { mapping: [['/node', dataPathOf(name)]], rules: null };
}

/** All grants of a host. There is at least one. */
export interface HostGrants {
  readonly addresses: readonly (readonly [address: string, grant: Grant])[];
  /** The grant that the host keeps for its next address while it has no address; otherwise null. */
  readonly parked: Grant | null;
  /** For each network, the grant of the addresses that the host has released there. */
  readonly next: readonly NetworkGrant[];
}

/**
 * Returns the grant for a new address of a host. It shows no more than any current or released address of the host in
 * that network. If the host has none there, it shows no more than any of the host's grants.
 */
export function nextGrant({ addresses, parked, next }: HostGrants, network: string): Grant {
  const all = [...addresses.map(([address, grant]) => [networkNameOf(address), grant] as const), ...next];
  const inNetwork = all.filter(([one]) => one === network);
  if (inNetwork.length > 0) return narrowest(inNetwork.map(([, grant]) => grant));
  return narrowest([...(parked === null ? [] : [parked]), ...all.map(([, grant]) => grant)]);
}
