import { ROOT } from '@metad/kv-store';
import { type Binding, networkNameOf } from '@metad/kv-store/internal';
import type { AppliedState, RolloutHost } from '../../client/delivery.ts';
import { QUERY_COST_LEAVES, type Steps } from '../../steps.ts';
import { findRange } from '../../view/ranges.ts';
import type { ClusterRequests, SeenClient } from '../peer-queries/cluster-requests.ts';
import { MAX_CLIENTS_PER_QUERY } from '../peer-queries/peer-query.ts';
import { Candidates, selectionAt } from '../readers/candidates.ts';
import { ChangedLeaves } from '../readers/changed-leaves.ts';
import { UNIDENTIFIED } from '../request-log/client-record.ts';
import { isRegistered } from '../request-log/request-log.ts';
import { awaited, PROFILE_LEAVES, type Scan, type Work } from '../scan/scans.ts';
import { AdmissionCheck } from './admission-check.ts';
import { AppliedCheck, type AppliedResult } from './applied-check.ts';
import { DeliveryCheck } from './delivery-check.ts';
import { Evidence } from './evidence.ts';
import type { Machine } from './machine.ts';
import type { VersionChange } from './version-change.ts';

// A rollout tells which hosts have got the changes of one version. Only a response proves delivery, or a wait that has
// named its version. In doubt a host is behind or unknown. `rollout.model.test.ts` compares each result with guests
// that remember their answers.
//
// - A *machine* is a host, or an address without a host. Its *reads* are its entries in the request logs of all
//   members. `Evidence` collects them, and knows when some may be missing.
// - `Past` answers any request as at any version since the one in question, from the old rows in its `Timeline`.
// - A `Transition` is the step that the version makes. It yields the *differences* between the old and the new answer
//   to a request.
// - `DeliveryCheck` searches a machine's responses for each difference. `AppliedCheck` does the same with the guest's
//   claims, and `AdmissionCheck` handles versions that change who is served.
// - A host is *superseded* if a later version has replaced a change before the host got it. It is reported as `behind`,
//   not in a state of its own, so that older clients see an incomplete rollout too.
//
// A removed host is not listed. Otherwise a rollout could never finish where hosts come and go.

export interface RolloutOptions {
  /** The states whose hosts are listed. */
  readonly states: readonly AppliedState[];
  /** Whether the hosts must say that they have applied the version. */
  readonly byClaims: boolean;
  /** The maximum number of listed hosts. */
  readonly limit: number;
  /** In ms since 1970. Requests that ended before this time put no host behind, and losses before it don't count. */
  readonly activeSince: number;
}

/** A host or an address that the version may concern. `clients` has only the addresses by which it was found. */
interface Subject {
  readonly name: string | null;
  readonly clients: Map<string, Binding | undefined>;
}

/** The machines of one round of peer queries, and their requests. */
interface Batch {
  readonly machines: readonly Machine[];
  readonly answers: Promise<ReadonlyMap<string, SeenClient>>;
}

type MachineName = Pick<RolloutHost, 'host' | 'address' | 'range'>;

/** If the checks of the data and of admission give two results for one machine, the one with the higher rank counts. */
const RANKS = { none: 0, sent: 1, applied: 2, unapplied: 3, unknown: 4, behind: 5, superseded: 6, failed: 7 };
const NO_REQUEST = { node: null, path: null, version: null, time: null, waiting: false };

/**
 * Classifies the hosts that a version concerns by what all nodes have sent them, or by what they say they have applied.
 */
export class Rollout {
  readonly counts: Record<AppliedState, number> = {
    applied: 0,
    failed: 0,
    delivered: 0,
    behind: 0,
    idle: 0,
    unknown: 0,
  };
  readonly hosts: RolloutHost<AppliedState>[] = [];
  /** A later version because of which some host can't get this one any more. */
  supersededBy: number | null = null;
  readonly #scan: Scan;
  readonly #change: VersionChange;
  readonly #admissionCheck: AdmissionCheck;
  readonly #clusterRequests: ClusterRequests;
  readonly #options: RolloutOptions;

