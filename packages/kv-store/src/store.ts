import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  assert,
  bootstrapLog,
  compareLogId,
  type InitialState,
  type LogId,
  type LogIndex,
  logIndex,
  type Membership,
  type NodeId,
  type Ready,
} from '@metad/raft-core';
import type { AppliedBatch } from './apply/tables/change.ts';
import { CurrentState, type ReplaceStep } from './current-state.ts';
import { DAMAGED_STATE, type KeepStep } from './damaged-state.ts';
import {
  type OpenFiles,
  openFiles,
  removeUnusedStates,
  stateFileName,
  stateGenerations,
} from './data-directory.ts';
import { createDirectory, removeDatabase, syncFileAsync } from './files/durable-file.ts';
import { StoreError, unlessFull } from './files/store-error.ts';
import { forgetLastStop, recordStop } from './last-stop.ts';
import { RESERVED_WAL_BYTES } from './log/log-schema.ts';
import type { LogStore } from './log/log-store.ts';
import type { NodeIdentity } from './log/node-identity.ts';
import type { Repair, RepairRecord } from './log/repair-record.ts';
import { canRepair, remember } from './remembered.ts';
import type { SnapshotPlan } from './snapshots/build-snapshot.ts';
import { runSnapshotWorker } from './snapshots/snapshot-jobs.ts';
import type { SnapshotManifest } from './snapshots/snapshot-manifest.ts';
import type { SnapshotSource, SnapshotStep, SnapshotStore } from './snapshots/snapshot-store.ts';
import type { StateMachine } from './state/state-machine.ts';
import { COPY_PART, StateCopy } from './state-copy.ts';

/** The steps that change which files exist. Tests crash after each of them. */
export type StoreStep = SnapshotStep | ReplaceStep | KeepStep | 'replacedRemoved';

export interface StoreOptions {
  /** Called right after each step. */
  readonly onStep?: (step: StoreStep) => void;
  /** Maximum memory for cached pages of the state. Default: 256 MiB. */
  readonly cacheBytes?: number;
  /**
   * Whether `open` sets a damaged state aside instead of throwing, if `canRepair`.
   * @internal
   */
  readonly repairs?: boolean;
  /**
   * Whether the store starts empty if its log is gone. That is safe only for a node that never votes.
   * @internal
   */
  readonly mayLoseLog?: boolean;
  /**
   * Whether to open the state without allocating disk space. Other processes cannot read that state file until `close`.
   * If the state cannot be opened like this, `open` throws `full`.
   * @internal
   */
  readonly isDiskFull?: boolean;
}

/** The part of a Ready (the output of one round of raft-core) that is written to the disk. */
export type PersistedReady = Pick<Ready, 'snapshot' | 'entries' | 'hardState' | 'mustSync'>;

/** The data directory of one node: its log, its state and its snapshots. */
export class Store {
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
  readonly #dataDir: string;
  readonly #onStep: (step: StoreStep) => void;
  readonly #current: CurrentState;
  /** Aborted and replaced when the state is set aside. Cancels the snapshots, backups and copies that are being written. */
  #settingAside = new AbortController();
  /** The number of backups and copies of the state that are being written. */
  #runningBuilds = 0;
  #isClosed = false;
  #copy: StateCopy | 'building' | null = null;

  private constructor(
    dataDir: string,
    files: OpenFiles,
    onStep: (step: StoreStep) => void,
    cacheBytes?: number,
  ) {
    this.#dataDir = dataDir;
    this.log = files.log;
    this.snapshots = files.snapshots;
    this.#onStep = onStep;
    this.#current = new CurrentState(files, { dataDir, cacheBytes, onStep });
  }

  /** Opens a data directory, or creates it. Locks it until `close`. Throws a StoreError. */
  static open(
    dataDir: string,
    {
      onStep = () => undefined,
      cacheBytes,
      repairs = false,
      mayLoseLog = false,
      isDiskFull = false,
    }: StoreOptions = {},
  ): Store {
    createDirectory(resolve(dataDir));
    if (mayLoseLog && !existsSync(join(dataDir, 'log.db'))) forgetLastStop(dataDir);
    return new Store(dataDir, openFiles(dataDir, { repairs, isDiskFull, onStep }), onStep, cacheBytes);
  }

  /** Replaced when a snapshot is installed, and when the state is set aside. */
  get state(): StateMachine {
    return this.#current.state;
  }

  /** The file for StateDatabase, also in other threads. Changes with `state`. */
  get stateFile(): string {
    return this.#current.file;
  }

