import type { HostRecord } from '@metad/kv-store/internal';
import { Groups } from '../../../core/compact-set.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import { isOtherVm } from '../../enrollment/enrollment.ts';
import type { GatewayAccess } from '../gateway-access.ts';
import { type GatewayReport, readReport, type ServedNic, shortened, textOf } from './gateway-report.ts';
import { VmIndex } from './vm-index.ts';

// A gateway is the metadata proxy on a hypervisor. It probes the nodes, and reports its running VMs to them. This file
// keeps those reports, indexed by gateway and by NIC. A NIC is identified by its client name.

/** A gateway probes each node that it uses, or acknowledges its heartbeats, at least this often. */
export const PROBE_INTERVAL_MS = 5000;
/** A gateway that no node has heard for this long is silent. */
export const SILENCE_MS = 4 * PROBE_INTERVAL_MS;
/** The maximum number of addresses from which one gateway is heard. */
const MAX_SENDERS = 4;
/** The text of all reports together: about 250,000 served NICs. Invited learners can fill only half of it. */
const MAX_TOTAL_SIZE = 64 * 1024 * 1024;
/** A VM may ask before its gateway has reported it. This many such NICs are remembered for one sender. */
const MAX_UNREPORTED_NICS = 100;

/** In a `Vm`, `nic` is the name of a client. */
export type Vm = ServedNic & { readonly gateway: string };

/**
 * A gateway at one source address. Two hypervisors may share a key by mistake, and the address keeps them from
 * replacing each other's report. Times are those of this node's clock, and include what other members have told;
 * `-Infinity` means never.
 */
export class Sender {
  readonly name: string;
  readonly address: string;
  /** The fingerprint of the key that it last used. */
  key = '';
  acceptedAt = -Infinity;
  /** When it last came with a key that is revoked or has expired. */
  refusedAt = -Infinity;
  /** Whether only an invited learner, which is trusted less than other nodes, says that it has heard this sender. */
  isHearsay = false;
  report: GatewayReport | null = null;
  /** When it last said that `report` is still current. */
  confirmedAt = -Infinity;
  /** Since when its reports come from the same process. */
  runsSince = -Infinity;
  /** By client: since when its reports have had that NIC. */
  readonly presentSince = new Map<string, number>();
  /** By client: the first request of that NIC through this sender. */
  readonly askedSince = new Map<string, number>();

  constructor(name: string, address: string) {
    this.name = name;
    this.address = address;
  }

  get heardAt(): number {
    return Math.max(this.acceptedAt, this.refusedAt);
  }
}

