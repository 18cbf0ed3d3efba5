import { type SnapshotManifest, type Store, StoreError } from '@metad/kv-store';
import { isReadDamage, RowHasher, type SnapshotStore } from '@metad/kv-store/internal';
import type { Comparison, LastRepair } from '@metad/metad-api/client';
import type { LogIndex, NodeId } from '@metad/raft-core';
import type { PeerTransport } from '../../peers/transport.ts';
import type { ComparisonFrame } from '../../peers/wire/comparison-frame.ts';
import { TaskGroup } from '../../process/task-group.ts';
import type { Node } from '../consensus/node.ts';
import { DAMAGED } from '../consensus/node-state.ts';
import type { MetricRegistry } from '../metrics/metric-registry.ts';
import type { Snapshots } from '../snapshots/snapshots.ts';
import { Comparisons, type ComparisonsOptions } from './comparisons.ts';
import { DriftCheck } from './drift-check.ts';
import { ComparisonPeers } from './peers.ts';
import { Renewal } from './renewal.ts';
import { Repair, type RepairOptions } from './repair.ts';
import { RepairSource } from './repair-source.ts';
import { Suspicion } from './suspicion.ts';

export interface DataChecksOptions
  extends Pick<ComparisonsOptions, 'runtime' | 'intervalMs' | 'metrics'>,
    Omit<RepairOptions, 'tasks' | 'node' | 'peers' | 'onRepaired'> {
  readonly node: Node;
  readonly transport: Pick<PeerTransport, 'sendComparison' | 'linkedPeer'>;
  readonly snapshots: Pick<Snapshots, 'send' | 'isSending'>;
  readonly store: RepairOptions['store'] &
    ComparisonsOptions['store'] &
    Pick<Store, 'rememberMembership' | 'owesRenewal' | 'setOwesRenewal'> & {
      readonly snapshots: Pick<SnapshotStore, 'received'>;
      readonly state: { readonly wasSnapshot?: boolean };
    };
  /** Default: a `RowHasher`. The simulation has no threads. */
  readonly hasher?: ComparisonsOptions['hasher'];
}

/** This node's rows are wrong, so nobody may get a copy of them. */
export class DamagedStateError extends Error {
  override readonly name = 'DamagedStateError';
}

/** Connects consistency checks and repairs with each other, and with the peers, the snapshots and the status of a node. */
export class DataChecks {
  readonly comparisons: Comparisons;
  readonly repair: Repair;
  readonly suspicion: Suspicion;
  readonly drift: DriftCheck;
  readonly #options: DataChecksOptions;
  readonly #tasks: TaskGroup;
  readonly #peers: ComparisonPeers;
  readonly #source: RepairSource;
  readonly #renewal: Renewal;
  #hasLoggedDamage = false;

