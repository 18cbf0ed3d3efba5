import { z } from 'zod';
import { DRIVE_STATES } from '../../../client/vm/delivery-vms.ts';
import { MAX_SEGMENTS } from '../../../client/vm/gateway-assignments.ts';
import { badRequest, type Checked, ok, refuse } from '../../../core/http/problem.ts';
import { parseWithSchema } from '../../peer-queries/parse-json.ts';
import type { GatewayAccess } from '../../records/gateway-access.ts';
import { MAC, MAX_VM_NAME_BYTES, PROOF, UUID } from '../../records/gateway-protocol.ts';
import { MAX_ITEMS_PER_VM, readNic } from '../../records/gateways.ts';
import { MAX_MARK_LENGTH } from '../../records/tenant-mark.ts';

// Parses the report that a gateway sends to the nodes: its VMs' NICs, and its warnings. All its texts are untrusted.
// integrations/gateway/relay/report.go writes it.

const MAX_NICS_PER_REPORT = 2000;
const MAX_WARNINGS = 32;
const FORBIDDEN_NICS = 'it has NICs in a network that its gateway key does not allow';
const UNASSIGNED_NICS = 'it has NICs in a network that the cluster does not assign to their bridge or VLAN';
export const MAX_REPORT_BYTES = 4 * 1024 * 1024;

/** Chosen by the gateway. Equal digests mean equal reports. */
export const DIGEST = /^[\da-f]{1,64}$/;

const TEXT = z.string().max(MAX_VM_NAME_BYTES);
const REASON = z.string().max(512);

/** Checks the length first, so that a long list of wrong items costs little. */
export function listOf<Item extends z.ZodType>(item: Item, max: number) {
  return z.array(z.any()).max(max).pipe(z.array(item));
}

const PROOF_OR_NONE = z.string().regex(PROOF).or(z.literal(''));

/** A VM in the hypervisor's files. Its lists include the values of its snapshots. */
export const LISTED_VM = z.object({
  name: TEXT,
  proof: PROOF_OR_NONE,
  uuids: listOf(z.string().regex(UUID), MAX_ITEMS_PER_VM),
  macs: listOf(z.string().regex(MAC), MAX_ITEMS_PER_VM),
  /** A domain of libvirt that has run without a definition. */
  transient: z.boolean(),
});
export type ListedVm = z.output<typeof LISTED_VM>;

/** One NIC of a running VM. */
const SERVED_NIC = z.object({
  nic: TEXT,
  /** See `SEGMENT_HEADER`. */
  segment: TEXT.optional(),
  name: TEXT,
  uuid: z.string().regex(UUID).or(z.literal('')),
  /** Equal for the NICs of one VM. */
  key: TEXT.optional(),
  proof: PROOF_OR_NONE.optional(),
  /** Separated by commas. Absent if they are too long. */
  tags: REASON.optional(),
  /** See `KnownVm`. */
  otherMacs: listOf(z.string().regex(MAC), MAX_ITEMS_PER_VM).optional(),
  home: TEXT.optional(),
  mark: z.string().max(MAX_MARK_LENGTH).optional(),
  /** `noCloud`: the serial number or a kernel option selects that data source. Absent if the hypervisor's files don't tell. */
  smbios: z.object({ product: TEXT, assetTag: TEXT, noCloud: z.boolean() }).optional(),
  /** A later gateway may know more states. */
  drive: z.enum(DRIVE_STATES).catch('unknown').optional(),
});

const UNSERVED_NIC = z.object({
  tap: TEXT,
  mac: TEXT,
  network: TEXT,
  name: TEXT,
  state: z.enum(['unserved', 'ignored']),
  reason: REASON,
  /** The tap's bridge and VLAN. */
  segment: TEXT.optional(),
  /** The only network in which the tap may be served. Absent if it has never been in a network. */
  pinnedNetwork: TEXT.optional(),
  /** Present if the tap is held: the network that its segment has now. */
  newNetwork: TEXT.optional(),
  /** For a tap without a network: the gateway's revision when the tap appeared. */
  since: z.int().min(0).optional(),
  uuid: z.string().regex(UUID).optional(),
});
export type UnservedNic = Readonly<z.output<typeof UNSERVED_NIC>>;

