import { dirname, join } from 'node:path';
import {
  type LogStore,
  type SnapshotManifest,
  type StateMachine,
  type Store,
  StoreError,
} from '@metad/kv-store';
import { DAMAGED_STATE } from '@metad/kv-store/internal';
import type { LastRepair } from '@metad/metad-api/client';
import { compareLogId, logIndex, type NodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import { PACKAGE_VERSION } from '../../process/program.ts';
import type { Timer } from '../../process/runtime.ts';
import type { TaskGroup } from '../../process/task-group.ts';
import type { Node } from '../consensus/node.ts';
import type { DiskReserve } from '../disk/disk-reserve.ts';
import type { ComparisonPeers } from './peers.ts';
import type { Round } from './round.ts';

const ASK_INTERVAL_MS = 1000;
/** A state that is damaged again within this time points to a bad disk or bad memory. */
const REPAIR_PAUSE_MS = 60 * 60_000;
/** The entries that wait for the repair stay in memory. At this size the node gives up, unless a quorum needs it. */
const MAX_WAITING_BYTES = 256 * 1024 * 1024;
/** No snapshot contains this entry, so a repair request for it only tells the peers that this node is damaged. */
const NO_ENTRY = logIndex(Number.MAX_SAFE_INTEGER);

export interface RepairOptions {
  readonly tasks: TaskGroup;
  readonly node: Pick<
    Node,
    'id' | 'state' | 'status' | 'suspend' | 'resume' | 'onState' | 'isStopped' | 'fail'
  >;
  readonly store: Pick<
    Store,
    'stateFile' | 'damage' | 'canRepair' | 'setStateAside' | 'adoptRepair' | 'lastRepair' | 'damagedFile'
  > & {
    readonly log: Pick<LogStore, 'compacted' | 'logId' | 'size'>;
    readonly state: Pick<StateMachine, 'applied'>;
  };
  /** Frees disk space for the placeholder state file if the disk is full. */
  readonly disk?: Pick<DiskReserve, 'spendOn'>;
  readonly peers: Pick<ComparisonPeers, 'broadcast' | 'needThisVoter'>;
  /** The setting `auto_repair`. */
  readonly isAutomatic: boolean;
  /** The cluster's time. */
  readonly time: () => number;
  /** Called when `store.stateFile` has become the placeholder. */
  readonly onSetAside: () => void;
  /** Called once this node has a state again. */
  readonly onRepaired: () => void;
  /** Called when this node must go into quarantine. `reason` follows "because". */
  readonly onHopeless: (reason: string) => void;
  readonly logger: Logger;
}

/**
 * Replaces the damaged state of this node. It sets the state aside, asks the leader for a confirmed one (see
 * `RepairSource`), and replays its own log from there. Raft notices none of this: the node keeps its vote and its
 * entries, and only applies late.
 *
 * Until the repair, an empty placeholder replaces the state file. If the damage is `lasting`, the node does not try the
 * old file again after a restart. An objection is a reason against an automatic repair.
 */
export class Repair {
  readonly #options: RepairOptions;
  #logBytesAtStart = 0;
  #hasWarned = false;
  #ticker: Timer | null = null;

  constructor(options: RepairOptions) {
    this.#options = options;
    options.node.onState(({ damage }, last) => {
      if (damage === null && last.damage !== null) this.#finish();
    });
  }

  /** Why this node serves nothing, and what its repair waits for. Null: its state is not set aside. */
  get damage(): string | null {
    const { node, store } = this.#options;
    const { damage, leader } = node.state;
    return store.damage !== null && leader === null ? waiting(store.damage, 'there is no leader') : damage;
  }

  get last(): LastRepair | null {
    const { lastRepair, damagedFile } = this.#options.store;
    if (lastRepair === null) return null;
    return {
      time: new Date(lastRepair.time).toISOString(),
      reason: lastRepair.reason,
      ...(lastRepair.cause && { cause: lastRepair.cause }),
      kept_file: damagedFile,
    };
  }

  /** Resumes the repair if the store has found the state to be damaged. Call this before the node starts. */
  start(): void {
    const { damage } = this.#options.store;
    if (damage !== null) this.#begin(damage, this.#findObjection());
  }

  /** The consistency check has shown that this node's rows are wrong. */
  outvoted(reason: string, { start, releases }: Round): void {
    // A bug in one release would make the nodes with that release agree with each other, and outvote the correct node.
    const mixed = releases.length > 1 ? `the voters run different releases (${releases.join(', ')})` : null;
    const objection = start.trusted === null ? (this.#findObjection() ?? mixed) : null;
    if (!this.#quarantineIf(reason, objection)) this.#setAside(reason, { lasting: true }, null);
  }

  /**
   * This node's state has failed the integrity check, and no hash has a quorum. Sets the state aside, unless there is
   * an objection or the voters run different releases.
   */
  corrupt(reason: string, { releases }: Round): void {
    // The damage is not marked as `lasting`, so that an operator can still salvage this state if the voter with the
    // intact state is lost.
    if (releases.length === 1 && this.#findObjection() === null)
      this.#setAside(reason, { lasting: false }, null);
  }

  /** See `NodeOptions.survives`. */
  survives(error: unknown, source: 'apply' | 'other'): boolean {
    const { store, node } = this.#options;
    if (node.isStopped || !store.canRepair || !isDamageOf(store.stateFile, error, source)) return false;
    if (store.damage !== null) return true;
    this.#options.logger.error(
      { err: error },
      'could not use the state database, so this node treats it as damaged',
    );
    // Use a fixed text, because anyone can read the reason at `/ready`, and a decoder's error message can quote a
    // stored value.
    const reason =
      error instanceof StoreError
        ? 'its state database is corrupt'
        : 'it could not apply a log entry to its state database';
    // The damage is not marked as `lasting`, because if a bug is the cause, the next release can continue with this
    // state.
    this.#setAside(reason, { lasting: false }, this.#findObjection());
    return true;
  }

  /** Reports the damage to all peers, and requests a state that includes the entry `atLeast`. */
  request(atLeast = this.#options.store.state.applied.index): void {
    this.#options.peers.broadcast({ type: 'repair', atLeast, release: PACKAGE_VERSION });
  }

  /** Records the leader's reason for not sending a snapshot yet. */
  noteObstacle(reason: string, from: NodeId): void {
    if (from === this.#options.node.state.leader) this.noteOwnObstacle(reason);
  }

  /**
   * Logs why the repair waits, and shows it at `/ready`. The node's status would not be enough: the credentials are
   * part of the state that is set aside, so their tokens can't read the status now. Only a port's own token can.
   */
  noteOwnObstacle(reason: string): void {
    const { node, store, logger } = this.#options;
    if (store.damage === null || node.state.damage === waiting(store.damage, reason)) return;
    node.suspend(waiting(store.damage, reason));
    logger.warn(`the repair is blocked, because ${reason}`);
  }

  /** Whether a snapshot that ends at this entry can be used for the repair. */
  wants(index: number): boolean {
    const { store } = this.#options;
    return store.damage !== null && index >= store.state.applied.index;
  }

  /**
   * Replaces the state with a received snapshot, if the snapshot is confirmed and ends at a committed entry of this
   * node's log. Resolves to whether the state was replaced.
   */
  adopt({ meta: { last }, confirmedBy }: SnapshotManifest): Promise<boolean> {
    const { node, store, time } = this.#options;
    return node.resume(() => {
      const own =
        last.index === store.log.compacted.index ? store.log.compacted : store.log.logId(last.index);
      const isCommitted =
        own !== undefined && compareLogId(own, last) === 0 && last.index <= node.status().committed;
      if (!this.wants(last.index) || !isCommitted || confirmedBy.length === 0) return null;
      const batch = store.adoptRepair(last, time());
      if (batch !== 'full') return batch;
      this.noteOwnObstacle('the disk is full');
      return null;
    });
  }

  #findObjection(): string | null {
    const { store, isAutomatic, time } = this.#options;
    if (!isAutomatic)
      return 'auto_repair is off (to allow the repair, see docs/operations/incidents.md#a-quarantined-node)';
    const isAgain = store.lastRepair !== null && Math.abs(time() - store.lastRepair.time) < REPAIR_PAUSE_MS;
    return isAgain
      ? 'it was repaired less than an hour ago, and repeated damage suggests a faulty disk or memory'
      : null;
  }

  #quarantineIf(damage: string, objection: string | null): boolean {
    if (objection === null) return false;
    this.#quarantine(`${damage}, and the node will not repair itself: ${objection}`);
    return true;
  }

  #quarantine(reason: string): void {
    // The peers must learn that guests may have wrong values (see `Renewal`).
    this.request(NO_ENTRY);
    this.#options.onHopeless(reason);
  }

  #setAside(reason: string, options: { readonly lasting: boolean }, objection: string | null): void {
    const { store, disk = { spendOn: (action) => action() }, onSetAside } = this.#options;
    try {
      disk.spendOn(() => store.setStateAside(reason, options));
      onSetAside();
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.#quarantine(`${reason}, and the automatic repair failed: ${error.message}`);
    }
    this.#begin(reason, objection);
  }

  #begin(damage: string, objection: string | null): void {
    const { tasks, node, store, logger } = this.#options;
    logger.error(`this node serves nothing until it is repaired, because ${damage}`);
    node.suspend(damage);
    this.#hasWarned = false;
    this.#logBytesAtStart = store.log.size().bytes;
    this.#ticker = tasks.every(ASK_INTERVAL_MS, () => this.#ask(objection));
    this.#ask(objection);
  }

  /** An objection to the repair leads to quarantine, but not while the cluster needs this node's log for a quorum. */
  #ask(objection: string | null): void {
    const { node, store, peers } = this.#options;
    if (node.isStopped || store.damage === null) return;
    const isFull = store.log.size().bytes - this.#logBytesAtStart > MAX_WAITING_BYTES;
    const why =
      objection ??
      (isFull
        ? `${MAX_WAITING_BYTES / 1024 ** 2} MiB of log entries are waiting to be applied, which is the limit`
        : null);
    const damage = objection === null ? (this.damage ?? store.damage) : store.damage;
    const givesUp = why !== null && !peers.needThisVoter;
    // Two damaged voters may each think that the other is intact, and both give up. So a node first tells its peers,
    // and gives up only at the next call.
    if (givesUp && this.#hasWarned && this.#quarantineIf(damage, why)) return;
    this.#hasWarned = givesUp;
    this.request(givesUp ? NO_ENTRY : store.state.applied.index);
  }

  #finish(): void {
    const { store, logger, onRepaired } = this.#options;
    this.#ticker?.cancel();
    logger.warn(
      // The file gets this name a moment later, when no thread reads it any more.
      { kept: store.damagedFile && join(dirname(store.damagedFile), DAMAGED_STATE) },
      'repaired the state database; check the disk and the memory of this machine',
    );
    onRepaired();
  }
}

function waiting(damage: string, obstacle: string): string {
  return `${damage}; the repair is blocked, because ${obstacle}`;
}

/**
 * Whether damage in the state file can be the cause of an error. Applying trusts the rows, so there a wrong row can
 * also break an assertion or a decoder.
 */
export function isDamageOf(stateFile: string, error: unknown, source: 'apply' | 'other'): boolean {
  return error instanceof StoreError ? error.damagedFile === stateFile : source === 'apply';
}
