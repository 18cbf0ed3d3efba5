import { setTimeout as sleep } from 'node:timers/promises';
import { type Setting, writeOf } from '@metad/kv-store';
import { isMacClient, networkNameOf, type StateView } from '@metad/kv-store/internal';
import type { AssignmentStatus } from '../../../client/vm/gateway-assignments.ts';
import type {
  GatewayDetails,
  GatewayState,
  GatewayStatus,
  GatewayStatusList,
} from '../../../client/vm/managed-gateways.ts';
import type { Freshness } from '../../../core/read/freshness.ts';
import { clusterTimeOf, isInvited } from '../../../core/replica.ts';
import { stepwise } from '../../../core/scheduler.ts';
import { compareUtf8 } from '../../../core/sort.ts';
import { type Assignee, revisionIn, segmentId, UNASSIGNED } from '../../records/assignments.ts';
import {
  type GatewayFlags,
  gatewayFlag,
  gatewayFlagsIn,
  gatewayKeysIn,
  hasHadGateways,
} from '../../records/gateway-keys.ts';
import type { GatewayEndpoint } from './gateway-contacts.ts';
import { detailsOf, summaryOf } from './gateway-facts.ts';
import { findDuplicates, problemsOf, silenceOf } from './gateway-problems.ts';
import type { GatewayQueries, QueryParts } from './gateway-queries.ts';
import { describeMoves, lostInRestore } from './segment-moves.ts';
import { UnservedHosts } from './unserved-hosts.ts';

/** An admin has this long to shut a hypervisor down after marking it as off. A later contact clears the mark. */
const SHUTDOWN_MS = 3_600_000;
/** A request waits this long for the members. Then it uses their earlier responses. */
const PEER_TIMEOUT_MS = 500;
/** For the metrics, the hosts of unserved NICs are looked up this often. */
const UNSERVED_UPDATE_MS = 30_000;
/** The guests of a gateway that has come back repeat their requests within this time. */
const RECONNECT_MS = 30_000;

interface WatchParts extends QueryParts {
  readonly freshness: Freshness;
  readonly queries: GatewayQueries;
  readonly gatewayPollMs?: number | undefined;
  readonly onError?: (error: unknown, requestId: string) => void;
}

/** What the replicated state and the recent contacts say about one gateway. */
interface KnownGateway {
  readonly name: string;
  /** The recently seen endpoints, or else the last one of a gateway that should run. The most recent comes first. */
  readonly endpoints: readonly GatewayEndpoint[];
  readonly removed: boolean;
  readonly wasSeen: boolean;
  readonly markedOff: string | null;
  /** The changes that its flags need. */
  readonly flagUpdates: readonly Setting[];
}

/**
 * Decides whether each gateway is up, silent or off. It uses the probes that all members have received. Two flags are
 * replicated, because they must survive a restart of all nodes: that a gateway has been seen at least once, and that an
 * admin has marked it as off. Writing them creates no new version.
 */
export class GatewayWatch {
  readonly #parts: WatchParts;
  /** A node that does not serve takes no probes, so silence is measured only from this time. */
  #servingSince: number | null;
  #isWriting = false;
  readonly #unserved: UnservedHosts;
  #unservedUpdatedAt = -Infinity;
  readonly #stopTimer: (() => void) | undefined;

  constructor(parts: WatchParts) {
    this.#parts = parts;
    this.#unserved = new UnservedHosts(parts.feed, parts.gatewayContacts);
    const { clock, gatewayPollMs, onError = console.error } = parts;
    this.#servingSince = clock.now();
    if (gatewayPollMs !== undefined)
      this.#stopTimer = clock.every(gatewayPollMs, () => this.#poll().catch((error) => onError(error, '')));
  }

  stop(): void {
    this.#stopTimer?.();
  }

