import type { HostVm } from '@metad/metad-api/client';

/** Says whether the guest of a host can reboot without the cluster. `vm` is absent if no gateway reports one. */
export function describeReboot(vm: HostVm | undefined): string {
  if (vm === undefined) return 'unknown: no gateway reports a running VM';
  if (vm.reboot === 'at-risk') return `at risk: ${vm.cause}`;
  return vm.reboot === 'safe'
    ? 'safe: once cloud-init has set the guest up, it needs no node'
    : "unknown: the hypervisor's files don't tell the VM's SMBIOS data";
}

/** The consequence for a VM at risk. It is followed by the remedy. */
export const REBOOT_RISK =
  'if this VM runs cloud-init and reboots during an outage, it hangs or gets new SSH host keys';