/** The last contact and the last report of each gateway. They are kept only in this node's memory. */
export class HeardGateways {
  readonly vms = new VmIndex((time) => this.isRecent(time));
  readonly #clock: Clock;
  readonly #byName = new Map<string, Sender[]>();
  readonly #byNic = new Groups<string, Sender>();
  /** The NICs that several gateways report. */
  readonly #repeated = new Set<string>();
  #size = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get senders(): ReadonlyMap<string, readonly Sender[]> {
    return this.#byName;
  }

  isRecent(time: number): boolean {
    return this.#clock.now() - time < SILENCE_MS;
  }

  at(name: string, address: string): Sender | undefined {
    for (const sender of this.#byName.get(name) ?? []) if (sender.address === address) return sender;
    return undefined;
  }

  /** Like `admit`, for a contact with a trusted node. It replaces all that invited learners have said of the gateway. */
  admitTrusted(name: string, address: string): Sender | null {
    for (const one of this.#byName.get(name) ?? []) if (one.isHearsay) this.drop(one);
    return this.admit(name, address);
  }

  /**
   * Finds or adds a sender. Returns null if `address` is empty, as for a closed connection, or if the gateway already
   * has `MAX_SENDERS` that were all accepted recently.
   */
  admit(name: string, address: string): Sender | null {
    const known = this.at(name, address);
    if (known !== undefined || address === '') return known ?? null;
    const senders = this.#byName.get(name) ?? [];
    if (senders.length === MAX_SENDERS) {
      const oldest = senders.reduce((a, b) => (b.acceptedAt < a.acceptedAt ? b : a));
      if (this.isRecent(oldest.acceptedAt)) return null;
      this.drop(oldest);
    }
    const sender = new Sender(name, address);
    this.#byName.set(name, [...(this.#byName.get(name) ?? []), sender]);
    return sender;
  }

  /** Notes a probe or an acknowledgement with a valid key. Returns whether this node wants the report with that digest. */
  noteProbe(key: GatewayAccess, address: string, digest: string | undefined): boolean {
    const sender = this.admitTrusted(key.name, address);
    if (sender === null) return false;
    const now = this.#clock.now();
    // `metad-gateway setup` tries a new key without a digest, while the running gateway still needs the old one.
    if (digest !== undefined || !this.isRecent(sender.confirmedAt)) sender.key = key.fingerprint;
    sender.acceptedAt = now;
    if (digest === undefined) return false;
    if (sender.report?.digest !== digest) return true;
    sender.confirmedAt = now;
    this.review(sender, key);
    return false;
  }

  /** Judges the NICs of a report again, if the gateway's assignment has changed since. */
  review(sender: Sender, key: GatewayAccess): void {
    const { report } = sender;
    if (report === null || report.revision === key.revision) return;
    const read = readReport(textOf(report), report.digest, key);
    if (read.type === 'ok') this.put(sender, read.value, sender.confirmedAt);
  }

  noteReport(key: GatewayAccess, address: string, report: GatewayReport): void {
    this.noteProbe(key, address, undefined);
    const sender = this.at(key.name, address);
    if (sender === undefined) return;
    sender.key = key.fingerprint;
    this.put(sender, report, this.#clock.now());
  }

  /** Notes a connection or a probe with a key that was valid once. */
  noteRefusal(key: GatewayAccess, address: string): void {
    const sender = this.admitTrusted(key.name, address);
    if (sender === null) return;
    sender.key = key.fingerprint;
    sender.refusedAt = this.#clock.now();
  }

  /** Notes a guest's request. This is a hot path. */
  noteRequest(gateway: string, address: string, client: string): void {
    const sender = this.at(gateway, address);
    if (sender === undefined || sender.askedSince.has(client)) return;
    if (sender.askedSince.size < sender.presentSince.size + MAX_UNREPORTED_NICS)
      sender.askedSince.set(client, this.#clock.now());
  }

  /** Replaces the report of a sender. If the node has no free space for it, its NICs stay unknown. */
  put(sender: Sender, report: GatewayReport | null, confirmedAt: number): void {
    if (sender.report?.body.run !== report?.body.run) sender.runsSince = confirmedAt;
    this.#size -= sender.report?.size ?? 0;
    const limit = sender.isHearsay ? MAX_TOTAL_SIZE / 2 : MAX_TOTAL_SIZE;
    sender.report = report !== null && this.#size + report.size > limit ? shortened(report) : report;
    this.#size += sender.report?.size ?? 0;
    sender.confirmedAt = confirmedAt;
    this.vms.set(sender, sender.report);
    const { presentSince, askedSince } = sender;
    for (const client of new Set([...presentSince.keys(), ...askedSince.keys()])) {
      if (sender.report?.served.has(client)) continue;
      askedSince.delete(client);
      if (presentSince.delete(client)) this.#byNic.delete(client, sender);
      if (!areSeveralGateways([...this.#byNic.get(client)])) this.#repeated.delete(client);
    }
    for (const client of sender.report?.served.keys() ?? []) {
      if (presentSince.has(client)) continue;
      presentSince.set(client, confirmedAt);
      this.#byNic.add(client, sender);
      if (areSeveralGateways([...this.#byNic.get(client)])) this.#repeated.add(client);
    }
  }

  /** Forgets the silent senders of a gateway. With `keepsLast`, they stay until the gateway is accepted again. */
  dropSilent(name: string, { keepsLast }: { readonly keepsLast: boolean }): void {
    const senders = this.#byName.get(name) ?? [];
    if (keepsLast && !senders.some(({ acceptedAt }) => this.isRecent(acceptedAt))) return;
    for (const one of senders) if (!this.isRecent(one.heardAt)) this.drop(one);
  }

  drop(sender: Sender): void {
    this.put(sender, null, -Infinity);
    const others = this.#byName.get(sender.name)?.filter((one) => one !== sender) ?? [];
    if (others.length > 0) this.#byName.set(sender.name, others);
    else this.#byName.delete(sender.name);
  }

  /**
   * Returns the running VMs with these NICs, once for each NIC. During a migration, a NIC has two. For an enrolled host,
   * only the VM with its UUID counts.
   */
  find(clients: readonly string[], enrolled?: HostRecord['enrolled']): Vm[] {
    return clients.flatMap((nic) =>
      this.#runningAt(nic).flatMap(({ name: gateway, report }) => {
        const vm = report?.served.get(nic);
        return vm === undefined || isOtherVm(enrolled, vm.uuid) ? [] : { ...vm, nic, gateway };
      }),
    );
  }

  /** Returns the NICs that several gateways report now, each with its senders. */
  contested(): (readonly [client: string, senders: Sender[]])[] {
    return [...this.#repeated]
      .map((client) => [client, this.#runningAt(client)] as const)
      .filter(([, senders]) => areSeveralGateways(senders));
  }

  #runningAt(client: string): Sender[] {
    return [...this.#byNic.get(client)].filter(({ confirmedAt }) => this.isRecent(confirmedAt));
  }
}

/** Senders of one name count as one gateway, because a hypervisor may use several source addresses. */
function areSeveralGateways(senders: readonly Sender[]): boolean {
  return senders.some(({ name }) => name !== senders[0]?.name);
}
