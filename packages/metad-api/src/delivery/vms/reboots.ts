import type { StateView } from '@metad/kv-store';
import type { HostRecord } from '@metad/kv-store/internal';
import type { HostVm } from '../../client/delivery-vms.ts';
import type { FindVms, Vm } from './vm-reports.ts';

// At each boot, cloud-init checks whether its disk is still that of the same instance. Only its OpenStack source can do
// so without a request: it compares the last instance id with the VM's UUID, in any case.

const OPENSTACK_PRODUCTS = ['OpenStack Nova', 'OpenStack Compute'];
const HOW = 'this sets the guest up anew, unless you follow docs/operations/reboots.md#protect-existing-vms';

/** Describes the running VM of a host; of several, the one at most risk. Null if no gateway reports one. */
export function vmOfHost(view: StateView, name: string, host: HostRecord, findVms: FindVms): HostVm | null {
  const running = host.addresses.flatMap((address) => [...findVms(address)]);
  if (running.length === 0) return null;
  const instanceId = hasBootFiles(view, name, host) ? view.registry().instanceIdOf(host) : null;
  const vms = running.map((vm) => describeVm(vm, instanceId));
  const inState = (state: HostVm['reboot']) => vms.find(({ reboot }) => reboot === state);
  return inState('at-risk') ?? inState('unknown') ?? inState('safe') ?? null;
}

/** Whether a host has boot files of its own, or a seed in the data. */
export function hasBootFiles(view: StateView, name: string, { addresses }: HostRecord): boolean {
  const registry = view.registry();
  return registry.files(name).length > 0 || registry.seededInstanceId(addresses) !== undefined;
}

/** `instanceId` is that of the VM's host, or null if the host has no boot files. */
export function describeVm({ gateway, name, uuid, smbios }: Vm, instanceId: string | null): HostVm {
  const facts = { gateway, name, uuid: uuid || null, product: smbios?.product ?? null };
  if (smbios === undefined) return { ...facts, reboot: 'unknown', cause: null, remedy: null };
  const isOpenStack = OPENSTACK_PRODUCTS.includes(smbios.product);
  // cloud-init prefers NoCloud to OpenStack.
  const faults: (readonly [cause: string, remedy: string] | false)[] = [
    smbios.noCloud && ["the VM's serial number selects NoCloud", 'remove that serial number'],
    !isOpenStack && ["the VM's SMBIOS product is not OpenStack Nova", 'set the product OpenStack Nova'],
    uuid === '' && ['the VM has no UUID', 'give the VM a UUID'],
    instanceId === null && ['the host has no boot files', 'give the host boot files'],
    instanceId?.toLowerCase() !== uuid && [
      "the instance id is not the VM's UUID",
      `give the host the instance id ${uuid || 'that the VM has as its UUID'}`,
    ],
  ];
  const found = faults.filter((fault) => fault !== false);
  // Such a VM boots from another source, as from an ISO, and at most reads data.
  const asksForNoFiles = instanceId === null && !isOpenStack && !smbios.noCloud;
  if (found[0] === undefined || asksForNoFiles)
    return { ...facts, reboot: 'safe', cause: null, remedy: null };
  const remedy = `${new Intl.ListFormat('en').format(found.map(([, step]) => step))}; ${HOW}`;
  return { ...facts, reboot: 'at-risk', cause: found[0][0], remedy };
}
