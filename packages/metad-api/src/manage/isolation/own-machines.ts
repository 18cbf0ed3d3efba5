import type { AccessChange } from '@metad/kv-store/internal';
import { dataPathOf, isSameGrant, NO_GRANT } from '@metad/kv-store/internal/host-model';
import { quote } from '../../render/quote.ts';
import type { AfterWrite } from './after-write.ts';
import { listOf, placeOf } from './wording.ts';

/** Warns where machines of another network or tenant come to count as a host, and so read all that is its own. */
export function* newMachines(change: AccessChange, state: AfterWrite): Iterable<string> {
  if (change.type === 'restored') {
    const { name, after } = change;
    yield `this lets the host ${quote(name)} (${placeOf(after)}) read values at ${quote(dataPathOf(name))} that are older than its last change`;
  }
  if (change.type !== 'host' || change.after === null) return;
  const { name, before, after } = change;
  for (const [address] of after.addresses) {
    const { id = after.id, tenant = '' } = state.formerOwner(address) ?? {};
    if (id === after.id || tenant === '' || tenant === after.tenant) continue;
    yield `this lets a machine of the tenant ${quote(tenant)} read the data and boot files of the host ${quote(name)} ` +
      `for as long as it uses ${address}; disconnect it`;
  }
  if (before?.id !== after.id) return;
  const added = after.networks.filter((network) => !before.networks.includes(network));
  const exists = `the host ${quote(name)} exists (${placeOf(before)})`;
  if (added.length > 0) yield `${exists}; this lets the ${listOf(added)} read its data and boot files`;
  // A first tenant only says whose the present machines are.
  const hasNewMachine = after.addresses.some(([address]) => state.formerOwner(address) !== before);
  if (before.tenant === after.tenant || (before.tenant === '' && !hasNewMachine)) return;
  const tenant = after.tenant === '' ? 'any tenant' : `the tenant ${quote(after.tenant)}`;
  yield `${exists}; this lets ${tenant} read its data and boot files`;
}

/** Whether an address leaves a registered host, and has another owner or a grant of its own at once. */
export function hasHandover(changes: readonly AccessChange[]): boolean {
  const hosts = changes.filter((change) => change.type === 'host');
  const owners = new Map(
    hosts.flatMap(({ before }) => before?.addresses.map(([one]) => [one, before.id] as const) ?? []),
  );
  return changes.some((change) => {
    if (change.type === 'client') return owners.has(change.name) && !isSameGrant(change.after, NO_GRANT);
    const after = change.type === 'host' ? change.after : null;
    return after?.addresses.some(([address]) => (owners.get(address) ?? after.id) !== after.id);
  });
}
