import type { StateView } from '@metad/kv-store';
import { DEFAULT_ENROLL_LIMIT, type EnrolledCounts, networkNameOf } from '@metad/kv-store/internal';
import type { NetworkEnrollment } from '../../../client/managed-gateways.ts';
import { enrollmentAdvice } from '../../../client/not-enrolled.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../../core/steps.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import { explainNotEnrolled, isOtherVm, readHolder } from '../../enrollment/enrollment.ts';
import type { Networks } from '../../networks/networks.ts';
import { conditionOf } from './conditions.ts';
import type { GatewayContacts } from './gateway-contacts.ts';
import type { SeenVm, VmLookup } from './vm-index.ts';

// Finds the running VMs that can't get a host. It uses the gateways' reports, because such a VM may be offline, and never
// send a request.

const MAX_EXAMPLES = 3;
const NEAR_LIMIT = 0.9;

/** Why a NIC of a running VM gets no host. If the VM is the best match of the host in its way, that host's remedy applies. */
export function refusalOf(
  view: StateView,
  nic: string,
  vm: SeenVm,
  vms: VmLookup,
  counts?: EnrolledCounts,
): { readonly problem: string; readonly remedy: string } | null {
  const { uuid, nics, tags = [], proof } = vm;
  const notEnrolled = explainNotEnrolled(view, nic, { uuid, nics: [nic, ...nics], tags, proof }, counts);
  const advice = notEnrolled && enrollmentAdvice({ notEnrolled, reason: null });
  if (!advice) return null;
  const { host: name = '' } = notEnrolled;
  const host = view.registry().host(name);
  const condition = host && conditionOf(view, name, host, vms);
  const isReady = condition?.command && condition.vm?.uuid === uuid && condition.vm.nics.includes(nic);
  return { problem: advice.problem, remedy: (isReady ? condition.remedy : advice.remedy) ?? '' };
}

export function countEnrolled(view: StateView, network: string): number {
  return view.registry().span('enrolled', { prefix: `${network}/`, limit: Number.MAX_SAFE_INTEGER }).count;
}

/** For health and the metrics. A VM is treated as refused only if none of its NICs has a host. */
export function* readEnrollment({
  feed,
  networks,
  gatewayContacts: { vms },
}: {
  readonly feed: ChangeFeed;
  readonly networks: Networks;
  readonly gatewayContacts: GatewayContacts;
}): Steps<NetworkEnrollment[]> {
  const all = new Map<string, NetworkEnrollment>();
  const [meter, counts, seen] = [new StepMeter(), new Map<string, number>(), new Set<string>()];
  for (const [network, { enrollLimit }] of networks.enrolling) {
    const hosts = feed.read((view) => countEnrolled(view, network));
    const limit = enrollLimit ?? DEFAULT_ENROLL_LIMIT;
    const nearLimit = hosts >= NEAR_LIMIT * limit;
    all.set(network, { network, hosts, limit, nearLimit, refused: 0, examples: [] });
    if (meter.shouldYieldAfter(QUERY_COST + hosts)) yield;
    if (!feed.isLive) return [];
  }
  for (const vm of all.size === 0 ? [] : vms.all()) {
    const nic = vm.nics.find((one) => all.has(networkNameOf(one)));
    const status = nic && all.get(networkNameOf(nic));
    if (meter.shouldYieldAfter(status ? 2 * QUERY_COST : 1)) yield;
    if (!feed.isLive) return [];
    if (!status || seen.has(nic)) continue;
    const refusal = feed.read((view) => (isServed(view, vm) ? null : refusalOf(view, nic, vm, vms, counts)));
    if (refusal === null) continue;
    seen.add(nic);
    const examples = [...status.examples, { vm: vm.name || nic, ...refusal }].slice(0, MAX_EXAMPLES);
    all.set(status.network, { ...status, refused: status.refused + 1, examples });
  }
  return [...all.values()].sort((a, b) => (a.network < b.network ? -1 : 1));
}

function isServed(view: StateView, { nics, uuid }: SeenVm): boolean {
  return nics.some((nic) => {
    const holder = readHolder(view, nic);
    return holder ? !isOtherVm(holder, uuid) : view.registry().row('unnamed', nic) !== undefined;
  });
}
