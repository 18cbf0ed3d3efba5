import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { LogId } from '@metad/raft-core';
import Database from 'better-sqlite3';
import {
  type Aside,
  createPlaceholder,
  type KeepStep,
  keepDamaged,
  positionFromLog,
  removePlaceholdersExcept,
} from './damaged-state.ts';
import { closing } from './files/closing.ts';
import { HAS_URIS, refuseLink, uriOf, withIndexInMemory } from './files/database.ts';
import {
  copyPrivately,
  createPrivately,
  databasesIn,
  removeDatabase,
  removeSideFiles,
  renameDurably,
  syncDirectory,
  syncFile,
} from './files/durable-file.ts';
import {
  DAMAGED_LOG_ADVICE,
  isCausedByContent,
  isLocked,
  namingFile,
  REBUILD_ADVICE,
  StoreError,
  walCopyError,
} from './files/store-error.ts';
import { hasWalHeader } from './files/wal-files.ts';
import { checkLogSinceStop, readLastStop, refuseLostLog, removeKeptWals } from './last-stop.ts';
import { LogStore } from './log/log-store.ts';
import { canRepair, contradiction, remember } from './remembered.ts';
import { verifySnapshot } from './snapshots/snapshot-manifest.ts';
import { type SnapshotStep, SnapshotStore } from './snapshots/snapshot-store.ts';
import { checkSeal, readPosition } from './state/position-seal.ts';
import { StateMachine } from './state/state-machine.ts';
import { describeWriteLock } from './state/write-lock.ts';
import { COPY_PART } from './state-copy.ts';

/**
 * The name of a state file. Each file that replaces the state gets a higher number, its generation. log.db stores the
 * current generation.
 */
export function stateFileName(generation: number): string {
  return generation === 1 ? 'state.db' : `state-${generation}.db`;
}

/** The generation of a restored state. A new log.db has generation 1, and `LogStore.restore` needs a higher one. */
export const RESTORED_GENERATION = 2;

export function stateGenerations(dataDir: string): number[] {
  return databasesIn(dataDir).flatMap((file) => {
    const generation = Number(/^state(?:-(\d+))?\.db$/.exec(basename(file))?.[1] ?? 1);
    return stateFileName(generation) === basename(file) ? [generation] : [];
  });
}

/**
 * Removes replaced states, those of an unfinished installation, and placeholders that are not in use. Keeps the state
 * that a repair has replaced, under its new name.
 */
export function removeUnusedStates(
  dataDir: string,
  { log, aside }: Pick<OpenFiles, 'log' | 'aside'>,
  onStep: (step: KeepStep) => void,
): void {
  const { damagedGeneration } = log.repairRecord;
  if (damagedGeneration !== null) keepDamaged(join(dataDir, stateFileName(damagedGeneration)), onStep);
  for (const generation of stateGenerations(dataDir)) {
    if (generation !== log.stateGeneration) removeDatabase(join(dataDir, stateFileName(generation)));
  }
  removePlaceholdersExcept(dataDir, aside?.placeholderFile);
}

/** Throws a StoreError if the log or a state is a symbolic link. */
export function refuseLinks(dataDir: string): void {
  for (const name of ['log.db', ...stateGenerations(dataDir).map(stateFileName)])
    refuseLink(join(dataDir, name));
}

export interface OpenFiles {
  readonly log: LogStore;
  /** A placeholder if the state is set aside. */
  readonly state: StateMachine;
  readonly aside: Aside | null;
  readonly snapshots: SnapshotStore;
}

interface OpenOptions {
  readonly repairs: boolean;
  readonly isDiskFull: boolean;
  readonly onStep: (step: SnapshotStep | KeepStep) => void;
}

/**
 * Opens all files and checks that they belong together. Only then removes unfinished files, so that a damaged directory
 * loses nothing. With `repairs`, sets a damaged state aside if the node can repair it.
 */
export function openFiles(dataDir: string, { repairs, isDiskFull, onStep }: OpenOptions): OpenFiles {
  refuseLinks(dataDir);
  refuseLostLog(dataDir);
  const stop = readLastStop(dataDir);
  const log = LogStore.open(join(dataDir, 'log.db'), { committedAtStop: stop?.committed });
  try {
    const snapshots = SnapshotStore.open(join(dataDir, 'snapshots'), onStep);
    const directory = { dataDir, log, snapshots };
    const { state, aside } = isDiskFull
      ? { state: openOnFullDisk(directory), aside: null }
      : openOrSetAside(directory, repairs && canRepair(log));
    try {
      checkLogSinceStop(dataDir, log, stop);
      if (aside === null) remember(log, state);
      removeUnusedStates(dataDir, { log, aside }, onStep);
      removeDatabase(join(dataDir, COPY_PART));
      removeKeptWals(dataDir);
      // If the state merely fails to open, its snapshots are kept until the repair, because they may be the cluster's
      // last copy of the data.
      if (log.repairRecord.lastingDamage === null) snapshots.removeOld();
      else snapshots.discardAll();
      return { log, state, aside, snapshots };
    } catch (error) {
      state.close();
      throw error;
    }
  } catch (error) {
    log.close();
    throw error;
  }
}

