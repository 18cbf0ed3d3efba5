/**
 * Whether a cloud-init guest that has had its first boot can reboot without the cluster.
 * - `safe`: it requests nothing, and changes nothing.
 * - `at-risk`: it requests metadata at each boot. During an outage, it hangs or gets new SSH host keys.
 * - `unknown`: no gateway reports the SMBIOS data of its VM, the VM may boot from a drive with unknown files, or the
 *   guest does not boot with cloud-init.
 */
export const REBOOT_STATES = ['safe', 'at-risk', 'unknown'] as const;
export type RebootState = (typeof REBOOT_STATES)[number];

/**
 * A VM's cloud-init drive, as far as the hypervisor's settings tell.
 * - `snippet`: it has metad's snippet, which fetches the host's boot files at the first boot.
 * - `plain`: it does not have the snippet, so the guest never requests boot files.
 * - `unknown`: it has other files, or is an ISO that may be no such drive.
 */
export const DRIVE_STATES = ['snippet', 'plain', 'unknown'] as const;
export type DriveState = (typeof DRIVE_STATES)[number];

/** The running VM of a host, as its gateway reports it. */
export interface HostVm {
  readonly gateway: string;
  /** The hypervisor's name for it. Any text. */
  readonly name: string;
  /** Null if the VM has none, or if the gateway does not know it. */
  readonly uuid: string | null;
  /** The SMBIOS product. Any text, and empty for the hypervisor's default. Null if the gateway does not know it. */
  readonly product: string | null;
  /** Absent if the gateway sees none. */
  readonly drive?: DriveState;
  readonly reboot: RebootState;
  /** Why it is at risk, or unknown. Null if it is safe. */
  readonly cause: string | null;
  /** How to make it safe. Null unless it is at risk. */
  readonly remedy: string | null;
}

/** docs/operations/enrollment.md#conditions explains each. Later releases may add codes. */
export const CONDITION_CODES = [
  'running',
  'stopped',
  'renamed',
  'otherNic',
  'otherUuid',
  'noUuid',
  'otherTenant',
  'transient',
  'gone',
  'unknown',
] as const;

/** How a host compares with the VMs that the hypervisors report. Its texts may quote names of VMs, so they are untrusted. */
export interface HostCondition {
  readonly code: (typeof CONDITION_CODES)[number];
  readonly message: string;
  /** Null if nothing needs to be done. */
  readonly remedy: string | null;
  /** The command in the remedy, if it is safe to run as it is. */
  readonly command: string | null;
  /** The VM that matches the host best. */
  readonly vm: {
    readonly gateway: string;
    /** Its present name. */
    readonly name: string;
    /** Empty if it has none. So is `proof`. */
    readonly uuid: string;
    readonly proof: string;
    /** Its served NICs. A stopped VM has none. */
    readonly nics: readonly string[];
    /** False if it could be another VM that has copied a MAC address or the UUID. */
    readonly own: boolean;
    /** Absent if the VM is stopped, or if the gateway sees no cloud-init drive. */
    readonly drive?: DriveState;
  } | null;
}
