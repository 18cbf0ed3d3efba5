import { ROOT } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import type { RolloutHost, RolloutState } from '../../client/audience.ts';
import { UNIDENTIFIED } from '../../requests/client-record.ts';
import type { Gathering, SeenClient, SeenRequest } from '../../requests/gathering.ts';
import { CUT } from '../../requests/recorder.ts';
import { isRegistered } from '../../requests/request-log.ts';
import { MAX_SURVEYED_CLIENTS } from '../../requests/survey.ts';
import { LOOK_LEAVES, type Steps } from '../../steps.ts';
import { NO_PROFILE } from '../../view/client-profiles.ts';
import { Candidates, soughtAt } from './candidates.ts';
import { type Delivery, DeliveryCheck, type Receiver } from './delivery.ts';
import { awaited, PROFILE_LEAVES, type Scan, type Work } from './scans.ts';
import type { VersionChange } from './version-change.ts';

export interface RolloutOptions {
  /** The states whose hosts are listed. */
  readonly states: readonly RolloutState[];
  readonly limit: number;
  /** Losses before this time don't count, and reads before it put no host behind. In ms since 1970. */
  readonly activeSince: number;
}

/** A host, or an address without one. */
interface Subject {
  readonly host: string | null;
  /** With the version since which each belongs to it; 0 if that is unknown. */
  readonly clients: { readonly client: string; readonly since: number }[];
}

const NOT_SEEN: SeenClient = { requests: [], forgotten: [] };
const NO_REQUEST = { node: null, path: null, version: null, time: null, waiting: false };

/** Sorts the hosts that a version concerns by what all nodes have sent them. */
export class Rollout {
  readonly counts: Record<RolloutState, number> = { delivered: 0, behind: 0, idle: 0, unknown: 0 };
  readonly hosts: RolloutHost[] = [];
  readonly #scan: Scan;
  readonly #change: VersionChange;
  readonly #gathering: Gathering;
  readonly #options: RolloutOptions;

  constructor(scan: Scan, change: VersionChange, gathering: Gathering, options: RolloutOptions) {
    this.#scan = scan;
    this.#change = change;
    this.#gathering = gathering;
    this.#options = options;
  }