/** A data directory whose state is not open yet. */
interface Directory {
  readonly dataDir: string;
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
}

/** Creating or repairing a state needs free space, so every failure is reported as `full`. */
function openOnFullDisk(directory: Directory): StateMachine {
  const stateFile = join(directory.dataDir, stateFileName(directory.log.stateGeneration));
  try {
    return withIndexInMemory(stateFile, () => openChecked(directory, stateFile));
  } catch (cause) {
    const what = `the disk is full, and the state database cannot be used as it is (${reasonOf(cause, stateFile)})`;
    throw new StoreError('full', `${directory.dataDir}: ${what}; free up space on this disk`, { cause });
  }
}

function openOrSetAside(directory: Directory, repairs: boolean): Pick<OpenFiles, 'state' | 'aside'> {
  const { dataDir, log } = directory;
  const stateFile = join(dataDir, stateFileName(log.stateGeneration));
  if (!existsSync(stateFile)) checkNoLaterState(dataDir, log);
  try {
    return { state: openChecked(directory, stateFile), aside: null };
  } catch (error) {
    if (!repairs || !isCausedByContent(error)) throw error;
    // A repair trusts the log. So these checks throw again if the log, and not the state, was the cause.
    withApplied(stateFile, (applied) => applied && checkLogHas(dataDir, log, applied));
    checkSnapshot(directory);
    // Creates an empty state file if it is missing. Otherwise a crash during the repair could leave only a later state,
    // which looks like an older log.db: see `checkNoLaterState`.
    namingFile(stateFile, () => createPrivately(stateFile));
    syncDirectory(dataDir);
    const { file, state } = createPlaceholder(dataDir, positionFromLog(log));
    const reason = log.repairRecord.lastingDamage ?? reasonOf(error, stateFile);
    return { state, aside: { reason, placeholderFile: file } };
  }
}

function openChecked(directory: Directory, stateFile: string): StateMachine {
  const { dataDir, log, snapshots } = directory;
  const { lastingDamage } = log.repairRecord;
  if (lastingDamage !== null) {
    const advice = 'start the node in its cluster, so that it can repair itself';
    throw new StoreError(
      'damaged',
      `${stateFile} is damaged: ${lastingDamage}; ${advice}, or ${REBUILD_ADVICE}`,
    );
  }
  if (!existsSync(stateFile) && log.compacted.index > 0) restoreLostState(stateFile, log, snapshots);
  const state = unlessStale(stateFile, () => openState(stateFile, log, snapshots));
  try {
    checkTogether(dataDir, log, state);
    checkSnapshot(directory);
    return state;
  } catch (error) {
    state.close();
    throw error;
  }
}

/**
 * Calls `open`, unless the state's write-ahead log is older than the main file. Only some pages would be old, so
 * replaying the log would not give the right rows. A crash cannot cause this, because a checkpoint syncs the write-ahead
 * log before it changes the main file.
 */
function unlessStale<T>(stateFile: string, open: () => T): T {
  if (!hasWalHeader(stateFile)) return open();
  const inMainFile = appliedInMainFile(stateFile);
  return withApplied(stateFile, (applied) => {
    if (applied === null || applied.index >= inMainFile) return open();
    throw walCopyError(`${stateFile}-wal`, 'stale');
  });
}

/** The last applied index of a state without its write-ahead log; 0 if that is unreadable. */
export function appliedInMainFile(stateFile: string): number {
  const indexIn = (file: string) => withApplied(file, (applied) => applied?.index ?? 0);
  if (HAS_URIS) return indexIn(uriOf(stateFile, 'immutable=1'));
  // Only a URI makes SQLite ignore the write-ahead log, so read a copy that has none.
  const copy = join(dirname(stateFile), COPY_PART);
  try {
    removeDatabase(copy);
    if (existsSync(stateFile)) namingFile(copy, () => copyPrivately(stateFile, copy));
    return indexIn(copy);
  } finally {
    removeDatabase(copy);
  }
}

/**
 * Passes the last applied entry of a state to `use`, or null if the stored position may be damaged. The connection is
 * read-only, so it runs no checkpoint. It stays open meanwhile, so that SQLite recovers the write-ahead log only once.
 */
export function withApplied<T>(stateFile: string, use: (applied: LogId | null) => T): T {
  using connections = new DisposableStack();
  let applied: LogId | null;
  try {
    const db = connections.use(closing(new Database(stateFile, { readonly: true, fileMustExist: true })));
    const position = readPosition(stateFile, db);
    checkSeal(stateFile, db, position);
    applied = position.applied;
  } catch {
    // Opening the state for writing reports the damage.
    applied = null;
  }
  return use(applied);
}

/**
 * The message of an error without its advice, which is for a node that can't repair itself. SQLite's findings may have
 * several lines, and quote damaged bytes.
 */
