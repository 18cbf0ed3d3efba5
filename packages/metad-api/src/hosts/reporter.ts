import type { StateView } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import { readNetwork } from './networks.ts';

/** The machine that has an address in a network with reports. */
export interface Reporter {
  readonly host: string;
  readonly address: string;
  readonly tenure: string;
  readonly instanceId: string;
}

export function readReporter(view: StateView, address: string): Reporter | null {
  const registry = view.registry();
  const binding = registry.binding(address);
  const host = binding && registry.host(binding.host);
  if (binding === undefined || host === undefined || !readNetwork(view, networkNameOf(address))?.reports)
    return null;
  return { host: binding.host, address, tenure: binding.tenure, instanceId: registry.instanceIdOf(host) };
}
