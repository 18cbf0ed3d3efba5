import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type Entry, logIndex, type Membership } from '@metad/raft-core';
import Database from 'better-sqlite3';
import { checkTogether, stateFileName, stateGenerations, withApplied } from './data-directory.ts';
import { refuseLocked } from './files/database.ts';
import { copyDatabase, copyPrivately, removeDatabase, removeSideFiles } from './files/durable-file.ts';
import { damagedError, isCausedByContent, namingFile, StoreError } from './files/store-error.ts';
import { appliedAtStop, readLastStop } from './last-stop.ts';
import { countWalFrames, isFromBefore } from './log/check-wal.ts';
import { LogStore } from './log/log-store.ts';
import type { NodeIdentity } from './log/node-identity.ts';
import { verifySnapshot } from './snapshots/snapshot-manifest.ts';
import { StateMachine } from './state/state-machine.ts';

const BATCH_ENTRIES = 64;

interface ReplayedState {
  readonly stateFile: string;
  /** Null if the recoverable part of the log has none. */
  readonly identity: NodeIdentity | null;
  /** The version up to which the node knew that its entries were committed. */
  readonly committedVersion: number;
  /** Whether the log is known to have lost data that was synced. */
  readonly isLogDamaged: boolean;
  /** Whether a consistency check has found that the rows differ from those of another node. */
  readonly isDisputed: boolean;
  readonly membership: Membership;
}

/**
 * Copies the state of a stopped node into the directory `scratch`, and applies all readable log entries to the copy.
 * That includes entries after the commit index, because they may have been acknowledged. Changes nothing in `dataDir`.
 * Throws a StoreError.
 */
export function replayDirectory(dataDir: string, scratch: string): ReplayedState {
  refuseLocked(join(dataDir, 'log.db'));
  const stop = readLastStop(dataDir);
  const frames = countWalFrames(join(dataDir, 'log.db-wal'), stop?.committed);
  const log = openLogCopy(dataDir, scratch, isFromBefore(frames, stop?.committed ?? 0));
  const stateFile = join(scratch, 'state.db');
  let state: StateMachine | undefined;
  try {
    state = openStateCopy(dataDir, stateFile, log, log === null ? 0 : appliedAtStop(stop, log));
    const identity = log?.identity() ?? null;
    const last = log?.lastLog.index ?? -1;
    const isShort =
      frames.synced > frames.intact || last < Math.max(state.applied.index, stop?.committed ?? 0);
    const isReadable = log !== null && replay(log, state, log.hardState.committed);
    const committedVersion = state.version;
    return {
      stateFile,
      identity,
      committedVersion,
      isLogDamaged: !(isReadable && replay(log, state, last)) || isShort,
      isDisputed: log?.repairRecord.isDisputed ?? false,
      membership: state.membership.membership,
    };
  } finally {
    state?.close();
    log?.close();
  }
}

/** Returns null if the log is missing or unreadable. */
function openLogCopy(dataDir: string, scratch: string, hasStaleWal: boolean): LogStore | null {
  const [file, copy] = [join(dataDir, 'log.db'), join(scratch, 'log.db')];
  if (!existsSync(file)) return null;
  namingFile(file, () => (hasStaleWal ? copyPrivately : copyDatabase)(file, copy));
  try {
    const db = new Database(copy);
    try {
      // SQLite discards the write-ahead log from its first invalid frame on, which LogStore would refuse to do.
      namingFile(copy, () => db.exec('PRAGMA wal_checkpoint(TRUNCATE)'));
    } finally {
      db.close();
    }
    const log = LogStore.open(copy);
    if (log.lastLog.index > 0) return log;
    log.close();
  } catch (error) {
    if (!isDamage(error)) throw error;
  }
  return null;
}

/**
 * Opens a copy of the node's state. If that is missing or damaged, it starts from a snapshot or from an empty state,
 * provided that the log continues from there.
 */
function openStateCopy(
  dataDir: string,
  copy: string,
  log: LogStore | null,
  appliedAtStop: number,
): StateMachine {
  const file = join(
    dataDir,
    stateFileName(log?.stateGeneration ?? Math.max(1, ...stateGenerations(dataDir))),
  );
  const copyState = () => {
    const damage = existsSync(file) ? log?.repairRecord.lastingDamage : 'the file is missing';
    if (damage) throw damagedError(file, damage);
    copyDatabase(file, copy);
    if (withApplied(copy, (applied) => applied !== null && applied.index < appliedAtStop))
      removeSideFiles(copy);
  };
  const folder = join(dataDir, 'snapshots');
  const snapshots = (existsSync(folder) ? readdirSync(folder) : []).filter((name) =>
    /^[\d-]+\.db$/.test(name),
  );
  const starts = [
    copyState,
    ...snapshots.map((name) => () => {
      copyPrivately(join(folder, name), copy);
      verifySnapshot(copy);
    }),
    ...(log?.compacted.index === 0 ? [() => undefined] : []),
  ];
  const errors: unknown[] = [];
  for (const start of starts) {
    let state: StateMachine | undefined;
    try {
      removeDatabase(copy);
      namingFile(file, start);
      state = StateMachine.open(copy);
      state.checkPages();
      // A state that is ahead of a damaged log already has all entries of that log.
      if (log !== null && state.applied.index < log.lastLog.index) checkTogether(dataDir, log, state);
      return state;
    } catch (error) {
      state?.close();
      if (!isDamage(error)) throw error;
      errors.push(error);
    }
  }
  const message = String(Object(errors[0]).message).replaceAll(copy, file);
  throw new StoreError('damaged', message, { cause: errors[0] });
}

/** Applies the entries up to `last`. Returns false if it has stopped at an unreadable entry. */
function replay(log: LogStore, state: StateMachine, last: number): boolean {
  while (state.applied.index < last) {
    const entries: Entry[] = [];
    try {
      // One at a time, so that a damaged entry does not hide the entries before it.
      for (let next = state.applied.index + 1; next <= last && entries.length < BATCH_ENTRIES; next++)
        entries.push(...log.entries({ from: logIndex(next), to: logIndex(next + 1), maxBytes: Infinity }));
    } catch (error) {
      if (!isDamage(error)) throw error;
      state.apply(entries);
      return false;
    }
    state.apply(entries);
  }
  return true;
}

function isDamage(error: unknown): boolean {
  return isCausedByContent(error) && Object(error).code !== 'newerFormat';
}