  /** Queries the members, forgets the endpoints that no longer matter, and on a voter brings the flags up to date. */
  async #poll(): Promise<void> {
    const { replica, feed, freshness, gatewayContacts, clock } = this.#parts;
    this.#servingSince = freshness.findProblem() === null ? (this.#servingSince ?? clock.now()) : null;
    await this.refresh();
    if (clock.now() - this.#unservedUpdatedAt >= UNSERVED_UPDATE_MS) await this.updateUnservedHosts();
    if (!feed.isLive || freshness.findProblem() !== null) return;
    const gateways = feed.read((view) => this.#collect(view));
    for (const { name, wasSeen } of gateways) gatewayContacts.dropSilent(name, { keepsLast: wasSeen });
    const settings = gateways.flatMap((one) => one.flagUpdates);
    // A node that is out of touch would write flags for an old state, and could remove a newer mark.
    if (settings.length === 0 || !replica.status().isVoter || freshness.isStale || this.#isWriting) return;
    this.#isWriting = true;
    // After a failure, the next round finds the same updates.
    await replica.propose(writeOf([{ type: 'setSettings', settings }])).finally(() => {
      this.#isWriting = false;
    });
  }

  /** Queries the members, if this node serves, and the cluster has ever had a gateway. */
  async refresh(): Promise<void> {
    const { feed, queries, freshness } = this.#parts;
    if (freshness.findProblem() !== null || !feed.read(hasHadGateways)) return;
    await Promise.race([queries.queryAll(), sleep(PEER_TIMEOUT_MS, null, { ref: false })]);
  }

  /** Brings the problem `unserved` up to date. */
  async updateUnservedHosts(): Promise<void> {
    const { clock, freshness } = this.#parts;
    this.#unservedUpdatedAt = clock.now();
    if (freshness.findProblem() === null) await stepwise(this.#unserved.update());
  }

  /** Lists the gateways of a network that should be running, but whose last report no node has. */
  withoutReport(view: StateView, network: string): string[] {
    const names = this.#parts.gateways.keys(view).flatMap((key) => (key.reads(network) ? key.name : []));
    return this.#collect(view)
      .filter(({ name, wasSeen, markedOff }) => names.includes(name) && wasSeen && markedOff === null)
      .flatMap(({ name, endpoints }) => (endpoints.length === 0 ? name : []));
  }

  /**
   * Returns a function that tells why a host's requests of the last `periodMs` may not have reached any node. The function
   * returns null if no gateway is in their way.
   */
  async findCutOff(
    periodMs: number,
  ): Promise<(host: string | null, clients: readonly string[]) => string | null> {
    const { feed, clock, gatewayContacts, gateways } = this.#parts;
    await this.refresh();
    await this.updateUnservedHosts();
    if (!feed.isLive) return () => 'this node is stopping';
    const [known, keys] = feed.read((view) => [this.#collect(view), gateways.keys(view)] as const);
    const isSteady = ({ acceptedAt, refusedAt, upSince }: GatewayEndpoint): boolean =>
      gatewayContacts.isRecent(acceptedAt) &&
      acceptedAt > Math.max(refusedAt, clock.now() - periodMs) &&
      upSince <= clock.now() - Math.min(periodMs, RECONNECT_MS);
    const down = known.filter(
      ({ wasSeen, markedOff, endpoints }) =>
        (wasSeen || endpoints.length > 0) && !markedOff && !endpoints.some(isSteady),
    );
    const unserved = new Map(
      known.flatMap(({ name, endpoints }) => this.#unserved.at(endpoints).map((host) => [host, name])),
    );
    // Without its report, a gateway may have any NIC in its networks that no other gateway reports.
    const mayHave = ({ name, endpoints: [last] }: KnownGateway, nic: string): boolean =>
      last?.report
        ? last.report.served.has(nic)
        : gatewayContacts.find([nic]).length === 0 &&
          keys.some((key) => key.name === name && key.reads(networkNameOf(nic)));
    return (host, clients) => {
      if (host !== null && unserved.has(host))
        return `the gateway ${unserved.get(host)} does not serve its VM`;
      const nics = clients.filter(isMacClient);
      const hasMoved = gatewayContacts
        .find(nics)
        .some(({ gateway }) => !down.some(({ name }) => name === gateway));
      const gateway = hasMoved ? undefined : down.find((one) => nics.some((nic) => mayHave(one, nic)));
      return gateway
        ? `the gateway ${gateway.name} has not been in contact with the cluster the whole time`
        : null;
    };
  }

  list(view: StateView): GatewayStatusList {
    const revision = revisionIn(view);
    const cluster = this.#parts.replica.status().trusted?.cluster;
    return {
      gateways: this.#statusesOf(view, this.#collect(view)),
      unresponsive: this.#parts.queries.unresponsive,
      ...(revision > 0 && { revision, ...(cluster && { cluster }) }),
    };
  }

  show(view: StateView, name: string): GatewayDetails | null {
    const known = this.#collect(view, name);
    const [status] = this.#statusesOf(view, known);
    if (status === undefined) return null;
    const { gateways, gatewayContacts } = this.#parts;
    const assigned = gateways
      .assignments(view)
      .networksOf(name)
      .map(({ handover: _, ...one }) => one);
    return {
      ...status,
      ...detailsOf(known[0]?.endpoints ?? [], view, gatewayContacts.vms),
      ...(status.assignment && { assigned }),
    };
  }

  /**
   * Returns the revision of this cluster that a gateway has applied, or the other cluster whose assignment it follows. Null if
   * it has told no trusted node. If several hypervisors share its file, the lowest revision is used.
   */
  confirmationOf(
    name: string,
  ): { readonly applied: number; readonly otherCluster: string | undefined } | null {
    const { gatewayContacts, replica } = this.#parts;
    const reported = (gatewayContacts.endpoints.get(name) ?? [])
      .toSorted((a, b) => b.acceptedAt - a.acceptedAt)
      .filter(({ acceptedAt }, at) => at === 0 || gatewayContacts.isRecent(acceptedAt))
      .map(({ isUntrusted, report }) => (isUntrusted ? undefined : report?.body.assignment));
    if (!reported.some(Boolean)) return null;
    const cluster = replica.status().trusted?.cluster;
    return {
      applied: Math.min(...reported.map((one) => (one && one.cluster === cluster ? one.revision : 0))),
      otherCluster: reported.find((one) => one?.cluster && one.cluster !== cluster)?.cluster,
    };
  }

  #assignmentOf(
    { name, problems }: GatewayStatus,
    { revision, prefer }: Assignee = UNASSIGNED,
  ): AssignmentStatus | null {
    const isWaiting = problems.some(({ kind }) => kind === 'restore');
    if (revision === 0 && !isWaiting) return null;
    const applied = Math.min(this.confirmationOf(name)?.applied ?? 0, revision);
    return {
      state: isWaiting ? 'waiting' : applied < revision ? 'pending' : 'applied',
      revision,
      applied,
      prefer,
    };
  }

  /**
   * Returns the flag that marks a gateway as off. It lists the ids of the gateway's processes, so that a new process
   * clears the mark even after all nodes have restarted.
   */
  async newMark(name: string): Promise<GatewayFlags['off']> {
    const { replica, gatewayContacts } = this.#parts;
    await this.refresh();
    const runs = gatewayContacts.endpoints.get(name)?.flatMap(({ report }) => report?.body.run ?? []) ?? [];
    return { at: clusterTimeOf(replica), runs };
  }

  /** Returns the gateway named `only`, or else all gateways, sorted by name. */
  #collect(view: StateView, only?: string): KnownGateway[] {
    const { gatewayContacts } = this.#parts;
    const keysByName = Map.groupBy(gatewayKeysIn(view), ({ name }) => name);
    const [seenFlags, marks] = [gatewayFlagsIn(view, 'heard'), gatewayFlagsIn(view, 'off')];
    const maps = [keysByName, gatewayContacts.endpoints, seenFlags, marks];
    const names = only === undefined ? new Set(maps.flatMap((map) => [...map.keys()])) : [only];
    return [...names].sort(compareUtf8).map((name) => {
      const [keys, all] = [keysByName.get(name) ?? [], gatewayContacts.endpoints.get(name) ?? []];
      const removed = keys.length === 0;
      // A gateway that was removed and added again has other keys, so it is new.
      const wasSeen = keys.some(
        ({ fingerprint }) => seenFlags.has(name) || all.some(({ key }) => key === fingerprint),
      );
      const endpoints = all
        .toSorted((a, b) => b.lastSeenAt - a.lastSeenAt)
        .filter(({ lastSeenAt }, at) => gatewayContacts.isRecent(lastSeenAt) || (at === 0 && wasSeen));
      const mark = marks.get(name);
      const isOff = mark !== undefined && !removed && !this.#isBack(endpoints, mark);
      const flagUpdates: Setting[] = [];
      if (wasSeen !== seenFlags.has(name)) flagUpdates.push(gatewayFlag('heard', name, wasSeen ? 1 : null));
      if (isOff !== marks.has(name)) flagUpdates.push(gatewayFlag('off', name, null));
      const markedOff = isOff ? new Date(mark.at).toISOString() : null;
      return { name, endpoints, removed, wasSeen, markedOff, flagUpdates };
    });
  }

  /** A removed gateway has a status only while it still contacts a node. */
  #statusesOf(view: StateView, gateways: readonly KnownGateway[]): GatewayStatus[] {
    const { gatewayContacts, clock } = this.#parts;
    const duplicates = findDuplicates(gatewayContacts);
    const { assignees, segments } = this.#parts.gateways.assignments(view);
    const keys = Map.groupBy(this.#parts.gateways.keys(view), ({ name }) => name);
    return gateways.flatMap((known) => {
      const { name, endpoints, removed, markedOff } = known;
      if (removed && endpoints.length === 0) return [];
      const state = this.#stateOf(known);
      const problems =
        state === 'silent'
          ? [silenceOf(endpoints[0])]
          : problemsOf(endpoints, gatewayContacts, {
              duplicates: duplicates.get(name) ?? [],
              unserved: this.#unserved.at(endpoints),
              moves: this.#movesOf(view, known),
              isAssigned: (segment) => {
                const found = segments.get(segmentId({ bridge: segment.replace(/:(?=\d+$)/, 'v') }));
                return Boolean(found?.holders && keys.get(name)?.some((key) => key.manages(found.bridge)));
              },
            });
      const status = { name, state, problems, removed, markedOff, ...summaryOf(endpoints, clock.now()) };
      const assignment = removed ? null : this.#assignmentOf(status, assignees.get(name));
      return { ...status, ...(assignment && { assignment }) };
    });
  }

  /** The segments that would pass to another tenant if an admin accepted the restored assignment. */
  #movesOf(view: StateView, { endpoints }: KnownGateway): string[] {
    const { gateways, gatewayContacts } = this.#parts;
    const { segments } = gateways.assignments(view);
    const lost = endpoints.flatMap(({ report, confirmedAt }) =>
      report && gatewayContacts.isRecent(confirmedAt) ? lostInRestore(report) : [],
    );
    const restored = lost
      .flatMap((one) => segments.get(segmentId(one)) ?? [])
      .filter(({ holders }) => holders);
    return describeMoves(view, lost, restored);
  }

  /** Whether the gateway has started again, or runs although the time for its shutdown is over. */
  #isBack(endpoints: readonly GatewayEndpoint[], { at, runs }: GatewayFlags['off']): boolean {
    const { replica, gatewayContacts, clock } = this.#parts;
    const marked = clock.now() + (at - clusterTimeOf(replica));
    return endpoints.some(
      ({ acceptedAt, confirmedAt, report }) =>
        gatewayContacts.isRecent(acceptedAt) &&
        (acceptedAt > marked + SHUTDOWN_MS ||
          (report !== null && confirmedAt > marked && !runs.includes(report.body.run))),
    );
  }

  #stateOf({ endpoints, wasSeen, markedOff }: KnownGateway): GatewayState {
    const { replica, gatewayContacts, queries, freshness, clock } = this.#parts;
    this.#servingSince ??= clock.now();
    if (endpoints.some((one) => gatewayContacts.isRecent(one.lastSeenAt)))
      return endpoints.some((one) => one.acceptedAt > one.refusedAt) ? 'up' : 'refused';
    if (markedOff !== null) return 'off';
    // An invited learner can't query the members.
    if (isInvited(replica.status())) return 'unknown';
    // This node is cut off, and the members that don't respond may be in contact with the gateway.
    if (queries.unresponsive.length > 0 && freshness.isStale) return 'unknown';
    if (!wasSeen) return 'new';
    return gatewayContacts.isRecent(this.#servingSince) ? 'unknown' : 'silent';
  }
}
