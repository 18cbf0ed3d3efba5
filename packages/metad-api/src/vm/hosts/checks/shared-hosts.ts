import type { Operations } from '@metad/kv-store';
import { isMacClient } from '@metad/kv-store/internal';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import { storedMacs } from '../../boot-files/checks/file-warnings.ts';
import type { GatewayContacts } from '../../gateways/status/gateway-contacts.ts';

const SHARED =
  "the host's MAC addresses belong to several running VMs, which then share its data and its identity; a clone needs its own UUID and its own host";

/** Warns if a write gives a host the NICs of several running VMs, as when a clone is taken for its original. */
export function warningsOfSharedHosts(
  operations: Operations,
  { feed, gatewayContacts }: { readonly feed: ChangeFeed; readonly gatewayContacts: GatewayContacts },
): string[] {
  const shared = new Set<string>();
  for (const one of operations) {
    if (one.type !== 'putHost' && !(one.type === 'bindAddress' && isMacClient(one.address))) continue;
    const macs = one.type === 'putHost' ? (one.macs ?? []) : [...storedMacs(one.name, feed), one.address];
    // One report of each NIC is enough, whichever gateway has sent it: a VM has two gateways while it migrates.
    const vms = macs.flatMap((mac) => gatewayContacts.find([mac]).slice(0, 1));
    if (vms.some(({ name, uuid }) => name !== vms[0]?.name || uuid !== vms[0].uuid)) shared.add(one.name);
  }
  const [first, ...others] = shared;
  if (first === undefined) return [];
  return [`${JSON.stringify(first)}${others.length > 0 ? ` and ${others.length} more` : ''}: ${SHARED}`];
}
