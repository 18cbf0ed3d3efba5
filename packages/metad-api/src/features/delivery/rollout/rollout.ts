import { type Binding, networkNameOf, ROOT } from '@metad/kv-store/internal';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { findRange } from '../../../core/view/ranges.ts';
import { MAX_CLIENTS_PER_QUERY } from '../../peer-queries/peer-query.ts';
import { UNIDENTIFIED } from '../../request-log/client-record.ts';
import { machineOf } from '../../request-log/former-records.ts';
import { isRegistered, KEPT_MS } from '../../request-log/request-log.ts';
import { findFailingSince } from '../peer-queries/claimed-paths.ts';
import type { ClusterRequests, SeenClient } from '../peer-queries/cluster-requests.ts';
import { Candidates, selectionAt } from '../readers/candidates.ts';
import { ChangedLeaves } from '../readers/changed-leaves.ts';
import { awaited, ENTITLEMENT_LOAD_COST, type Scan, type Work } from '../scan/scans.ts';
import { AccessCheck } from './access-check.ts';
import { AdmissionCheck } from './admission-check.ts';
import { AppliedCheck, strongestOf } from './applied-check.ts';
import { DeliveryCheck } from './delivery-check.ts';
import { Evidence } from './evidence.ts';
import type { Machine } from './machine.ts';
import { checkRelease, FAIL_OVER_MS, findReleases } from './release-check.ts';
import { Tally, type TallyOptions } from './tally.ts';
import type { VersionChange } from './version-change.ts';

// A rollout tells which hosts have got the changes of one write. In this folder, "the version" is the version of that
// write. For example, version 41 changes `/roles/web/release` from 1 to 2, and three hosts may read that value:
//
//     host    the request logs of all members say    state
//     web-1   it read the value at version 41        delivered
//     web-2   it last read the value at version 40   behind
//     web-3   it has never requested the value       idle
//
// The logs are in memory. So after a node has restarted, web-3 is `unknown`: it may have sent a request to that node.
//
// If version 42 writes 3 before web-2 sends another request, web-2 can never get the 2. It is then *superseded*. That is
// reported as `behind`, because the rollout is incomplete.
//
// Only a response proves delivery, or a long poll that says which version its guest already has (`prev_version`). In
// doubt a host is behind or unknown. Sent does not mean applied, though. So a guest can add a *claim* to its next
// request: "I have applied version 41", or "I have failed to". With `byClaims`, the rollout goes by these claims.
//
// - A *machine* is a host, or an address without a host. Its *reads* are its entries in the request logs of all
//   members. `Evidence` collects the reads, and knows when some may be missing.
// - `Past` evaluates any request as it would have been served just before the version, or at any time since.
// - A `Transition` is the step that the version makes. It yields the *differences* between the old and the new response
//   to a request.
// - `DeliveryCheck` searches a machine's responses for each difference, and `AppliedCheck` searches its claims.
// - `AdmissionCheck` handles versions that change which requests are admitted, such as by requiring a session token.
// - `AccessCheck` handles versions that lock a machine out, or let it in again. It applies only by claims.
// - `checkRelease` does the same for versions that remove a host, or take its last address.
//
// A removed host is not listed, unless the version has removed it while its guest is running. Otherwise a rollout could
// never finish where hosts come and go. `rollout.model.test.ts` simulates guests that keep all their responses, and
// compares each result with what those guests really have.

