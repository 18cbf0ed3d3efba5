import type { StateView } from '@metad/kv-store/internal';
import type { HostRecord } from '@metad/kv-store/internal/vm';
import type { HostVm, RebootState } from '../../../client/vm/delivery-vms.ts';
import { fileReader } from '../../boot-files/boot-files.ts';
import { isForOtherAgent } from '../../boot-files/user-data/other-agents.ts';
import type { GatewayContacts, Vm } from './gateway-contacts.ts';

// Finds the VMs that cloud-init would set up again if they rebooted while metad is unreachable. At each boot, cloud-init
// checks whether it still runs on the same instance. Only its OpenStack source can do so without a request: it compares
// the last instance id with the VM's UUID, ignoring case.

/** As the product or as the asset tag, these select the OpenStack source. */
const OPENSTACK_NAMES = ['OpenStack Nova', 'OpenStack Compute'];
export const PROTECTION = 'docs/operations/reboots.md#protect-existing-vms';

/** The instance id and the boot files that a VM gets from its host, which is its record in metad. */
export interface BootOffer {
  readonly instanceId: string;
  readonly hasFiles: boolean;
  /** Called only for a VM that would be at risk. */
  userData(): Buffer | undefined;
}

export function offerOf(view: StateView, name: string, host: HostRecord): BootOffer {
  const registry = view.registry();
  const files = registry.bootFiles(name, host.profiles ?? []);
  return {
    instanceId: registry.instanceIdOf(host),
    hasFiles: files.length > 0 || registry.seededInstanceId(host.addresses) !== undefined,
    userData: () => fileReader(registry, files)('user-data'),
  };
}

/** Null if no gateway reports a running VM of the host. */
export function vmOfHost(
  view: StateView,
  name: string,
  host: HostRecord,
  gateways: GatewayContacts,
): HostVm | null {
  const running = gateways.find(host.addresses, host.enrolled);
  return running.length === 0 ? null : describeVms(running, offerOf(view, name, host));
}

/** Describes the VM at most risk among those of one host. A VM is listed once for each NIC. */
export function describeVms(running: readonly Vm[], offer: BootOffer): HostVm | null {
  const isShared = new Set(running.map(({ uuid }) => uuid)).size > 1;
  const vms = running.map((vm) => ({
    gateway: vm.gateway,
    name: vm.name,
    uuid: vm.uuid || null,
    product: vm.smbios?.product ?? null,
    ...(vm.drive && { drive: vm.drive }),
    ...assess(vm, offer, isShared),
  }));
  const inState = (state: RebootState) => vms.find(({ reboot }) => reboot === state);
  return inState('at-risk') ?? inState('unknown') ?? inState('safe') ?? null;
}

type Verdict = Pick<HostVm, 'reboot' | 'cause' | 'remedy'>;

const SAFE: Verdict = { reboot: 'safe', cause: null, remedy: null };
const unknown = (cause: string): Verdict => ({ reboot: 'unknown', cause, remedy: null });

/** cloud-init prefers a drive to the network, and the snippet keeps its files on the guest's disk. */
function assess(vm: Vm, offer: BootOffer, isShared: boolean): Verdict {
  const verdict = assessWithoutDrive(vm, offer, isShared);
  // With ds=nocloud, the guest may read a URL besides its drive.
  if (vm.drive === undefined || vm.smbios?.noCloud !== false) return verdict;
  if (vm.drive !== 'unknown') return SAFE;
  return verdict.reboot === 'at-risk'
    ? unknown(
        `the VM might boot from a cloud-init drive; if it does not, a reboot during a metad outage is unsafe, because ${verdict.cause}`,
      )
    : verdict;
}

function assessWithoutDrive({ uuid, smbios }: Vm, offer: BootOffer, isShared: boolean): Verdict {
  if (smbios === undefined)
    return unknown("the VM's SMBIOS data cannot be determined from the hypervisor's files");
  const isOpenStack = OPENSTACK_NAMES.includes(smbios.product) || OPENSTACK_NAMES.includes(smbios.assetTag);
  // Such a VM boots from another source, as from an ISO, and at most reads data.
  if (!offer.hasFiles && !isOpenStack)
    return smbios.noCloud ? unknown('the VM uses NoCloud, and its host has no boot files') : SAFE;
  const needsId = uuid === '' || offer.instanceId.toLowerCase() !== uuid;
  const faults: (readonly [cause: string, step: string] | false)[] = [
    // cloud-init prefers NoCloud to OpenStack.
    smbios.noCloud && [
      "the VM's serial number or kernel options select NoCloud",
      "remove ds=nocloud from the VM's SMBIOS serial number or kernel options",
    ],
    !isOpenStack && [
      'the guest does not see the SMBIOS product OpenStack Nova',
      "set the VM's SMBIOS product to OpenStack Nova",
    ],
    uuid === '' && ['the VM has no UUID', 'give the VM a UUID'],
    !offer.hasFiles && ['the host has no boot files', 'give the host boot files'],
    needsId &&
      (isShared
        ? ['VMs with different UUIDs share this host', 'give each VM a host of its own']
        : [
            "the host's instance id differs from the VM's UUID",
            uuid ? `give the host the instance id ${uuid}` : 'use that UUID as the instance id',
          ]),
  ];
  const found = faults.filter((fault) => fault !== false);
  if (found[0] === undefined) return SAFE;
  if (isForOtherAgent(offer.userData() ?? Buffer.alloc(0)))
    return unknown('the user-data is not for cloud-init');
  const steps = found.map(([, step]) => step).join(', and ');
  const remedy = needsId
    ? `the VM needs a new instance id, which would make cloud-init treat it as a new machine, so first prepare the guest as described in ${PROTECTION}; then ${steps}`
    : `${steps}; see ${PROTECTION}`;
  return { reboot: 'at-risk', cause: found[0][0], remedy };
}
