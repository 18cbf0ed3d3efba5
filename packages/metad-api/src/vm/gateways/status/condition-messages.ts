import { type HostRecord, lowerAscii } from '@metad/kv-store/internal/vm';
import { unreachable } from '@metad/raft-core';
import type { HostCondition } from '../../../client/vm/delivery-vms.ts';
import { hostArgument } from '../../../client/vm/not-enrolled.ts';
import { quote } from '../../../core/render/quote.ts';
import type { SeenVm } from './vm-index.ts';

// The message and the one remedy of each condition. A command has only checked values, and never the name of a VM. Unless it
// is safe, it has placeholders, so that it can't be run without a decision.

export interface Diagnosis {
  readonly code: HostCondition['code'];
  readonly vm?: SeenVm;
  readonly isOwn?: boolean;
  /** Whether the VM can get the host without joining two VMs or two tenants. */
  readonly isSafe?: boolean | undefined;
  /** The NICs that the host would get. */
  readonly nics?: readonly string[];
  /** A further NIC of a VM that the host serves. */
  readonly added?: string;
  /** Another host that has the VM's UUID, or one of its NICs. */
  readonly blocker?: string | undefined;
  /** Another running VM with the host's UUID, instance id or MAC address. */
  readonly rival?: SeenVm | undefined;
  /** The VM with the host's fingerprint, if the host serves another one. */
  readonly original?: SeenVm | undefined;
  /** The host's UUID is only in a snapshot or a pending change of the VM. */
  readonly isInSnapshot?: boolean;
  readonly tenants?: readonly [ofHost: string, ofVm: string];
  readonly gatewaysWithoutList?: readonly string[] | undefined;
}

type Explanation = [message: string, remedy?: string, command?: string | null];

const MAX_LISTED_GATEWAYS = 5;
const OFFLINE =
  'If the guest is offline, the network configuration that cloud-init wrote still has the old MAC address. Restore the old MAC address on the NIC, or see docs/operations/enrollment.md#a-new-nic';
const SNIPPET_REFUSED =
  'A new MAC address causes a first boot: cloud-init treats the VM as a new machine. During that boot, the snippet on the cloud-init drive requests the boot files and is refused. Once the VM is attached to its host, set the guest up again as in docs/operations/drives.md#a-new-mac-address-or-uuid';
const RESTORED =
  "the host still uses the refused VM's UUID as its instance id. Give the refused VM a new UUID and a new MAC address. However, if the refused VM is a restored backup that replaces the host's VM, run metadctl host reattach HOST UUID NIC instead";

export function describeCondition(name: string, host: HostRecord, diagnosis: Diagnosis): HostCondition {
  const { code, vm, rival, original, isOwn: own = false } = diagnosis;
  const [message, remedy = null, command = null] = explain(hostArgument(name), host, diagnosis);
  const notes = [
    rival && `${titleOf(rival)} does not get this host's metadata, although it has ${uuidAndNicsOf(rival)}`,
    rival && hasFormerUuid(host, rival) && RESTORED,
    original &&
      `the served VM may be a copy, because another VM has the fingerprint that was stored at enrollment: ${titleOf(original)}`,
  ];
  return {
    code,
    message: [message, ...notes].filter(Boolean).join('; '),
    remedy,
    command,
    vm: vm
      ? {
          gateway: vm.source.name,
          name: vm.name,
          uuid: vm.uuid,
          proof: vm.proof,
          nics: vm.nics,
          own,
          ...(vm.drive && { drive: vm.drive }),
        }
      : null,
  };
}

