import { readdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { logIndex, type Membership, term } from '@metad/raft-core';
import type Database from 'better-sqlite3';
import { ChecksumWriter } from './apply/checksums/checksum-writer.ts';
import { HISTORY_LIMITS, HistoryTable } from './apply/history/history-table.ts';
import { SKIPPED_SETTING, SkippedVersions, versionAfterSkip } from './apply/history/skipped-versions.ts';
import { restoredLeaseSettings } from './apply/leases/lease-rows.ts';
import { SettingsTable } from './apply/settings/settings-table.ts';
import {
  decodePosition,
  type Position,
  type PositionRow,
  prepareSavePosition,
  READ_POSITION,
} from './apply/tables/position.ts';
import { DROP_MANIFEST, STATE_FORMAT } from './apply/tables/state-schema.ts';
import { convertLayout } from './apply/tables/table-layout.ts';
import type { Setting } from './commands/state-content.ts';
import type { Version } from './commands/version.ts';
import { RESTORED_GENERATION, stateFileName } from './data-directory.ts';
import { openForWriting } from './files/database.ts';
import {
  copyPrivately,
  createDirectory,
  createPrivately,
  removeDatabase,
  renameDurably,
  syncDirectory,
  syncFile,
} from './files/durable-file.ts';
import { SCRATCH_PRAGMAS } from './files/pragmas.ts';
import { decoding, namingFile, StoreError } from './files/store-error.ts';
import { LogStore } from './log/log-store.ts';
import type { NodeIdentity } from './log/node-identity.ts';
import { type SnapshotManifest, verifyBackup, verifySnapshot } from './snapshots/snapshot-manifest.ts';

type BackupState = Pick<Position, 'featureLevel' | 'version' | 'time'>;

export interface RestorePlan {
  readonly backup: string;
  /** Must not contain a node's data files. Other files in it, such as `lost+found`, are left alone. */
  readonly dataDir: string;
  /** The membership of the new cluster. Its first voter must be this node. */
  readonly membership: Membership;
  /** Must have a new cluster id, so that nodes and clients of the old cluster don't use the new cluster. */
  readonly identity: NodeIdentity;
  /** A version that clients may have seen. The new version is higher than this one, too. */
  readonly afterVersion?: Version | undefined;
  /** Derives the settings of the new cluster from the settings in the backup. By default, the new cluster has none. */
  readonly settings?: (before: readonly Setting[], backup: BackupState) => readonly Setting[];
}

/** Files of a node in its data directory, complete or not. */
const NODE_FILE = /^(log\.db|state(-\d+)?\.db|snapshots$|last-stop\.json$)/;

/**
 * Creates a data directory for the first node of a new cluster, with the rows of a backup. Blocks the thread. The log's
 * first entry is compacted, so all nodes that are added later get the rows with a snapshot.
 *
 * After a crash, empty the directory and start again: `Store.open` refuses an incomplete restore. Throws a StoreError.
 */
export function restoreBackup(plan: RestorePlan): {
  readonly backup: SnapshotManifest;
  readonly version: Version;
} {
  const dataDir = resolve(plan.dataDir);
  const backup = verifyBackup(plan.backup);
  createDirectory(dataDir);
  const found = namingFile(dataDir, () => readdirSync(dataDir)).find((name) => NODE_FILE.test(name));
  if (found !== undefined) {
    const advice = 'a restore does not replace data; choose another directory, or empty this one';
    throw new StoreError('io', `${dataDir} already contains a node's data (${found}): ${advice}`);
  }
  try {
    return { backup, version: writeFiles(dataDir, plan) };
  } catch (error) {
    // Unfinished files would make the next attempt fail too. Locked ones belong to a node that has started meanwhile.
    const isLocked = error instanceof StoreError && error.code === 'locked';
    const state = stateFileName(RESTORED_GENERATION);
    if (!isLocked) for (const name of ['log.db', state, `${state}.part`]) removeDatabase(join(dataDir, name));
    throw error;
  }
}

function writeFiles(dataDir: string, plan: RestorePlan): Version {
  const position = writeState(join(dataDir, stateFileName(RESTORED_GENERATION)), plan);
  const log = LogStore.open(join(dataDir, 'log.db'));
  try {
    const { applied } = position;
    const hardState = { term: applied.term, votedFor: applied.leader, committed: applied.index };
    const batch = { entries: [], hardState, sync: true };
    log.restore(batch, { last: applied, stateGeneration: RESTORED_GENERATION }, plan.identity);
  } finally {
    log.close();
  }
  return position.version;
}

/**
 * Copies the rows, and sets their position (last applied entry, membership, version) to that of a new cluster's first
 * entry. The file gets its final name once it is synced.
 */
function writeState(stateFile: string, plan: RestorePlan): Position {
  const part = `${stateFile}.part`;
  // Create the file durably first, because its presence keeps a node from starting an empty cluster here after a power
  // failure.
  namingFile(part, () => createPrivately(part));
  syncDirectory(dirname(part));
  namingFile(part, () => copyPrivately(plan.backup, part));
  verifySnapshot(part);
  const db = openForWriting(part, STATE_FORMAT, RESTORE_CONNECTION);
  let position: Position;
  try {
    position = namingFile(part, () => {
      convertLayout(db);
      return new ChecksumWriter(db).track(() => {
        replaceSettings(db, plan);
        return resetPosition(db, plan);
      });
    });
  } finally {
    db.close();
  }
  syncFile(part);
  namingFile(stateFile, () => renameDurably(part, stateFile));
  return position;
}

/** A crash needs no rollback, because the file has no valid name before it is synced. */
const RESTORE_CONNECTION = { busyTimeoutMs: 0, pragmas: SCRATCH_PRAGMAS };

function replaceSettings(db: Database.Database, { settings = () => [] }: RestorePlan): void {
  const before = db.prepare<[], Setting>('SELECT name, value FROM settings ORDER BY name').raw().all();
  const state = db
    .prepare('SELECT feature_level AS featureLevel, version, time FROM state')
    .get() as BackupState;
  const table = new SettingsTable(db);
  db.transaction(() => {
    // The settings include the credentials, and those of the old cluster must not be valid in the new cluster.
    db.exec('DELETE FROM main.settings');
    for (const setting of [...settings(before, state), ...restoredLeaseSettings(before)])
      table.set(...setting);
  })();
}

/** The author of the first version in the history. */
const RESTORED = 'restored from a backup';

function resetPosition(db: Database.Database, plan: RestorePlan): Position {
  const { backup, membership, identity, afterVersion = 0 } = plan;
  db.exec(DROP_MANIFEST);
  const row = db.prepare<[], PositionRow>(READ_POSITION).raw().get();
  if (row === undefined)
    throw new StoreError(
      'damaged',
      `${backup} is damaged: its record of the last applied log entry is missing; use another backup`,
    );
  const before = decoding(backup, () => decodePosition(row), 'use another backup');
  const applied = { term: term(1), leader: identity.node, index: logIndex(1) };
  const next = versionAfterSkip({ ...before, version: Math.max(before.version, afterVersion) }, Date.now());
  new SettingsTable(db).set(SKIPPED_SETTING, JSON.stringify(new SkippedVersions(next)));
  const history = new HistoryTable(db, HISTORY_LIMITS);
  const lastTrimmedVersion = history.add({
    version: next,
    time: before.time,
    author: RESTORED,
    changes: null,
  });
  const position = {
    ...before,
    applied,
    version: next,
    membership: { logId: applied, membership },
    // A client may have read a value that the old cluster wrote after the backup. So all rows are treated as set by the
    // restore, and a precondition `unchangedSince` with an older version fails.
    versionFloor: next,
    historyStart: lastTrimmedVersion ?? before.historyStart,
  };
  prepareSavePosition(db)(position);
  return position;
}
