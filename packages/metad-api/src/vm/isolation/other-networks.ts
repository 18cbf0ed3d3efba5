import { type Grant, networkNameOf, type StateView } from '@metad/kv-store/internal';
import { NO_GRANT } from '@metad/kv-store/internal/portable';
import {
  type AccessChange,
  dataPathOf,
  ownedBranchOf,
  reachOf,
  recordOfBranch,
} from '@metad/kv-store/internal/vm';
import { nextGrant } from '@metad/kv-store/internal/vm/host-model';
import { quote } from '../../core/render/quote.ts';
import type { StateAfterWrite } from './state-after-write.ts';
import { describeNetworks, describeOwner, type NamedWarning } from './warning-texts.ts';

// The isolation warnings about machines that a write lets read a host of another network. Networks without tenants are
// not kept apart, so these warnings are all that tells the operator.

/**
 * Warns if other machines can newly read a host's data and boot files, because their requests count as the host's. That
 * happens if the host takes an address from another tenant, or gets another network or tenant.
 */
export function* newMachines(change: AccessChange, state: StateAfterWrite): Iterable<string | NamedWarning> {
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

/** Warns if a grant newly leads to a host in another network, unless that host's tenant protects it. */
export function* newReads(change: AccessChange, view: StateView, state: StateAfterWrite): Iterable<string> {
  for (const { reader, network, before, after } of grantsIn(change)) {
    const known = new Set(reachOf(before).map(String));
    for (const [path, target] of reachOf(after)) {
      if (known.has(String([path, target])) || (change.type === 'host' && target === dataPathOf(change.name)))
        continue;
      if (target === '/nodes' && hasOtherNetwork(view, network))
        yield `this lets ${reader} read data of the hosts of other networks, below "/nodes"`;
      const [kind, name] = recordOfBranch(target);
      const host = ownedBranchOf(target) !== null && kind === 'host' ? state.host(view, name) : null;
      if (
        host?.tenant === '' &&
        !host.networks.includes(network) &&
        view.registry().tenants().ofBranch(target) === ''
      )
        yield `this lets ${reader} read data of the host ${quote(name)} (${describeOwner(host)})`;
    }
  }
}

interface GrantChange {
  /** For a message. */
  readonly reader: string;
  readonly network: string;
  readonly before: Grant;
  readonly after: Grant;
}

function grantsIn(change: AccessChange): GrantChange[] {
  if (change.type === 'client' || change.type === 'range') {
    const { type, name, before, after } = change;
    const reader = type === 'range' ? `the range ${name}` : name;
    return [{ reader, network: networkNameOf(name), before: before ?? NO_GRANT, after: after ?? NO_GRANT }];
  }
  if (change.type !== 'host' || change.after === null) return [];
  const { name, after } = change;
  const before = change.before?.id === after.id ? change.before : null;
  const [grantsBefore, byNetwork] = [
    new Map(before?.addresses),
    Map.groupBy(after.addresses, ([one]) => networkNameOf(one)),
  ];
  return after.networks.flatMap((network) => {
    const reader = `the host ${quote(name)} (${describeOwner({ networks: [network], tenant: after.tenant })})`;
    const next = before?.networks.includes(network) ? nextGrant(before, network) : NO_GRANT;
    // In a network where the host has no address, the grant of its next address applies.
    const grants = byNetwork.get(network) ?? [['', nextGrant(after, network)] as const];
    return grants.map(([address, grant]) => ({
      reader,
      network,
      before: address === '' ? next : (grantsBefore.get(address) ?? NO_GRANT),
      after: grant,
    }));
  });
}

/** The index `member` has a row `NETWORK/HOST` for each network of each host, in sorted order. */
function hasOtherNetwork(view: StateView, network: string): boolean {
  return [undefined, `${network}/\u{10ffff}`].some((after) =>
    view
      .registry()
      .names('member', { after, limit: 1 })
      .some((row) => !row.startsWith(`${network}/`)),
  );
}
