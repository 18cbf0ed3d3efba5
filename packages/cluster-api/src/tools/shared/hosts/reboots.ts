import type { HostVm } from '@metad/metad-api/client';

/** Says whether the guest of a host can reboot without the cluster. `vm` is absent if no gateway reports one. */
export function describeReboot(vm: HostVm | undefined): string {
  if (vm === undefined) return 'unknown: its VM is stopped, or its gateway or this node does not report it';
  if (vm.reboot === 'safe') return 'safe: after one boot with this instance id, cloud-init needs no node';
  return `${vm.reboot === 'at-risk' ? 'at risk' : 'unknown'}: ${vm.cause}`;
}

/** The consequence for a VM at risk. It is followed by the remedy. */
export const REBOOT_RISK =
  'if this VM runs cloud-init and reboots during an outage, it hangs or gets new SSH host keys';
