import { networkNameOf, ROOT } from '@metad/kv-store/internal';
import type { Binding } from '@metad/kv-store/internal/vm';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { MAX_CLIENTS_PER_QUERY } from '../../peer-queries/peer-query.ts';
import { findRange } from '../../ranges/find-range.ts';
import { UNIDENTIFIED } from '../../request-log/client-record.ts';
import { machineOf } from '../../request-log/former-records.ts';
import { isRegistered, KEPT_MS } from '../../request-log/request-log.ts';
import { findFailingSince } from '../peer-queries/claimed-paths.ts';
import type { ClusterRequests, SeenClient } from '../peer-queries/cluster-requests.ts';
import { Candidates, selectionAt } from '../readers/candidates.ts';
import { awaited, ENTITLEMENT_LOAD_COST, type Scan, type Work } from '../scan/scans.ts';
import { AdmissionCheck } from './admission-check.ts';
import { Evidence, type EvidenceOptions } from './evidence.ts';
import type { Goal } from './goal.ts';
import { addressMachine, type Machine } from './machine.ts';
import { MachineCheck, NONE, strongestOf } from './machine-check.ts';
import { checkRelease, FAIL_OVER_MS, findReleases } from './release-check.ts';
import { Tally, type TallyOptions } from './tally.ts';

// A rollout tells which hosts have the changes of one write, or have a path at some version. In this folder, "the
// version" is the one whose rollout is checked. For example, version 41 changes `/roles/web/release`:
//
//     host    the request logs of all members say    state
//     web-1   it read the value at version 43        delivered
//     web-2   it last read the value at version 40   behind
//     web-3   it has never requested the value       idle
//
// If version 42 has overwritten the value, web-1 is *superseded*, which is reported as `behind`. The logs are in memory,
// so after a node has restarted, web-3 is `unknown`.
//
// - A *machine* is a host, or an address without a host. Its *reads* are its entries in the request logs of all
//   members. `Evidence` collects the reads, and knows when some may be missing.
// - `Goal` decides which versions a read needs, and `MachineCheck` looks for them in the responses or the claims.
// - `AdmissionCheck` handles versions that change which requests are admitted, such as by requiring a session token.
// - `checkRelease` handles versions that remove a host, or take its last address. Other removed hosts are not listed.

export interface RolloutOptions extends TallyOptions, EvidenceOptions {
  /** Each running guest sends a request at least this often. So a range is unknown only for this long after a loss. Null: not known. */
  readonly pauseMs: number | null;
}

/** A host or an address that the version may concern. `clients` has only the addresses by which it was found. */
interface Subject {
  /** The name of the host. Null for an address without a host. */
  readonly name: string | null;
  readonly clients: Map<string, Binding | undefined>;
}

/** The machines of one round of peer queries, and their requests. */
interface Batch {
  readonly machines: readonly Machine[];
  readonly answers: Promise<ReadonlyMap<string, SeenClient>>;
}

/**
 * Classifies the hosts that a version concerns by what all nodes have sent them, or by what they say they have applied.
 */
export class Rollout {
  readonly #tally: Tally;
  readonly #scan: Scan;
  readonly #goal: Goal;
  readonly #evidence: Evidence;
  readonly #admissionCheck: AdmissionCheck;
  readonly #clusterRequests: ClusterRequests;
  readonly #options: RolloutOptions;

  constructor(goal: Goal, clusterRequests: ClusterRequests, options: RolloutOptions) {
    this.#scan = goal.scan;
    this.#goal = goal;
    this.#evidence = new Evidence(goal, clusterRequests, options);
    this.#admissionCheck = new AdmissionCheck(goal);
    this.#clusterRequests = clusterRequests;
    this.#options = options;
    this.#tally = new Tally(goal.scan.view, options);
  }

