import { type HostGrants, isSameGrant, narrowest, nextGrant } from '../../commands/host-model.ts';
import { type Grant, type HostRecord, type NetworkGrant, networkNameOf } from '../../commands/registry.ts';

// Maintains `HostRecord.next`: the grants of a host's released addresses. From `NEXT_GRANTS_LEVEL` on, a new address gets
// the grant that it would get if the host still had those addresses. So a release loses no restriction.

/**
 * Returns `HostRecord.next` for a host that had the grants `before`, and now has these addresses and sorted networks.
 */
export function nextGrants(
  before: HostGrants,
  { addresses, networks }: Pick<HostRecord, 'addresses' | 'networks'>,
): NetworkGrant[] {
  const known = new Map(before.addresses);
  const used = new Set([...known.keys()].map(networkNameOf));
  for (const [network] of before.next) used.add(network);
  const byNetwork = Map.groupBy(addresses, networkNameOf);
  return networks.flatMap((network): NetworkGrant[] => {
    if (!used.has(network)) return [];
    const grant = nextGrant(before, network);
    const present = byNetwork.get(network)?.map((address) => known.get(address) ?? grant);
    return present && isSameGrant(narrowest(present), grant) ? [] : [[network, sortedGrant(grant)]];
  });
}

/**
 * Returns the networks that a host leaves when `addresses` replace its addresses, among those where its address was
 * released. The host would leave these networks too if it still had its addresses there.
 */
export function leftNetworks(host: HostRecord, addresses: readonly string[]): readonly string[] {
  const entered = addresses.filter((address) => !host.networks.includes(networkNameOf(address)));
  const isParked = host.addresses.length === 0;
  if (addresses.length === 0 || (!isParked && entered.length === 0)) return [];
  if (host.next !== undefined) return host.next.map(([network]) => network);
  // The host never had an address, or lost it at a lower feature level.
  return isParked && entered.length === addresses.length ? host.networks : [];
}

/** Returns the grant with its mapping, its rules, or both replaced. An undefined part stays. */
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