  constructor(options: DataChecksOptions) {
    const { runtime, node, store } = options;
    const now = () => runtime.now();
    const peers = new ComparisonPeers({ ...options, now });
    const tasks = new TaskGroup(runtime);
    this.#options = options;
    this.#tasks = tasks;
    this.#peers = peers;
    this.comparisons = new Comparisons({
      ...options,
      peers,
      hasher: options.hasher ?? new RowHasher(),
      onOutvoted: (reason, round) => this.repair.outvoted(reason, round),
      onCorrupt: (reason, round) => this.repair.corrupt(reason, round),
    });
    this.repair = new Repair({ ...options, tasks, peers, onRepaired: () => this.#announceRepair() });
    this.#renewal = new Renewal({ ...options, tasks });
    this.#source = new RepairSource({ ...options, comparisons: this.comparisons, peers, now });
    this.suspicion = new Suspicion({ ...options, tasks, comparisons: this.comparisons });
    const compare = async () =>
      ((await this.comparisons.confirm())?.verdict.result ?? 'incomplete') !== 'incomplete';
    const votersKey = () => {
      const { configs } = store.state.membership.membership;
      return JSON.stringify([configs, configs.flat().filter((voter) => peers.mayReport(voter))]);
    };
    this.drift = new DriftCheck({ compare, votersKey, logger: options.logger });
    if (store.damage === null) this.drift.applied({ applied: store.state.applied, version: node.version });
    node.onApplied((batch) => {
      store.rememberMembership();
      this.drift.applied(batch);
      if (batch.stateFile !== undefined) this.#renewal.resume();
    });
  }

  /**
   * Requests a consistency check of the repaired state. Only the leader starts the check, but the request goes to all
   * peers, because it tells them that the repair has ended. A peer that did not know this would not wait for this node's
   * hash, and could report a dispute although a quorum agrees.
   */
  #announceRepair(): void {
    const after = this.#options.store.state.applied.index;
    this.#peers.broadcast({ type: 'request', after, isUrgent: true, trusted: null });
    void this.comparisons.compare();
  }

  /** Call it before the node starts. */
  start(): void {
    const { store } = this.#options;
    // An operator has replaced a corrupt state by a salvaged copy. Guests may still have wrong values from the corrupt
    // state, so they need a new version.
    if (store.state.wasSnapshot) {
      store.setOwesRenewal(true);
      store.setLacksRows(false);
    }
    this.comparisons.start();
    this.repair.start();
    this.#renewal.resume();
  }

  /** Resolves when no thread reads the state any more. */
  stop(): Promise<void> {
    this.#tasks.stop();
    return this.comparisons.stop();
  }

  receive(frame: ComparisonFrame, from: NodeId): void {
    if (this.#options.node.isStopped) return;
    if (frame.type === 'repair') {
      if (this.#peers.noteRepairing(from, frame.atLeast)) this.#renewal.noteDamaged(from);
      this.#source.receive(frame, from);
    } else if (frame.type === 'repairWaits') this.repair.noteObstacle(frame.reason, from);
    else if (frame.type === 'renew') this.#renewal.noteDamaged(from);
    else {
      if (frame.type === 'request') this.#peers.noteRepaired(from);
      this.comparisons.receive(frame, from);
    }
  }

  /**
   * Compares the rows before they are copied. Resolves to the voters that confirm them, or to none if there is no such
   * quorum now. Rejects with a DamagedStateError.
   */
  async confirm(): Promise<readonly NodeId[]> {
    const { node } = this.#options;
    const round = await this.comparisons.confirm();
    const own = round?.verdict.nodes.get(node.id);
    if (own === 'outvoted' || node.state.damage !== null) throw new DamagedStateError(DAMAGED);
    return own === 'agrees' ? (round?.verdict.agreeing ?? []) : [];
  }

  /** See `NodeOptions.survives`. */
  survives(error: unknown, source: 'apply' | 'other'): boolean {
    if (this.repair.survives(error, source)) return true;
    return source === 'other' && (this.suspicion.take(error) || this.#toleratesDamage(error));
  }

  /** A node that no other voter can repair keeps serving its intact rows. Its next consistency check reports the damage. */
  #toleratesDamage(error: unknown): boolean {
    const { store, node, logger } = this.#options;
    if (node.isStopped || !isReadDamage(error) || error.damagedFile !== store.stateFile) return false;
    if (!this.#hasLoggedDamage)
      logger.error(
        { err: error },
        'the state database is damaged, so the work that needs the damaged rows fails',
      );
    this.#hasLoggedDamage = true;
    this.noteDoubt();
    return true;
  }

  noteDoubt(): void {
    this.comparisons.noteDoubt();
  }

  /** See `SnapshotChecks.noteRefusal`. */
  noteRefusal(reason: string): void {
    this.repair.noteOwnObstacle(`this node has refused the leader's snapshot: ${reason}`);
  }

  /** See `SnapshotChecks.wants`. */
  wants(index: LogIndex): boolean {
    return this.repair.wants(index);
  }

  /**
   * See `SnapshotChecks.take`. An unconfirmed snapshot is recorded as such (`unconfirmedCopyOf`) before it is
   * installed. Otherwise, after a crash in between, its rows would count as an independent witness: see `decide`.
   */
  async take(manifest: SnapshotManifest, from: NodeId, install: () => void): Promise<void> {
    const { store, logger } = this.#options;
    const before = store.unconfirmedCopyOf;
    const isConfirmed = manifest.confirmedBy.length > 0;
    // If the current rows are an unconfirmed copy from a third node, a crash could leave either copy on disk. Until the
    // outcome is known, record this node as the source, so that its rows cannot outvote any other node.
    const meanwhile = before === null || before === from ? from : this.#options.node.id;
    if (!isConfirmed && !store.setUnconfirmedCopyOf(meanwhile))
      throw new StoreError('full', 'the disk is full');
    // After a partition, Raft's snapshot can arrive before any peer has received a request for a repair. The peers must
    // still learn of the damage, so that they renew the version.
    if (store.damage !== null) this.repair.request();
    install();
    if (store.snapshots.received !== null && this.wants(manifest.meta.last.index))
      await this.repair.adopt(manifest);
    if (this.#options.node.isStopped) return;
    const isTaken = store.snapshots.received === null;
    if (isTaken && !isConfirmed && this.comparisons.isAvailable)
      logger.warn(
        `installed a snapshot from node ${from} whose data no quorum has confirmed; the next consistency check will verify the data`,
      );
    const copyOf = isTaken ? (isConfirmed ? null : from) : before;
    if (copyOf !== store.unconfirmedCopyOf) store.setUnconfirmedCopyOf(copyOf);
  }

  status(): {
    comparison: Comparison | null;
    comparison_overdue: boolean;
    damage: string | null;
    repairing: NodeId[];
    last_repair: LastRepair | null;
    unconfirmed_copy_of: NodeId | null;
  } {
    return {
      comparison: this.comparisons.last,
      comparison_overdue: this.comparisons.isOverdue,
      damage: this.repair.damage,
      repairing: this.#peers.repairing,
      last_repair: this.repair.last,
      unconfirmed_copy_of: this.#options.store.unconfirmedCopyOf,
    };
  }

  sample(sample: MetricRegistry): void {
    const { comparison, comparison_overdue, damage, repairing, last_repair, unconfirmed_copy_of } =
      this.status();
    const differing = Object.entries(comparison?.nodes ?? {})
      .filter(([, { verdict }]) => verdict === 'outvoted' || verdict === 'disputed')
      .map(([node]) => Number(node));
    const gauge = (name: string, help: string, value: number | boolean) =>
      sample.gauge(name, help).set(Number(value));
    gauge(
      'metad_comparison_timestamp_seconds',
      "Start time of the last consistency check that determined whether this node's data is correct; 0 = none yet.",
      (this.comparisons.decided?.start.time ?? 0) / 1000,
    );
    gauge(
      'metad_comparison_overdue',
      "1 if no consistency check has confirmed this node's data in time, else 0.",
      comparison_overdue,
    );
    gauge(
      'metad_comparison_differing_nodes',
      'Number of nodes whose data differed in the last consistency check, or that are requesting a repair.',
      new Set([...differing, ...repairing]).size,
    );
    gauge(
      'metad_state_damaged',
      '1 while the state database of this node is damaged and the node serves no data, else 0.',
      damage !== null,
    );
    gauge(
      'metad_last_repair_timestamp_seconds',
      'When this node last replaced a damaged state database; 0 = never.',
      last_repair === null ? 0 : Date.parse(last_repair.time) / 1000,
    );
    gauge(
      'metad_state_unconfirmed',
      '1 on a node whose data comes from a snapshot that no consistency check has confirmed yet, else 0.',
      unconfirmed_copy_of !== null,
    );
  }
}
