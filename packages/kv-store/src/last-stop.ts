import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import {
  createSynced,
  databasesIn,
  removeDurably,
  syncDirectory,
  syncFile,
  writeDurably,
} from './files/durable-file.ts';
import { DAMAGED_LOG_ADVICE, isSystemError, namingFile, StoreError } from './files/store-error.ts';
import type { LogStore } from './log/log-store.ts';
import type { StateMachine } from './state/state-machine.ts';

/*
 * Protects a data directory against careless copies. When SQLite closes a database, it deletes the write-ahead log
 * (WAL). A second pass of rsync would therefore keep the WAL of the first pass, whose old pages would then replace
 * newer ones. So a store that closes leaves empty WALs, which overwrite the old ones. It also records how far its
 * files had come, so that stale or missing files are noticed. A missing or unreadable record proves nothing.
 */

export const LAST_STOP = 'last-stop.json';

/** Lower limits for all later starts. `applied` holds only for the state file of `generation`. */
export interface LastStop {
  readonly term: number;
  readonly committed: number;
  readonly generation: number;
  readonly applied: number;
}

export function readLastStop(dataDir: string): LastStop | null {
  try {
    const { term, committed, generation, applied, sum } = JSON.parse(
      readFileSync(join(dataDir, LAST_STOP), 'utf8'),
    );
    return sum === term + committed + generation + applied ? { term, committed, generation, applied } : null;
  } catch {
    return null;
  }
}

/** `sum` keeps a flipped bit from stopping an intact node. */
function encode(stop: LastStop): string {
  return `${JSON.stringify({ ...stop, sum: stop.term + stop.committed + stop.generation + stop.applied })}\n`;
}

/** Call it after both databases are closed. `current` is null if the state is set aside. Ignores errors of the disk. */
export function recordStop(
  dataDir: string,
  log: LogStore,
  current: { readonly stateFile: string; readonly state: StateMachine } | null,
): void {
  const [logFile, committed] = [join(dataDir, 'log.db'), log.savedCommitted];
  // A WAL remains if its checkpoint has failed, or if another process has the database open.
  const closed = [logFile, current?.stateFile ?? ''].filter(
    (file) => existsSync(file) && !existsSync(`${file}-wal`),
  );
  if (!closed.includes(logFile) || committed === null) return;
  const applied = current?.state.applied.index ?? 0;
  const stop = { term: log.hardState.term, committed, generation: log.stateGeneration, applied };
  try {
    // `metadctl verify` may run as root, and the node must still be able to use these files.
    const permissions = process.getuid?.() === 0 ? { owner: statSync(logFile) } : {};
    for (const file of closed) createSynced(`${file}-wal`, '', permissions);
    if (current !== null) syncFile(`${current.stateFile}-wal`);
    syncDirectory(dataDir);
    if (stop.committed > 0) writeDurably(join(dataDir, LAST_STOP), encode(stop), permissions);
  } catch (error) {
    if (!isSystemError(error) && !(error instanceof StoreError)) throw error;
  }
}

/**
 * Throws a StoreError if the log is missing, although a node has run here. Call it before SQLite opens the log, because
 * SQLite deletes a WAL that has no database.
 */
export function refuseLostLog(dataDir: string): void {
  const hasBytes = (name: string) =>
    namingFile(dataDir, () => (statSync(join(dataDir, name), { throwIfNoEntry: false })?.size ?? 0) > 0);
  // The checks after the open tell more, if they have a state or the record to compare the log with.
  const isCheckedLater =
    hasBytes(LAST_STOP) ||
    databasesIn(dataDir).some((file) => /state[-\d]*\.db$/.test(file) && existsSync(file));
  const signs = isCheckedLater ? ['log.db-wal'] : ['log.db-wal', 'node-key'];
  const remnant = hasBytes('log.db') ? undefined : signs.find(hasBytes);
  if (remnant !== undefined)
    throw new StoreError(
      'damaged',
      `${dataDir}: log.db was lost: ${remnant} shows that a node has run here; put the missing files back, or ${DAMAGED_LOG_ADVICE}`,
    );
}

/** Throws a StoreError if the log is older than at the last stop. */
export function checkLogSinceStop(dataDir: string, log: LogStore, stop: LastStop | null): void {
  if (stop === null || (log.hardState.term >= stop.term && log.lastLog.index >= stop.committed)) return;
  const what = `the node stopped at entry ${stop.committed} in term ${stop.term}, but log.db ends at entry ${log.lastLog.index} in term ${log.hardState.term}`;
  throw new StoreError(
    'damaged',
    `${dataDir}: ${what}: log.db was lost or replaced by an older one; copy the whole directory again, or ${DAMAGED_LOG_ADVICE}`,
  );
}

/** The last entry that the current state file had applied at the last stop; 0 if that is unknown. */
export function appliedAtStop(stop: LastStop | null, log: LogStore): number {
  return stop?.generation === log.stateGeneration ? stop.applied : 0;
}

/** Call it before files that may be older than at the last stop catch up, because a crash would make them look stale. */
export function forgetLastStop(dataDir: string): void {
  namingFile(dataDir, () => removeDurably(join(dataDir, LAST_STOP)));
}