const REPORT = z
  .object({
    vms: listOf(SERVED_NIC, MAX_NICS_PER_REPORT),
    unserved: listOf(UNSERVED_NIC, MAX_NICS_PER_REPORT),
    /** The VMs without a served NIC. Absent if the gateway can't list them. */
    stopped: listOf(LISTED_VM, MAX_NICS_PER_REPORT).optional(),
    /** Whether `stopped` may be incomplete, as while a VM is being restored. */
    stoppedPartial: z.boolean().optional(),
    release: TEXT,
    /** A random id of the gateway's process. */
    run: TEXT.default(''),
    /** Whether the nftables rules are in place that keep guests from posing as the metadata service. */
    guard: z.boolean(),
    /** The SHA-256 of each CA certificate that the gateway trusts. */
    authorities: listOf(z.string().regex(/^[\da-f]{64}$/), 32),
    warnings: listOf(REASON, MAX_WARNINGS),
    unreachable: listOf(z.object({ url: TEXT, reason: REASON }), 64),
    otherClusters: listOf(TEXT, 64),
    /** The assignment that it has stored and follows. */
    assignment: z
      .object({
        cluster: TEXT,
        revision: z.int().min(0),
        /** How the assignment of a restored cluster differs. */
        waiting: listOf(REASON, MAX_WARNINGS).optional(),
        /** The part of its assignment that a restored cluster does not have. */
        lost: listOf(
          z.object({ network: TEXT, bridge: TEXT.default(''), vlan: z.int().optional() }),
          MAX_SEGMENTS,
        ).optional(),
        refused: listOf(REASON, MAX_WARNINGS).optional(),
      })
      .optional(),
  })
  .refine(({ vms, unserved }) => vms.length + unserved.length <= MAX_NICS_PER_REPORT);

export type ServedNic = Readonly<z.output<typeof SERVED_NIC>>;

export interface GatewayReport {
  readonly digest: string;
  readonly body: Readonly<z.output<typeof REPORT>>;
  /** The served NICs, by the client name under which the nodes know each. */
  readonly served: ReadonlyMap<string, ServedNic>;
  /** The length of its text, and that of `original`. */
  readonly size: number;
  /** The revision of the gateway's assignment by which this node has checked the NICs. */
  readonly revision?: number | undefined;
  /** Its text. Kept if the key did not allow a NIC, because this node may have lagged. */
  readonly original?: string;
}

/** Parses a report. A NIC in a network that the key does not allow is treated as unserved. */
export function readReport(text: string, digest: string, key: GatewayAccess): Checked<GatewayReport> {
  const body = DIGEST.test(digest) ? parseWithSchema(REPORT, text) : null;
  if (body === null)
    return refuse(badRequest(`expected a digest, and a report of at most ${MAX_NICS_PER_REPORT} NICs`));
  const served = new Map<string, ServedNic>();
  for (const vm of body.vms) {
    const client = readNic(vm.nic, key, vm.segment);
    const [mac = '', network = ''] = vm.nic.split('@');
    if (client.type === 'ok') served.set(client.value, vm);
    else {
      const reason = client.problem.message;
      body.unserved.push({
        tap: '',
        mac,
        network,
        name: vm.name,
        state: 'unserved',
        reason,
        segment: vm.segment,
        uuid: vm.uuid || undefined,
      });
      const warning = vm.segment && key.managedBridges ? UNASSIGNED_NICS : FORBIDDEN_NICS;
      if (!body.warnings.includes(warning))
        body.warnings = [warning, ...body.warnings].slice(0, MAX_WARNINGS);
    }
  }
  const vms = [...served.values()];
  const report = { digest, body: { ...body, vms }, served, size: text.length, revision: key.revision };
  if (served.size === body.vms.length || key.managedBridges === undefined) return ok(report);
  return ok({ ...report, size: 2 * text.length, original: text });
}

/** Returns a text from which `readReport` can check all NICs again. */
export function textOf({ original, body }: GatewayReport): string {
  return original ?? JSON.stringify(body);
}

/**
 * Returns a report without its NICs, with one warning that says so, and with one item of each other problem. It keeps
 * its digest: otherwise the gateway would send the report again.
 */
export function shortened({ digest, body }: GatewayReport): GatewayReport {
  const warnings = [
    'the combined status reports of all gateways are too large, so a node has dropped the NICs of this gateway from its status; the VMs are still served',
  ];
  const [unreachable, otherClusters] = [body.unreachable.slice(0, 1), body.otherClusters.slice(0, 1)];
  const rest = { ...body, vms: [], unserved: [], stopped: undefined, warnings, unreachable, otherClusters };
  const assignment = body.assignment && {
    ...body.assignment,
    waiting: body.assignment.waiting?.slice(0, 1),
    lost: body.assignment.lost?.slice(0, 1),
    refused: body.assignment.refused?.slice(0, 1),
  };
  return { digest, body: { ...rest, assignment }, served: new Map(), size: 0 };
}