  /**
   * Why the state is set aside; null if it is not. `state` and `stateFile` are then those of an empty placeholder.
   * @internal
   */
  get damage(): string | null {
    return this.#current.aside?.reason ?? null;
  }

  /**
   * Whether the cluster's feature level supports repairs, and there is another voter. Does not read the state.
   * @internal
   */
  get canRepair(): boolean {
    return canRepair(this.log);
  }

  /** @internal */
  get lastRepair(): Repair | null {
    return this.log.repairRecord.lastRepair;
  }

  /**
   * The state that the last repair replaced; null if there was no repair, or the file is gone.
   * @internal
   */
  get damagedFile(): string | null {
    const { damagedGeneration } = this.log.repairRecord;
    if (damagedGeneration === null) return null;
    const files = [stateFileName(damagedGeneration), DAMAGED_STATE].map((name) => join(this.#dataDir, name));
    return files.find((file) => existsSync(file)) ?? null;
  }

  /**
   * The node whose snapshot became the state, as long as no quorum has confirmed its rows.
   * @internal
   */
  get unconfirmedCopyOf(): NodeId | null {
    return this.log.repairRecord.unconfirmedCopyOf;
  }

  /**
   * The change is durable when this returns. Returns false if the disk is full.
   * @internal
   */
  setUnconfirmedCopyOf(node: NodeId | null): boolean {
    return node === this.unconfirmedCopyOf || this.#saveDurably({ unconfirmedCopyOf: node });
  }

  /**
   * A disputed state may be the only correct state. If a snapshot replaces it, its file is therefore kept, as after a
   * repair.
   * @internal
   */
  setDisputed(isDisputed: boolean): void {
    if (isDisputed !== (this.log.repairRecord.isDisputed ?? false)) this.#saveDurably({ isDisputed });
  }

  /**
   * See `RepairRecord.lacksRows`.
   * @internal
   */
  get lacksRows(): boolean {
    return this.log.repairRecord.lacksRows ?? false;
  }

  /** @internal */
  setLacksRows(lacksRows: boolean): void {
    if (lacksRows !== this.lacksRows) this.#saveDurably({ lacksRows });
  }

  /**
   * See `RepairRecord.owesRenewal`.
   * @internal
   */
  get owesRenewal(): boolean {
    return this.log.repairRecord.owesRenewal ?? false;
  }

  /**
   * The change is durable when this returns, unless the disk is full.
   * @internal
   */
  setOwesRenewal(owesRenewal: boolean): void {
    if (owesRenewal !== this.owesRenewal) this.#saveDurably({ owesRenewal });
  }

  /**
   * Saves the state's membership and feature level in log.db if they have changed. Call it after each applied batch.
   * @internal
   */
  rememberMembership(): void {
    if (this.damage === null) remember(this.log, this.state);
  }

  initialState(): InitialState {
    const { applied, membership } = this.state;
    const { hardState, compacted, lastLog } = this.log;
    const committed = logIndex(Math.max(hardState.committed, applied.index));
    const stored = membership.logId.index === 0 ? [] : [membership];
    // This reads only the entries that are yet to be applied.
    this.log.checkMemberships(applied.index);
    return {
      hardState: { ...hardState, committed },
      compacted,
      lastLog,
      applied,
      memberships: [...stored, ...this.log.memberships(applied.index)],
    };
  }

  /**
   * Writes the committed first entry of a new cluster. All nodes that start with the same membership write the same
   * entry, so they need no election for it. The log must be empty.
   */
  bootstrap(membership: Membership, identity: NodeIdentity): void {
    const { entries, hardState } = bootstrapLog(membership);
    this.log.initialize({ entries, hardState, sync: true }, identity);
  }

  /**
   * Writes a Ready. If it has `mustSync`, call `log.sync` afterwards. A snapshot must have been received completely. It
   * becomes the state, durably, and the returned batch tells this node's readers to switch to the new file. Otherwise
   * returns null. A snapshot also repairs a state that is set aside; `now` is the time of that repair.
   */
  write({ snapshot, entries, hardState, mustSync }: PersistedReady, now?: number): AppliedBatch | null {
    const batch = { entries, hardState, sync: mustSync };
    if (snapshot !== null)
      return this.#current.install(this.#takeReceived(snapshot.last), batch, now ?? Date.now());
    if (entries.length > 0 || hardState !== null) this.log.append(batch);
    return null;
  }

  /**
   * Compacts the log up to `upTo`, or up to the last applied entry if that is less. Pass the result to
   * `Raft.compacted`, but not between a Ready and its `advance`. `log.purge` frees the disk space.
   *
   * Syncs the state if `upTo` is not durable yet. Call `state.makeDurableAsync` first, so that this thread is not
   * blocked. Does nothing while the state is set aside.
   */
  compact(upTo: LogIndex): LogId {
    if (this.damage !== null || !remember(this.log, this.state)) return this.log.compacted;
    if (upTo > this.state.durable.index) this.state.makeDurable();
    return this.log.compact(logIndex(Math.min(upTo, this.state.durable.index)));
  }

  /**
   * Allocates the write-ahead log of log.db, which makes syncs faster. Does nothing if that needs more than
   * `spareBytes`.
   */
  reserveLog(spareBytes = Number.POSITIVE_INFINITY): void {
    if (spareBytes >= RESERVED_WAL_BYTES) this.log.reserve();
  }

  /** From now on a worker thread runs the state's checkpoints, so that no batch waits for their syncs. */
  startCheckpoints(): void {
    this.#current.startCheckpoints();
  }

  /** Takes a snapshot of the state in a worker thread. Only one at a time. `confirmedBy` goes into its manifest. */
  async takeSnapshot(confirmedBy: readonly number[] = []): Promise<SnapshotManifest> {
    return await this.snapshots.build({ ...this.#snapshotSource(), confirmedBy }, this.#settingAside.signal);
  }

  /** `takeSnapshot` that blocks this thread. */
  takeSnapshotSync(): SnapshotManifest {
    return this.snapshots.buildSync(this.#snapshotSource());
  }

  /**
   * Writes a snapshot of the state to the file `to`, in a worker thread. Replaces an existing file. Rejects with a
   * StoreError, or with the reason of `signal` once that is aborted. In both cases, an incomplete file may remain.
   */
  async writeBackup(
    to: string,
    signal: AbortSignal,
    confirmedBy: readonly number[] = [],
  ): Promise<SnapshotManifest> {
    return await this.#build({ ...this.#snapshotSource(), to, confirmedBy }, signal);
  }

  /**
   * Copies the state into a new file, in a worker thread. Only one at a time: end it with `adoptCopy` or `dropCopy`.
   * Rejects with a StoreError, or with the reason of `signal`.
   * @internal
   */
  async copyState(signal: AbortSignal): Promise<StateCopy> {
    assert(this.#copy === null, 'only one copy of the state can be created at a time');
    this.#copy = 'building';
    const [source, part] = [this.state, join(this.#dataDir, COPY_PART)];
    try {
      await this.#build({ ...this.#snapshotSource(), to: part, replaces: true }, signal);
      signal.throwIfAborted();
      const { state, generation } = this.#current.prepare(part);
      this.#copy = new StateCopy({ state, generation, source, log: this.log, present: () => this.state });
      return this.#copy;
    } catch (error) {
      this.#copy = null;
      removeDatabase(part);
      throw error;
    }
  }

  /**
   * Makes the copy the state, and returns the batch for the readers. Changes nothing if the copy must advance first or
   * a backup is being written (`behind`), or if the disk is full. No entry may be in the middle of being applied.
   * @internal
   */
  adoptCopy(copy: StateCopy): AppliedBatch | 'behind' | 'full' {
    // A backup needs the current file, and may be writing erased values to the data directory.
    if (this.#runningBuilds > 0) return 'behind';
    const hasCaughtUp = unlessFull(() => copy.finish(), null);
    if (hasCaughtUp !== true) return hasCaughtUp === null ? 'full' : 'behind';
    const batch = this.#current.adoptCopy(copy);
    if (batch !== 'full') this.#copy = null;
    return batch;
  }

  /**
   * Saves a state whose file was deleted, and records that as a repair. Blocks the thread. Returns the batch for the
   * readers, or `full`. Does nothing and returns `behind` while a copy is being made or the state is set aside, or if
   * no file was deleted.
   * @internal
   */
  rescueState(repair: Repair): AppliedBatch | 'behind' | 'full' {
    const isDue = this.#copy === null && this.damage === null && this.state.findDeletedFile() !== null;
    return isDue ? this.#current.rescue(join(this.#dataDir, COPY_PART), repair) : 'behind';
  }

  /**
   * Closes a copy that was not adopted. `removeReplacedStates` removes its file.
   * @internal
   */
  dropCopy(): void {
    if (!(this.#copy instanceof StateCopy)) return;
    this.#copy.state.close();
    this.#copy = null;
  }

  /**
   * Closes a damaged state, and uses an empty placeholder with its position until a repair: see damaged-state.ts.
   * Returns the batch for the readers. Cancels copies and backups, and removes this node's snapshots, which may have
   * the damage. With `lasting`, the next `open` does not try the state again, unless the disk is too full to record the
   * damage. Throws `full`, with the state still open, if the placeholder does not fit.
   * @internal
   */
  setStateAside(reason: string, { lasting }: { readonly lasting: boolean }): AppliedBatch {
    if (lasting) this.#saveDurably({ lastingDamage: reason });
    if (this.damage !== null) return this.#current.setAside(lasting ? reason : this.damage);
    this.rememberMembership();
    this.#settingAside.abort(setAsideError(reason));
    this.#settingAside = new AbortController();
    this.dropCopy();
    this.snapshots.discardAll();
    return this.#current.setAside(reason);
  }

  /**
   * Replaces the state that is set aside by the received snapshot up to `last`, durably. The log must have that entry,
   * which must not precede the placeholder's last applied entry. Entries, term and vote are unchanged. Returns the
   * batch for the readers. If the disk is full, the state stays aside, and the snapshot must be received again.
   * @internal
   */
  adoptRepair(last: LogId, now: number): AppliedBatch | 'full' {
    assert(this.damage !== null, 'only a state that is marked as damaged can be repaired');
    const { compacted } = this.log;
    const logged = last.index === compacted.index ? compacted : this.log.logId(last.index);
    assert(
      logged !== undefined && compareLogId(logged, last) === 0,
      'the log must contain the last entry of the snapshot that repairs the state',
    );
    assert(last.index >= this.state.applied.index, 'a repair must not lower the applied index');
    return this.#current.repair(this.#takeReceived(last), now);
  }

  /**
   * Removes the snapshots that end before the entry `index`. Resolves to true if they and all replaced states are
   * durably gone. The state that a repair has replaced is removed only if it may contain erased values.
   * @internal
   */
  async removeFilesBefore(index: LogIndex): Promise<boolean> {
    if (this.damage !== null) return false;
    if (!this.snapshots.removeBefore(index) || stateGenerations(this.#dataDir).length > 1) return false;
    if (this.state.erasedVersion > this.log.clearedVersion)
      removeDatabase(join(this.#dataDir, DAMAGED_STATE));
    for (const directory of [this.#dataDir, join(this.#dataDir, 'snapshots')]) await syncFileAsync(directory);
    return true;
  }

  /** Removes state files that a snapshot has replaced. Call it when all readers use the new file. */
  removeReplacedStates(): void {
    if (this.snapshots.isBuilding || this.#copy !== null) return;
    removeUnusedStates(this.#dataDir, { log: this.log, aside: this.#current.aside }, this.#onStep);
    this.#current.releaseReplaced();
    this.#onStep('replacedRemoved');
  }

  /** Terminates the worker threads, writes the commit index that is still in memory, and unlocks the directory. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.snapshots.close();
    recordStop(this.#dataDir, this.log, this.damage === null ? this.stateFile : null, () => {
      try {
        this.dropCopy();
        this.#current.releaseReplaced();
        this.state.checkpoints.disconnectWorker();
        this.state.close();
      } finally {
        // Must come last, because the log has the lock on the directory.
        this.log.close();
      }
    });
  }

  #takeReceived(last: LogId): { readonly file: string; readonly last: LogId } {
    // A state that was set aside at the start still has its snapshots.
    if (this.damage !== null) this.snapshots.discardAll();
    return { file: this.snapshots.takeReceived(last).file, last };
  }

  async #build(plan: SnapshotPlan, signal: AbortSignal): Promise<SnapshotManifest> {
    const settingAside = this.#settingAside.signal;
    this.#runningBuilds += 1;
    try {
      const manifest = await runSnapshotWorker(
        { type: 'build', plan },
        AbortSignal.any([signal, settingAside]),
      );
      settingAside.throwIfAborted();
      return manifest;
    } finally {
      this.#runningBuilds -= 1;
    }
  }

  #saveDurably(changes: Partial<RepairRecord>): boolean {
    if (!this.log.saveRepairRecord(changes)) return false;
    this.log.syncNow();
    return true;
  }

  #snapshotSource(): SnapshotSource {
    if (this.damage !== null) throw setAsideError(this.damage);
    return { stateFile: this.stateFile, cluster: this.log.identity()?.cluster ?? null };
  }
}

function setAsideError(reason: string): StoreError {
  return new StoreError(
    'damaged',
    `this node cannot use its damaged state database until the database is repaired: ${reason}`,
  );
}
