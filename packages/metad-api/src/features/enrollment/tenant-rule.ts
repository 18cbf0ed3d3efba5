import type { StateView } from '@metad/kv-store';
import {
  type HostRecord,
  hostsWithUuid,
  networkNameOf,
  tenantOfNetwork,
  type VmFacts,
} from '@metad/kv-store/internal';
import type { EnrollmentRefusal } from '../../client/not-enrolled.ts';
import { addressOf } from '../../core/http/client-name.ts';

// A VM belongs to one tenant, with all its NICs, and so does a host. Only an action on that VM or host changes its tenant.
//
// This file says which tenant that is, whatever has happened to the networks, VLANs and assignments. Where a network is the
// only evidence, checks/tenant-changes.ts records the tenant before the network passes to another tenant.

export const TENANT_RECORDS = 'gateway/tenant/';

/** Whose NIC this was when its network changed its tenant. */
export interface TenantRecord {
  readonly tenant: string;
  /** The VM that had the NIC, or '' if the gateway did not report its UUID. */
  readonly uuid: string;
  /** The id of the NIC's host, if it had one. */
  readonly host?: string;
}

/** What a gateway knows about a running VM. */
export interface KnownVm extends Omit<VmFacts, 'network'> {
  /** The MAC addresses of the NICs that the gateway does not serve. */
  readonly otherMacs?: readonly string[] | undefined;
  /** The network that the VM was in before another of its NICs got a network. */
  readonly home?: string | undefined;
}

/** The name of the record of a NIC's host. With `uuid`, it is that of a VM that has the NIC, but not its host. */
export function recordNameOf(nic: string, uuid?: string): string {
  return `${TENANT_RECORDS}${addressOf(nic)}@${networkNameOf(nic)}${uuid === undefined ? '' : `/${uuid}`}`;
}

export function recordOf(view: StateView, nic: string, { id }: HostRecord): TenantRecord | undefined {
  const record: TenantRecord = JSON.parse(view.setting(recordNameOf(nic)) || '{}');
  return record.host === id ? record : undefined;
}

export function tenantOfHost(view: StateView, host: HostRecord): string {
  if (host.tenant !== '') return host.tenant;
  const registry = view.registry();
  const evidence = [
    ...host.addresses.map((nic) => recordOf(view, nic, host)?.tenant),
    ...host.networks.map((network) => tenantOfNetwork(registry, network)),
    ...(host.profiles ?? []).map((name) => registry.profile(name)?.tenant),
  ];
  return evidence.find(Boolean) ?? '';
}

/**
 * Returns the UUID of the only VM that a host serves on this NIC. A registered host serves any VM with its MAC address,
 * unless the network has since passed to another tenant, whose VMs may reuse that address.
 */
export function onlyVmOf(view: StateView, nic: string, host: HostRecord): string | undefined {
  if (host.enrolled) return host.enrolled.uuid;
  const record = recordOf(view, nic, host);
  return record && isForeign(view, tenantOfHost(view, host), nic) ? record.uuid : undefined;
}

/** Returns the UUIDs of the VMs that have the MAC address of a registered host, but were left behind by another tenant. */
export function strangersOf(view: StateView, nic: string, host: HostRecord): string[] {
  return view.settings(recordNameOf(nic, '')).flatMap(([, text]) => {
    const { tenant, uuid }: TenantRecord = JSON.parse(text);
    return [tenant, ''].includes(tenantOfHost(view, host)) ? [] : uuid;
  });
}

/** Whether the network of `nic` belongs to another tenant. An unknown tenant, which is '', differs from no other. */
export function isForeign(view: StateView, tenant: string, nic: string): boolean {
  return tenant !== '' && ![tenant, ''].includes(tenantOfNetwork(view.registry(), networkNameOf(nic)));
}

function macsOf({ nics, otherMacs = [] }: KnownVm): string[] {
  return [...new Set([...nics.map(addressOf), ...otherMacs])];
}

/**
 * Finds the host that a VM already has, although `nic` is not one of the host's NICs. The MAC addresses of enrolled hosts
 * are ignored, because the owner of a VM chooses its MAC address, and could block other tenants.
 */
export function findHostOfVm(view: StateView, nic: string, vm: KnownVm): EnrollmentRefusal | null {
  const registry = view.registry();
  const registered = macsOf(vm)
    .flatMap((mac) => registry.clientsWithMac(mac))
    .flatMap((client): EnrollmentRefusal | [] => {
      const name = registry.binding(client)?.host ?? '';
      const host = registry.host(name);
      if (host === undefined || host.enrolled) return [];
      return isForeign(view, tenantOfHost(view, host), nic)
        ? { cause: 'otherTenant', host: name, nic: client }
        : { cause: 'vmMoved', host: name, nic };
    });
  const best = registered.find(({ cause }) => cause === 'vmMoved') ?? registered[0];
  if (best !== undefined) return best;
  const [withUuid] = vm.uuid === '' ? [] : hostsWithUuid(registry, vm.uuid);
  if (withUuid !== undefined) return { cause: 'uuidTaken', host: withUuid, nic };
  const [withProof] = vm.proof ? registry.hostsBy('vm', vm.proof, { limit: 1 }) : [];
  return withProof === undefined ? null : { cause: 'vmHasHost', host: withProof, nic };
}

/** Returns the tenant of a VM without a host, or '' if only the present networks of its NICs tell. */
export function tenantOfVm(view: StateView, vm: KnownVm): string {
  const record = macsOf(vm)
    .flatMap((mac) => view.settings(`${TENANT_RECORDS}${mac}@`))
    .map(([, text]): TenantRecord => JSON.parse(text))
    .find(({ host, uuid }) => host === undefined && (uuid === '' || uuid === vm.uuid));
  return record?.tenant ?? (vm.home ? tenantOfNetwork(view.registry(), vm.home) : '');
}
