import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { assert, compareLogId, type LogId } from '@metad/raft-core';
import type { AppliedBatch } from './apply/tables/change.ts';
import { version } from './commands/version.ts';
import { hasWriteOf } from './compare/same-write.ts';
import { type Aside, createPlaceholder, positionOf } from './damaged-state.ts';
import { type OpenFiles, stateFileName } from './data-directory.ts';
import { createPrivately, removeDatabase, syncFile } from './files/durable-file.ts';
import { namingFile, unlessFull } from './files/store-error.ts';
import type { LogStore } from './log/log-store.ts';
import type { LogBatch } from './log/log-writes.ts';
import type { Repair, RepairRecord } from './log/repair-record.ts';
import { rememberedWith } from './remembered.ts';
import { StateMachine } from './state/state-machine.ts';

/** The steps of replacing the state. Tests crash after each of them. */
export type ReplaceStep = 'moved' | 'opened' | 'switched';

/** A durable state file that log.db does not refer to yet. */
export interface NextState {
  readonly state: StateMachine;
  readonly generation: number;
}

const DISPUTED =
  'the node had to install a snapshot before a mismatch in a consistency check was resolved, so the replaced state may be the right one';

const LOST_WRITES =
  'the snapshot from the leader did not contain a write that this node had applied, so the replaced state may have the only copy of acknowledged writes';

interface CurrentStateOptions {
  readonly dataDir: string;
  readonly cacheBytes: number | undefined;
  readonly onStep: (step: ReplaceStep) => void;
}

/**
 * The state that a store uses, and the ways to replace it: by a snapshot, a copy, a placeholder or a repair. The next
 * state becomes `state-N.db`, and then one transaction of log.db records that file as the current state. So a crash
 * leaves the old state or the new.
 */
export class CurrentState {
  readonly #log: LogStore;
  readonly #options: CurrentStateOptions;
  #state: StateMachine;
  #aside: Aside | null;
  #hasCheckpointThread = false;
  /** See `StateMachine.retire`. */
  readonly #retired: (() => void)[] = [];
  /**
   * The number of the newest state file. A number is never reused, because a thread may still be closing the earlier
   * file of that name.
   */
  #lastGeneration = 0;

  constructor({ log, state, aside }: OpenFiles, options: CurrentStateOptions) {
    this.#log = log;
    this.#options = options;
    this.#state = state;
    this.#aside = aside;
    state.limitCache(options.cacheBytes);
  }

  get state(): StateMachine {
    return this.#state;
  }

  get aside(): Aside | null {
    return this.#aside;
  }

  get file(): string {
    return this.#aside?.placeholderFile ?? this.#fileOf(this.#log.stateGeneration);
  }

  /** From now on a worker thread runs the checkpoints of this state, and of each state that replaces it. */
  startCheckpoints(): void {
    this.#hasCheckpointThread = true;
    this.#state.startCheckpoints();
  }

