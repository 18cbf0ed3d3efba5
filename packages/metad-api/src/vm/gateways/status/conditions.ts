import { isMacClient, networkNameOf, type StateView } from '@metad/kv-store/internal';
import { type HostRecord, hostsWithUuid, lowerAscii } from '@metad/kv-store/internal/vm';
import type { HostCondition } from '../../../client/vm/delivery-vms.ts';
import { addressOf } from '../../../core/http/client-name.ts';
import { readNetwork } from '../../networks/networks.ts';
import { isServed, tenantOfHost, tenantOfNetwork } from '../../records/tenant-rule.ts';
import { type Diagnosis, describeCondition } from './condition-messages.ts';
import type { SeenVm, VmLookup } from './vm-index.ts';

// Compares a host with the VMs that the hypervisors report. All tools show this result, and none reasons on its own.
//
// A VM's owner can copy a MAC address or a UUID, so neither alone shows whose VM it is. A VM is the host's own if the host
// would serve it, or if it has the fingerprint that was stored at the enrollment.

interface Match {
  readonly vm: SeenVm;
  readonly hasUuid: boolean;
  readonly hasMac: boolean;
  readonly hasFingerprint: boolean;
  /** Whether the host serves the VM, or would serve it if it were running. */
  readonly fits: boolean;
}

const isRunning = (vm: SeenVm): boolean => vm.nics.length > 0;

/**
 * Returns null for a host that is not enrolled, unless a VM matches it. `gatewaysWithoutList` lists the gateways whose VMs
 * are missing from `vms`. Only a caller that has queried all gateways can pass it, and only with an empty list is a VM
 * `gone`.
 */
export function conditionOf(
  view: StateView,
  name: string,
  host: HostRecord,
  vms: VmLookup,
  gatewaysWithoutList?: readonly string[],
): HostCondition | null {
  const [best, ...others] = findMatches(view, name, host, vms);
  if (best === undefined) {
    const code = gatewaysWithoutList?.length === 0 ? 'gone' : 'unknown';
    return host.enrolled ? describeCondition(name, host, { code, gatewaysWithoutList }) : null;
  }
  const isAnother = ({ uuid, nics }: SeenVm) =>
    nics.some((nic) => uuid !== best.vm.uuid || !best.vm.nics.includes(nic));
  const rival = others.find(({ vm, fits }) => !fits && isAnother(vm))?.vm;
  const original = findOriginal(host, best, vms);
  const found = { vm: best.vm, rival, original, isOwn: best.fits || best.hasFingerprint };
  if (best.vm.transient) return describeCondition(name, host, { ...found, code: 'transient' });
  const diagnosis = best.fits
    ? diagnoseServed(view, name, host, best.vm)
    : diagnoseUnserved(view, name, host, best);
  // Two running VMs with one fingerprint prove nothing, and an invited learner can make up a VM.
  const hasTwin = others.some(({ vm, hasFingerprint }) => hasFingerprint && isRunning(vm));
  const isSafe = diagnosis.isSafe && !hasTwin && !best.vm.source.isUntrusted;
  return describeCondition(name, host, { ...found, ...diagnosis, isSafe });
}

/** A copy with both the UUID and the MAC address is served, so only the fingerprint gives it away. */
function findOriginal({ enrolled }: HostRecord, { vm, fits, hasFingerprint }: Match, vms: VmLookup) {
  if (!enrolled?.proof || !fits || hasFingerprint || !isRunning(vm)) return undefined;
  return vms
    .find([enrolled.proof])
    .find((one) => !one.transient && (one.source === vm.source || !isDefinitionOf(vm, one)));
}

/** Whether a lower-case search text is a part of the present name of an enrolled host's VM. */
export function hasVmNamed(
  view: StateView,
  name: string,
  vms: VmLookup,
  text: string,
  host = view.registry().host(name),
): boolean {
  const [best] = host?.enrolled ? findMatches(view, name, host, vms) : [];
  return best !== undefined && (best.fits || best.hasFingerprint) && lowerAscii(best.vm.name).includes(text);
}

/** Returns the VMs that may be the host's, the likeliest first. */
function findMatches(view: StateView, name: string, host: HostRecord, vms: VmLookup): Match[] {
  const { enrolled, addresses } = host;
  // A reattached host keeps its first UUID as its instance id, and so is in the way of a VM with that UUID.
  const instanceId = lowerAscii(host.instanceId);
  const uuid = enrolled?.uuid ?? instanceId;
  const macs = addresses.filter(isMacClient).map(addressOf);
  const matches = vms.find([uuid, instanceId, enrolled?.proof ?? '', ...macs]).flatMap((vm): Match | [] => {
    const [hasUuid, hasFingerprint] = [vm.uuids.includes(uuid), vm.proof === enrolled?.proof];
    const hasMac = vm.macs.some((mac) => macs.includes(mac));
    // The files of a stopped VM don't tell its networks.
    const hasNic = isRunning(vm)
      ? vm.nics.some((nic) => addresses.includes(nic))
      : hasMac || vm.macs.length === 0;
    const fits = hasNic && (enrolled ? hasUuid : isServed(view, vm));
    if (enrolled === undefined && !(isRunning(vm) && (hasNic || hasUuid))) return [];
    return hasUuid || hasFingerprint || fits || !fitsOtherHost(view, name, vm)
      ? { vm, hasUuid, hasMac, hasFingerprint, fits }
      : [];
  });
  const running = matches.filter(({ vm }) => isRunning(vm));
  return matches.filter(({ vm }) => !running.some((one) => isDefinitionOf(one.vm, vm))).sort(byLikelihood);
}

