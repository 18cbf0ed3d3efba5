import { setTimeout as sleep } from 'node:timers/promises';
import { type Setting, type StateView, writeOf } from '@metad/kv-store';
import { GATEWAY_NOTES_LEVEL } from '@metad/kv-store/internal';
import type {
  GatewayDetails,
  GatewayNic,
  GatewayState,
  GatewayStatus,
  GatewayStatusList,
} from '../../client/managed-gateways.ts';
import {
  gatewayKeysIn,
  gatewayNote,
  gatewayNotesIn,
  hasHadGateways,
} from '../../credentials/gateway-keys.ts';
import type { Freshness } from '../../read/freshness.ts';
import { clusterTimeOf, isInvited, type Replica } from '../../replica.ts';
import { compareUtf8 } from '../../sort.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import type { Clock } from '../../wait/deadlines.ts';
import { findDuplicates, problemsOf, silenceOf } from './gateway-problems.ts';
import type { GatewayQueries } from './gateway-queries.ts';
import type { GatewayReport } from './gateway-report.ts';
import { type Sender, SILENCE_MS, type VmReports } from './vm-reports.ts';

/** An admin has this long to shut a hypervisor down after marking it as off. A later contact ends the mark. */
const SHUTDOWN_MS = 3_600_000;
/** A request does not wait longer for the members. It then uses their earlier answers. */
const PEER_PATIENCE_MS = 500;

interface WatchParts {
  readonly replica: Replica;
  readonly feed: ChangeFeed;
  readonly freshness: Freshness;
  readonly vmReports: VmReports;
  readonly queries: GatewayQueries;
  readonly clock: Clock;
  readonly gatewayPollMs?: number | undefined;
  readonly onError?: (error: unknown, requestId: string) => void;
}

/**
 * The condition of all gateways, from the memory of all members. The state has only what must outlast a restart of all
 * nodes: that a gateway was heard once, and that it is marked as off. Those notes make no version.
 */
export class GatewayWatch {
  readonly #parts: WatchParts;
  /** A node that does not serve takes no probes, so silence counts only from this time. */
  #servingSince: number | null;
  #isWriting = false;
  readonly #stopTimer: (() => void) | undefined;

  constructor(parts: WatchParts) {
    this.#parts = parts;
    const { clock, gatewayPollMs, onError = console.error } = parts;
    this.#servingSince = clock.now();
    if (gatewayPollMs !== undefined)
      this.#stopTimer = clock.every(gatewayPollMs, () => this.#poll().catch((error) => onError(error, '')));
  }

  stop(): void {
    this.#stopTimer?.();
  }