export function reasonOf(error: unknown, stateFile: string): string {
  const text = error instanceof StoreError ? error.message : `${stateFile} is damaged: ${String(error)}`;
  return text.replace(/(; |: run a newer release|: start this node).*/s, '').replaceAll(/\p{Cc}+/gu, ' ');
}

/**
 * Throws if the state that log.db refers to is missing, but a later one exists. Then log.db is older than the state. A
 * crash during the installation of a snapshot can't be the cause, because it leaves both state files. An interrupted
 * restore can be the cause, because it writes the state before the log.
 */
function checkNoLaterState(dataDir: string, log: LogStore): void {
  const later = stateGenerations(dataDir).find((generation) => generation > log.stateGeneration);
  const isNewLog = log.stateGeneration === 1 && log.lastLog.index === 0;
  const restoreAdvice = 'empty this directory and run the restore again';
  if (isNewLog && existsSync(join(dataDir, `${stateFileName(RESTORED_GENERATION)}.part`)))
    throw new StoreError(
      'damaged',
      `${dataDir} is incomplete, because a restore was interrupted; ${restoreAdvice}`,
    );
  if (later === undefined) return;
  const what = `log.db refers to the state file ${stateFileName(log.stateGeneration)}, but there is only ${stateFileName(later)}`;
  const ifRestored =
    isNewLog && later === RESTORED_GENERATION
      ? `If a restore was interrupted, ${restoreAdvice}. Otherwise, `
      : '';
  throw mismatch(
    dataDir,
    `${what}. ${ifRestored}log.db was lost or replaced by an older one`,
    DAMAGED_LOG_ADVICE,
  );
}

/**
 * Opens the state. If it is damaged and the other files can rebuild it, the error says so. The operator can then repair
 * this node without the help of another node.
 */
function openState(stateFile: string, log: LogStore, snapshots: SnapshotStore): StateMachine {
  try {
    return StateMachine.open(stateFile);
  } catch (error) {
    if (isLocked(error)) throw new StoreError('busy', describeWriteLock(stateFile), { cause: error });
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

/** Rebuilds the state from the newest snapshot. The log replays the entries after it. */
function restoreLostState(stateFile: string, log: LogStore, snapshots: SnapshotStore): void {
  const { newest } = snapshots;
  if (newest === null || !isRestorable(log, snapshots)) return;
  verifySnapshot(newest.file);
  const copy = `${stateFile}.part`;
  removeDatabase(copy);
  // Otherwise SQLite would apply the write-ahead log of the lost file to the rebuilt file.
  removeSideFiles(stateFile);
  namingFile(copy, () => copyPrivately(newest.file, copy));
  syncFile(copy);
  verifySnapshot(copy);
  namingFile(stateFile, () => renameDurably(copy, stateFile));
}

/** Throws unless the state and the log belong together. */
export function checkTogether(dataDir: string, log: LogStore, state: StateMachine): void {
  const { applied } = state;
  const name = stateFileName(log.stateGeneration);
  checkLogHas(dataDir, log, applied);
  if (applied.index < log.compacted.index) {
    const what = `log.db starts after entry ${log.compacted.index}, but ${name} ends at entry ${applied.index}`;
    throw mismatch(dataDir, `${what}: ${name} was lost or replaced`);
  }
  const what = contradiction(log, state);
  if (what !== null) throw mismatch(dataDir, `${name} is damaged: ${what}`);
}

/**
 * Throws unless the log has or had the last entry that the state has applied. An entry is synced before it is applied,
 * so the state can't be ahead of the log. If it is, the log was lost, and the node must not start: it may have
 * forgotten a vote.
 */
function checkLogHas(dataDir: string, log: LogStore, applied: LogId): void {
  const name = stateFileName(log.stateGeneration);
  const { compacted, lastLog } = log;
  if (applied.index > lastLog.index) {
    const what = `${name} has applied entry ${applied.index}, but log.db ends at entry ${lastLog.index}`;
    throw mismatch(dataDir, `${what}: log.db was lost, replaced or truncated`, DAMAGED_LOG_ADVICE);
  }
  if (applied.index < compacted.index) return;
  const logged = applied.index === compacted.index ? compacted : log.logId(applied.index);
  if (logged?.term !== applied.term) {
    const what = `entry ${applied.index} has term ${logged?.term} in log.db and term ${applied.term} in ${name}`;
    throw mismatch(dataDir, `${what}: the files are from different nodes, or were copied at different times`);
  }
}

/**
 * Throws if the newest snapshot is ahead of the log. A snapshot has only applied entries, and those were in the log.
 */
function checkSnapshot({ dataDir, log: { lastLog }, snapshots: { newest } }: Directory): void {
  if (newest === null || newest.last.index <= lastLog.index) return;
  const what = `a snapshot includes log entry ${newest.last.index}, but log.db ends at entry ${lastLog.index}`;
  throw mismatch(dataDir, `${what}: log.db was lost, replaced or truncated`, DAMAGED_LOG_ADVICE);
}

function mismatch(dataDir: string, what: string, advice = REBUILD_ADVICE): StoreError {
  return new StoreError('damaged', `${dataDir}: ${what}; ${advice}`);
}
