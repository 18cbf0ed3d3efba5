import { version as versionOf } from '@metad/kv-store';
import { LOOK_LEAVES, type Steps } from '../../steps.ts';
import type { Gathering, SeenClient, SeenRequest } from '../peer-queries/cluster-requests.ts';
import { machineOf } from '../request-log/former-records.ts';
import { CUT } from '../request-log/recorder.ts';
import { isKnownByName, type Machine } from './machine.ts';
import type { Past } from './past.ts';

/** What all nodes know of one machine. */
export interface Known {
  readonly reads: readonly SeenRequest[];
  readonly forgotten: SeenClient['forgotten'];
}

const PAGE_VERSIONS = 64;

/** Finds the reads of a machine among those of all members, and tells why some may be missing. */
export class Evidence {
  readonly #past: Past;
  readonly #gathering: Gathering;
  /** Losses before this time don't count, and reads before it put no host behind. In ms since 1970. */
  readonly #activeSince: number;
  #endedIds: Set<string> | null = null;
  readonly #times = new Map<number, number>();

  constructor(past: Past, gathering: Gathering, activeSince: number) {
    this.#past = past;
    this.#gathering = gathering;
    this.#activeSince = activeSince;
  }

  readonly isActive = ({ open, time }: SeenRequest): boolean => open > 0 || time >= this.#activeSince;

  /** Asks all members about these machines, for `of`. */
  gather(machines: readonly Machine[]): Promise<ReadonlyMap<string, SeenClient>> {
    const [clients, former]: [string[], string[]] = [[], []];
    for (const machine of machines) {
      const { name, host } = machine;
      if (name !== null && host !== null) former.push(machineOf(name, host));
      for (const client of machine.clients.keys()) {
        clients.push(client);
        if (!isKnownByName(machine, client)) former.push(client);
      }
    }
    return this.#gathering.ofClients(clients, former);
  }

  /** Leaves out the reads of earlier owners of its addresses. In doubt a read counts, which can only put the machine behind. */
  of(machine: Machine, seen: ReadonlyMap<string, SeenClient>): Known {
    const [reads, forgotten]: [SeenRequest[], Known['forgotten']] = [[], []];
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

  #isOwn(read: SeenRequest, bound: number): boolean {
    const { method, version, open, wasRegistered, node, since } = read;
    if (method !== 'GET' || open > 0) return method === 'GET';
    const isLagging = (): boolean =>
      this.#gathering.nodes.some((one) => one.id === node && one.version < bound);
    return version >= since && (version >= bound || !wasRegistered || isLagging());
  }

  /** Why requests of the machine may be missing; null if none is. */
  *findGap(machine: Machine, { reads, forgotten }: Known): Steps<string | null> {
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

  /** The same for any machine that exists since this version. */
  findLoss(born: number): string | null {
    const { nodes } = this.#gathering;
    const silent = nodes.find(
      ({ silence, awaySince }) => silence !== null && (awaySince ?? Date.now()) >= this.#activeSince,
    );
    if (silent !== undefined) return `node ${silent.id} has not answered`;
    for (const { id, loss } of nodes) {
      if (loss === null || loss.version < born || loss.time < this.#activeSince) continue;
      if (loss.cause === 'removal') return 'a node was removed from the cluster';
      return loss.cause === 'restart'
        ? `node ${id} has restarted`
        : `node ${id} has no room for more addresses`;
    }
    return null;
  }

  /** Leaves out the losses from before the machine may have asked. */
  *#findLossOf({ host, clients }: Machine): Steps<string | null> {
    const any = this.findLoss(0);
    if (any === null || host === null) return any;
    // Under the Metad API, the address may have had a mapping before it named a host.
    if ([...clients.values()].some((binding) => !binding?.bindsTokens)) return any;
    const later = this.findLoss(host.born);
    if (later === any) return any;
    this.#endedIds ??= yield* this.#readEndedIds();
    // An undo has brought it back.
    return this.#endedIds.has(host.id) ? any : later;
  }

  *#readEndedIds(): Steps<Set<string>> {
    const { view, meter } = this.#past.scan;
    const ids = new Set<string>();
    for (let last: number | null = 0; last !== null; ) {
      const page = view.effects().endedHosts(last, PAGE_VERSIONS);
      for (const [, { id }] of page.hosts) ids.add(id);
      last = page.last;
      if (meter.isFullWith(2 * PAGE_VERSIONS + LOOK_LEAVES * page.hosts.length, 0)) yield;
    }
    return ids;
  }

  /** Any change of its record may have taken an address from the host. */
  #findUntracked({ name, host }: Machine): string | null {
    if (name === null || host === null) return null;
    const blind = this.#gathering.nodes.filter(({ untracked }) => untracked && untracked.version > host.born);
    const changed =
      blind.length === 0 ? 0 : (this.#past.scan.view.registry().row('host', name)?.version ?? 0);
    const node = blind.find(({ untracked }) => changed > Math.max(host.born, untracked?.after ?? 0));
    return node !== undefined && this.#timeOf(changed) >= this.#activeSince
      ? `node ${node.id} has not kept the requests from its earlier addresses`
      : null;
  }

  /** 0 if the version has left the history. */
  #timeOf(version: number): number {
    if (this.#activeSince === 0) return 0;
    const read = () => this.#past.scan.view.history({ before: versionOf(version), limit: 1 })[0]?.time ?? 0;
    const time = this.#times.get(version) ?? read();
    this.#times.set(version, time);
    return time;
  }

  /** Whether the machine has boot files, which the version has left alone. Data never show in their documents. */
  #hasSameBoot({ name }: Machine): boolean {
    const { scan, timeline, profiles } = this.#past;
    if (name === null || timeline.isOpaque || profiles.hosts.get(name)) return false;
    return scan.view.registry().files(name).length > 0;
  }
}
