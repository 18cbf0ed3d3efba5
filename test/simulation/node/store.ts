import {
  type AppliedBatch,
  type AppliedEntries,
  type PersistedReady,
  StoreError,
  type WriteResult,
} from '@metad/kv-store';
import {
  assert,
  type Entry,
  type InitialState,
  type LogId,
  type LogIndex,
  logIndex,
  type SnapshotMeta,
} from '@metad/raft-core';
import type { NodeStore } from '../../../packages/cluster-api/src/server/node/consensus/node-options.ts';
import { describeLogId } from '../../../packages/raft-core/simulation/describe-message.ts';
import { TICK } from '../../../packages/raft-core/simulation/event-queue.ts';
import type { Disk, DiskHealth } from './disk.ts';
import { DISK_FULL, SnapshotFiles } from './snapshot-files.ts';
import { applyEntry, describeEntries } from './state.ts';
import type { VirtualProcess } from './virtual-process.ts';

export const SYNC_FAILED = new StoreError('io', 'the fsync has failed');
export const INSTALL_FAILED = new StoreError('full', 'the disk is too full to install the snapshot');
const STATE_CLOSED = new StoreError('io', 'the state is closed');

export interface StoreOptions {
  readonly process: VirtualProcess;
  readonly disk: Disk;
  readonly health: DiskHealth;
  readonly onWritten: (entries: readonly Entry[]) => void;
  /** Called after the state has taken an entry, or a snapshot (null). */
  readonly onApplied: (entry: Entry | null) => void;
}

/** The store of a process. It keeps the promises that kv-store's `Store` documents, and no others. */
export class VirtualStore implements NodeStore {
  readonly log: VirtualLog;
  readonly snapshots: SnapshotFiles;
  state: VirtualState;
  readonly #options: StoreOptions;

  constructor(options: StoreOptions) {
    this.#options = options;
    this.log = new VirtualLog(options);
    this.state = new VirtualState(options, this.log);
    this.snapshots = new SnapshotFiles(options.process, options.disk, options.health);
  }

  initialState(): InitialState {
    const { log, state } = this.#options.disk;
    const initial = log.initialState(state.applied, state.applied.index === 0 ? null : state.membership);
    const committed = logIndex(Math.max(log.hardState.committed, state.applied.index));
    return { ...initial, hardState: { ...log.hardState, committed } };
  }

  write(ready: PersistedReady): AppliedBatch | null {
    const { process, disk, health, onWritten } = this.#options;
    const { snapshot, entries, hardState, mustSync } = ready;
    if (mustSync && health.space === 'full') {
      process.met('log write on a full disk');
      throw snapshot === null ? DISK_FULL : INSTALL_FAILED;
    }
    if (snapshot === null && (entries[0]?.index ?? Number.POSITIVE_INFINITY) <= disk.log.last.index)
      process.met('log truncated');
    disk.write({ snapshot, entries, hardState, mustSync });
    if (!mustSync) return null;
    const { term, votedFor } = disk.log.hardState;
    process.note(() => `writes ${describeEntries(entries)}, term ${term}, vote ${votedFor ?? 'none'}`);
    onWritten(entries);
    const installed = snapshot && this.#install(snapshot);
    process.mayCrash('a write');
    return installed;
  }

  compact(upTo: LogIndex): LogId {
    const { process, disk, health } = this.#options;
    if (upTo > disk.durableState.applied.index) disk.durableState = disk.state;
    const last = disk.log.logId(logIndex(Math.min(upTo, disk.durableState.applied.index)));
    if (last !== undefined && health.space !== 'full') {
      disk.compact(last);
      process.met('log compacted');
    }
    return disk.log.compacted;
  }

  takeSnapshot() {
    return this.snapshots.build();
  }

  adoptCopy(): never {
    throw new Error('the simulation rewrites no files');
  }

  #install({ last }: SnapshotMeta): AppliedBatch {
    const { process, disk, onApplied } = this.#options;
    disk.state = this.snapshots.takeReceived(last);
    disk.durableState = disk.state;
    disk.sync();
    this.state.isClosed = true;
    this.state = new VirtualState(this.#options, this.log);
    process.met('snapshot installed');
    process.note(() => `installs the snapshot ${describeLogId(last)}`);
    onApplied(null);
    const { applied, version } = disk.state;
    return { applied, version, changes: [{ type: 'reset', version }] };
  }
}

class VirtualLog {
  runningSyncs = 0;
  readonly #options: StoreOptions;
  #hasFailed = false;

