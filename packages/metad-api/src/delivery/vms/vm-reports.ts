import { z } from 'zod';
import { Groups } from '../../compact-set.ts';
import type { GatewayKey } from '../../credentials/gateway-keys.ts';
import { readNic } from '../../hosts/gateways.ts';
import { MAX_VM_NAME_BYTES, UUID } from '../../http/gateway-protocol.ts';
import { badRequest, type Checked, ok, refuse } from '../../http/problem.ts';
import type { Clock } from '../../wait/deadlines.ts';
import { parseWithSchema } from '../peer-queries/parse-json.ts';

/** A gateway probes each node every second. After this long without a probe, its report is dropped. */
const REPORT_TTL_MS = 30_000;
const MAX_NICS_PER_REPORT = 2000;
export const MAX_REPORT_BYTES = 4 * 1024 * 1024;
/** Of all gateways together. */
const MAX_REPORTED_NICS = 250_000;

const TEXT = z.string().max(MAX_VM_NAME_BYTES);

/** One NIC of a running VM, as a gateway sends it. */
const REPORTED_NIC = z.object({
  nic: TEXT,
  name: TEXT,
  uuid: z.string().regex(UUID).or(z.literal('')),
  /** `noCloud`: the serial number or a kernel option selects that data source. Absent if the hypervisor's files don't tell. */
  smbios: z.object({ product: TEXT, assetTag: TEXT, noCloud: z.boolean() }).optional(),
});

/** In a `Vm`, `nic` is the name of a client. */
export type Vm = Readonly<z.output<typeof REPORTED_NIC> & { gateway: string }>;

interface VmReport {
  /** Chosen by the gateway. Equal digests mean equal VMs. */
  readonly digest: string;
  readonly vms: readonly Vm[];
}

const REPORT = z.object({ vms: z.array(z.unknown()).max(MAX_NICS_PER_REPORT).pipe(z.array(REPORTED_NIC)) });

/** Parses the body of a report. NICs in networks that the key does not allow are left out. */
export function readReport(text: string, key: GatewayKey): Checked<Vm[]> {
  const report = parseWithSchema(REPORT, text);
  if (report === null) return refuse(badRequest(`expected a report of at most ${MAX_NICS_PER_REPORT} NICs`));
  return ok(
    report.vms.flatMap((vm) => {
      const client = readNic(vm.nic, key);
      return client.type === 'ok' ? { ...vm, nic: client.value, gateway: key.name } : [];
    }),
  );
}

/**
 * The running VMs, as the gateways report them. They are only in memory, and make no version. Each gateway reports to
 * all its nodes, so there is no peer query.
 */
export class VmReports {
  readonly #clock: Clock;
  /** By sender. The one that has been silent the longest comes first. */
  readonly #reports = new Map<string, { readonly report: VmReport; readonly confirmedAt: number }>();
  readonly #byNic = new Groups<string, Vm>();
  #size = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Replaces the report of a sender. If the node has no room for its VMs, they stay unknown. */
  put(sender: string, report: VmReport): void {
    this.#drop(sender);
    this.#dropExpired();
    const vms = this.#size + report.vms.length > MAX_REPORTED_NICS ? [] : report.vms;
    this.#reports.set(sender, { report: { ...report, vms }, confirmedAt: this.#clock.now() });
    for (const vm of vms) this.#byNic.add(vm.nic, vm);
    this.#size += vms.length;
  }

  /** Keeps the report of a sender for longer. Returns false if this node has none with that digest. */
  maybeConfirm(sender: string, digest: string): boolean {
    const report = this.#reports.get(sender)?.report;
    if (report?.digest !== digest) return false;
    this.#reports.delete(sender);
    this.#reports.set(sender, { report, confirmedAt: this.#clock.now() });
    return true;
  }

  /** Returns the running VMs with these NICs, once for each NIC. During a migration, a NIC has two. */
  find(clients: readonly string[]): Vm[] {
    this.#dropExpired();
    return clients.flatMap((client) => [...this.#byNic.get(client)]);
  }

  #dropExpired(): void {
    for (const [sender, { confirmedAt }] of this.#reports) {
      if (this.#clock.now() - confirmedAt < REPORT_TTL_MS) return;
      this.#drop(sender);
    }
  }

  #drop(sender: string): void {
    const vms = this.#reports.get(sender)?.report.vms ?? [];
    for (const vm of vms) this.#byNic.delete(vm.nic, vm);
    this.#size -= vms.length;
    this.#reports.delete(sender);
  }
}
