import { version as versionOf } from '@metad/kv-store';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { machineOf } from '../../request-log/former-records.ts';
import { CUT } from '../../request-log/recorder.ts';
import { findGivenUpPaths, PAUSE_MS } from '../peer-queries/claimed-paths.ts';
import type { ClusterRequests, SeenClient, SeenRequest } from '../peer-queries/cluster-requests.ts';
import type { Goal } from './goal.ts';
import { isIdentifiedByHost, type Machine } from './machine.ts';

/** The reads of one machine on all nodes. `forgotten` notes where a node has dropped some, because its quota was full. */
export interface MachineReads {
  readonly reads: readonly SeenRequest[];
  readonly forgotten: SeenClient['forgotten'];
  /** Whether a read can put the machine behind: it is open or recent, and the guest has not given up its path. */
  readonly isActive: (read: SeenRequest) => boolean;
}

export interface EvidenceOptions {
  /** In ms since 1970; 0 for no limit. Reads before this time put no host behind, so it does not matter if they are lost. */
  readonly activeSince: number;
  /** Returns why a gateway may keep the requests of a machine from reaching any node, or null. */
  readonly findCutOff: (host: string | null, clients: readonly string[]) => string | null;
}

const PAGE_VERSIONS = 64;

/**
 * Finds the reads of a machine in the request logs of all members, and tells why some may be missing. Such a *gap* has
 * one of these causes:
 * - A member has not responded, or has had a *loss*: it has restarted, was removed, or had no quota for an address.
 * - The guest's gateway is down, so the guest seems to be inactive.
 * - The host may have had other addresses, and a node has not kept the reads from them (its *former records*).
 * - A node has dropped reads of the machine, which requested too many paths, or has cut a path that was too long.
 *
 * Most gaps don't matter for a guest that *waits with a claim*: it has an open request that has made a claim. Such a
 * guest is an agent, whose claims cover all files that it writes. It keeps a long poll open for each of its paths. So
 * the logs have those paths again, and any lost request was for a path that it has given up.
 */
export class Evidence {
  readonly #goal: Goal;
  readonly #clusterRequests: ClusterRequests;
  readonly #activeSince: number;
  readonly #findCutOff: EvidenceOptions['findCutOff'];
  /** The ids of the hosts that were removed at some time. Read when they are first needed. */
  #removedHostIds: Set<string> | null = null;
  /** Caches `#timeOf` by version. */
  readonly #times = new Map<number, number>();

  constructor(goal: Goal, clusterRequests: ClusterRequests, { activeSince, findCutOff }: EvidenceOptions) {
    this.#goal = goal;
    this.#findCutOff = findCutOff;
    this.#clusterRequests = clusterRequests;
    this.#activeSince = activeSince;
  }

  /** Queries all members for the requests of these machines. Pass the result to `of`. */
  query(machines: readonly Machine[]): Promise<ReadonlyMap<string, SeenClient>> {
    const [clients, former]: [string[], string[]] = [[], []];
    for (const machine of machines) {
      const { name, host } = machine;
      if (name !== null && host !== null) former.push(machineOf(name, host));
      for (const client of machine.clients.keys()) {
        clients.push(client);
        if (!isIdentifiedByHost(machine, client)) former.push(client);
      }
    }
    return this.#clusterRequests.ofClients(clients, former);
  }

