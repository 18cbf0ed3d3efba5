import { Groups } from '../../compact-set.ts';
import type { GatewayKey } from '../../credentials/gateway-keys.ts';
import type { Clock } from '../../wait/deadlines.ts';
import { type GatewayReport, type ServedNic, shortened } from './gateway-report.ts';

/** A gateway probes each node that it uses at least this often. */
export const PROBE_INTERVAL_MS = 5000;
/** A gateway that no node has heard for this long is silent. */
export const SILENCE_MS = 4 * PROBE_INTERVAL_MS;
/** The addresses from which one gateway is heard. */
const MAX_SENDERS = 4;
/** The text of all reports together: about 350,000 served NICs. */
const MAX_TOTAL_SIZE = 64 * 1024 * 1024;
/** A VM may ask before its gateway has reported it. */
const MAX_UNREPORTED_NICS = 100;

/** In a `Vm`, `nic` is the name of a client. */
export type Vm = ServedNic & { readonly gateway: string };

/**
 * A gateway at one address. With the address, two hypervisors that were given the same file don't replace each other's
 * report. Times are those of this node's clock, and include what other members have told; `-Infinity` means never.
 */
export class Sender {
  readonly name: string;
  readonly address: string;
  /** The fingerprint of the key that it last used. */
  key = '';
  acceptedAt = -Infinity;
  /** When it last came with a key that is revoked or has expired. */
  refusedAt = -Infinity;
  /** When this node itself last accepted a probe. */
  probedAt = -Infinity;
  /**
   * When one node last heard both this sender and another of its name. Only that proves two hypervisors: one hypervisor
   * may use another address for each node.
   */
  sharedAt = -Infinity;
  report: GatewayReport | null = null;
  /** When it last named the digest of `report`. */
  confirmedAt = -Infinity;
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

/** The last contact and the last report of each gateway. They are only in memory, and make no version. */
export class VmReports {
  readonly #clock: Clock;
  readonly #byName = new Map<string, Sender[]>();
  readonly #byNic = new Groups<string, Sender>();
  /** The NICs that several senders report. */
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

  /** Finds or adds a sender. Returns null for a closed connection, and if the gateway has its limit of valid senders. */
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

  /** Notes a probe with a valid key. Returns whether this node wants the report with that digest. This is a hot path. */
  noteProbe(key: GatewayKey, address: string, digest: string | undefined): boolean {
    const sender = this.admit(key.name, address);
    if (sender === null) return false;
    const now = this.#clock.now();
    sender.key = key.fingerprint;
    sender.acceptedAt = now;
    sender.probedAt = now;
    for (const other of this.#byName.get(key.name) ?? [])
      if (other !== sender) sender.sharedAt = Math.max(sender.sharedAt, other.probedAt);
    if (digest === undefined) return false;
    if (sender.report?.digest !== digest) return true;
    sender.confirmedAt = now;
    return false;
  }

  noteReport(key: GatewayKey, address: string, report: GatewayReport): void {
    this.noteProbe(key, address, undefined);
    const sender = this.at(key.name, address);
    if (sender !== undefined) this.put(sender, report, this.#clock.now());
  }

  /** Notes a connection or a probe with a key that was valid once. */
  noteRefusal(key: GatewayKey, address: string): void {
    const sender = this.admit(key.name, address);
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
    this.#size -= sender.report?.size ?? 0;
    sender.report = report !== null && this.#size + report.size > MAX_TOTAL_SIZE ? shortened(report) : report;
    this.#size += sender.report?.size ?? 0;
    sender.confirmedAt = confirmedAt;
    const { presentSince, askedSince } = sender;
    for (const client of new Set([...presentSince.keys(), ...askedSince.keys()])) {
      if (sender.report?.served.has(client)) continue;
      askedSince.delete(client);
      if (presentSince.delete(client)) this.#byNic.delete(client, sender);
      if ([...this.#byNic.get(client)].length < 2) this.#repeated.delete(client);
    }
    for (const client of sender.report?.served.keys() ?? []) {
      if (presentSince.has(client)) continue;
      presentSince.set(client, confirmedAt);
      this.#byNic.add(client, sender);
      if ([...this.#byNic.get(client)].length > 1) this.#repeated.add(client);
    }
  }

  drop(sender: Sender): void {
    this.put(sender, null, -Infinity);
    const others = this.#byName.get(sender.name)?.filter((one) => one !== sender) ?? [];
    if (others.length > 0) this.#byName.set(sender.name, others);
    else this.#byName.delete(sender.name);
  }

  /** Returns the running VMs with these NICs, once for each NIC. During a migration, a NIC has two. */
  find(clients: readonly string[]): Vm[] {
    return clients.flatMap((nic) =>
      this.#runningAt(nic).flatMap(({ name: gateway, report }) => {
        const vm = report?.served.get(nic);
        return vm === undefined ? [] : { ...vm, nic, gateway };
      }),
    );
  }

  /** Returns the NICs that are on several hypervisors now, each with those. */
  contested(): (readonly [client: string, senders: Sender[]])[] {
    return [...this.#repeated].flatMap((client) => {
      const senders = this.#runningAt(client).filter(
        (one, at, all) =>
          this.isRecent(one.sharedAt) || all.findIndex(({ name }) => name === one.name) === at,
      );
      return senders.length > 1 ? [[client, senders] as const] : [];
    });
  }

  #runningAt(client: string): Sender[] {
    return [...this.#byNic.get(client)].filter(({ confirmedAt }) => this.isRecent(confirmedAt));
  }
}
