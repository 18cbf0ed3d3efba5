import { chmodSync, existsSync, renameSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { type Position, prepareSavePosition } from './apply/tables/position.ts';
import { STATE_FORMAT } from './apply/tables/state-schema.ts';
import { version } from './commands/version.ts';
import { openForWriting } from './files/database.ts';
import { databasesIn, PRIVATE_FILE, removeDatabase, syncDirectory } from './files/durable-file.ts';
import { SCRATCH_PRAGMAS } from './files/pragmas.ts';
import { isSystemError, namingFile } from './files/store-error.ts';
import type { LogStore } from './log/log-store.ts';
import { StateMachine } from './state/state-machine.ts';

/*
 * The files of a node whose state is damaged:
 *
 * 1. The node sets the state aside, and uses a placeholder: an empty state, so that all readers have a file. log.db
 *    still refers to the damaged file, and nothing writes to it. If the cause was a bug, a later release can open it.
 * 2. A repair makes a received snapshot the current state. The same transaction records the generation of the damaged
 *    file.
 * 3. That file is renamed to `damaged-state.db` when readers no longer open it, or at the next start. It is kept
 *    because a bug that the other nodes share may have outvoted the only correct state.
 */

/** The name of the state that the last repair replaced. */
export const DAMAGED_STATE = 'damaged-state.db';

/** A damaged state that the node no longer uses, and the placeholder that replaces it until a repair. */
export interface Aside {
  readonly reason: string;
  readonly placeholderFile: string;
}

/** The steps of keeping a damaged file. Tests crash after each of them. */
export type KeepStep = 'earlierDamagedRemoved' | 'damagedRenamed' | 'damagedKept';

type PlaceholderPosition = Omit<Position, 'versionFloor' | 'historyStart'>;

/** A name is never reused, because a thread may still be closing the earlier file of that name. */
let placeholderCount = 0;

/** Creates an empty state with this position. Throws a StoreError, and then leaves no file. */
export function createPlaceholder(
  dataDir: string,
  position: PlaceholderPosition,
): { readonly file: string; readonly state: StateMachine } {
  placeholderCount += 1;
  const file = join(dataDir, `placeholder-${placeholderCount}.db`);
  removeDatabase(file);
  try {
    // A crash needs no rollback, because the next start removes the file.
    const db = openForWriting(file, STATE_FORMAT, { busyTimeoutMs: 0, pragmas: SCRATCH_PRAGMAS });
    try {
      const saved = { ...position, versionFloor: position.version, historyStart: position.version };
      namingFile(file, () => prepareSavePosition(db)(saved));
    } finally {
      db.close();
    }
    return { file, state: StateMachine.open(file) };
  } catch (error) {
    removeDatabase(file);
    throw error;
  }
}

/** The position of an open state. Reads nothing from its file. */
export function positionOf(state: StateMachine): PlaceholderPosition {
  const { applied, version, membership, featureLevel, time, digest } = state;
  return { applied, version, membership, featureLevel, time, digest: Buffer.from(digest, 'hex') };
}

/**
 * The position for a node that can't read its state. The entry at this position is committed, and the log has all later
 * entries.
 */
export function positionFromLog({ compacted, repairRecord }: LogStore): PlaceholderPosition {
  const { membership, featureLevel } = repairRecord.remembered;
  const applied = membership.logId.index > compacted.index ? membership.logId : compacted;
  return { applied, version: version(0), membership, featureLevel, time: 0, digest: Buffer.alloc(32) };
}

export function removePlaceholdersExcept(dataDir: string, current: string | undefined): void {
  for (const file of databasesIn(dataDir)) {
    if (/^placeholder-\d+\.db$/.test(basename(file)) && file !== current) removeDatabase(file);
  }
}

/**
 * Renames a replaced state to `DAMAGED_STATE`, with its write-ahead log. Continues after a crash, and does nothing if
 * the files are already renamed. A connection that is still open does no harm: SQLite leaves the files alone once the
 * main file has moved.
 */
export function keepDamaged(stateFile: string, onStep: (step: KeepStep) => void): void {
  const dataDir = dirname(stateFile);
  const kept = join(dataDir, DAMAGED_STATE);
  if (existsSync(stateFile)) {
    // Remove the previously kept file first, or SQLite would apply its write-ahead log to the new file.
    removeDatabase(kept);
    syncDirectory(dataDir);
    onStep('earlierDamagedRemoved');
    movePrivately(stateFile, kept);
    onStep('damagedRenamed');
  }
  if (movePrivately(`${stateFile}-wal`, `${kept}-wal`)) onStep('damagedKept');
}

/** Renames a file durably. Returns false if it does not exist. */
function movePrivately(from: string, to: string): boolean {
  return namingFile(from, () => {
    try {
      chmodSync(from, PRIVATE_FILE);
      renameSync(from, to);
    } catch (error) {
      if (isSystemError(error) && error.code === 'ENOENT') return false;
      throw error;
    }
    syncDirectory(dirname(to));
    return true;
  });
}
