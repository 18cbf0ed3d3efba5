import { networkNameOf } from '../../commands/client.ts';
import { type Grant, isSameGrant, narrowest } from '../../commands/grant.ts';
import { type HostGrants, nextGrant } from '../commands/host-model.ts';
import type { HostRecord, NetworkGrant } from '../commands/registry.ts';

// Maintains `HostRecord.next`: the grants of a host's released addresses. From `NEXT_GRANTS_LEVEL` on, a new address
// gets the grant that it would get if the host still had those addresses. So releasing an address and binding another
// one never lets the host read more.

/**
 * Returns `HostRecord.next` for a host that had the grants `before`, and now has these addresses and sorted networks. A
 * network needs no item if the host never had a grant there, or if its current addresses there already give a new
 * address the same grant.
 */
export function nextGrants(
  before: HostGrants,
  { addresses, networks }: Pick<HostRecord, 'addresses' | 'networks'>,
): NetworkGrant[] {
  const grantsBefore = new Map(before.addresses);
  const networksWithGrant = new Set([...grantsBefore.keys()].map(networkNameOf));
  for (const [network] of before.next) networksWithGrant.add(network);
  const byNetwork = Map.groupBy(addresses, networkNameOf);
  return networks.flatMap((network): NetworkGrant[] => {
    if (!networksWithGrant.has(network)) return [];
    const grant = nextGrant(before, network);
    const present = byNetwork.get(network)?.map((address) => grantsBefore.get(address) ?? grant);
    return present && isSameGrant(narrowest(present), grant) ? [] : [[network, sortedGrant(grant)]];
  });
}

/**
 * When `addresses` replace the addresses of a host, the host also leaves some networks in which its address was already
 * released. Returns those networks. The host would leave them too if it still had its addresses there.
 */
export function leftNetworks(host: HostRecord, addresses: readonly string[]): readonly string[] {
  const addressesInNewNetworks = addresses.filter(
    (address) => !host.networks.includes(networkNameOf(address)),
  );
  const hasNoAddress = host.addresses.length === 0;
  if (addresses.length === 0 || (!hasNoAddress && addressesInNewNetworks.length === 0)) return [];
  if (host.next !== undefined) return host.next.map(([network]) => network);
  // The host never had an address, or lost it at a lower feature level.
  return hasNoAddress && addressesInNewNetworks.length === addresses.length ? host.networks : [];
}

/** Returns the grant with its mapping, its rules, or both replaced. An undefined part is left unchanged. */
export function withParts(
  grant: Grant,
  { mapping, rules }: { readonly [part in keyof Grant]?: Grant[part] | undefined },
): Grant {
  return { mapping: mapping ?? grant.mapping, rules: rules === undefined ? grant.rules : rules };
}

/** Sorts the keys of a grant in byte order, like the rows of a mapping. Equal grants then have equal texts. */
export function sortedGrant({ mapping, rules }: Grant): Grant {
  return { mapping: mapping.toSorted(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b))), rules };
}
