import { renameSync } from 'node:fs';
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
  type Ready,
  type SnapshotMeta,
} from '@metad/raft-core';
import type { AppliedBatch } from './apply/tables/change.ts';
import {
  type OpenFiles,
  openFiles,
  removeStatesExcept,
  stateFileName,
  stateGenerations,
} from './data-directory.ts';
import { createDirectory, removeDatabase, syncFileAsync } from './files/durable-file.ts';
import { namingFile, unlessFull } from './files/store-error.ts';
import { RESERVED_WAL_BYTES } from './log/log-schema.ts';
import type { LogStore } from './log/log-store.ts';
import type { LogBatch } from './log/log-writes.ts';
import type { NodeIdentity } from './log/node-identity.ts';
import type { SnapshotPlan } from './snapshots/build-snapshot.ts';
import { runSnapshotWorker } from './snapshots/snapshot-jobs.ts';
import type { SnapshotManifest } from './snapshots/snapshot-manifest.ts';
import type { SnapshotSource, SnapshotStep, SnapshotStore } from './snapshots/snapshot-store.ts';
import { StateMachine } from './state/state-machine.ts';
import { COPY_PART, StateCopy } from './state-copy.ts';

/** The steps that change which files exist. Tests crash after each of them. */
export type StoreStep = SnapshotStep | InstallStep;

type InstallStep = 'moved' | 'opened' | 'switched' | 'replacedRemoved';

export interface StoreOptions {
  /** Called right after each step. */
  readonly onStep?: (step: StoreStep) => void;
  /** Maximum memory for cached pages of the state. Default: 256 MiB. */
  readonly cacheBytes?: number;
}

/** The part of a Ready (the output of one round of raft-core) that is written to the disk. */
export type PersistedReady = Pick<Ready, 'snapshot' | 'entries' | 'hardState' | 'mustSync'>;

/** The data directory of one node: its log, its state and its snapshots. */
export class Store {
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
  readonly #dataDir: string;
  readonly #onStep: (step: StoreStep) => void;
  readonly #cacheBytes: number | undefined;
  #state: StateMachine;
  #hasCheckpointThread = false;
  /** The number of backups and copies of the state that are being written. */
  #runningBuilds = 0;
  #copy: StateCopy | 'building' | null = null;
  /**
   * The number of the newest state file. A number is never reused, as a thread may still be closing the earlier file of
   * that name.
   */
  #lastGeneration = 0;

  private constructor(
    dataDir: string,
    files: OpenFiles,
    onStep: (step: StoreStep) => void,
    cacheBytes?: number,
  ) {
    this.#dataDir = dataDir;
    this.log = files.log;
    this.#state = files.state;
    this.snapshots = files.snapshots;
    this.#onStep = onStep;
    this.#cacheBytes = cacheBytes;
    this.#state.limitCache(cacheBytes);
  }

  /** Opens a data directory, or creates it. Locks it until `close`. Throws a StoreError. */
  static open(dataDir: string, { onStep = () => undefined, cacheBytes }: StoreOptions = {}): Store {
    createDirectory(resolve(dataDir));
    return new Store(dataDir, openFiles(dataDir, onStep), onStep, cacheBytes);
  }

  /** Replaced when a snapshot is installed. */
  get state(): StateMachine {
    return this.#state;
  }

