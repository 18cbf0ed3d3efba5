import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type Entry, logIndex, type Membership } from '@metad/raft-core';
import {
  appliedInMainFile,
  checkTogether,
  reasonOf,
  refuseLinks,
  stateFileName,
  stateGenerations,
  withApplied,
} from './data-directory.ts';
import { refuseLocked } from './files/database.ts';
import { copyDatabase, copyPrivately, removeDatabase, removeSideFiles } from './files/durable-file.ts';
import { damagedError, isCausedByContent, namingFile, StoreError } from './files/store-error.ts';
import { readLastStop } from './last-stop.ts';
import { inspectWal } from './log/check-wal.ts';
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
  /** Whether log.db-wal is missing. It may have been deleted, or the directory may be from a release up to 0.9.0. */
  readonly hasNoWal: boolean;
  /** Whether a consistency check has found that the rows differ from those of another node. */
  readonly isDisputed: boolean;
  readonly membership: Membership;
}

/**
 * Copies the state of a stopped node into the directory `scratch`, and applies all readable log entries to the copy.
 * That includes entries after the commit index, because they may have been acknowledged. Changes nothing in `dataDir`.
 * If the node has no intact state, the replay may start from one of `backups`. Throws a StoreError.
 */
export function replayDirectory(
  dataDir: string,
  scratch: string,
  backups: readonly string[] = [],
): ReplayedState {
  refuseLinks(dataDir);
  refuseLocked(join(dataDir, 'log.db'));
  const stop = readLastStop(dataDir);
  const wal = inspectWal(join(dataDir, 'log.db'), stop?.committed ?? 0);
  const log = openLogCopy(dataDir, scratch, wal.isStale);
  const stateFile = join(scratch, 'state.db');
  let state: StateMachine | undefined;
  try {
    state = openStateCopy(dataDir, stateFile, log, backups);
    const identity = log?.identity() ?? null;
    const last = log?.lastLog.index ?? -1;
    // A stale file has taken the place of the right one, which is empty only after a clean stop.
    const isWalLost = wal.isLost || (wal.isStale && (wal.isFlagged || stop === null));
    const isShort = wal.isDamaged || isWalLost || last < Math.max(state.applied.index, stop?.committed ?? 0);
    const isReadable = log !== null && replay(log, state, log.hardState.committed);
    const committedVersion = state.version;
    return {
      stateFile,
      identity,
      committedVersion,
      hasNoWal: !existsSync(join(dataDir, 'log.db-wal')),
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
    const log = LogStore.open(copy, { acceptsLoss: true });
    if (log.lastLog.index > 0) return log;
    log.close();
  } catch (error) {
    if (!isDamage(error)) throw error;
  }
  return null;
}

/** Copies a state file, with its write-ahead log unless that is stale. Returns its last applied index, or 0. */
function copyState(file: string, copy: string): number {
  removeDatabase(copy);
  copyDatabase(file, copy);
  const inMainFile = appliedInMainFile(copy);
  const withWal = withApplied(copy, (applied) => applied?.index ?? 0);
  if (withWal < inMainFile) removeSideFiles(copy);
  return Math.max(withWal, inMainFile);
}

/**
 * Opens a copy of the node's newest state. If that is missing or damaged, it starts from a snapshot, an empty state or
 * a backup, provided that the log continues from there.
 */
function openStateCopy(
  dataDir: string,
  copy: string,
  log: LogStore | null,
  backups: readonly string[],
): StateMachine {
  const current = log?.stateGeneration ?? Math.max(1, ...stateGenerations(dataDir));
  const named = join(dataDir, stateFileName(current));
  // A log that has lost its end may refer to a state that was replaced since.
  const later = stateGenerations(dataDir).filter((generation) => generation > current);
  const states = [named, ...later.map((generation) => join(dataDir, stateFileName(generation)))];
  const appliedIn = (file: string) => (existsSync(file) ? namingFile(file, () => copyState(file, copy)) : 0);
  const folder = join(dataDir, 'snapshots');
  const snapshots = (existsSync(folder) ? readdirSync(folder) : []).filter((name) =>
    /^[\d-]+\.db$/.test(name),
  );
  const starts = [
    ...states
      .sort((a, b) => appliedIn(b) - appliedIn(a))
      .map((file) => () => {
        const damage = existsSync(file)
          ? file === named && log?.repairRecord.lastingDamage
          : 'the file is missing';
        if (damage) throw damagedError(file, damage);
        copyState(file, copy);
      }),
    ...snapshots.map((name) => () => {
      copyPrivately(join(folder, name), copy);
      verifySnapshot(copy);
    }),
    ...(log?.compacted.index === 0 ? [() => undefined] : []),
    ...backups.flatMap((file) => {
      const { cluster, meta } = verifySnapshot(file);
      const fits = log !== null && cluster === log.identity()?.cluster && meta.last.index < log.lastLog.index;
      return fits ? () => copyPrivately(file, copy) : [];
    }),
  ];
  const errors: unknown[] = [];
  for (const start of starts) {
    let state: StateMachine | undefined;
    try {
      removeDatabase(copy);
      namingFile(named, start);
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
  const advice =
    log === null
      ? 'its log is unreadable too'
      : `keep this directory, because its log ends at entry ${log.lastLog.index} of term ${log.lastLog.term}. ` +
        `Pass the directory to metadctl backup --from-survivors together with a copy that has reached entry ${log.compacted.index}`;
  const cause = reasonOf(errors[0], named).replaceAll(copy, named);
  throw new StoreError('damaged', `${cause}; ${advice}`, { cause: errors[0] });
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
