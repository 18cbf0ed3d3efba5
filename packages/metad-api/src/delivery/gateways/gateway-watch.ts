import { setTimeout as sleep } from 'node:timers/promises';
import { type Setting, type StateView, writeOf } from '@metad/kv-store';
import { GATEWAY_NOTES_LEVEL } from '@metad/kv-store/internal';
import type {
  GatewayDetails,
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
import { detailsOf, factsOf } from './gateway-facts.ts';
import { findDuplicates, problemsOf, silenceOf } from './gateway-problems.ts';
import type { GatewayQueries } from './gateway-queries.ts';
import type { Sender, VmReports } from './vm-reports.ts';

/** An admin has this long to shut a hypervisor down after marking it as off. A later contact ends the mark. */
const SHUTDOWN_MS = 3_600_000;
/** A request waits this long for the members. Then it uses their earlier answers. */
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
 * Decides the state of each gateway, from what all members have heard. Two notes are stored, because they must outlast a
 * restart of all nodes: that a gateway was heard once, and that it is marked as off. They make no version.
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
    return { ...status, ...detailsOf(this.#sendersOf(name), view) };
  }

  /** Also forgets the senders that no longer matter. `notes` are the changes that the state needs. */
  #judge(view: StateView): { readonly gateways: GatewayStatus[]; readonly notes: Setting[] } {
    const { vmReports } = this.#parts;
    const keysByName = Map.groupBy(gatewayKeysIn(view), ({ name }) => name);
    const [heardOnce, marks] = [gatewayNotesIn(view, 'heard'), gatewayNotesIn(view, 'off')];
    const hasNotes = view.featureLevel() >= GATEWAY_NOTES_LEVEL;
    const duplicates = findDuplicates(vmReports);
    const names = [keysByName, vmReports.senders, heardOnce, marks].flatMap((map) => [...map.keys()]);
    const gateways: GatewayStatus[] = [];
    const notes: Setting[] = [];
    for (const name of [...new Set(names)].sort(compareUtf8)) {
      const keys = keysByName.get(name) ?? [];
      const removed = keys.length === 0;
      // A gateway that was removed and added again has other keys, so it is new.
      const wasHeard = keys.some((key) => heardOnce.has(name) || vmReports.hasHeard(key));
      vmReports.dropSilent(name, { keepsLast: wasHeard });
      const senders = this.#sendersOf(name);
      const markedAt = marks.get(name) ?? null;
      const offSince = markedAt === null || removed || this.#isBack(senders, markedAt) ? null : markedAt;
      if (wasHeard !== heardOnce.has(name)) notes.push(gatewayNote('heard', name, wasHeard ? 1 : null));
      if (offSince !== markedAt) notes.push(gatewayNote('off', name, null));
      if (removed && senders.length === 0) continue;
      const state = this.#stateOf(senders, { wasHeard, hasNotes, isOff: offSince !== null });
      const problems =
        state === 'silent'
          ? [silenceOf(senders[0])]
          : problemsOf(senders, duplicates.get(name) ?? [], vmReports);
      const markedOff = offSince === null ? null : new Date(offSince).toISOString();
      gateways.push({
        name,
        state,
        problems,
        removed,
        markedOff,
        ...factsOf(senders, this.#parts.clock.now()),
      });
    }
    return { gateways, notes: hasNotes ? notes : [] };
  }

  /** Whether the gateway has started again, or runs although the time for its shutdown is over. `markedAt` is a time of the cluster. */
  #isBack(senders: readonly Sender[], markedAt: number): boolean {
    const { replica, vmReports, clock } = this.#parts;
    const marked = clock.now() + (markedAt - clusterTimeOf(replica));
    return senders.some(
      ({ acceptedAt, run }) =>
        vmReports.isRecent(acceptedAt) &&
        (acceptedAt > marked + SHUTDOWN_MS || (run.isRestart && run.since > marked)),
    );
  }

  #stateOf(
    senders: readonly Sender[],
    known: Record<'wasHeard' | 'hasNotes' | 'isOff', boolean>,
  ): GatewayState {
    const { replica, vmReports, queries, freshness, clock } = this.#parts;
    this.#servingSince ??= clock.now();
    if (senders.some((one) => vmReports.isRecent(one.heardAt)))
      return senders.some((one) => one.acceptedAt > one.refusedAt) ? 'up' : 'refused';
    if (known.isOff) return 'off';
    // An invited learner can't ask the members.
    if (isInvited(replica.status())) return 'unknown';
    // The members that don't answer may hear it: this node is cut off, or they have release 0.6.0.
    if (queries.unresponsive.length > 0 && (freshness.isStale || !known.hasNotes)) return 'unknown';
    if (!known.wasHeard) return known.hasNotes ? 'new' : 'unknown';
    return vmReports.isRecent(this.#servingSince) ? 'unknown' : 'silent';
  }

  /** Returns the senders that are heard, or else the last one. The one that was last heard comes first. */
  #sendersOf(name: string): Sender[] {
    const { vmReports } = this.#parts;
    return (vmReports.senders.get(name) ?? [])
      .toSorted((a, b) => b.heardAt - a.heardAt)
      .filter((one, at) => at === 0 || vmReports.isRecent(one.heardAt));
  }
}