/** Sorts the likeliest VM first. The first criterion in which two matches differ decides. */
function byLikelihood(a: Match, b: Match): number {
  const prefer = (criterion: (match: Match) => boolean) => Number(criterion(b)) - Number(criterion(a));
  return (
    prefer(({ vm, fits }) => fits && isRunning(vm)) ||
    prefer(({ vm, hasFingerprint }) => hasFingerprint && isRunning(vm)) ||
    prefer(({ vm, fits }) => fits && !vm.transient) ||
    prefer(({ vm, hasFingerprint }) => hasFingerprint && !vm.transient) ||
    prefer(({ hasUuid }) => hasUuid) ||
    prefer(({ vm }) => !vm.transient) ||
    prefer(({ hasMac }) => hasMac) ||
    prefer(({ vm }) => isRunning(vm))
  );
}

/** An inventory lists the running VMs too, and a migration may leave a definition behind. */
function isDefinitionOf(running: SeenVm, { nics, name, uuid, macs }: SeenVm): boolean {
  return (
    nics.length === 0 &&
    name === running.name &&
    uuid === running.uuid &&
    macs.some((mac) => running.macs.includes(mac))
  );
}

/** Networks may use the same MAC addresses. So a VM that has a host of its own raises no doubt about another. */
function fitsOtherHost(view: StateView, name: string, { uuids, macs }: SeenVm): boolean {
  const registry = view.registry();
  return uuids
    .flatMap((uuid) => hostsWithUuid(registry, uuid))
    .some(
      (other) =>
        other !== name && registry.host(other)?.addresses.some((one) => macs.includes(addressOf(one))),
    );
}

/** Returns the tenant of a NIC's network. One of the host's own networks defaults to the host's tenant. */
function tenantOfNic(view: StateView, host: HostRecord, hostTenant: string, nic: string): string {
  const network = networkNameOf(nic);
  if (host.networks.includes(network)) return readNetwork(view, network)?.tenant ?? hostTenant;
  return tenantOfNetwork(view, network);
}

/** The host serves this VM. Finds what has changed nevertheless: the VM's UUID, its set of NICs, or its name. */
function diagnoseServed(view: StateView, name: string, host: HostRecord, vm: SeenVm): Diagnosis {
  const [registry, tenant, { enrolled }] = [view.registry(), tenantOfHost(view, name, host), host];
  if (enrolled && vm.uuid !== enrolled.uuid) return { code: 'otherUuid', isInSnapshot: true };
  const unbound = vm.nics
    .filter((nic) => !host.addresses.includes(nic) && readNetwork(view, networkNameOf(nic))?.enroll)
    .filter((nic) => !registry.binding(nic) && !registry.row('unnamed', nic));
  const added = unbound.find((nic) => tenantOfNic(view, host, tenant, nic) === tenant);
  if (added) return { code: 'otherNic', added, isSafe: vm.key !== undefined };
  if (unbound[0])
    return {
      code: 'otherTenant',
      added: unbound[0],
      tenants: [tenant, tenantOfNic(view, host, tenant, unbound[0])],
    };
  if (enrolled && vm.name !== '' && vm.name !== enrolled.vm) return { code: 'renamed' };
  return { code: isRunning(vm) ? 'running' : 'stopped' };
}

/** The host does not serve this VM. Finds out why, and whether the host can safely be reattached to it. */
function diagnoseUnserved(view: StateView, name: string, host: HostRecord, match: Match): Diagnosis {
  const { vm, hasUuid, hasFingerprint } = match;
  if (vm.uuid === '') return { code: 'noUuid' };
  const [registry, tenant] = [view.registry(), tenantOfHost(view, name, host)];
  const nics = vm.nics.filter(
    (nic) =>
      (host.enrolled && host.addresses.includes(nic)) || tenantOfNic(view, host, tenant, nic) === tenant,
  );
  const foreign = vm.nics.map((nic) => tenantOfNic(view, host, tenant, nic)).find((one) => one !== '');
  if (nics.length === 0 && tenant !== '' && foreign)
    return { code: 'otherTenant', tenants: [tenant, foreign] };
  const owners = [
    ...hostsWithUuid(registry, vm.uuid),
    ...nics.map((nic) => registry.binding(nic)?.host ?? name),
  ];
  const blocker = owners.find((one) => one !== name);
  return {
    code: hasUuid ? 'otherNic' : 'otherUuid',
    nics,
    blocker,
    isSafe: hasFingerprint && nics.length > 0 && blocker === undefined,
  };
}
