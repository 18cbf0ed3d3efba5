import type { HostRecord } from '@metad/kv-store/internal/vm';
import { Groups } from '../../../core/compact-set.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import type { GatewayAccess } from '../../records/gateway-access.ts';
import { type GatewayReport, readReport, type ServedNic, shortened, textOf } from './gateway-report.ts';
import { type SeenVm, VmIndex } from './vm-index.ts';

// This file keeps the gateways' reports of their running VMs, indexed by gateway and by the client name of each NIC.

/** A gateway probes each node that it uses, or acknowledges its heartbeats, at least this often. */
export const PROBE_INTERVAL_MS = 5000;
/** A gateway that has contacted no node for this long is silent. */
export const SILENCE_MS = 4 * PROBE_INTERVAL_MS;
/** The maximum number of addresses from which one gateway is tracked. */
const MAX_ENDPOINTS = 4;
/** The text of all reports together: about 250,000 served NICs. Invited learners can fill only half of it. */
const MAX_TOTAL_SIZE = 64 * 1024 * 1024;
/** A VM may send a request before its gateway has reported it. This many such NICs are remembered for one endpoint. */
const MAX_UNREPORTED_NICS = 100;

/** In a `Vm`, `nic` is the name of a client. */
export type Vm = ServedNic & { readonly gateway: string };

/**
 * A gateway at one source address. Two hypervisors may share a key by mistake, and the address keeps them from
 * replacing each other's report. Times are those of this node's clock, and include what other members have told;
 * `-Infinity` means never.
 */
export class GatewayEndpoint {
  readonly name: string;
  readonly address: string;
  /** The fingerprint of the key that it last used. */
  key = '';
  acceptedAt = -Infinity;
  /** Since when it has been accepted without falling silent. */
  upSince = -Infinity;
  /** When it last came with a key that is revoked or has expired. */
  refusedAt = -Infinity;
  /** Whether only an invited learner, which is trusted less than other nodes, reports contact with this endpoint. */
  isUntrusted = false;
  report: GatewayReport | null = null;
  /** When it last said that `report` is still current. */
  confirmedAt = -Infinity;
  /** Since when its reports come from the same process. */
  runsSince = -Infinity;
  /** By client: since when its reports have had that NIC. */
  readonly presentSince = new Map<string, number>();
  /** By client: the first request of that NIC through this endpoint. */
  readonly firstRequestAt = new Map<string, number>();

  constructor(name: string, address: string) {
    this.name = name;
    this.address = address;
  }

  noteAccepted(time: number): void {
    if (time - this.acceptedAt >= SILENCE_MS) this.upSince = time;
    this.acceptedAt = Math.max(this.acceptedAt, time);
  }

  get lastSeenAt(): number {
    return Math.max(this.acceptedAt, this.refusedAt);
  }
}

