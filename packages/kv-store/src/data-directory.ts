import { existsSync, renameSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import {
  copyPrivately,
  databasesIn,
  removeDatabase,
  removeSideFiles,
  syncDirectory,
  syncFile,
} from './files/durable-file.ts';
import { namingFile, REBUILD_ADVICE, StoreError } from './files/store-error.ts';
import { LogStore } from './log/log-store.ts';
import { verifySnapshot } from './snapshots/snapshot-manifest.ts';
import { type SnapshotStep, SnapshotStore } from './snapshots/snapshot-store.ts';
import { StateMachine } from './state/state-machine.ts';
import { COPY_PART } from './state-copy.ts';

/**
 * The name of a state file. Each file that replaces the state gets a higher number, its generation. log.db stores the
 * present generation.
 */
export function stateFileName(generation: number): string {
  return generation === 1 ? 'state.db' : `state-${generation}.db`;
}

/** The generations of all state files in a data directory, complete or not. */
export function stateGenerations(dataDir: string): number[] {
  return databasesIn(dataDir).flatMap((file) => {
    const generation = Number(/^state(?:-(\d+))?\.db$/.exec(basename(file))?.[1] ?? 1);
    return stateFileName(generation) === basename(file) ? [generation] : [];
  });
}

/** Removes states that a snapshot has replaced, and those of an unfinished installation. */
export function removeStatesExcept(dataDir: string, current: number): void {
  for (const generation of stateGenerations(dataDir)) {
    if (generation !== current) removeDatabase(join(dataDir, stateFileName(generation)));
  }
}

/** The files of one data directory. */
export interface OpenFiles {
  readonly log: LogStore;
  readonly state: StateMachine;
  readonly snapshots: SnapshotStore;
}

/**
 * Opens all files and checks that they belong together. Only then removes unfinished files, so that a damaged directory
 * loses nothing.
 */
export function openFiles(dataDir: string, onStep: (step: SnapshotStep) => void): OpenFiles {
  const log = LogStore.open(join(dataDir, 'log.db'));
  try {
    const snapshots = SnapshotStore.open(join(dataDir, 'snapshots'), onStep);
    const stateFile = join(dataDir, stateFileName(log.stateGeneration));
    if (!existsSync(stateFile)) {
      checkNoLaterState(dataDir, log);
      if (log.compacted.index > 0) restoreLostState(stateFile, log, snapshots);
    }
    const state = openState(stateFile, log, snapshots);
    try {
      checkTogether(dataDir, log, state);
      checkSnapshot(dataDir, log, snapshots);
      removeStatesExcept(dataDir, log.stateGeneration);
      removeDatabase(join(dataDir, COPY_PART));
      snapshots.removeOld();
      return { log, state, snapshots };
    } catch (error) {
      state.close();
      throw error;
    }
  } catch (error) {
    log.close();
    throw error;
  }
}

/**
 * Throws if the state that log.db names is missing, but a later one exists. Then log.db is older than the state. A
 * crash during the installation of a snapshot can't be the cause, as it leaves both state files.
 */
function checkNoLaterState(dataDir: string, log: LogStore): void {
  const later = stateGenerations(dataDir).find((generation) => generation > log.stateGeneration);
  if (later === undefined) return;
  const what = `log.db belongs to ${stateFileName(log.stateGeneration)}, but there is only ${stateFileName(later)}`;
  throw mismatch(dataDir, `${what}: log.db was lost or replaced by an older one`);
}

/**
 * Opens the state. If it is damaged and the other files can rebuild it, the error says so. The operator can then repair
 * this node without the help of another node.
 */
function openState(stateFile: string, log: LogStore, snapshots: SnapshotStore): StateMachine {
  try {
    return StateMachine.open(stateFile);
  } catch (error) {
    const isDamaged = error instanceof StoreError && error.code === 'damaged';
    if (!isDamaged || !isRestorable(log, snapshots)) throw error;
    const remove = `or remove ${stateFile} and ${stateFile}-wal and start again`;
    const advice = `${remove}: the node can rebuild them from its other files`;
    throw new StoreError('damaged', `${error.message}; ${advice}`, { cause: error });
  }
}

/** Whether the state can be rebuilt from the log, or from the newest snapshot and the log. */
function isRestorable(log: LogStore, { newest }: SnapshotStore): boolean {
  return log.compacted.index === 0 || (newest !== null && newest.last.index >= log.compacted.index);
}

/** Makes the state from the newest snapshot. The log replays the entries after it. */
function restoreLostState(stateFile: string, log: LogStore, snapshots: SnapshotStore): void {
  const { newest } = snapshots;
  if (newest === null || !isRestorable(log, snapshots)) return;
  verifySnapshot(newest.file);
  const copy = `${stateFile}.part`;
  removeDatabase(copy);
  // SQLite would apply the write-ahead log of the lost file to this one.
  removeSideFiles(stateFile);
  namingFile(copy, () => copyPrivately(newest.file, copy));
  syncFile(copy);
  namingFile(stateFile, () => renameSync(copy, stateFile));
  syncDirectory(dirname(stateFile));
}

/**
 * Throws unless the state and the log belong together. An entry is synced before it is applied, so the state can't be
 * ahead of the log. If it is, the log was lost, and the node must not start: it may have forgotten a vote.
 */
function checkTogether(dataDir: string, log: LogStore, state: StateMachine): void {
  const { applied } = state;
  const name = stateFileName(log.stateGeneration);
  const { compacted, lastLog } = log;
  if (applied.index > lastLog.index) {
    const what = `${name} has applied entry ${applied.index}, but log.db ends at entry ${lastLog.index}`;
    throw mismatch(dataDir, `${what}: log.db was lost, replaced or truncated`);
  }
  if (applied.index < compacted.index) {
    const what = `log.db starts after entry ${compacted.index}, but ${name} ends at entry ${applied.index}`;
    throw mismatch(dataDir, `${what}: ${name} was lost or replaced`);
  }
  const logged = applied.index === compacted.index ? compacted : log.logId(applied.index);
  if (logged?.term !== applied.term) {
    const what = `entry ${applied.index} has term ${logged?.term} in log.db and term ${applied.term} in ${name}`;
    throw mismatch(dataDir, `${what}: the files are from different nodes or times`);
  }
}

/**
 * Throws if the newest snapshot is ahead of the log. A snapshot has only applied entries, and those were in the log.
 */
function checkSnapshot(dataDir: string, { lastLog }: LogStore, { newest }: SnapshotStore): void {
  if (newest === null || newest.last.index <= lastLog.index) return;
  const what = `a snapshot holds entry ${newest.last.index}, but log.db ends at entry ${lastLog.index}`;
  throw mismatch(dataDir, `${what}: log.db was lost, replaced or truncated`);
}

function mismatch(dataDir: string, what: string): StoreError {
  return new StoreError('damaged', `${dataDir}: ${what}; ${REBUILD_ADVICE}`);
}