  constructor(change: VersionChange, clusterRequests: ClusterRequests, options: RolloutOptions) {
    this.#scan = change.past.scan;
    this.#change = change;
    this.#admissionCheck = new AdmissionCheck(change.past);
    this.#clusterRequests = clusterRequests;
    this.#options = options;
  }

  /** Fills `counts`, `hosts` and `supersededBy`. */
  *run(): Work<void> {
    const { past } = this.#change;
    const leaves = yield* ChangedLeaves.of(past.data.own, this.#scan.meter);
    const candidates = new Candidates(
      this.#scan,
      past.timeline.hasUnknownChanges ? selectionAt(ROOT) : leaves,
    );
    const found = yield* this.#findSubjects(candidates);
    const subjects = [...found.values()];
    const evidence = new Evidence(past, this.#clusterRequests, this.#options.activeSince);
    // Ask at least once, even without subjects, so that a node that does not answer is always named.
    let batch: Batch | null = yield* this.#ask(subjects.slice(0, MAX_CLIENTS_PER_QUERY), evidence);
    for (let at = MAX_CLIENTS_PER_QUERY; batch !== null; at += MAX_CLIENTS_PER_QUERY) {
      const { machines, answers } = batch;
      const seen = yield* awaited(answers);
      // The members answer for the next batch while this one is classified.
      batch =
        at < subjects.length
          ? yield* this.#ask(subjects.slice(at, at + MAX_CLIENTS_PER_QUERY), evidence)
          : null;
      for (const machine of machines) yield* this.#classify(machine, { evidence, seen, range: null });
    }
    yield* this.#classifyRanges(candidates, evidence, found);
  }

  /** Starts the peer queries for some subjects, without waiting for the answers. */
  *#ask(subjects: readonly Subject[], evidence: Evidence): Steps<Batch> {
    const machines: Machine[] = [];
    for (const subject of subjects) {
      machines.push(this.#machineOf(subject));
      if (this.#scan.meter.shouldYieldAfter(2 * QUERY_COST_LEAVES)) yield;
    }
    const answers = evidence.query(machines);
    // The scan may be abandoned before it waits for the answers. A rejection must not be unhandled then.
    void Promise.allSettled([answers]);
    return { machines, answers };
  }

  /** Whether the version may have changed data. */
  get #hasData(): boolean {
    const { data, timeline } = this.#change.past;
    return timeline.hasUnknownChanges || data.own.length > 0;
  }

  /**
   * Finds the hosts and addresses that can read a changed value, or may have been able to, or whose access the version
   * changes.
   */
  *#findSubjects(candidates: Candidates): Steps<Map<string, Subject>> {
    const { view, meter } = this.#scan;
    const { profiles, timeline } = this.#change.past;
    // By host name or by address. The keys can't collide, because no name of a host is an address.
    const subjects = new Map<string, Subject>();
    const addHost = (name: string): Subject => {
      const subject = subjects.get(name) ?? { name, clients: new Map() };
      subjects.set(name, subject);
      return subject;
    };
    function* addClient(client: string): Steps<boolean> {
      const binding = view.registry().binding(client);
      if (binding !== undefined) addHost(binding.host).clients.set(client, binding);
      else subjects.set(client, { name: null, clients: new Map([[client, undefined]]) });
      if (meter.shouldYieldAfter(2 * QUERY_COST_LEAVES)) yield;
      return true;
    }
    const hasRanges = [...timeline.rows('range').values()].some((changes) => timeline.isOwn(changes));
    for (const [client, isOwn] of profiles.clients) {
      // An address that has lost its own mapping and rules may follow a range now.
      const isServed = (): boolean =>
        isRegistered(view, client) || findRange(view.registry(), client) !== null;
      if ((isOwn || this.#hasData || hasRanges) && isServed()) yield* addClient(client);
      if (meter.shouldYieldAfter(QUERY_COST_LEAVES)) yield;
    }
    // A host that has changed since may have had an address whose mapping or rules the version has changed.
    const mayHaveLost = this.#hasData || [...profiles.clients.values()].includes(true);
    for (const [name, isOwn] of profiles.hosts) {
      if ((isOwn || mayHaveLost) && view.registry().row('host', name) !== undefined) addHost(name);
      if (meter.shouldYieldAfter(QUERY_COST_LEAVES)) yield;
    }
    const admissionCheck = this.#admissionCheck;
    for (const name of admissionCheck.hosts)
      if (view.registry().row('host', name) !== undefined) addHost(name);
    if (!this.#hasData && !admissionCheck.isWide) return subjects;
    const visit = (client: string, isCandidate: boolean) =>
      !(isCandidate || timeline.hasUnknownChanges || admissionCheck.mayConcern(client)) || addClient(client);
    for (const kind of ['address', 'unnamed'] as const) yield* candidates.eachClient(kind, '', visit);
    yield* candidates.eachUnbound('', (name, found) => {
      if (found.length > 0 || timeline.hasUnknownChanges || admissionCheck.isWide) addHost(name);
      return true;
    });
    return subjects;
  }

  #machineOf({ name, clients }: Subject): Machine {
    const registry = this.#scan.view.registry();
    const host = name === null ? null : (registry.host(name) ?? null);
    for (const client of host?.addresses ?? [])
      if (!clients.has(client)) clients.set(client, registry.binding(client));
    return { name, host, clients };
  }

  /**
   * Classifies the guests of the ranges that the version concerns. The addresses in a range are known only by their
   * requests. So if requests may be missing, the range itself is listed as unknown.
   */
  *#classifyRanges(
    candidates: Candidates,
    evidence: Evidence,
    checked: ReadonlyMap<string, Subject>,
  ): Work<void> {
    const { view, meter } = this.#scan;
    const { timeline, profiles } = this.#change.past;
    const ranges = new Set<string>();
    for (const [range, changes] of timeline.rows('range'))
      if (this.#hasData || timeline.isOwn(changes)) ranges.add(range);
    if (this.#hasData) yield* candidates.eachRange('', (range) => ranges.add(range).size > 0);
    const admissionCheck = this.#admissionCheck;
    const addIfLocked = (range: string): boolean =>
      admissionCheck.effectOnGuest({ client: range, host: null }) === null || ranges.add(range).size > 0;
    if (admissionCheck.isWide)
      yield* new Candidates(this.#scan, selectionAt(ROOT)).eachRange('', addIfLocked);
    if (ranges.size === 0) return;
    const networks = new Set([...ranges].map(networkNameOf));
    const seen = yield* awaited(this.#clusterRequests.ofUnregistered());
    for (const client of seen.keys()) {
      if (meter.shouldYieldAfter(QUERY_COST_LEAVES)) yield;
      if (client.startsWith(UNIDENTIFIED) || !networks.has(networkNameOf(client))) continue;
      if (isRegistered(view, client) || checked.has(client)) continue;
      const machine = { name: null, host: null, clients: new Map([[client, undefined]]) };
      const { present, before } = this.#change.moments;
      const range = [present, before, this.#change.asWritten.after]
        .map((moment) => profiles.profileAt(machine, client, moment).range)
        .find((name) => name !== undefined);
      if (meter.shouldYieldAfter(4 * PROFILE_LEAVES)) yield;
      if (range !== undefined) yield* this.#classify(machine, { evidence, seen, range });
    }
    for (const range of ranges) {
      const full = this.#clusterRequests.findOverflow(range, this.#options.activeSince);
      const gap =
        evidence.findLoss(0) ?? (full ? `node ${full.id} has no room for more of its addresses` : null);
      if (gap !== null)
        yield* this.#add({ host: null, address: null, range }, 'unknown', { type: 'none' }, gap);
    }
  }

  /** Decides the state of one machine, and adds it to the result unless the version does not concern it. */
  *#classify(
    machine: Machine,
    context: { evidence: Evidence; seen: ReadonlyMap<string, SeenClient>; range: string | null },
  ): Steps<void> {
    const { evidence, seen, range } = context;
    const [address = null] = machine.clients.keys();
    const who = { host: machine.name, address, range };
    const known = evidence.of(machine, seen);
    const { byClaims } = this.#options;
    const check = new (byClaims ? AppliedCheck : DeliveryCheck)(this.#change, machine, known.reads);
    const effect = this.#admissionCheck.effectOn(machine);
    const admission = effect && this.#admissionCheck.evaluate(machine, known.reads.filter(evidence.isActive));
    const ofData = yield* check.evaluate(evidence.isActive);
    const delivery = admission && RANKS[admission.type] > RANKS[ofData.type] ? admission : ofData;
    const { type } = delivery;
    if (type === 'unknown') return yield* this.#add(who, type, delivery, delivery.reason);
    if (type === 'failed')
      return yield* this.#add(who, type, delivery, `it has failed at the step ${delivery.step}`);
    if (type === 'unapplied') return yield* this.#add(who, 'delivered', delivery, delivery.reason);
    const gap = type === 'behind' ? null : yield* evidence.findGap(machine, known);
    // The lost requests may include the response that the machine seems to have missed, or a request that is refused
    // now.
    const isInDoubt = type === 'superseded' || effect === 'stricter' || admission?.type === 'none';
    if (gap !== null && (isInDoubt || !(yield* check.hasAll())))
      return yield* this.#add(who, 'unknown', delivery, gap);
    if (type === 'applied') yield* this.#add(who, type, delivery, null);
    // With `byClaims`, `sent` comes only from the admission check: the host meets a new setting, and has nothing to
    // apply.
    else if (type === 'sent') yield* this.#add(who, byClaims ? 'idle' : 'delivered', delivery, null);
    else if (type !== 'none') {
      const reason = type === 'behind' ? (delivery.reason ?? delivery.read.reason) : null;
      yield* this.#add(who, 'behind', delivery, address === null ? 'it has no address' : reason);
    } else if (effect !== null || (yield* check.isConcerned())) yield* this.#add(who, 'idle', delivery, null);
  }

  /** Counts a machine, and lists it if its state is wanted and the list is not full. */
  *#add(who: MachineName, state: AppliedState, delivery: AppliedResult, why: string | null): Steps<void> {
    this.counts[state] += 1;
    const { states, limit, byClaims } = this.#options;
    // Failed hosts come first, so that a full list names them too.
    const position = state === 'failed' ? this.counts.failed - 1 : this.hosts.length;
    const isListed = states.includes(state) && position < limit;
    const needsLater = isListed || (state === 'behind' && this.supersededBy === null);
    const later = needsLater && 'findLater' in delivery ? yield* delivery.findLater() : null;
    if (state === 'behind') this.supersededBy ??= later;
    if (!isListed) return;
    const read = delivery.type === 'none' ? null : delivery.read;
    const request = read && {
      address: read.client,
      node: read.node,
      path: read.path,
      version: read.sentVersion || null,
      time: new Date(read.time).toISOString(),
      waiting: read.open > 0,
    };
    const reason = later !== null && state === 'behind' ? `version ${later} has replaced the change` : why;
    const claim = byClaims ? { claim: read?.claims?.latest ?? null } : {};
    this.hosts.splice(position, 0, {
      state,
      ...who,
      ...(request ?? NO_REQUEST),
      reason,
      supersededBy: later,
      ...claim,
    });
    this.hosts.splice(limit);
  }
}
