import { type HostGrants, isSameGrant, narrowest, nextGrant } from '../commands/host-model.ts';
import { type Grant, type HostRecord, type NetworkGrant, networkNameOf } from '../commands/registry.ts';

// From `LEASES_LEVEL` on, a host whose address was released behaves like one that still has it.

/** `HostRecord.next` for a host that had these grants, and now has these addresses and sorted networks. */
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
    return present && isSameGrant(narrowest(present), grant) ? [] : [[network, sorted(grant)]];
  });
}

/**
 * The networks without an address that a host leaves when its addresses are replaced by these. It would have left them if
 * it still had its addresses there.
 */
export function leftNetworks(host: HostRecord, addresses: readonly string[]): readonly string[] {
  const entered = addresses.filter((address) => !host.networks.includes(networkNameOf(address)));
  const isParked = host.addresses.length === 0;
  if (addresses.length === 0 || (!isParked && entered.length === 0)) return [];
  if (host.next !== undefined) return host.next.map(([network]) => network);
  // It never had an address, or lost it at a lower level.
  return isParked && entered.length === addresses.length ? host.networks : [];
}

export function withParts(
  grant: Grant,
  { mapping, rules }: { readonly [part in keyof Grant]?: Grant[part] | undefined },
): Grant {
  return { mapping: mapping ?? grant.mapping, rules: rules === undefined ? grant.rules : rules };
}

/** In byte order, like the rows of a mapping. Equal grants then have equal texts. */
export function sorted({ mapping, rules }: Grant): Grant {
  return { mapping: mapping.toSorted(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b))), rules };
}