  constructor(options: StoreOptions) {
    this.#options = options;
  }

  get lastLog(): LogId {
    return this.#options.disk.log.last;
  }

  get compacted(): LogId {
    return this.#options.disk.log.compacted;
  }

  logId(index: LogIndex): LogId | undefined {
    return this.#options.disk.log.logId(index);
  }

  entries(range: Parameters<NodeStore['log']['entries']>[0]): readonly Entry[] {
    return this.#options.disk.log.entries(range);
  }

  async sync(): Promise<void> {
    const { process, disk, health } = this.#options;
    const { changes } = disk;
    const { random, profile } = process.world;
    this.runningSyncs += 1;
    await process.sleep(random.below(profile.maxSyncMs + 1));
    if (health.slownessMs > 0) process.met('slow sync');
    for (let waited = 0; waited < health.slownessMs; waited += TICK) await process.sleep(TICK);
    this.runningSyncs -= 1;
    this.#endSync(changes);
  }

  syncNow(): void {
    this.#options.process.met('sync finished for a snapshot');
    this.#endSync(this.#options.disk.changes);
  }

  size() {
    const entries = this.lastLog.index - this.compacted.index;
    return { entries, bytes: entries, fileBytes: entries };
  }

  purge(): boolean {
    return false;
  }

  checkpointBeyond(): void {
    // There is no write-ahead log.
  }

  #endSync(changes: number): void {
    const { process, disk, health } = this.#options;
    if (health.failsNextSync && process.isAlive) {
      health.failsNextSync = false;
      this.#hasFailed = true;
      process.met('failed sync');
    }
    if (this.#hasFailed) throw SYNC_FAILED;
    disk.sync(changes);
    process.note(() => `has synced up to ${describeLogId(disk.synced.last)}`);
    process.mayCrash('a sync');
  }
}

class VirtualState {
  readonly bytes = 1;
  isClosed = false;
  readonly #options: StoreOptions;
  readonly #log: VirtualLog;

  constructor(options: StoreOptions, log: VirtualLog) {
    this.#options = options;
    this.#log = log;
  }

  get applied() {
    return this.#options.disk.state.applied;
  }

  get version() {
    return this.#options.disk.state.version;
  }

  get membership() {
    return this.#options.disk.state.membership;
  }

  get featureLevel() {
    return this.#options.disk.state.featureLevel;
  }

  hasRequest(): boolean {
    return false;
  }

  /** Any entry may count as large, as during a real preview. */
  applyUpToLarge(entries: readonly Entry[]): AppliedEntries {
    const { process } = this.#options;
    const { random, troubles } = process.world;
    const large = entries.findIndex(() => random.chance(troubles.largeEntry));
    if (random.chance(troubles.slowApply)) process.block(25);
    if (this.#log.runningSyncs > 0) process.met('applied during a sync');
    return this.#apply(large === -1 ? entries : entries.slice(0, large));
  }

  async applyLarge(entry: Entry): Promise<AppliedEntries> {
    const { process } = this.#options;
    process.note(() => `begins to apply ${describeEntries([entry])} in a thread`);
    await process.sleep(Math.floor(process.random() ** 3 * 10 * TICK));
    if (this.isClosed) throw STATE_CLOSED;
    const applied = this.#apply([entry]);
    process.met('large entry applied');
    return applied;
  }

  async makeDurableAsync(): Promise<void> {
    const { process, disk } = this.#options;
    const { state } = disk;
    await process.sleep(process.world.random.below(TICK));
    if (this.isClosed) throw STATE_CLOSED;
    if (state.applied.index > disk.durableState.applied.index) disk.durableState = state;
  }

  shortenLog(): void {
    // There is no write-ahead log.
  }

  #apply(entries: readonly Entry[]): AppliedEntries {
    const { process, disk, health, onApplied } = this.#options;
    assert(!this.isClosed, 'a replaced state applies nothing');
    if (entries.length > 0 && health.space === 'full') {
      process.met('apply on a full disk');
      throw DISK_FULL;
    }
    if (entries.length > 0) process.note(() => `applies ${describeEntries(entries)}`);
    const results = entries.map((entry): WriteResult => {
      disk.state = applyEntry(disk.state, entry);
      onApplied(entry);
      return { type: 'applied', version: this.version };
    });
    process.mayCrash('an apply');
    return { batch: { applied: this.applied, version: this.version, changes: [] }, results };
  }
}
