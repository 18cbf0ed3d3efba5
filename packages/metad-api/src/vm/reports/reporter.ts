import { networkNameOf, type StateView } from '@metad/kv-store/internal';
import { readNetwork } from '../networks/networks.ts';

/**
 * A host whose guest may post reports, its SSH host keys or its password, because it has an address in a network with
 * `reports`.
 */
export interface Reporter {
  readonly host: string;
  readonly address: string;
  /** The id of the address lease. It is new each time that a host gets the address. */
  readonly leaseId: string;
  readonly instanceId: string;
}

/** Returns null if no host has the address, or its network takes no reports. */
export function readReporter(view: StateView, address: string): Reporter | null {
  const registry = view.registry();
  const binding = registry.binding(address);
  const host = binding && registry.host(binding.host);
  if (binding === undefined || host === undefined || !readNetwork(view, networkNameOf(address))?.reports)
    return null;
  return { host: binding.host, address, leaseId: binding.tenure, instanceId: registry.instanceIdOf(host) };
}
