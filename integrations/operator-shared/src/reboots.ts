import type { HostVm } from '@metad/metad-api/client';

/** Says whether the guest of a host can reboot without the cluster. `vm` is absent if no gateway reports one. */
export function describeReboot(vm: HostVm | undefined): string {
  if (vm === undefined)
    return "unknown: the host's VM is stopped, or is not reported by its gateway or by this node";
  if (vm.reboot === 'safe')
    return 'safe: after one boot with this instance id, cloud-init does not need the cluster for a reboot';
  return `${vm.reboot === 'at-risk' ? 'at risk' : 'unknown'}: ${vm.cause}`;
}

const DRIVES = {
  snippet:
    'has the metad snippet, a piece of cloud-init configuration that fetches the boot files at the first boot',
  plain:
    'does not have the metad snippet, so the guest never requests boot files; add the snippet as described in docs/operations/drives.md',
  unknown: 'content unknown; a cloud-init drive needs the metad snippet from docs/operations/drives.md',
};

/** Empty if the VM has no cloud-init drive. */
export function describeDrive(vm: Pick<HostVm, 'drive'> | undefined): string {
  return vm?.drive === undefined ? '' : (DRIVES[vm.drive] ?? DRIVES.unknown);
}

/** The consequence for a VM at risk. It is followed by the remedy. */
export const REBOOT_RISK =
  'if this VM runs cloud-init and reboots while the metad cluster is unavailable, the VM hangs or gets new SSH host keys';
