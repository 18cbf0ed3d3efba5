/**
 * Whether a cloud-init guest that has had its first boot can reboot without the cluster.
 * - `safe`: it asks for nothing, and changes nothing.
 * - `at-risk`: it asks at each boot. During an outage, it hangs or gets new SSH host keys.
 * - `unknown`: no gateway reports the SMBIOS data of its VM, or the guest does not boot with cloud-init.
 */
export const REBOOT_STATES = ['safe', 'at-risk', 'unknown'] as const;
export type RebootState = (typeof REBOOT_STATES)[number];

/** The running VM of a host, as its gateway reports it. */
export interface HostVm {
  readonly gateway: string;
  /** The hypervisor's name for it. Any text. */
  readonly name: string;
  /** Null if the VM has none, or if the gateway does not know it. */
  readonly uuid: string | null;
  /** The SMBIOS product. Any text, and empty for the hypervisor's default. Null if the gateway does not know it. */
  readonly product: string | null;
  readonly reboot: RebootState;
  /** Why it is at risk, or unknown. Null if it is safe. */
  readonly cause: string | null;
  /** How to make it safe. Null unless it is at risk. */
  readonly remedy: string | null;
}
