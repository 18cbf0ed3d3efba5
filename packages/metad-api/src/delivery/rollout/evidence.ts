import { version as versionOf } from '@metad/kv-store';
import { QUERY_COST_LEAVES, type Steps } from '../../steps.ts';
import type { ClusterRequests, SeenClient, SeenRequest } from '../peer-queries/cluster-requests.ts';
import { machineOf } from '../request-log/former-records.ts';
import { CUT } from '../request-log/recorder.ts';
import { isKnownByName, type Machine } from './machine.ts';
import type { Past } from './past.ts';

/** The reads of one machine on all nodes, and the marks of those that a node has dropped. */
export interface MachineReads {
  readonly reads: readonly SeenRequest[];
  readonly forgotten: SeenClient['forgotten'];
}

const PAGE_VERSIONS = 64;

/** Finds the reads of a machine among those of all members, and tells why some may be missing. */
export class Evidence {
  readonly #past: Past;
  readonly #clusterRequests: ClusterRequests;
  /** Losses before this time don't count, and reads before it put no host behind. In ms since 1970. */
  readonly #activeSince: number;
  #endedIds: Set<string> | null = null;
  readonly #times = new Map<number, number>();

  constructor(past: Past, clusterRequests: ClusterRequests, activeSince: number) {
    this.#past = past;
    this.#clusterRequests = clusterRequests;
    this.#activeSince = activeSince;
  }

  readonly isActive = ({ open, time }: SeenRequest): boolean => open > 0 || time >= this.#activeSince;

  /** Asks all members for the requests of these machines. Pass the result to `of`. */
  query(machines: readonly Machine[]): Promise<ReadonlyMap<string, SeenClient>> {
    const [clients, former]: [string[], string[]] = [[], []];
    for (const machine of machines) {
      const { name, host } = machine;
      if (name !== null && host !== null) former.push(machineOf(name, host));
      for (const client of machine.clients.keys()) {
        clients.push(client);
        if (!isKnownByName(machine, client)) former.push(client);
      }
    }
    return this.#clusterRequests.ofClients(clients, former);
  }

  /**
   * Picks the reads of one machine, without those of earlier owners of its addresses. In doubt a read counts, which can
   * only put the machine behind.
   */
  of(machine: Machine, seen: ReadonlyMap<string, SeenClient>): MachineReads {
    const [reads, forgotten]: [SeenRequest[], MachineReads['forgotten']] = [[], []];
    const take = (known: SeenClient | undefined, since: number): void => {
      for (const read of known?.requests ?? []) if (this.#isOwn(read, since)) reads.push(read);
      for (const lost of known?.forgotten ?? []) if (lost.version >= since) forgotten.push(lost);
    };
    for (const [client, binding] of machine.clients)
      take(seen.get(client), isKnownByName(machine, client) ? (binding?.since ?? 0) : 0);
    const { name, host } = machine;
    if (name !== null && host !== null) take(seen.get(machineOf(name, host)), 0);
    return { reads, forgotten };
  }

  /** Whether a request is a read of the machine that got the address at the version `bound`. */
  #isOwn(read: SeenRequest, bound: number): boolean {
    const { method, version, open, wasRegistered, node, since } = read;
    if (method !== 'GET' || open > 0) return method === 'GET';
    const isLagging = (): boolean =>
      this.#clusterRequests.nodes.some((one) => one.id === node && one.version < bound);
    return version >= since && (version >= bound || !wasRegistered || isLagging());
  }

