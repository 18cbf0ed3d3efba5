import type { ContentCommand } from '@metad/kv-store';
import { networkNameOf, type StateView } from '@metad/kv-store/internal';
import type { PutHost } from '@metad/kv-store/internal/vm';
import type { Problem } from '../../../core/http/problem.ts';
import { readNetwork } from '../../networks/networks.ts';

/**
 * Refuses to give a host the instance id of another host, if one of them is in a Neutron network. Elsewhere, an
 * instance id does not identify the caller, so hosts may share it.
 */
export function findTakenInstanceId(view: StateView, operations: readonly ContentCommand[]): Problem | null {
  const registry = view.registry();
  const written = new Map<string, Pick<PutHost, 'instanceId' | 'addresses'>>();
  const after = (name: string) => written.get(name) ?? registry.host(name);
  for (const one of operations) {
    if (one.type === 'deleteHost') written.set(one.name, {});
    if (one.type !== 'putHost') continue;
    const host = after(one.name);
    const { instanceId = host?.instanceId, addresses = host?.addresses } = one;
    written.set(one.name, { instanceId, addresses });
  }
  const usesNeutron = (name: string) =>
    after(name)?.addresses?.some((address) => readNetwork(view, networkNameOf(address))?.neutron);
  for (const [id, names] of Map.groupBy(written.keys(), (name) => after(name)?.instanceId)) {
    const taker = names.find((name) => registry.host(name)?.instanceId !== id);
    if (id === undefined || taker === undefined) continue;
    const others = registry.hostsBy('instance', id, { limit: 2 }).filter((name) => !written.has(name));
    if (names.length + others.length > 1 && [...names, ...others].some(usesNeutron))
      return {
        reason: 'conflict',
        message: `${JSON.stringify(taker)} would have the instance id of another host, so Neutron's proxy would serve neither; use another id, or remove the other host, which metadctl host list --instance-id finds`,
      };
  }
  return null;
}