  /**
   * Picks the reads of one machine, without those of earlier owners of its addresses. In doubt a read is included, which can
   * only put the machine behind.
   */
  of(machine: Machine, seen: ReadonlyMap<string, SeenClient>): MachineReads {
    const [reads, forgotten]: [SeenRequest[], MachineReads['forgotten']] = [[], []];
    const take = (known: SeenClient | undefined, since: number): void => {
      for (const read of known?.requests ?? []) if (this.#isReadOfMachine(read, since)) reads.push(read);
      for (const lost of known?.forgotten ?? []) if (lost.version >= since) forgotten.push(lost);
    };
    for (const [client, binding] of machine.clients)
      take(seen.get(client), isIdentifiedByHost(machine, client) ? (binding?.since ?? 0) : 0);
    const { name, host } = machine;
    if (name !== null && host !== null) take(seen.get(machineOf(name, host)), 0);
    const givenUp = findGivenUpPaths(reads);
    const isActive = ({ open, time, path }: SeenRequest): boolean =>
      open > 0 || (time >= this.#activeSince && !givenUp.has(path));
    return { reads, forgotten, isActive };
  }

  /**
   * Whether a request is a GET of the machine that got the address at the version `boundAt`, and not of an earlier
   * owner. An open GET is always included. One that has ended is never included if a host has lost the address since. If it is
   * from before `boundAt`, it is included only if the address had no host, mapping or rules then, or if its node has not
   * reached `boundAt` yet.
   */
  #isReadOfMachine(read: SeenRequest, boundAt: number): boolean {
    const { method, version, open, wasRegistered, node, since } = read;
    if (method !== 'GET' || open > 0) return method === 'GET';
    const isLagging = (): boolean =>
      this.#clusterRequests.nodes.some((one) => one.id === node && one.version < boundAt);
    return version >= since && (version >= boundAt || !wasRegistered || isLagging());
  }

  /** Returns the reason why requests of the machine may be missing, or null if the logs have them all. */
  *findGap(machine: Machine, { reads, forgotten, isActive }: MachineReads): Steps<string | null> {
    const waiting = reads.flatMap(({ waitsWithClaim, claims }) => (waitsWithClaim && claims) || []);
    if (waiting.length === 0) {
      const gapOfNode =
        (yield* this.#findLossOf(machine)) ??
        this.#findUntracked(machine) ??
        this.#findCutOff(machine.name, [...machine.clients.keys()]);
      if (gapOfNode !== null) return gapOfNode;
    }
    // A node may be missing some of the paths for which a guest waits now. Only a claim for the version covers those.
    const { version } = this.#goal.timeline;
    if (waiting.some(({ latest }) => 'applied' in latest && latest.applied >= version)) return null;
    const since = Math.max(this.#activeSince, ...waiting.map(({ time }) => time - PAUSE_MS));
    const lost = forgotten.find(
      ({ time, isOnlyBoot }) => time >= since && !(isOnlyBoot && this.#hasSameBoot(machine)),
    );
    if (lost !== undefined)
      return `the guest has requested more paths than the request log of node ${lost.node} keeps`;
    return reads.some((read) => read.path.endsWith(CUT) && isActive(read))
      ? 'the guest has requested a path that is too long for the request log'
      : null;
  }

  /**
   * Returns the reason why some member's log may be missing a response with the version, or null. If a later version has
   * replaced the change, no new request makes up for such a loss, however long ago it was.
   */
  findLossSinceVersion(): string | null {
    const { version } = this.#goal.timeline;
    return this.#findLossSince(version, 0);
  }

  /** Returns the reason why some member's log may be missing guests that take up to `ms` to send another request, or null. */
  findLossWithin(ms: number): string | null {
    return this.#findLossSince(0, Math.max(this.#activeSince, Date.now() - ms));
  }

  /**
   * Returns the reason why some member's log may be missing requests, whoever made them, or null. It ignores the losses from
   * before the version `born` or before `time`. An unresponsive member always counts, because its guests may be unable to
   * reach any other node.
   */
  #findLossSince(born: number, time = this.#activeSince): string | null {
    return this.#clusterRequests.findLosses(born, time)[0] ?? null;
  }

  /** Like `#findLossSince`, for the losses since this machine can have sent a request. */
  *#findLossOf({ host, clients }: Machine): Steps<string | null> {
    const anyLoss = this.#findLossSince(0);
    if (anyLoss === null || host === null) return anyLoss;
    // An address that joined the host by the mapping key `node`, as in the original Metad API, may have had a mapping
    // and made requests before the host existed.
    if ([...clients.values()].some((binding) => !binding?.bindsTokens)) return anyLoss;
    const lossSinceCreation = this.#findLossSince(host.born);
    if (lossSinceCreation === anyLoss) return anyLoss;
    this.#removedHostIds ??= yield* this.#readRemovedHostIds();
    // `born` is the version that created the host, or the undo that brought it back. In the second case the host may
    // have sent a request before `born`.
    return this.#removedHostIds.has(host.id) ? anyLoss : lossSinceCreation;
  }

  /** Reads from the history the ids of the hosts that were removed at some time. */
  *#readRemovedHostIds(): Steps<Set<string>> {
    const { view, meter } = this.#goal.scan;
    const ids = new Set<string>();
    for (let last: number | null = 0; last !== null;) {
      const page = view.effects().removedHosts(last, PAGE_VERSIONS);
      for (const id of page.ids) ids.add(id);
      last = page.last;
      if (meter.shouldYieldAfter(2 * PAGE_VERSIONS + QUERY_COST * page.ids.length)) yield;
    }
    return ids;
  }

  /**
   * Returns a reason if the host's record has changed in a span of versions in which some node has kept no former
   * records. Any change of the record may have taken an address from the host.
   */
  #findUntracked({ name, host }: Machine): string | null {
    if (name === null || host === null) return null;
    const nodesWithUntracked = this.#clusterRequests.nodes.filter(
      ({ untracked }) => untracked && untracked.version > host.born,
    );
    const recordVersion =
      nodesWithUntracked.length === 0 ? 0 : (this.#goal.scan.view.registry().row('host', name)?.version ?? 0);
    const node = nodesWithUntracked.find(
      ({ untracked }) => recordVersion > Math.max(host.born, untracked?.after ?? 0),
    );
    return node !== undefined && (this.#activeSince === 0 || this.#timeOf(recordVersion) >= this.#activeSince)
      ? `node ${node.id} has not kept the requests from this host's earlier addresses`
      : null;
  }

  /** Returns when a version was written. Returns 0 if it has left the history. */
  #timeOf(version: number): number {
    const read = () => this.#goal.scan.view.history({ before: versionOf(version), limit: 1 })[0]?.time ?? 0;
    return this.#times.getOrInsertComputed(version, read);
  }

  /**
   * Whether the machine has boot files, and the version has not changed them. Then forgotten reads of cloud-init don't
   * matter, because data never show in the documents that are generated from boot files.
   */
  #hasSameBoot({ name }: Machine): boolean {
    const { scan, timeline, access } = this.#goal;
    if (name === null || timeline.hasUnknownChanges || access.hosts.has(name)) return false;
    return scan.view.registry().bootFiles(name).length > 0;
  }
}
