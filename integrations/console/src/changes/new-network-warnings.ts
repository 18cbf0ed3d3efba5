import { networkNameOf } from '@metad/kv-store/internal/portable';
import type { PlanContext } from './review.tsx';

/**
 * Warns of each network in these addresses or ranges that does not exist yet. `10.0.0.5@red` specifies the network
 * `red`; without `@`, it is `default`. A network is created by its first address or range, so a typing error would
 * create one unnoticed. It gives no warning if the node's list of networks is truncated, because the name may be in the
 * omitted part.
 */
export async function newNetworkWarnings(
  addresses: readonly string[],
  { client, signal }: PlanContext,
): Promise<string[]> {
  const givenNetworks = [...new Set(addresses.filter((address) => address.includes('@')).map(networkNameOf))];
  if (givenNetworks.length === 0) return [];
  const { networks, truncated } = await client.fleet.counts({ signal });
  const known = new Set(['default', ...networks.map(({ name }) => name)]);
  return givenNetworks
    .filter((name) => !known.has(name) && !truncated)
    .map(
      (name) =>
        `This creates the new network ${name}. No host, range or setting uses that network yet: check its spelling.`,
    );
}