function explain(name: string, host: HostRecord, diagnosis: Diagnosis): Explanation {
  const { code, vm, gatewaysWithoutList, tenants: [ofHost, ofVm] = ['', ''] } = diagnosis;
  if (code === 'gone')
    return ["no hypervisor has this host's VM", 'run metadctl host prune', 'metadctl host prune'];
  if (code === 'unknown' || vm === undefined)
    return gatewaysWithoutList
      ? [
          `the host's VM was not found, but may have moved to a gateway that has not listed its VMs: ${gatewaysWithoutList.slice(0, MAX_LISTED_GATEWAYS).join(', ')}`,
          'start or upgrade each listed gateway. If a gateway is no longer in use, remove the gateway',
        ]
      : ["no gateway reports this host's VM", 'metadctl host prune --dry-run tells whether the VM is gone'];
  const title = titleOf(vm);
  if (diagnosis.isInSnapshot)
    return [
      `${title} has the host's UUID only in a snapshot or a pending change`,
      'start the VM, and check the host again. If the VM now has another host, metadctl host prune keeps this host until that snapshot is deleted',
    ];
  const state = vm.nics.length > 0 ? 'runs' : 'is stopped, or has no served NIC';
  switch (code) {
    case 'running':
    case 'stopped':
      return [`${title} ${state}`];
    case 'renamed':
      return [`${title} ${state}; it was enrolled as ${quote(host.enrolled?.vm ?? '')}`];
    case 'transient':
      return [
        `${title} was a transient libvirt domain, which disappears when it stops, so metad cannot tell whether the VM was stopped or deleted`,
        'if the VM was deleted, use metadctl host remove HOST',
      ];
    case 'noUuid':
      return [
        `${title} might be this host's VM, but has no UUID`,
        `if the VM belongs to this host, give the VM the UUID ${host.enrolled?.uuid} again`,
      ];
    case 'otherTenant':
      if (diagnosis.added)
        return [
          `the host belongs to ${ownerOf(ofHost)}, but ${title} has the additional NIC ${diagnosis.added} in a network of ${ownerOf(ofVm)}`,
          "the VM's other NICs are served. If the additional NIC needs metadata too, move the NIC to a network with the host's tenant",
        ];
      return [
        `the host belongs to the tenant ${quote(ofHost)}, but ${title} is in a network of the tenant ${quote(ofVm)}. The VM has ${uuidAndNicsOf(vm)}`,
        diagnosis.isOwn
          ? "move the VM back to its tenant's network. To hand the VM over to the new tenant instead, delete the host and its data with metadctl host remove HOST --data"
          : "if this is the host's own VM, move the VM back to a network of the host's tenant. Otherwise give the VM a new UUID and a new MAC address",
      ];
    case 'otherNic':
    case 'otherUuid':
      return explainChange(name, host, vm, diagnosis);
    default:
      return unreachable(code);
  }
}

function explainChange(name: string, host: HostRecord, vm: SeenVm, diagnosis: Diagnosis): Explanation {
  const { isOwn, isSafe, added, blocker, nics = [] } = diagnosis;
  const title = titleOf(vm);
  const change = added ? `${title} has the additional NIC ${added}` : `${title} has ${uuidAndNicsOf(vm)}`;
  const message = isOwn ? change : `${change}; nothing proves that this is the host's own VM`;
  if (vm.nics.length === 0) return [message, 'start the VM, and check the host again'];
  if (blocker !== undefined)
    return [
      `${message}; the host ${quote(blocker)} already has that UUID or NIC`,
      'give the VM a UUID and MAC addresses that no other host has',
    ];
  const command = added
    ? `metadctl host bind ${name} ${added}`
    : `metadctl host reattach ${name} ${vm.uuid} ${nics.join(' ')}`;
  const advice = isSafe
    ? [`run ${command}`]
    : [adviceIfSameVm(host, diagnosis), adviceIfOtherVm(host, vm, diagnosis)];
  const hasOldMac = host.addresses.some((one) => vm.macs.some((mac) => one.startsWith(mac)));
  if (!hasOldMac) advice.push(vm.drive === 'snippet' ? SNIPPET_REFUSED : OFFLINE);
  return [message, advice.join('. '), isSafe ? command : null];
}

function adviceIfSameVm({ enrolled, tenant }: HostRecord, { added }: Diagnosis): string {
  const command = enrolled && !added ? 'metadctl host reattach HOST UUID NIC' : 'metadctl host bind HOST NIC';
  if (tenant === '') return `if this is the host's own VM, replace the placeholders and run ${command}`;
  return `if this is the host's own VM and still belongs to the tenant ${quote(tenant)}, replace the placeholders and run ${command}`;
}

function adviceIfOtherVm(host: HostRecord, vm: SeenVm, { code }: Diagnosis): string {
  if (code === 'otherNic') return 'If this is a different VM, give the VM a new UUID';
  if (hasFormerUuid(host, vm))
    return 'If this is a different VM, give the VM a new UUID and a new MAC address';
  return "If this is a different VM, give the VM another MAC address. Only if the host's own VM is deleted, free the MAC address with metadctl host release HOST NIC";
}

function hasFormerUuid({ enrolled, instanceId }: HostRecord, { uuid }: SeenVm): boolean {
  return enrolled !== undefined && uuid !== enrolled.uuid && uuid === lowerAscii(instanceId);
}

function ownerOf(tenant: string): string {
  return tenant === '' ? 'no tenant' : `the tenant ${quote(tenant)}`;
}

function titleOf({ name, source }: SeenVm): string {
  return `${name === '' ? 'a VM' : `the VM ${quote(name)}`} on ${source.name}`;
}

function uuidAndNicsOf({ uuid, nics, macs }: SeenVm): string {
  return `${uuid ? `the UUID ${uuid}` : 'no UUID'} and the NIC ${(nics.length > 0 ? nics : macs).join(', ')}`;
}