  /** The file for StateDatabase, also in other threads. Changes when a snapshot is installed. */
  get stateFile(): string {
    return join(this.#dataDir, stateFileName(this.log.stateGeneration));
  }

  initialState(): InitialState {
    const { applied, membership } = this.state;
    const { hardState, compacted, lastLog } = this.log;
    const committed = logIndex(Math.max(hardState.committed, applied.index));
    const stored = membership.logId.index === 0 ? [] : [membership];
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
   * returns null.
   */
  write({ snapshot, entries, hardState, mustSync }: PersistedReady): AppliedBatch | null {
    const batch = { entries, hardState, sync: mustSync };
    if (snapshot !== null) return this.#install(snapshot, batch);
    if (entries.length > 0 || hardState !== null) this.log.append(batch);
    return null;
  }

  /**
   * Compacts the log up to `upTo`, or up to the last applied entry if that is less. Pass the result to
   * `Raft.compacted`, but not between a Ready and its `advance`. `log.purge` frees the disk space.
   *
   * Syncs the state if `upTo` is not durable yet. Call `state.makeDurableAsync` first, so that this thread is not
   * blocked.
   */
  compact(upTo: LogIndex): LogId {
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
    this.#hasCheckpointThread = true;
    this.state.startCheckpoints();
  }

  /** Takes a snapshot of the state in a worker thread. Only one at a time. */
  takeSnapshot(): Promise<SnapshotManifest> {
    return this.snapshots.build(this.#snapshotSource());
  }

  /** `takeSnapshot` that blocks this thread. */
  takeSnapshotSync(): SnapshotManifest {
    return this.snapshots.buildSync(this.#snapshotSource());
  }

  /**
   * Writes a snapshot of the state to the file `to`, in a worker thread. Replaces an existing file. Rejects with a
   * StoreError, or with the reason of `signal` once that is aborted. Then a part of the file may be left.
   */
  writeBackup(to: string, signal: AbortSignal): Promise<SnapshotManifest> {
    return this.#build({ ...this.#snapshotSource(), to }, signal);
  }

  /**
   * Copies the state into a new file, in a worker thread. Only one at a time: end it with `adoptCopy` or `dropCopy`.
   * Rejects with a StoreError, or with the reason of `signal`. With `converts`, tables of the old layout get the new
   * layout (see table-layout.ts).
   * @internal
   */
  async copyState(signal: AbortSignal, { converts = false } = {}): Promise<StateCopy> {
    assert(this.#copy === null, 'one copy of the state is made at a time');
    this.#copy = 'building';
    const [source, part] = [this.#state, join(this.#dataDir, COPY_PART)];
    try {
      await this.#build({ ...this.#snapshotSource(), to: part, converts }, signal);
      signal.throwIfAborted();
      const generation = this.#nextGeneration();
      const state = adoptSnapshot(part, join(this.#dataDir, stateFileName(generation)), this.#onStep);
      state.limitCache(this.#cacheBytes);
      if (this.#hasCheckpointThread) state.startCheckpoints();
      this.#copy = new StateCopy({ state, generation, source, log: this.log, present: () => this.#state });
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
    // A backup needs the present file, and may be writing erased values to the data directory.
    if (this.#runningBuilds > 0) return 'behind';
    const hasCaughtUp = unlessFull(() => copy.finish(), null);
    if (hasCaughtUp !== true) return hasCaughtUp === null ? 'full' : 'behind';
    copy.state.makeDurable();
    if (!this.log.switchState(copy.generation)) return 'full';
    this.#state.close();
    this.#state = copy.state;
    this.#copy = null;
    this.#onStep('switched');
    return {
      applied: copy.state.applied,
      version: copy.state.version,
      changes: [],
      stateFile: this.stateFile,
    };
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
   * Removes the snapshots that end before the entry `index`. Resolves to true if they and all replaced states are
   * durably gone.
   * @internal
   */
  async removeFilesBefore(index: LogIndex): Promise<boolean> {
    if (!this.snapshots.removeBefore(index) || stateGenerations(this.#dataDir).length > 1) return false;
    for (const directory of [this.#dataDir, join(this.#dataDir, 'snapshots')]) await syncFileAsync(directory);
    return true;
  }

  /** Removes state files that a snapshot has replaced. Call it when all readers use the new file. */
  removeReplacedStates(): void {
    if (this.snapshots.isBuilding || this.#copy !== null) return;
    removeStatesExcept(this.#dataDir, this.log.stateGeneration);
    this.#onStep('replacedRemoved');
  }

  /** Ends the worker threads, writes the commit index that is still in memory, and unlocks the directory. */
  close(): void {
    this.snapshots.close();
    try {
      this.dropCopy();
      this.state.close();
    } finally {
      // Must come last, as the log has the lock on the directory.
      this.log.close();
    }
  }

  /**
   * Makes a received snapshot the state, as `state-N.db`. One transaction of log.db names that file and restarts the
   * log after it. So a crash leaves either the old state and log, or the new ones.
   */
  #install(meta: SnapshotMeta, batch: LogBatch): AppliedBatch {
    const received = this.snapshots.takeReceived(meta.last);
    const stateGeneration = this.#nextGeneration();
    const stateFile = join(this.#dataDir, stateFileName(stateGeneration));
    const state = adoptSnapshot(received.file, stateFile, (step) => this.#onStep(step));
    try {
      const { applied, version } = state;
      assert(compareLogId(applied, meta.last) === 0, 'a snapshot has the position of its manifest');
      this.log.restore(batch, { last: applied, stateGeneration });
      this.#state.close();
      this.#state = state;
      state.limitCache(this.#cacheBytes);
      if (this.#hasCheckpointThread) state.startCheckpoints();
      this.#onStep('switched');
      return { applied, version, changes: [{ type: 'reset', version }], stateFile };
    } catch (error) {
      state.close();
      throw error;
    }
  }

  #build(plan: SnapshotPlan, signal: AbortSignal): Promise<SnapshotManifest> {
    this.#runningBuilds += 1;
    return runSnapshotWorker({ type: 'build', plan }, signal).finally(() => {
      this.#runningBuilds -= 1;
    });
  }

  #nextGeneration(): number {
    this.#lastGeneration = Math.max(this.#lastGeneration, this.log.stateGeneration) + 1;
    return this.#lastGeneration;
  }

  #snapshotSource(): SnapshotSource {
    return { stateFile: this.stateFile, cluster: this.log.identity()?.cluster ?? null };
  }
}

/** Turns a received snapshot into a durable state file. log.db does not name it yet. */
function adoptSnapshot(file: string, stateFile: string, onStep: (step: InstallStep) => void): StateMachine {
  removeDatabase(stateFile);
  namingFile(stateFile, () => renameSync(file, stateFile));
  onStep('moved');
  const state = StateMachine.open(stateFile);
  try {
    state.makeDurable();
    onStep('opened');
    return state;
  } catch (error) {
    state.close();
    throw error;
  }
}
