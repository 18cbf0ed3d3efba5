import type { Operations } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import type { GrantOwner, StoredGrants } from '../../core/manage/base/host-writes.ts';

/** A host and its addresses share their grants, including the addresses that the operations give to the host. */
export function storedGrantsOf(
  view: StateView,
  [kind, name]: GrantOwner,
  operations: Operations,
): StoredGrants {
  const registry = view.registry();
  if (kind === 'range') return { clients: [], grants: [registry.range(name) ?? []].flat() };
  const put = operations
    .filter((one) => one.type === 'putHost')
    .find((one) => (kind === 'host' ? one.name === name : [one.addresses, one.macs].flat().includes(name)));
  const host = registry.host(kind === 'host' ? name : (put?.name ?? registry.binding(name)?.host ?? ''));
  return {
    clients: [
      kind === 'client' ? name : [],
      host?.addresses ?? [],
      put?.addresses ?? [],
      put?.macs ?? [],
    ].flat(),
    grants: [host?.parked ?? [], (host?.next ?? []).map(([, grant]) => grant)].flat(),
  };
}