  *run(): Work<void> {
    const candidates = new Candidates(this.#scan, this.#change.leaves);
    const subjects = yield* this.#findSubjects(candidates);
    // At least once, so that a node that does not answer is always named.
    for (let at = 0; at === 0 || at < subjects.length; at += MAX_SURVEYED_CLIENTS) {
      const batch = subjects.slice(at, at + MAX_SURVEYED_CLIENTS);
      const names = batch.flatMap(({ clients }) => clients.map(({ client }) => client));
      const seen = yield* awaited(this.#gathering.ofClients(names));
      for (const subject of batch) yield* this.#judgeSubject(subject, seen);
    }
    yield* this.#judgeRanges(candidates);
  }

  *#findSubjects(candidates: Candidates): Steps<Subject[]> {
    const { view, meter } = this.#scan;
    const change = this.#change;
    const subjects = new Map<string, Subject>();
    function* add(client: string): Steps<boolean> {
      const { host = null, since = 0 } = view.registry().binding(client) ?? {};
      // No name of a host is an address.
      const subject = subjects.get(host ?? client) ?? { host, clients: [] };
      subject.clients.push({ client, since });
      subjects.set(host ?? client, subject);
      if (meter.isFullWith(2 * LOOK_LEAVES, 0)) yield;
      return true;
    }
    for (const client of change.clients) if (isRegistered(view, client)) yield* add(client);
    const visit = (client: string, isCandidate: boolean) =>
      (isCandidate || change.isOpaque) && !change.clients.has(client) ? add(client) : true;
    if (change.isOpaque || !change.leaves.isEmpty)
      for (const kind of ['address', 'unnamed'] as const) yield* candidates.eachClient(kind, '', visit);
    return [...subjects.values()];
  }

  *#judgeSubject({ host, clients }: Subject, seen: ReadonlyMap<string, SeenClient>): Steps<void> {
    const { view, meter } = this.#scan;
    const change = this.#change;
    const touched = host === null ? undefined : view.registry().row('host', host)?.touched;
    const receivers: Receiver[] = [];
    let gap: string | null = null;
    for (const { client, since } of clients) {
      const known = seen.get(client) ?? NOT_SEEN;
      const [profile, before] = [this.#scan.profileOf(client), change.profileBefore(client, host)];
      const dueVersion = Math.max(change.version, since, touched ?? view.grants().setAt(client));
      const receiver = {
        client,
        profile,
        before,
        dueVersion,
        reads: this.#readsOf(known, { since, dueVersion }),
      };
      receivers.push(receiver);
      gap ??= this.#findGap(since) ?? this.#findOwnGap(receiver, known, since);
      if (meter.isFullWith(2 * PROFILE_LEAVES, 0)) yield;
    }
    const delivery = yield* new DeliveryCheck(this.#scan, change, receivers).judge();
    this.#add({ host, address: clients[0]?.client ?? null, range: null }, delivery, gap);
  }

  /** The addresses in a range are known only by their requests. So after a loss, the range itself is unknown. */
  *#judgeRanges(candidates: Candidates): Work<void> {
    const { view, meter } = this.#scan;
    const change = this.#change;
    const ranges = new Set(change.ranges.keys());
    const add = (range: string): boolean => ranges.add(range).size > 0;
    if (change.isOpaque) yield* new Candidates(this.#scan, soughtAt(ROOT)).eachRange('', add);
    else if (!change.leaves.isEmpty) yield* candidates.eachRange('', add);
    if (ranges.size === 0) return;
    const networks = new Set([...ranges].map(networkNameOf));
    for (const [client, known] of yield* awaited(this.#gathering.ofUnregistered())) {
      if (meter.isFullWith(LOOK_LEAVES, 0)) yield;
      const isInRange = !client.startsWith(UNIDENTIFIED) && networks.has(networkNameOf(client));
      if (isInRange && !isRegistered(view, client)) yield* this.#judgeMember(client, known);
    }
    for (const range of ranges) {
      const full = this.#gathering.findOverflow(range, this.#options.activeSince);
      const gap = this.#findGap(0) ?? (full ? `node ${full.id} has no room for more of its addresses` : null);
      if (gap !== null) this.#add({ host: null, address: null, range }, { type: 'none' }, gap);
    }
  }

  *#judgeMember(client: string, known: SeenClient): Steps<void> {
    const { view, meter } = this.#scan;
    const change = this.#change;
    const profile = this.#scan.profileOf(client);
    const before = change.rangeProfileBefore(client, profile.range);
    if (meter.isFullWith(4 * PROFILE_LEAVES, 0)) yield;
    if (profile === NO_PROFILE && before === null) return;
    const range = profile.range ?? before?.range ?? null;
    const dueVersion = Math.max(change.version, view.registry().row('range', range ?? '')?.version ?? 0);
    const receiver = {
      client,
      profile,
      before,
      dueVersion,
      reads: this.#readsOf(known, { since: 0, dueVersion }),
    };
    const delivery = yield* new DeliveryCheck(this.#scan, change, [receiver]).judge();
    const gap = this.#findGap(0) ?? this.#findOwnGap(receiver, known, 0);
    this.#add({ host: null, address: client, range }, delivery, gap);
  }

  /** Leaves out the reads of earlier owners of the address. In doubt a read counts, which can only put the host behind. */
  #readsOf(
    { requests }: SeenClient,
    { since, dueVersion }: { readonly since: number; readonly dueVersion: number },
  ): SeenRequest[] {
    const isOwn = ({ version, open, wasRegistered, node }: SeenRequest): boolean =>
      version >= since ||
      open > 0 ||
      !wasRegistered ||
      this.#gathering.nodes.some(({ id, version: reached }) => id === node && reached < since);
    const isActive = ({ open, time, sentVersion }: SeenRequest): boolean =>
      open > 0 || time >= this.#options.activeSince || sentVersion >= dueVersion;
    return requests.filter((read) => read.method === 'GET' && isActive(read) && isOwn(read));
  }

  /** Why requests of any client from the version `since` on may be missing; null if none is. */
  #findGap(since: number): string | null {
    const { nodes } = this.#gathering;
    const silent = nodes.find(({ silence }) => silence !== null);
    if (silent !== undefined) return `node ${silent.id} has not answered`;
    for (const { id, loss } of nodes) {
      if (loss === null || loss.version < since || loss.time < this.#options.activeSince) continue;
      if (loss.cause === 'removal') return 'a node was removed from the cluster';
      return loss.cause === 'restart'
        ? `node ${id} has restarted`
        : `node ${id} has no room for more addresses`;
    }
    return null;
  }

  /** The same for the requests of one client. */
  #findOwnGap({ profile, before, reads }: Receiver, { forgotten }: SeenClient, since: number): string | null {
    const isBootSame = profile.boot !== undefined && before === null && !this.#change.isOpaque;
    const lost = forgotten.find(
      ({ version, time, isOnlyBoot }) =>
        version >= since && time >= this.#options.activeSince && !(isOnlyBoot && isBootSame),
    );
    if (lost !== undefined) return `it has asked for more paths than node ${lost.node} keeps`;
    return reads.some(({ path }) => path.endsWith(CUT))
      ? 'it has asked for a path that is too long to keep'
      : null;
  }

  #add(who: Pick<RolloutHost, 'host' | 'address' | 'range'>, delivery: Delivery, gap: string | null): void {
    if (delivery.type === 'unconcerned') return;
    const state = stateOf(delivery.type, gap !== null);
    this.counts[state] += 1;
    if (!this.#options.states.includes(state) || this.hosts.length === this.#options.limit) return;
    const read = delivery.type === 'none' ? null : delivery.read;
    const request = read && {
      address: read.client,
      node: read.node,
      path: read.path,
      version: read.sentVersion || null,
      time: new Date(read.time).toISOString(),
      waiting: read.open > 0,
    };
    const reason = state === 'unknown' ? gap : state === 'behind' ? (read?.reason ?? null) : null;
    this.hosts.push({ state, ...who, ...(request ?? NO_REQUEST), reason });
  }
}

function stateOf(type: Exclude<Delivery['type'], 'unconcerned'>, hasGap: boolean): RolloutState {
  if (type === 'behind') return 'behind';
  if (hasGap && type !== 'all') return 'unknown';
  return type === 'none' ? 'idle' : 'delivered';
}