  *run(): Work<Tally> {
    const { selection } = this.#goal;
    const candidates = selection && new Candidates(this.#scan, selection);
    const found = yield* this.#findSubjects(candidates);
    const subjects = [...found.values()];
    const released = this.#options.byClaims ? yield* this.#classifyReleases() : null;
    // Query at least once, even without subjects, so that a node that does not respond is always listed.
    let batch: Batch | null = yield* this.#ask(subjects.slice(0, MAX_CLIENTS_PER_QUERY));
    for (let at = MAX_CLIENTS_PER_QUERY; batch !== null; at += MAX_CLIENTS_PER_QUERY) {
      const { machines, answers } = batch;
      const seen = yield* awaited(answers);
      // The members respond for the next batch while this one is classified.
      batch = at < subjects.length ? yield* this.#ask(subjects.slice(at, at + MAX_CLIENTS_PER_QUERY)) : null;
      for (const machine of machines)
        if (!released?.has(machine.host?.id ?? '')) yield* this.#classify(machine, seen, null);
    }
    yield* this.#classifyRanges(candidates, found);
    return this.#tally;
  }

  /** Lists the hosts whose guests the version has locked out by a release, or may have. Returns their ids. */
  *#classifyReleases(): Work<Set<string>> {
    const [releases, listed] = [yield* findReleases(this.#goal), new Set<string>()];
    if (releases.length === 0) return listed;
    const seen = yield* awaited(
      this.#clusterRequests.ofClients(
        releases.flatMap(({ addresses }) => addresses),
        releases.map(({ name, host }) => machineOf(name, host)),
      ),
    );
    const gap = this.#evidence.findLossWithin(FAIL_OVER_MS);
    for (const release of releases) {
      if (this.#scan.meter.shouldYieldAfter(4 * ENTITLEMENT_LOAD_COST)) yield;
      const result = checkRelease(this.#goal, release, seen);
      const who = { host: release.name, address: null, range: null };
      if (result.type === 'lockedOut') this.#tally.addFailed(who, result);
      else if (result.type === 'superseded') this.#tally.add(who, 'behind', result);
      else if (result.type === 'unknown' || gap !== null)
        this.#tally.add(who, 'unknown', { reason: gap, ...result });
      else continue;
      listed.add(release.host.id);
    }
    return listed;
  }

  /** Starts the peer queries for some subjects, without waiting for the responses. */
  *#ask(subjects: readonly Subject[]): Steps<Batch> {
    const machines: Machine[] = [];
    for (const subject of subjects) {
      machines.push(this.#machineOf(subject));
      if (this.#scan.meter.shouldYieldAfter(2 * QUERY_COST)) yield;
    }
    const answers = this.#evidence.query(machines);
    // The scan may be abandoned before it waits for the responses. A rejection must not be unhandled then.
    void Promise.allSettled([answers]);
    return { machines, answers };
  }

  /**
   * Finds the hosts and addresses that can read a changed value, or may have been able to, or whose access the version
   * changes.
   */
  *#findSubjects(candidates: Candidates | null): Steps<Map<string, Subject>> {
    const { view, meter } = this.#scan;
    const { access, timeline } = this.#goal;
    // By host name or by address. The keys can't collide, because no name of a host is an address.
    const subjects = new Map<string, Subject>();
    const addHost = (name: string): Subject => {
      return subjects.getOrInsertComputed(name, () => ({ name, clients: new Map() }));
    };
    function* addClient(client: string): Steps<boolean> {
      const binding = view.registry().binding(client);
      if (binding !== undefined) addHost(binding.host).clients.set(client, binding);
      else subjects.set(client, { name: null, clients: new Map([[client, undefined]]) });
      if (meter.shouldYieldAfter(2 * QUERY_COST)) yield;
      return true;
    }
    // The present rules of a changed address or host don't tell what it could read before.
    for (const client of access.clients.keys()) {
      if (isRegistered(view, client) || findRange(view.registry(), client) !== null) yield* addClient(client);
      if (meter.shouldYieldAfter(QUERY_COST)) yield;
    }
    const admissionCheck = this.#admissionCheck;
    for (const name of [...access.hosts, ...admissionCheck.hosts]) {
      if (view.registry().row('host', name) !== undefined) addHost(name);
      if (meter.shouldYieldAfter(QUERY_COST)) yield;
    }
    const isForAll = timeline.hasUnknownChanges || admissionCheck.changesSharedSettings;
    const others = candidates ?? (isForAll ? new Candidates(this.#scan, selectionAt(ROOT)) : null);
    if (others === null) return subjects;
    // A visitor returns true to go on, and the name '' starts at the beginning.
    const visit = (client: string, isCandidate: boolean) =>
      !((isCandidate && candidates) || timeline.hasUnknownChanges || admissionCheck.mayConcern(client)) ||
      addClient(client);
    for (const kind of ['address', 'unnamed'] as const) yield* others.eachClient(kind, '', visit);
    yield* others.eachHostLackingAddress('', (name, entitlements) => {
      if (entitlements.length > 0 || isForAll) addHost(name);
      return true;
    });
    return subjects;
  }

  /** Completes a subject with the record of its host, and with the host's other addresses. */
  #machineOf({ name, clients }: Subject): Machine {
    const registry = this.#scan.view.registry();
    const host = name === null ? null : (registry.host(name) ?? null);
    for (const client of host?.addresses ?? [])
      if (!clients.has(client)) clients.set(client, registry.binding(client));
    return { name, host, clients };
  }

  /**
   * Classifies the guests of the ranges that the version concerns. The addresses in a range are known only by their
   * requests. So if requests may be missing, the range itself is listed as unknown. `checked` has the machines that are
   * already classified.
   */
  *#classifyRanges(candidates: Candidates | null, checked: ReadonlyMap<string, Subject>): Work<void> {
    const { view, meter } = this.#scan;
    const { timeline, access } = this.#goal;
    const ranges = new Set(candidates ? timeline.rows('range').keys() : timeline.changedBy('range'));
    const addAndGoOn = (range: string): boolean => {
      ranges.add(range);
      return true;
    };
    if (candidates) yield* candidates.eachRange('', addAndGoOn);
    const admissionCheck = this.#admissionCheck;
    const addIfAdmissionChanges = (range: string): boolean =>
      admissionCheck.effectOnGuest({ client: range, host: null }) === null || addAndGoOn(range);
    if (admissionCheck.changesSharedSettings)
      yield* new Candidates(this.#scan, selectionAt(ROOT)).eachRange('', addIfAdmissionChanges);
    if (ranges.size === 0) return;
    const networks = new Set([...ranges].map(networkNameOf));
    const seen = yield* awaited(this.#clusterRequests.ofUnregistered());
    for (const client of seen.keys()) {
      if (meter.shouldYieldAfter(QUERY_COST)) yield;
      if (client.startsWith(UNIDENTIFIED) || !networks.has(networkNameOf(client))) continue;
      if (isRegistered(view, client) || checked.has(client)) continue;
      const machine = addressMachine(client);
      const { now, before, after } = access.of(machine, client);
      const range = now.range ?? before.range ?? after.range;
      if (meter.shouldYieldAfter(ENTITLEMENT_LOAD_COST)) yield;
      if (range !== undefined) yield* this.#classify(machine, seen, range);
    }
    // A log drops the address of a range after `KEPT_MS` anyway, so an older loss hides none.
    const loss = this.#evidence.findLossWithin(Math.min(this.#options.pauseMs ?? KEPT_MS, KEPT_MS));
    for (const range of ranges) {
      const overflowedNode = this.#clusterRequests.findOverflow(range, this.#options.activeSince);
      const gap =
        loss ??
        (overflowedNode
          ? `the request log of node ${overflowedNode.id} has reached its address limit for this range`
          : null);
      if (gap !== null)
        this.#tally.add({ host: null, address: null, range }, 'unknown', { ...NONE, reason: gap });
    }
  }

  /**
   * Decides the state of one machine, and adds it to the result unless the version does not concern it. The results
   * `sent`, `applied`, `superseded` and `none` hold only if the logs have all requests of the machine. Otherwise the
   * machine is `unknown`, unless it has every change that it could request.
   */
  *#classify(machine: Machine, seen: ReadonlyMap<string, SeenClient>, range: string | null): Steps<void> {
    const [tally, evidence, { byClaims }] = [this.#tally, this.#evidence, this.#options];
    const [address = null] = machine.clients.keys();
    const who = { host: machine.name, address, range };
    const known = evidence.of(machine, seen);
    const check = new MachineCheck(this.#goal, machine, known.reads, byClaims);
    const effect = this.#admissionCheck.effectOn(machine);
    const activeReads = known.reads.filter(known.isActive);
    const admission = effect && this.#admissionCheck.evaluate(machine, activeReads);
    const result = strongestOf([yield* check.evaluate(known.isActive), admission ?? NONE]);
    const { type, read } = result;
    if (type === 'unknown') return tally.add(who, type, result);
    if (type === 'unapplied') return tally.add(who, 'delivered', result);
    if (type === 'lockedOut') return tally.addFailed(who, result);
    if (type === 'failed') {
      // A failure at the step `render` is all that an agent can claim of a lock-out.
      const reason = read && result.step === 'render' ? check.explainLockout(read) : null;
      const since = findFailingSince(activeReads);
      return tally.addFailed(
        who,
        { ...result, reason },
        since && since < this.#goal.timeline.version ? since : null,
      );
    }
    let gap = type === 'behind' ? null : yield* evidence.findGap(machine, known);
    if (type === 'superseded') gap ??= evidence.findLossSinceVersion();
    // The lost requests may include the response that the machine seems to have missed, or one that is now refused.
    const isInDoubt = type === 'superseded' || effect === 'stricter' || admission?.type === 'none';
    if (gap !== null && (isInDoubt || !(yield* check.hasAllChanges())))
      return tally.add(who, 'unknown', { ...result, reason: gap });
    if (type === 'applied') tally.add(who, type, result);
    // With `byClaims`, `sent` comes only from the admission check. A guest applies no settings, so the host is idle.
    else if (type === 'sent') tally.add(who, byClaims ? 'idle' : 'delivered', result);
    else if (type !== 'none') {
      const reason = address === null ? 'it has no address' : (result.reason ?? read?.reason ?? null);
      tally.add(who, 'behind', { ...result, reason });
    } else if (effect !== null || (yield* check.isConcerned())) tally.add(who, 'idle', result);
  }
}
