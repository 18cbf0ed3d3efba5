import type { LogId, NodeId } from '@metad/raft-core';
import { type DiskWrite, MemoryDisk } from '../../../packages/raft-core/simulation/memory-disk.ts';
import type { Random } from '../../../packages/raft-core/simulation/random.ts';
import { EMPTY_STATE, type Flaw, type Snapshot, type State } from './state.ts';
import type { VirtualProcess } from './virtual-process.ts';

/** The faults of a disk. They outlast a process. */
export interface DiskHealth {
  /** `nearlyFull`: only the reserve is left. `full`: writes fail. */
  space: 'free' | 'nearlyFull' | 'full';
  /** The extra time of each sync. Infinity: a sync ends only when this is changed. */
  slownessMs: number;
  failsNextSync: boolean;
}

export interface DiskOfProcess {
  readonly process: VirtualProcess;
  readonly disk: Disk;
  readonly health: DiskHealth;
}

export const HEALTHY: Readonly<DiskHealth> = { space: 'free', slownessMs: 0, failsNextSync: false };

/** What log.db keeps for repairs. Each change is durable at once. */
export interface RepairRecord {
  /** The newest state that was applied here. Only its membership and its level count. */
  readonly remembered: State;
  readonly lastingDamage: string | null;
  readonly lastRepair: { readonly time: number; readonly reason: string } | null;
  readonly unconfirmedCopyOf: NodeId | null;
  readonly owesRenewal?: boolean;
}

/** A data directory, as its process sees it and as a power failure leaves it. */
export class Disk {
  /** The log with all writes. */
  readonly log: MemoryDisk;
  /** The log that survives any power failure. */
  readonly synced: MemoryDisk;
  state: State;
  /** The state that survives any power failure. */
  durableState: State;
  /** The damage in the file of `state` and `durableState`. */
  flaw: Flaw | null = null;
  /** The newest snapshot file. */
  snapshot: Snapshot | null = null;
  record: RepairRecord = {
    remembered: EMPTY_STATE,
    lastingDamage: null,
    lastRepair: null,
    unconfirmedCopyOf: null,
  };
  /** The changes that `log` has and `synced` lacks, oldest first. */
  readonly #unsynced: ((log: MemoryDisk) => void)[] = [];
  #changes = 0;

  constructor(log = new MemoryDisk(), state = EMPTY_STATE) {
    this.log = log;
    this.synced = log.copy();
    this.state = state;
    this.durableState = state;
  }

  /** The number of all changes of the log. */
  get changes(): number {
    return this.#changes;
  }

  get unsyncedChanges(): number {
    return this.#unsynced.length;
  }

  /** Like the real log, it keeps a write without `mustSync`, which is a commit index, only in memory. */
  write(write: DiskWrite): void {
    if (write.mustSync) this.#change((log) => log.persist(write));
    else this.log.persist(write);
  }

  compact(upTo: LogId): void {
    this.#change((log) => log.compact(upTo));
  }

  /** Makes the first `changes` changes durable. A sync covers only those that came before its start. */
  sync(changes = this.#changes): void {
    const count = this.#unsynced.length - (this.#changes - changes);
    for (const change of this.#unsynced.splice(0, Math.max(count, 0))) change(this.synced);
  }

  /** The disk that the next process finds and syncs. */
  afterCrash(): Disk {
    return this.#keeping(this.#unsynced.length, this.state);
  }

  /** Keeps some of the unsynced data: the first changes of the log, and perhaps the state. */
  afterPowerFailure(random: Random): { readonly disk: Disk; readonly hasLostWrite: boolean } {
    const kept = random.chance(0.7) ? 0 : random.below(this.#unsynced.length + 1);
    const disk = this.#keeping(kept, random.chance(0.7) ? this.durableState : this.state);
    return { disk, hasLostWrite: kept < this.#unsynced.length };
  }

  #keeping(changes: number, state: State): Disk {
    const log = this.synced.copy();
    for (const change of this.#unsynced.slice(0, changes)) change(log);
    const disk = new Disk(log, state);
    disk.flaw = this.flaw;
    disk.snapshot = this.snapshot;
    disk.record = this.record;
    return disk;
  }

  #change(change: (log: MemoryDisk) => void): void {
    change(this.log);
    this.#unsynced.push(change);
    this.#changes += 1;
  }
}
