import { isString, isStrings, nullable, shapeOf } from '../guards.ts';
import type { ManagedRecords } from '../managed-records.ts';

interface Origin {
  /** ISO 8601. */
  readonly time: string;
  /** The address that sent it. */
  readonly address: string;
}

/**
 * What the guest (the running VM) of a host has posted after its boot. A report ends when the host is removed, or gets
 * another instance id.
 */
export interface HostReport {
  readonly name: string;
  readonly instanceId: string;
  readonly addresses: readonly string[];
  /** Absent if the host has no MAC address. */
  readonly macs?: readonly string[];
  /** Whether one of the host's networks allows reports. */
  readonly allowed: boolean;
  /**
   * From cloud-init's `phone_home`. `hostname` and `fqdn` come from the guest, and can be any text. `keys` are its SSH
   * host keys: `TYPE BASE64`.
   */
  readonly boot:
    | (Origin & { readonly hostname: string; readonly fqdn: string; readonly keys: readonly string[] })
    | null;
  /** From cloudbase-init: base64, encrypted with the host's first SSH key. */
  readonly password: (Origin & { readonly encrypted: string }) | null;
}

/**
 * Reports by the name of their host: `manage.reports`. `get` also finds a host that has not reported: its `boot` and
 * `password` are null. A guest can report each only once. `delete` removes the report, so that the guest can report
 * again.
 */
export type ManagedReports = Pick<ManagedRecords<HostReport, never>, 'page' | 'list' | 'get' | 'delete'>;

const isReport = shapeOf<HostReport>({
  name: isString,
  addresses: isStrings,
  boot: nullable(shapeOf<NonNullable<HostReport['boot']>>({ keys: isStrings })),
  password: nullable(shapeOf<NonNullable<HostReport['password']>>({ encrypted: isString })),
});

export const REPORTS = { name: 'reports', isItem: isReport };
