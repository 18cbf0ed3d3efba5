import { networkNameOf } from '../../commands/client.ts';
import type { HostRecord } from '../commands/registry.ts';
import type { RegistryView } from '../registry/registry-view.ts';

// A VM that has a host of one tenant must not be enrolled for another tenant, whichever network its gateway reports.
// Nodes apply a stricter rule before they propose an enrollment: see metad-api's tenant-rule.ts. This check must not change,
// because old logs are replayed.

/** Whether a host with an address in the network `home` belongs to one tenant, and `network` to another. */
function crossesTenants(registry: RegistryView, host: HostRecord, home: string, network: string): boolean {
  const tenants = registry.tenants();
  const [ofHost, ofNetwork] = [tenants.claimedBy({ ...host, networks: [home] }), tenants.ofNetwork(network)];
  return ofHost !== '' && ofNetwork !== '' && ofHost !== ofNetwork;
}

/**
 * Finds a host for which an operator has registered the MAC address of one of these NICs, and whose tenant differs from that
 * of `network`. Enrolled hosts are ignored, because the owner of a VM chooses its MAC address, and could block other tenants.
 */
export function findRegisteredForOtherTenant(
  registry: RegistryView,
  network: string,
  nics: readonly string[],
): { readonly host: string; readonly nic: string } | null {
  for (const nic of nics.flatMap((one) => registry.clientsWithMac(one.replace(/@.*/, '')))) {
    const name = registry.binding(nic)?.host ?? '';
    const host = registry.host(name);
    if (host && !host.enrolled && crossesTenants(registry, host, networkNameOf(nic), network))
      return { host: name, nic };
  }
  return null;
}