  /** Releases this process's locks on the replaced states. Call it when no thread reads them anymore. */
  releaseReplaced(): void {
    for (const release of this.#retired.splice(0)) release();
  }

  /** Turns a snapshot into the next state file. If that fails, the snapshot is gone. */
  prepare(snapshotFile: string): NextState {
    this.#lastGeneration = Math.max(this.#lastGeneration, this.#log.stateGeneration) + 1;
    const generation = this.#lastGeneration;
    const file = this.#fileOf(generation);
    let state: StateMachine | undefined;
    try {
      removeDatabase(file);
      namingFile(file, () => renameSync(snapshotFile, file));
      this.#options.onStep('moved');
      state = StateMachine.open(file);
      state.makeDurable();
      this.#options.onStep('opened');
      state.limitCache(this.#options.cacheBytes);
      if (this.#hasCheckpointThread) state.startCheckpoints();
      return { state, generation };
    } catch (error) {
      state?.close();
      for (const unused of [snapshotFile, file]) removeDatabase(unused);
      throw error;
    }
  }

  /** Switches to a copy that has caught up with the state. */
  adoptCopy({ state, generation }: NextState, recordChanges?: Partial<RepairRecord>): AppliedBatch | 'full' {
    state.makeDurable();
    if (!this.#log.switchState(generation, recordChanges)) return 'full';
    this.#use(state);
    return this.#batch([]);
  }

  /**
   * Saves a state whose file was deleted. Only the open connection can still read it, so that connection copies the
   * rows to the temporary file `part`, which then becomes the next state.
   */
  rescue(part: string, lastRepair: Repair): AppliedBatch | 'full' {
    const next = unlessFull(() => {
      removeDatabase(part);
      namingFile(part, () => createPrivately(part));
      this.#state.copyInto(part);
      syncFile(part);
      return this.prepare(part);
    }, null);
    removeDatabase(part);
    try {
      next?.state.checkPages();
      return next === null ? 'full' : this.adoptCopy(next, { lastRepair, damagedGeneration: null });
    } finally {
      if (this.#state !== next?.state) next?.state.close();
    }
  }

  /** Switches to a received snapshot, and restarts the log after it with `batch`. */
  install(
    snapshot: { readonly file: string; readonly last: LogId },
    batch: LogBatch,
    now: number,
  ): AppliedBatch {
    const { state, generation } = this.prepare(snapshot.file);
    try {
      const recordChanges = this.#recordChanges(state, snapshot.last, now);
      this.#log.restore(batch, { last: snapshot.last, stateGeneration: generation, recordChanges });
      this.#use(state);
    } catch (error) {
      state.close();
      throw error;
    }
    return this.#batch([{ type: 'reset', version: state.version }]);
  }

  /** Switches from the placeholder to a received snapshot, and leaves the log entries unchanged. */
  repair(
    { file, last }: { readonly file: string; readonly last: LogId },
    now: number,
  ): AppliedBatch | 'full' {
    const next = unlessFull(() => this.prepare(file), null);
    if (next === null) return 'full';
    const { state, generation } = next;
    try {
      // A failed sync must stop the node, even on a full disk, because it is then unknown which state file log.db
      // refers to.
      if (this.#log.switchState(generation, this.#recordChanges(state, last, now))) {
        this.#use(state);
        return this.#batch([{ type: 'reset', version: state.version }]);
      }
    } catch (error) {
      state.close();
      throw error;
    }
    state.close();
    removeDatabase(this.#fileOf(generation));
    return 'full';
  }

  /** Switches to a placeholder. If there is one already, only the reason changes. */
  setAside(reason: string): AppliedBatch {
    if (this.#aside === null) {
      const { file, state } = createPlaceholder(this.#options.dataDir, positionOf(this.#state));
      // Closing cancels a large job, and does not throw the state's earlier error again.
      this.#retired.push(this.#state.retire());
      this.#state = state;
      this.#aside = { reason, placeholderFile: file };
    } else this.#aside = { ...this.#aside, reason };
    return this.#batch([]);
  }

  /**
   * The changes of the repair record when a snapshot becomes the state. The snapshot is treated as a repair if it
   * replaces a placeholder, a disputed state (see `RepairRecord.isDisputed`), or a state with other writes.
   */
  #recordChanges(state: StateMachine, last: LogId, now: number): Partial<RepairRecord> {
    assert(
      compareLogId(state.applied, last) === 0,
      'the last applied entry of a snapshot must match its manifest',
    );
    const remembered = rememberedWith(this.#log, state);
    const { isDisputed } = this.#log.repairRecord;
    const hasLostWrites = this.#aside === null && !isDisputed && this.#hasOtherWrites();
    if (this.#aside === null && !isDisputed && !hasLostWrites) return { remembered };
    // `clearedVersion` came from the damaged rows, and may be too high. The next erase would then count as done, and
    // leave its values in the files.
    if (this.#log.clearedVersion > state.erasedVersion) this.#log.saveClearedVersion(version(0));
    const lastRepair = {
      time: now,
      reason: this.#aside?.reason ?? (hasLostWrites ? LOST_WRITES : DISPUTED),
      ...(hasLostWrites && { cause: 'lostWrites' as const }),
    };
    const damagedGeneration = this.#log.stateGeneration;
    return {
      remembered,
      lastingDamage: null,
      lastRepair,
      damagedGeneration,
      ...(isDisputed && { isDisputed: false }),
      // A node that had set its state aside has already reported that to its peers.
      ...(this.#aside === null && { owesRenewal: true }),
    };
  }

  /** Whether the next state is missing writes of this one. Raft cannot notice that, because a snapshot does not say which entries it was made from. */
  #hasOtherWrites(): boolean {
    try {
      return hasWriteOf(this.#fileOf(this.#lastGeneration), this.file, this.#state.version) === false;
    } catch {
      // The snapshot must replace the state even if that is damaged or deleted.
      return false;
    }
  }

  #use(state: StateMachine): void {
    this.#retired.push(this.#state.retire());
    this.#state = state;
    this.#aside = null;
    this.#options.onStep('switched');
  }

  /** The batch that tells the readers to open the current file. */
  #batch(changes: AppliedBatch['changes']): AppliedBatch {
    const { applied, version } = this.#state;
    return { applied, version, changes, stateFile: this.file };
  }

  #fileOf(generation: number): string {
    return join(this.#options.dataDir, stateFileName(generation));
  }
}