/** The last contact and the last report of each gateway. They are kept only in this node's memory. */
export class GatewayContacts {
  readonly vms = new VmIndex((time) => this.isRecent(time));
  readonly #clock: Clock;
  readonly #byName = new Map<string, GatewayEndpoint[]>();
  readonly #byNic = new Groups<string, GatewayEndpoint>();
  /** The NICs that several gateways report. */
  readonly #repeated = new Set<string>();
  #size = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get endpoints(): ReadonlyMap<string, readonly GatewayEndpoint[]> {
    return this.#byName;
  }

  isRecent(time: number): boolean {
    return this.#clock.now() - time < SILENCE_MS;
  }

  /** For how long this node has known that a VM runs with this NIC. */
  runningMs({ source }: SeenVm, nic: string): number {
    return this.#clock.now() - (source.presentSince?.get(nic) ?? Infinity);
  }

  at(name: string, address: string): GatewayEndpoint | undefined {
    for (const endpoint of this.#byName.get(name) ?? []) if (endpoint.address === address) return endpoint;
    return undefined;
  }

  /** Like `admit`, for a contact with a trusted node. It replaces all that invited learners have said of the gateway. */
  admitTrusted(name: string, address: string): GatewayEndpoint | null {
    for (const one of this.#byName.get(name) ?? []) if (one.isUntrusted) this.drop(one);
    return this.admit(name, address);
  }

  /**
   * Finds or adds an endpoint. Returns null if `address` is empty, as for a closed connection, or if the gateway already
   * has `MAX_ENDPOINTS` that were all accepted recently.
   */
  admit(name: string, address: string): GatewayEndpoint | null {
    const known = this.at(name, address);
    if (known !== undefined || address === '') return known ?? null;
    const endpoints = this.#byName.get(name) ?? [];
    if (endpoints.length === MAX_ENDPOINTS) {
      const oldest = endpoints.reduce((a, b) => (b.acceptedAt < a.acceptedAt ? b : a));
      if (this.isRecent(oldest.acceptedAt)) return null;
      this.drop(oldest);
    }
    const endpoint = new GatewayEndpoint(name, address);
    this.#byName.set(name, [...(this.#byName.get(name) ?? []), endpoint]);
    return endpoint;
  }

  /** Notes a probe or an acknowledgement with a valid key. Returns whether this node wants the report with that digest. */
  noteProbe(key: GatewayAccess, address: string, digest: string | undefined): boolean {
    const endpoint = this.admitTrusted(key.name, address);
    if (endpoint === null) return false;
    const now = this.#clock.now();
    // `metad-gateway setup` tries a new key without a digest, while the running gateway still needs the old one.
    if (digest !== undefined || !this.isRecent(endpoint.confirmedAt)) endpoint.key = key.fingerprint;
    endpoint.noteAccepted(now);
    if (digest === undefined) return false;
    if (endpoint.report?.digest !== digest) return true;
    endpoint.confirmedAt = now;
    this.review(endpoint, key);
    return false;
  }

  /** Checks the NICs of a report again, if the gateway's assignment has changed since. */
  review(endpoint: GatewayEndpoint, key: GatewayAccess): void {
    const { report } = endpoint;
    if (report === null || report.revision === key.revision) return;
    const read = readReport(textOf(report), report.digest, key);
    if (read.type === 'ok') this.put(endpoint, read.value, endpoint.confirmedAt);
  }

  noteReport(key: GatewayAccess, address: string, report: GatewayReport): void {
    this.noteProbe(key, address, undefined);
    const endpoint = this.at(key.name, address);
    if (endpoint === undefined) return;
    endpoint.key = key.fingerprint;
    this.put(endpoint, report, this.#clock.now());
  }

  /** Notes a connection or a probe with a key that was valid once. */
  noteRefusal(key: GatewayAccess, address: string): void {
    const endpoint = this.admitTrusted(key.name, address);
    if (endpoint === null) return;
    endpoint.key = key.fingerprint;
    endpoint.refusedAt = this.#clock.now();
  }

  /** Notes a guest's request. This is a hot path. */
  noteRequest(gateway: string, address: string, client: string): void {
    const endpoint = this.at(gateway, address);
    if (endpoint === undefined || endpoint.firstRequestAt.has(client)) return;
    if (endpoint.firstRequestAt.size < endpoint.presentSince.size + MAX_UNREPORTED_NICS)
      endpoint.firstRequestAt.set(client, this.#clock.now());
  }

  /** Replaces the report of an endpoint. If the node has no free space for it, its NICs stay unknown. */
  put(endpoint: GatewayEndpoint, report: GatewayReport | null, confirmedAt: number): void {
    if (endpoint.report?.body.run !== report?.body.run) endpoint.runsSince = confirmedAt;
    this.#size -= endpoint.report?.size ?? 0;
    const limit = endpoint.isUntrusted ? MAX_TOTAL_SIZE / 2 : MAX_TOTAL_SIZE;
    endpoint.report = report !== null && this.#size + report.size > limit ? shortened(report) : report;
    this.#size += endpoint.report?.size ?? 0;
    endpoint.confirmedAt = confirmedAt;
    this.vms.set(endpoint, endpoint.report);
    const { presentSince, firstRequestAt } = endpoint;
    for (const client of new Set([...presentSince.keys(), ...firstRequestAt.keys()])) {
      if (endpoint.report?.served.has(client)) continue;
      firstRequestAt.delete(client);
      if (presentSince.delete(client)) this.#byNic.delete(client, endpoint);
      if (!areSeveralGateways([...this.#byNic.get(client)])) this.#repeated.delete(client);
    }
    for (const client of endpoint.report?.served.keys() ?? []) {
      if (presentSince.has(client)) continue;
      presentSince.set(client, confirmedAt);
      this.#byNic.add(client, endpoint);
      if (areSeveralGateways([...this.#byNic.get(client)])) this.#repeated.add(client);
    }
  }

  /** Forgets the silent endpoints of a gateway. With `keepsLast`, they stay until the gateway is accepted again. */
  dropSilent(name: string, { keepsLast }: { readonly keepsLast: boolean }): void {
    const endpoints = this.#byName.get(name) ?? [];
    if (keepsLast && !endpoints.some(({ acceptedAt }) => this.isRecent(acceptedAt))) return;
    for (const one of endpoints) if (!this.isRecent(one.lastSeenAt)) this.drop(one);
  }

  drop(endpoint: GatewayEndpoint): void {
    this.put(endpoint, null, -Infinity);
    const others = this.#byName.get(endpoint.name)?.filter((one) => one !== endpoint) ?? [];
    if (others.length > 0) this.#byName.set(endpoint.name, others);
    else this.#byName.delete(endpoint.name);
  }

  /**
   * Returns the running VMs with these NICs, once for each NIC. During a migration, a NIC has two. For an enrolled host,
   * only the VM with its UUID is returned.
   */
  find(clients: readonly string[], enrolled?: HostRecord['enrolled']): Vm[] {
    return clients.flatMap((nic) =>
      this.#runningAt(nic).flatMap(({ name: gateway, report }) => {
        const vm = report?.served.get(nic);
        return vm === undefined || (enrolled && enrolled.uuid !== vm.uuid) ? [] : { ...vm, nic, gateway };
      }),
    );
  }

  contested(): (readonly [client: string, endpoints: GatewayEndpoint[]])[] {
    return [...this.#repeated]
      .map((client) => [client, this.#runningAt(client)] as const)
      .filter(([, endpoints]) => areSeveralGateways(endpoints));
  }

  #runningAt(client: string): GatewayEndpoint[] {
    return [...this.#byNic.get(client)].filter(({ confirmedAt }) => this.isRecent(confirmedAt));
  }
}

/** Endpoints with the same name are considered one gateway, because a hypervisor may use several source addresses. */
function areSeveralGateways(endpoints: readonly GatewayEndpoint[]): boolean {
  return endpoints.some(({ name }) => name !== endpoints[0]?.name);
}