  /** Returns the reason why requests of the machine may be missing, or null if the logs have them all. */
  *findGap(machine: Machine, { reads, forgotten }: MachineReads): Steps<string | null> {
    const general = (yield* this.#findLossOf(machine)) ?? this.#findUntracked(machine);
    if (general !== null) return general;
    const lost = forgotten.find(
      ({ time, isOnlyBoot }) => time >= this.#activeSince && !(isOnlyBoot && this.#hasSameBoot(machine)),
    );
    if (lost !== undefined) return `it has asked for more paths than node ${lost.node} keeps`;
    return reads.some((read) => read.path.endsWith(CUT) && this.isActive(read))
      ? 'it has asked for a path that is too long to keep'
      : null;
  }

  /** Returns the reason why requests may be missing for any machine that exists since the version `born`, or null. */
  findLoss(born: number): string | null {
    const { nodes } = this.#clusterRequests;
    const unresponsive = nodes.find(
      ({ failureReason, awaySince }) =>
        failureReason !== null && (awaySince ?? Date.now()) >= this.#activeSince,
    );
    if (unresponsive !== undefined) return `node ${unresponsive.id} has not answered`;
    for (const { id, loss } of nodes) {
      if (loss === null || loss.version < born || loss.time < this.#activeSince) continue;
      if (loss.cause === 'removal') return 'a node was removed from the cluster';
      return loss.cause === 'restart'
        ? `node ${id} has restarted`
        : `node ${id} has no room for more addresses`;
    }
    return null;
  }

  /** Like `findLoss`, but ignores the losses from before this machine can have asked. */
  *#findLossOf({ host, clients }: Machine): Steps<string | null> {
    const any = this.findLoss(0);
    if (any === null || host === null) return any;
    // Under the Metad API, the address may have had a mapping before it named a host.
    if ([...clients.values()].some((binding) => !binding?.bindsTokens)) return any;
    const later = this.findLoss(host.born);
    if (later === any) return any;
    this.#endedIds ??= yield* this.#readEndedIds();
    // If an undo has brought the host back, it may have asked before `born`.
    return this.#endedIds.has(host.id) ? any : later;
  }

  /** Reads from the history the ids of the hosts that were removed at some time. */
  *#readEndedIds(): Steps<Set<string>> {
    const { view, meter } = this.#past.scan;
    const ids = new Set<string>();
    for (let last: number | null = 0; last !== null; ) {
      const page = view.effects().endedHosts(last, PAGE_VERSIONS);
      for (const [, { id }] of page.hosts) ids.add(id);
      last = page.last;
      if (meter.shouldYieldAfter(2 * PAGE_VERSIONS + QUERY_COST_LEAVES * page.hosts.length)) yield;
    }
    return ids;
  }

  /**
   * Returns a reason if the host's record has changed in a span of versions in which some node has kept no former
   * records. Any change of the record may have taken an address from the host.
   */
  #findUntracked({ name, host }: Machine): string | null {
    if (name === null || host === null) return null;
    const untracking = this.#clusterRequests.nodes.filter(
      ({ untracked }) => untracked && untracked.version > host.born,
    );
    const changed =
      untracking.length === 0 ? 0 : (this.#past.scan.view.registry().row('host', name)?.version ?? 0);
    const node = untracking.find(({ untracked }) => changed > Math.max(host.born, untracked?.after ?? 0));
    return node !== undefined && this.#timeOf(changed) >= this.#activeSince
      ? `node ${node.id} has not kept the requests from its earlier addresses`
      : null;
  }

  /** Returns when a version was written. Returns 0 if it has left the history, or if the time does not matter. */
  #timeOf(version: number): number {
    if (this.#activeSince === 0) return 0;
    const read = () => this.#past.scan.view.history({ before: versionOf(version), limit: 1 })[0]?.time ?? 0;
    const time = this.#times.get(version) ?? read();
    this.#times.set(version, time);
    return time;
  }

  /**
   * Whether the machine has boot files, and the version has not changed them. Then forgotten reads of cloud-init don't
   * matter, because data never show in the documents that are made from boot files.
   */
  #hasSameBoot({ name }: Machine): boolean {
    const { scan, timeline, profiles } = this.#past;
    if (name === null || timeline.hasUnknownChanges || profiles.hosts.get(name)) return false;
    return scan.view.registry().files(name).length > 0;
  }
}