export interface RolloutOptions extends TallyOptions {
  /**
   * In ms since 1970; 0 for no limit. A request that ended before this time puts no host behind. If a node lost
   * requests before this time, as by a restart, that makes no host unknown.
   */
  readonly activeSince: number;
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
    this.#tally = new Tally(options);
  }

  *run(): Work<Tally> {
    const { past } = this.#change;
    const leaves = yield* ChangedLeaves.of(past.data.changedByVersion, this.#scan.meter);
    const candidates = new Candidates(
      this.#scan,
      past.timeline.hasUnknownChanges ? selectionAt(ROOT) : leaves,
    );
    const found = yield* this.#findSubjects(candidates);
    const subjects = [...found.values()];
    const evidence = new Evidence(past, this.#clusterRequests, this.#options.activeSince);
    const released = this.#options.byClaims ? yield* this.#classifyReleases(evidence) : null;
    // Query at least once, even without subjects, so that a node that does not respond is always listed.
    let batch: Batch | null = yield* this.#ask(subjects.slice(0, MAX_CLIENTS_PER_QUERY), evidence);
    for (let at = MAX_CLIENTS_PER_QUERY; batch !== null; at += MAX_CLIENTS_PER_QUERY) {
      const { machines, answers } = batch;
      const seen = yield* awaited(answers);
      // The members respond for the next batch while this one is classified.
      batch =
        at < subjects.length
          ? yield* this.#ask(subjects.slice(at, at + MAX_CLIENTS_PER_QUERY), evidence)
          : null;
      for (const machine of machines)
        if (!released?.has(machine.host?.id ?? ''))
          yield* this.#classify(machine, { evidence, seen, range: null });
    }
    yield* this.#classifyRanges(candidates, evidence, found);
    return this.#tally;
  }

  /** Lists the hosts whose guests the version has locked out by a release, or may have. Returns their ids. */
  *#classifyReleases(evidence: Evidence): Work<Set<string>> {
    const { past } = this.#change;
    const [releases, listed] = [yield* findReleases(past), new Set<string>()];
    if (releases.length === 0) return listed;
    const seen = yield* awaited(
      this.#clusterRequests.ofClients(
        releases.flatMap(({ addresses }) => addresses),
        releases.map(({ name, host }) => machineOf(name, host)),
      ),
    );
    const gap = evidence.findLossWithin(FAIL_OVER_MS);
    for (const release of releases) {
      if (this.#scan.meter.shouldYieldAfter(4 * ENTITLEMENT_LOAD_COST)) yield;
      const result = checkRelease(past, release, seen);
      const who = { host: release.name, address: null, range: null };
      if (result.type === 'lockedOut') this.#tally.addFailed(who, result.read, { lockout: result.cause });
      else if (result.type === 'superseded') yield* this.#tally.add(who, 'behind', result, null);
      else if (result.type === 'unknown') yield* this.#tally.add(who, 'unknown', result, result.reason);
      else if (gap !== null) yield* this.#tally.add(who, 'unknown', result, gap);
      else continue;
      listed.add(release.host.id);
    }
    return listed;
  }

  /** Starts the peer queries for some subjects, without waiting for the responses. */
  *#ask(subjects: readonly Subject[], evidence: Evidence): Steps<Batch> {
    const machines: Machine[] = [];
    for (const subject of subjects) {
      machines.push(this.#machineOf(subject));
      if (this.#scan.meter.shouldYieldAfter(2 * QUERY_COST)) yield;
    }
    const answers = evidence.query(machines);
    // The scan may be abandoned before it waits for the responses. A rejection must not be unhandled then.
    void Promise.allSettled([answers]);
    return { machines, answers };
  }

  /** Whether the version may have changed data. */
  get #mayChangeData(): boolean {
    const { data, timeline } = this.#change.past;
    return timeline.hasUnknownChanges || data.changedByVersion.length > 0;
  }

  /**
   * Finds the hosts and addresses that can read a changed value, or may have been able to, or whose access the version
   * changes.
   */
  *#findSubjects(candidates: Candidates): Steps<Map<string, Subject>> {
    const { view, meter } = this.#scan;
    const { entitlements, timeline } = this.#change.past;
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
      if (meter.shouldYieldAfter(2 * QUERY_COST)) yield;
      return true;
    }
    const changesRanges = [...timeline.rows('range').values()].some((changes) =>
      timeline.isChangedByVersion(changes),
    );
    // First the addresses whose mapping or rules the version or a later one has changed. Their present rules don't tell
    // what they could read at the version.
    for (const [client, isChangedByVersion] of entitlements.clients) {
      // An address that has lost its own mapping and rules is still served if a range contains it.
      const isServed = (): boolean =>
        isRegistered(view, client) || findRange(view.registry(), client) !== null;
      if ((isChangedByVersion || this.#mayChangeData || changesRanges) && isServed())
        yield* addClient(client);
      if (meter.shouldYieldAfter(QUERY_COST)) yield;
    }
    // Then the hosts whose record or boot files have changed. Such a host may have released an address through which
    // the version concerned it. The present addresses would not lead to that host, so it is added by its name.
    const mayConcernFormerAddress = this.#mayChangeData || [...entitlements.clients.values()].includes(true);
    for (const [name, isChangedByVersion] of entitlements.hosts) {
      if ((isChangedByVersion || mayConcernFormerAddress) && view.registry().row('host', name) !== undefined)
        addHost(name);
      if (meter.shouldYieldAfter(QUERY_COST)) yield;
    }
    const admissionCheck = this.#admissionCheck;
    for (const name of admissionCheck.hosts)
      if (view.registry().row('host', name) !== undefined) addHost(name);
    if (!this.#mayChangeData && !admissionCheck.changesSharedSettings) return subjects;
    // Last, all others that may read a changed value, or to which a changed setting applies. A visitor returns true to
    // go on, and the name '' starts at the beginning.
    const visit = (client: string, isCandidate: boolean) =>
      !(isCandidate || timeline.hasUnknownChanges || admissionCheck.mayConcern(client)) || addClient(client);
    // The addresses of hosts, and those without a host.
    for (const kind of ['address', 'unnamed'] as const) yield* candidates.eachClient(kind, '', visit);
    yield* candidates.eachHostLackingAddress('', (name, candidateEntitlements) => {
      if (
        candidateEntitlements.length > 0 ||
        timeline.hasUnknownChanges ||
        admissionCheck.changesSharedSettings
      )
        addHost(name);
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
   * Classifies the guests of the ranges (prefixes whose free addresses share a mapping and rules) that the version
   * concerns. The addresses in a range are known only by their requests. So if requests may be missing, the range
   * itself is listed as unknown. `checked` has the machines that are already classified.
   */
  *#classifyRanges(
    candidates: Candidates,
    evidence: Evidence,
    checked: ReadonlyMap<string, Subject>,
  ): Work<void> {
    const { view, meter } = this.#scan;
    const { timeline, entitlements } = this.#change.past;
    const ranges = new Set<string>();
    for (const [range, changes] of timeline.rows('range'))
      if (this.#mayChangeData || timeline.isChangedByVersion(changes)) ranges.add(range);
    const addAndGoOn = (range: string): boolean => {
      ranges.add(range);
      return true;
    };
    if (this.#mayChangeData) yield* candidates.eachRange('', addAndGoOn);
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
      const machine = { name: null, host: null, clients: new Map([[client, undefined]]) };
      const { present, before } = this.#change.moments;
      // The address is included if it is in a range now, or was in one just before or just after the version.
      const range = [present, before, this.#change.asWritten.after]
        .map((moment) => entitlements.entitlementAt(machine, client, moment).range)
        .find((name) => name !== undefined);
      if (meter.shouldYieldAfter(4 * ENTITLEMENT_LOAD_COST)) yield;
      if (range !== undefined) yield* this.#classify(machine, { evidence, seen, range });
    }
    const { pauseMs } = this.#options;
    const loss =
      pauseMs === null ? evidence.findLossOfRanges() : evidence.findLossWithin(Math.min(pauseMs, KEPT_MS));
    for (const range of ranges) {
      const overflowedNode = this.#clusterRequests.findOverflow(range, this.#options.activeSince);
      const gap =
        loss ??
        (overflowedNode
          ? `the request log of node ${overflowedNode.id} has reached its address limit for this range`
          : null);
      if (gap !== null)
        yield* this.#tally.add({ host: null, address: null, range }, 'unknown', { type: 'none' }, gap);
    }
  }

  /**
   * Decides the state of one machine, and adds it to the result unless the version does not concern it.
   *
   * Some results of the checks are final: `unknown`, `failed` and `behind` are the state, `lockedOut` is reported as
   * `failed`, and `unapplied` as `delivered`. The others hold only if the logs have all requests of the machine:
   * - `sent`, `applied`: each request has got its changes, so the machine is `delivered` or `applied`.
   * - `superseded`: the machine is reported as `behind`.
   * - `none`: no request shows a change. The machine is `idle` if it could see one.
   *
   * If requests may be missing (a *gap*), these become `unknown`. A gap is usually harmless, though, if the machine has
   * every change that it could request.
   */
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
    const activeReads = known.reads.filter(known.isActive);
    const admissionResult = effect && this.#admissionCheck.evaluate(machine, activeReads);
    const accessCheck = new AccessCheck(this.#change.past, machine, activeReads);
    const result = strongestOf([
      yield* check.evaluate(known.isActive),
      admissionResult,
      byClaims ? yield* accessCheck.evaluate() : null,
    ]);
    const { type } = result;
    if (type === 'unknown') return yield* this.#tally.add(who, type, result, result.reason);
    if (type === 'lockedOut') return this.#tally.addFailed(who, result.read, { lockout: result.cause });
    if (type === 'failed') {
      const lockout = result.step === 'render' ? accessCheck.explain(result.read) : null;
      const since = findFailingSince(activeReads);
      const failingSince = since !== null && since < this.#change.past.timeline.version ? since : null;
      return this.#tally.addFailed(who, result.read, { lockout, step: result.step, failingSince });
    }
    if (type === 'unapplied') return yield* this.#tally.add(who, 'delivered', result, result.reason);
    let gap = type === 'behind' ? null : yield* evidence.findGap(machine, known);
    if (type === 'superseded') gap ??= evidence.findLossSinceVersion();
    // In these cases a gap matters even if the machine has every change. The lost requests may include the response
    // that the machine seems to have missed, or a request that the new settings refuse.
    const isInDoubt = type === 'superseded' || effect === 'stricter' || admissionResult?.type === 'none';
    if (gap !== null && (isInDoubt || !(yield* check.hasAllChanges())))
      return yield* this.#tally.add(who, 'unknown', result, gap);
    if (type === 'applied') yield* this.#tally.add(who, type, result, null);
    // With `byClaims`, `sent` comes only from the admission check: the host was served under the new settings. Settings
    // are nothing that a guest applies, so the host is idle.
    else if (type === 'sent') yield* this.#tally.add(who, byClaims ? 'idle' : 'delivered', result, null);
    else if (type !== 'none') {
      const reason = type === 'behind' ? (result.reason ?? result.read.reason) : null;
      yield* this.#tally.add(who, 'behind', result, address === null ? 'it has no address' : reason);
    } else if (effect !== null || (yield* check.isConcerned()))
      yield* this.#tally.add(who, 'idle', result, null);
  }
}
