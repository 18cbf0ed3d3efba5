import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { logIndex } from '@metad/raft-core';
import Database from 'better-sqlite3';
import { checkTogether, stateFileName } from './data-directory.ts';
import { refuseLocked } from './files/database.ts';
import { copyDatabase } from './files/durable-file.ts';
import { damagedError, namingFile } from './files/store-error.ts';
import { countWalFrames } from './log/check-wal.ts';
import { LogStore } from './log/log-store.ts';
import { StateMachine } from './state/state-machine.ts';

const MAX_BATCH_BYTES = 4 * 1024 * 1024;

interface ReplayedState {
  readonly stateFile: string;
  /** Null if the recoverable part of the log has no cluster id. */
  readonly cluster: string | null;
  /** Whether the log is known to have lost data that was synced. */
  readonly isLogDamaged: boolean;
}

/**
 * Copies the state of a stopped node into the directory `scratch`, and applies all recoverable log entries to the copy.
 * That includes entries after the commit index, because they may have been acknowledged. Changes nothing in `dataDir`.
 * Throws a StoreError.
 */
export function replayDirectory(dataDir: string, scratch: string): ReplayedState {
  const copy = (name: string): string => {
    namingFile(join(dataDir, name), () => copyDatabase(join(dataDir, name), join(scratch, name)));
    return join(scratch, name);
  };
  refuseLocked(join(dataDir, 'log.db'));
  const logFile = copy('log.db');
  const { intact, synced } = countWalFrames(join(dataDir, 'log.db-wal'));
  // SQLite discards the write-ahead log from its first invalid frame on, which LogStore would refuse to do.
  namingFile(logFile, () => new Database(logFile).exec('PRAGMA wal_checkpoint(TRUNCATE)').close());
  const log = LogStore.open(logFile);
  let state: StateMachine | undefined;
  try {
    const name = stateFileName(log.stateGeneration);
    const damage = existsSync(join(dataDir, name)) ? log.repairRecord.lastingDamage : 'the file is missing';
    if (damage !== null) throw damagedError(join(dataDir, name), damage);
    state = StateMachine.open(copy(name));
    const to = logIndex(log.lastLog.index + 1);
    // A state that is ahead of a damaged log already has all entries of that log.
    if (state.applied.index < log.lastLog.index) checkTogether(dataDir, log, state);
    while (state.applied.index < log.lastLog.index)
      state.apply(log.entries({ from: logIndex(state.applied.index + 1), to, maxBytes: MAX_BATCH_BYTES }));
    return {
      stateFile: join(scratch, name),
      cluster: log.identity()?.cluster ?? null,
      isLogDamaged: synced > intact || state.applied.index > log.lastLog.index,
    };
  } finally {
    state?.close();
    log.close();
  }
}
