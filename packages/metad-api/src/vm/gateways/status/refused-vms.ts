import { networkNameOf, type StateView } from '@metad/kv-store/internal';
import { DEFAULT_ENROLL_LIMIT, type EnrolledCounts } from '@metad/kv-store/internal/vm';
import type { NetworkEnrollment } from '../../../client/vm/managed-gateways.ts';
import { enrollmentAdvice } from '../../../client/vm/not-enrolled.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../../core/steps.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import { type Networks, readNetwork } from '../../networks/networks.ts';
import { explainNotEnrolled } from '../../records/enrollment.ts';
import { isServed } from '../../records/tenant-rule.ts';
import { conditionOf } from './conditions.ts';
import type { GatewayContacts } from './gateway-contacts.ts';
import type { SeenVm, VmLookup } from './vm-index.ts';

// Finds the running VMs that a gateway serves, but that get no metadata from the nodes. It uses the gateways' reports,
// because such a VM may be offline, and never send a request.

const MAX_EXAMPLES = 3;
const NEAR_LIMIT = 0.9;
/** A new VM has this long to request its boot files, or to be registered. */
const FIRST_BOOT_MS = 300_000;

/** Why a NIC of a running VM gets no host. If the VM is the best match of the host in its way, that host's remedy applies. */
export function refusalOf(
  view: StateView,
  nic: string,
  vm: SeenVm,
  vms: VmLookup,
  counts?: EnrolledCounts,
): { readonly cause: string; readonly problem: string; readonly remedy: string } | null {
  const { uuid, nics, tags = [] } = vm;
  const notEnrolled = explainNotEnrolled(view, nic, { ...vm, nics: [nic, ...nics], tags }, counts);
  const advice = notEnrolled && enrollmentAdvice({ notEnrolled, reason: null });
  if (!advice) return null;
  const { cause, host: name = '' } = notEnrolled;
  const host = view.registry().host(name);
  const condition = host && conditionOf(view, name, host, vms);
  const hasRemedy = condition?.command || (cause === 'uuidTaken' && condition?.code === 'otherTenant');
  const isReady = hasRemedy && condition.vm?.uuid === uuid && condition.vm.nics.includes(nic);
  return { cause, problem: advice.problem, remedy: (isReady ? condition.remedy : advice.remedy) ?? '' };
}

export function countEnrolled(view: StateView, network: string): number {
  return view.registry().span('enrolled', { prefix: `${network}/`, limit: Number.MAX_SAFE_INTEGER }).count;
}

/**
 * Returns null if the VM gets metadata on any NIC, or is new and can still get a host. Nothing shows that a VM needs
 * metadata if it has no host anywhere, and none of its networks enrolls or holds unregistered guests.
 */
function findRefusal(view: StateView, vm: SeenVm, contacts: GatewayContacts, counts: EnrolledCounts) {
  if (isServed(view, vm)) return null;
  const refusals = [];
  for (const nic of vm.nics) {
    const refusal = refusalOf(view, nic, vm, contacts.vms, counts);
    const { enroll, holdUnregistered } = readNetwork(view, networkNameOf(nic)) ?? {};
    const isOverdue = contacts.runningMs(vm, nic) >= FIRST_BOOT_MS;
    if (refusal !== null) refusals.push({ ...refusal, nic });
    else if (enroll) {
      const advice = enrollmentAdvice({ notEnrolled: { cause: 'notAsked', nic }, reason: null });
      return isOverdue && advice ? { nic, problem: advice.problem, remedy: advice.remedy ?? '' } : null;
    } else if (holdUnregistered && isOverdue) {
      const remedy = `register it with metadctl host add NAME ${nic}`;
      refusals.push({
        cause: 'unregistered',
        nic,
        problem: 'not registered, so its boot has to wait',
        remedy,
      });
    }
  }
  // The remedy for a NIC in a network of the VM's own tenant is the most useful.
  return refusals.find(({ cause }) => cause !== 'otherTenant') ?? refusals[0] ?? null;
}

/** For health and the metrics. It lists the networks that enroll, and any other network that has a refused VM. */
export function* readEnrollment({
  feed,
  networks,
  gatewayContacts,
}: {
  readonly feed: ChangeFeed;
  readonly networks: Networks;
  readonly gatewayContacts: GatewayContacts;
}): Steps<NetworkEnrollment[]> {
  const all = new Map<string, NetworkEnrollment>();
  const [meter, counts, seen] = [new StepMeter(), new Map<string, number>(), new Set<string>()];
  const statusOf = (network: string): NetworkEnrollment => {
    const hosts = feed.read((view) => countEnrolled(view, network));
    const { enroll, enrollLimit } = networks.get(network) ?? {};
    const limit = enrollLimit ?? DEFAULT_ENROLL_LIMIT;
    const nearLimit = enroll !== undefined && hosts >= NEAR_LIMIT * limit;
    return { network, hosts, limit, nearLimit, refused: 0, examples: [] };
  };
  for (const [network] of networks.enrolling) {
    const status = statusOf(network);
    all.set(network, status);
    if (meter.shouldYieldAfter(QUERY_COST + status.hosts)) yield;
    if (!feed.isLive) return [];
  }
  for (const vm of gatewayContacts.vms.all()) {
    if (meter.shouldYieldAfter(1 + 4 * QUERY_COST * vm.nics.length)) yield;
    if (!feed.isLive) return [];
    const refusal = vm.nics.length > 0 && feed.read((view) => findRefusal(view, vm, gatewayContacts, counts));
    // During a migration, two gateways report the VM.
    if (!refusal || seen.has(refusal.nic + vm.uuid)) continue;
    const { nic, problem, remedy } = refusal;
    seen.add(nic + vm.uuid);
    const status = all.get(networkNameOf(nic)) ?? statusOf(networkNameOf(nic));
    const examples = [...status.examples, { vm: vm.name || nic, problem, remedy }].slice(0, MAX_EXAMPLES);
    all.set(status.network, { ...status, refused: status.refused + 1, examples });
  }
  return [...all.values()].sort((a, b) => (a.network < b.network ? -1 : 1));
}
