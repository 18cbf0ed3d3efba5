import { existsSync, linkSync, readFileSync, rmSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import {
  createSynced,
  databasesIn,
  type FilePermissions,
  removeDurably,
  syncDirectory,
  writeDurably,
} from './files/durable-file.ts';
import { DAMAGED_LOG_ADVICE, isSystemError, namingFile, StoreError } from './files/store-error.ts';
import { blankWal, hasWalHeader } from './files/wal-files.ts';
import type { LogStore } from './log/log-store.ts';

/*
 * When SQLite closes a database, it deletes the write-ahead log (WAL). A store that closes puts a blank WAL in its
 * place, for two reasons. A second pass of rsync would otherwise keep the WAL of the first pass, whose old pages would
 * then replace newer ones. And the next start needs the WAL's disk blocks, if another program has filled the disk.
 *
 * The store also records how far its log had come, so that a stale or missing log is noticed. A missing or unreadable
 * record proves nothing.
 */

export const LAST_STOP = 'last-stop.json';

/** A second name for a WAL, which keeps its blocks allocated when SQLite deletes it. */
const KEPT_SUFFIX = '-kept';

/** Lower limits for all later starts. */
export interface LastStop {
  readonly term: number;
  readonly committed: number;
}

export function readLastStop(dataDir: string): LastStop | null {
  try {
    const { term, committed, sum } = JSON.parse(readFileSync(join(dataDir, LAST_STOP), 'utf8'));
    return sum === term + committed ? { term, committed } : null;
  } catch {
    return null;
  }
}

/**
 * Calls `close`, which closes both databases, and then leaves the blank WALs and the record. `stateFile` is null if the
 * state is set aside. Ignores its own errors of the disk.
 */
export function recordStop(
  dataDir: string,
  log: LogStore,
  stateFile: string | null,
  close: () => void,
): void {
  const logFile = join(dataDir, 'log.db');
  const files = stateFile === null ? [logFile] : [logFile, stateFile];
  for (const file of files) unlessDiskFails(() => linkSync(`${file}-wal`, file + KEPT_SUFFIX));
  close();
  unlessDiskFails(() => {
    // A WAL remains if its checkpoint has failed, or if another process has the database open.
    const closed = files.filter((file) => existsSync(file) && !existsSync(`${file}-wal`));
    // `metadctl verify` may run as root, and the node must still be able to use these files.
    const permissions = process.getuid?.() === 0 ? { owner: statSync(logFile) } : {};
    for (const file of closed) leaveBlankWal(file, permissions);
    syncDirectory(dataDir);
    const [{ term }, committed] = [log.hardState, log.savedCommitted];
    // `sum` keeps a flipped bit from stopping an intact node.
    if (committed)
      writeDurably(
        join(dataDir, LAST_STOP),
        `${JSON.stringify({ term, committed, sum: term + committed })}\n`,
        permissions,
      );
  });
  unlessDiskFails(() => removeKeptWals(dataDir));
}

function leaveBlankWal(file: string, permissions: FilePermissions): void {
  const [wal, kept] = [`${file}-wal`, file + KEPT_SUFFIX];
  // Not all file systems have hard links.
  if (existsSync(kept)) {
    blankWal(kept);
    // Unlike a rename, this cannot replace the WAL of a node that has started meanwhile.
    linkSync(kept, wal);
  } else createSynced(wal, '', permissions);
}

/** Removes the second names of WALs. Also call it at the start, because a crash during a stop can leave them. */
export function removeKeptWals(dataDir: string): void {
  for (const file of databasesIn(dataDir))
    if (/^(log|state[-\d]*)\.db-kept$/.test(basename(file)))
      namingFile(file, () => rmSync(file, { force: true }));
}

function unlessDiskFails(action: () => void): void {
  try {
    action();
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
  if (hasBytes('log.db')) return;
  const hasKey = !isCheckedLater && hasBytes('node-key');
  const remnant = hasWalHeader(join(dataDir, 'log.db')) ? 'log.db-wal' : hasKey ? 'node-key' : undefined;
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

/** Lets the directory start with a log that is older than at the last stop. */
export function forgetLastStop(dataDir: string): void {
  namingFile(dataDir, () => removeDurably(join(dataDir, LAST_STOP)));
}
