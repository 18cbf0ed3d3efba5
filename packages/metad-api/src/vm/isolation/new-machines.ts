import type { AccessChange } from '@metad/kv-store/internal/vm';
import { dataPathOf } from '@metad/kv-store/internal/vm/host-model';
import { quote } from '../../core/render/quote.ts';
import type { StateAfterWrite } from './state-after-write.ts';
import { describeNetworks, describeOwner, type NamedWarning } from './warning-texts.ts';

/**
 * Warns if machines of another network or tenant can newly read a host's data (`/nodes/NAME`) and boot files, because
 * their requests count as the host's. That happens if the host takes an address from another tenant, gets another
 * network or tenant, or gets older values back through an undo.
 */
export function* newMachines(change: AccessChange, state: StateAfterWrite): Iterable<string | NamedWarning> {
  if (change.type === 'restored') {
    const { name, after } = change;
    yield `this lets the host ${quote(name)} (${describeOwner(after)}) read values at ${quote(dataPathOf(name))} that the undo restores. The host has changed since those values were written, so check that they do not belong to another tenant`;
  }
  if (change.type !== 'host' || change.after === null) return;
  const { name, before, after } = change;
  for (const [address] of after.addresses) {
    const { id = after.id, tenant = '' } = state.formerOwner(address) ?? {};
    if (id === after.id || tenant === '' || tenant === after.tenant) continue;
    yield `this lets a machine of the tenant ${quote(tenant)} read the data and boot files of the host ${quote(name)} for as long as it uses ${address}; disconnect that machine`;
  }
  if (before?.id !== after.id) return;
  const addedNetworks = after.networks.filter((network) => !before.networks.includes(network));
  const opensTo = (reader: string): NamedWarning => {
    const facts = `exists (${describeOwner(before)}); this lets ${reader} read its data and boot files`;
    return { text: `the host ${quote(name)} ${facts}`, name, facts };
  };
  if (addedNetworks.length > 0) yield opensTo(`the ${describeNetworks(addedNetworks)}`);
  // Giving a host its first tenant is harmless, unless the write also adds an address.
  const hasNewMachine = after.addresses.some(([address]) => state.formerOwner(address) !== before);
  if (before.tenant === after.tenant || (before.tenant === '' && !hasNewMachine)) return;
  const tenant = after.tenant === '' ? 'any tenant' : `the tenant ${quote(after.tenant)}`;
  yield opensTo(tenant);
}
