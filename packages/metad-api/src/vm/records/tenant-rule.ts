import type { Version } from '@metad/kv-store';
import { networkNameOf, type StateView, TENANT_RULE_LEVEL } from '@metad/kv-store/internal';
import {
  dataPathOf,
  type HostRecord,
  hostsWithUuid,
  TENANT_RECORDS,
  type VmFacts,
} from '@metad/kv-store/internal/vm';
import type { EnrollmentRefusal } from '../../client/vm/not-enrolled.ts';
import { addressOf } from '../../core/http/client-name.ts';
import { createMark, type MarkContext, tenantBeforeRestore } from './tenant-mark.ts';

// A VM belongs to one tenant, with all its NICs, and so does a host. Only an action on that VM or host changes its tenant.
//
// This file says which tenant a VM has, and which VM a host serves. Where a network is the only evidence,
// checks/tenant-changes.ts records the tenant before the network passes to another tenant.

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
  /** Returns the mark of a NIC: see tenant-mark.ts. */
  readonly markOf?: (nic: string) => string | undefined;
}

/** The host that has a NIC. */
export interface Holder extends MarkContext {
  readonly host: string;
  /** The version that gave it the NIC. */
  readonly since: Version;
  readonly tenant: string;
  /** The version of the host's record. */
  readonly version: Version;
  /** The mark of the VM that the host serves. It is the same on all nodes. */
  readonly mark: string;
  /**
   * The only VM that the host serves. A registered host has none, and serves any VM with its MAC address, unless the
   * network has passed to another tenant, whose VMs may reuse that address.
   */
  readonly uuid: string | undefined;
  /** The VMs that have this NIC, but were left behind by another tenant. */
  readonly strangers: readonly string[] | undefined;
}

/** An unknown tenant, which is '', differs from no other. */
function differ(tenant: string, other: string): boolean {
  return tenant !== other && tenant !== '' && other !== '';
}

export function isForeign(view: StateView, tenant: string, nic: string): boolean {
  return tenant !== '' && differ(tenant, tenantOfNetwork(view, networkNameOf(nic)));
}

export function recordPrefixOf(nic: string): string {
  return `${TENANT_RECORDS}${addressOf(nic)}@${networkNameOf(nic)}/`;
}

function readRecords(view: StateView, prefix: string): TenantRecord[] {
  return view.settings(prefix).map(([, text]) => JSON.parse(text));
}

export function recordOf(view: StateView, nic: string, { id }: HostRecord): TenantRecord | undefined {
  return readRecords(view, recordPrefixOf(nic)).find(({ host }) => host === id);
}

export function tenantOfNetwork(view: StateView, network: string): string {
  return view.registry().tenants().ofNetwork(network);
}

export function tenantOfHost(view: StateView, name: string, host: HostRecord): string {
  if (host.tenant !== '') return host.tenant;
  // While nodes of 0.11.0 keep the cluster at a lower level, only the records of its NICs keep the tenant of a host.
  const nics = view.featureLevel() < TENANT_RULE_LEVEL ? host.addresses : [];
  const recorded = nics.map((nic) => recordOf(view, nic, host)?.tenant).find(Boolean);
  return recorded ?? view.registry().tenants().ofBranch(dataPathOf(name));
}

/** Returns the tenant of a VM that `nic` gives no host, or '' if only the present networks of its NICs tell. */
export function tenantOfVm(view: StateView, nic: string, vm: KnownVm): string {
  const record = macsOf(vm)
    .flatMap((mac) => readRecords(view, `${TENANT_RECORDS}${mac}@`))
    .find(({ host, uuid }) => host === undefined && (uuid === '' || uuid === vm.uuid));
  return (
    record?.tenant ||
    tenantBeforeRestore(vm.markOf?.(nic), { readAt: view.version(), skipped: view.skippedVersions() }) ||
    (vm.home ? tenantOfNetwork(view, vm.home) : '')
  );
}

export function readHolder(view: StateView, nic: string): Holder | null {
  const binding = view.registry().binding(nic);
  const row = binding && view.registry().row('host', binding.host);
  if (binding === undefined || row === undefined) return null;
  const host: HostRecord = JSON.parse(row.value);
  const [tenant, skipped] = [tenantOfHost(view, binding.host, host), view.skippedVersions()];
  const records = host.enrolled ? [] : readRecords(view, recordPrefixOf(nic));
  const own = records.find((one) => one.host === host.id);
  const strangers = records.filter((one) => one.host === undefined && differ(one.tenant, tenant));
  return {
    host: binding.host,
    since: binding.since,
    tenant,
    version: row.version,
    readAt: view.version(),
    skipped,
    mark: createMark(tenant, Math.max(row.version, skipped.restoredAt)),
    uuid: own && isForeign(view, tenant, nic) ? own.uuid : host.enrolled?.uuid,
    strangers: strangers.length > 0 ? strangers.map(({ uuid }) => uuid) : undefined,
  };
}

/** Whether a VM has the MAC address of a host, but is not that host's VM. This is in the path of every read. */
export function isOtherVm(holder: Holder | null, uuid = '', mark?: string): boolean {
  if (holder === null) return false;
  if (differ(holder.tenant, tenantBeforeRestore(mark, holder, holder.version))) return true;
  return holder.uuid === undefined ? holder.strangers?.includes(uuid) === true : holder.uuid !== uuid;
}

type RunningVm = Pick<KnownVm, 'nics' | 'uuid' | 'markOf'>;

/** A NIC is `refused` if the host of another VM has it. */
export function accessOfNic(view: StateView, nic: string, vm: RunningVm): 'served' | 'refused' | 'none' {
  const holder = readHolder(view, nic);
  if (holder === null) return view.registry().row('unnamed', nic) ? 'served' : 'none';
  return isOtherVm(holder, vm.uuid, vm.markOf?.(nic)) ? 'refused' : 'served';
}

export function isServed(view: StateView, vm: RunningVm): boolean {
  return vm.nics.some((nic) => accessOfNic(view, nic, vm) === 'served');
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
      return isForeign(view, tenantOfHost(view, name, host), nic)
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