  /** Asks the members, and on a voter brings the notes up to date. */
  async #poll(): Promise<void> {
    const { replica, feed, freshness } = this.#parts;
    if (freshness.findProblem() !== null) this.#servingSince = null;
    else await this.refresh();
    if (!feed.isLive || freshness.findProblem() !== null) return;
    const { notes } = feed.read((view) => this.#judge(view));
    // A node that is out of touch would write notes for an old state, and could remove a newer mark.
    if (notes.length === 0 || !replica.status().isVoter || freshness.isStale || this.#isWriting) return;
    this.#isWriting = true;
    // After a failure, the next round finds the same notes.
    await replica.propose(writeOf([{ type: 'setSettings', settings: notes }])).finally(() => {
      this.#isWriting = false;
    });
  }

  /** Asks the members, unless the cluster has never had a gateway. */
  async refresh(): Promise<void> {
    const { feed, queries } = this.#parts;
    if (!feed.read(hasHadGateways)) return;
    await Promise.race([queries.askAll(), sleep(PEER_PATIENCE_MS, null, { ref: false })]);
  }

  list(view: StateView): GatewayStatusList {
    // Release 0.6.0 answers an unknown query like a node that does not serve.
    const doubt = view.featureLevel() < GATEWAY_NOTES_LEVEL ? ', or its release is too old' : '';
    const unresponsive = this.#parts.queries.unresponsive.map((one) => ({
      ...one,
      reason: one.reason + doubt,
    }));
    return { gateways: this.#judge(view).gateways, unresponsive };
  }

  show(view: StateView, name: string): GatewayDetails | null {
    const status = this.#judge(view).gateways.find((one) => one.name === name);
    if (status === undefined) return null;
    const reports = reportsOf(this.#sendersOf(name));
    const registry = view.registry();
    const nicsOf = ({ served, body }: GatewayReport): GatewayNic[] => [
      ...[...served].map(([client, { nic, name: vm, uuid }]): GatewayNic => {
        const [mac = '', network = ''] = nic.split('@');
        const host = registry.binding(client)?.host ?? null;
        return { state: 'served', mac, network, vm, uuid, tap: '', reason: '', host };
      }),
      ...body.unserved.map(({ name: vm, ...nic }) => ({ ...nic, vm, uuid: '', host: null })),
    ];
    return {
      ...status,
      nics: reports
        .flatMap(nicsOf)
        .sort((a, b) => Number(b.state === 'served') - Number(a.state === 'served')),
      warnings: reports.flatMap(({ body }) => body.warnings),
      unreachable: reports.flatMap(({ body }) => body.unreachable),
      otherClusters: reports.flatMap(({ body }) => body.otherClusters),
    };
  }

  /** Also forgets the senders that no longer matter. `notes` are the changes that the state needs. */
  #judge(view: StateView): { readonly gateways: GatewayStatus[]; readonly notes: Setting[] } {
    const { replica, vmReports, clock } = this.#parts;
    const keys = Map.groupBy(gatewayKeysIn(view), ({ name }) => name);
    const [heardOnce, marks] = [gatewayNotesIn(view, 'heard'), gatewayNotesIn(view, 'off')];
    const hasNotes = view.featureLevel() >= GATEWAY_NOTES_LEVEL;
    const duplicates = findDuplicates(vmReports);
    const notes: Setting[] = [];
    const names = new Set([
      ...keys.keys(),
      ...vmReports.senders.keys(),
      ...heardOnce.keys(),
      ...marks.keys(),
    ]);
    const gateways = [...names].sort(compareUtf8).flatMap((name): GatewayStatus | [] => {
      const [own, all] = [keys.get(name), vmReports.senders.get(name) ?? []];
      // A gateway that was removed and added again has other keys, and is new.
      const wasHeard =
        own?.some((key) => heardOnce.has(name) || all.some((one) => one.key === key.fingerprint)) ?? false;
      const isAccepted = all.some((one) => vmReports.isRecent(one.acceptedAt));
      for (const one of all)
        if (!vmReports.isRecent(one.heardAt) && (isAccepted || !wasHeard)) vmReports.drop(one);
      const senders = this.#sendersOf(name);
      const lastContactMs = senders[0] ? Math.round(clock.now() - senders[0].heardAt) : null;
      const markedAt = marks.get(name) ?? null;
      const isBack =
        isAccepted && clusterTimeOf(replica) - (lastContactMs ?? 0) > (markedAt ?? 0) + SHUTDOWN_MS;
      const offSince = own === undefined || isBack ? null : markedAt;
      if (wasHeard !== heardOnce.has(name)) notes.push(gatewayNote('heard', name, wasHeard ? 1 : null));
      if (offSince !== markedAt) notes.push(gatewayNote('off', name, null));
      if (own === undefined && senders.length === 0) return [];
      const state = this.#stateOf(senders, { wasHeard, hasNotes, isOff: offSince !== null });
      return {
        name,
        state,
        problems:
          state === 'silent'
            ? [silenceOf(senders[0])]
            : problemsOf(senders, duplicates.get(name) ?? [], vmReports),
        removed: own === undefined,
        markedOff: offSince === null ? null : new Date(offSince).toISOString(),
        lastContactMs,
        ...factsOf(senders),
      };
    });
    return { gateways, notes: hasNotes ? notes : [] };
  }

  #stateOf(
    senders: readonly Sender[],
    known: Record<'wasHeard' | 'hasNotes' | 'isOff', boolean>,
  ): GatewayState {
    const { replica, vmReports, queries, freshness, clock } = this.#parts;
    this.#servingSince ??= clock.now();
    const heardAt = senders[0]?.heardAt;
    if (vmReports.isRecent(heardAt ?? -Infinity))
      return senders.some((one) => one.acceptedAt > one.refusedAt) ? 'up' : 'refused';
    if (known.isOff) return 'off';
    // An invited learner can't ask the members.
    if (isInvited(replica.status())) return 'unknown';
    // The members that don't answer may hear it: this node is cut off, or they have release 0.6.0.
    if (queries.unresponsive.length > 0 && (freshness.isStale || !known.hasNotes)) return 'unknown';
    if (!known.wasHeard) return known.hasNotes ? 'new' : 'unknown';
    return vmReports.isRecent(heardAt ?? this.#servingSince) ? 'unknown' : 'silent';
  }

  /** Returns the senders that are heard, or else the last one. The one that was last heard comes first. */
  #sendersOf(name: string): Sender[] {
    const { vmReports } = this.#parts;
    return (vmReports.senders.get(name) ?? [])
      .toSorted((a, b) => b.heardAt - a.heardAt)
      .filter((one, at) => at === 0 || vmReports.isRecent(one.heardAt));
  }
}

/**
 * Returns each report once: a hypervisor may send it from several addresses. A report is left out if its gateway went on
 * probing without it, as after a downgrade to release 0.6.0.
 */
function reportsOf(senders: readonly Sender[]): GatewayReport[] {
  const reports = senders.flatMap(({ report, acceptedAt, confirmedAt }) =>
    report !== null && acceptedAt - confirmedAt < SILENCE_MS ? report : [],
  );
  return [...new Map(reports.map((report) => [report.digest, report])).values()];
}

function factsOf(senders: readonly Sender[]) {
  const bodies = reportsOf(senders).map(({ body }) => body);
  const [first] = bodies;
  const counts = { served: 0, unserved: 0, ignored: 0, warnings: 0 };
  for (const { vms, unserved, warnings } of bodies) {
    counts.served += vms.length;
    counts.warnings += warnings.length;
    for (const { state } of unserved) counts[state] += 1;
  }
  return {
    addresses: senders.map(({ address }) => address).sort(),
    key: senders[0]?.key ?? null,
    release: first?.release ?? null,
    guard: first ? bodies.every(({ guard }) => guard) : null,
    authorities:
      first?.authorities.filter((one) => bodies.every((body) => body.authorities.includes(one))) ?? null,
    counts: first ? counts : null,
  };
}
