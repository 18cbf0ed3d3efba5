import { closeSync, fstatSync, fsyncSync, openSync } from 'node:fs';
import Database from 'better-sqlite3';
import { STATE_FORMAT } from '../apply/tables/state-schema.ts';
import { tablesInOldLayout } from '../apply/tables/table-layout.ts';
import { closing } from '../files/closing.ts';
import { openForReading } from '../files/database.ts';
import { copyDatabase, PRIVATE_FILE, removeDatabase, syncFile } from '../files/durable-file.ts';
import { SCRATCH_PRAGMAS, setPragmas } from '../files/pragmas.ts';
import { ownDefinitions, tablesOf } from '../files/schema.ts';
import { namingFile, StoreError } from '../files/store-error.ts';
import { checkSource, SOURCE_FORMAT } from './check-source.ts';
import { allColumnsOf, type SalvageFinding, salvageTables } from './salvage.ts';
import {
  type SnapshotManifest,
  type SnapshotOrigin,
  sealSnapshot,
  verifyBackup,
  verifySnapshot,
} from './snapshot-manifest.ts';

export interface SnapshotPlan extends SnapshotOrigin {
  /** The state to copy. The node can continue to write to it. */
  readonly stateFile: string;
  /** The new snapshot. An existing file is replaced. */
  readonly to: string;
  /**
   * Whether the copy will replace its source. Its pages are then checked too.
   * @internal
   */
  readonly replaces?: boolean;
  /**
   * Whether to read only the tables, so that a damaged index or definition does no harm. Damaged rows are
   * corrected or left out: see salvage.ts.
   */
  readonly salvages?: boolean;
  /**
   * Called for the damage that the checksums reveal in a salvage.
   * @internal
   */
  readonly onFinding?: (finding: SalvageFinding) => void;
  /**
   * Whether a damaged row still has the name of a client or a range.
   * @internal
   */
  readonly isReader?: (name: string) => boolean;
}

/**
 * Copies a state into a snapshot file and syncs it. Uses one read transaction, so the copy has one version. The writer
 * can continue, but its write-ahead log grows until the copy ends. Calls `rest` after each chunk of rows, so that the
 * caller can pause the thread. Throws a StoreError, with the code `damaged` unless the copy has every row of the state.
 */
export function buildSnapshot(plan: SnapshotPlan, rest: () => void = () => undefined): SnapshotManifest {
  const { stateFile, to } = plan;
  removeDatabase(to);
  // Checks the state first, so that an error names the state and not the snapshot.
  const state = openForReading(stateFile, SOURCE_FORMAT, { busyTimeoutMs: 5000, pragmas: [] });
  let source = stateFile;
  try {
    if (plan.salvages) state.prepare('SELECT 1 FROM sqlite_schema');
  } catch {
    source = `${to}-mended`;
  }
  state.close();
  try {
    if (source !== stateFile) namingFile(stateFile, () => mendSchema(stateFile, source));
    namingFile(to, () => {
      copyState({ ...plan, stateFile: source }, rest);
      sealSnapshot(to, plan);
    });
  } finally {
    if (source !== stateFile) removeDatabase(source);
  }
  syncFile(to);
  return plan.replaces ? verifyBackup(to) : verifySnapshot(to);
}

/**
 * Copies the files of a state, and replaces each definition in the copy that SQLite can't parse by this release's
 * definition.
 */
function mendSchema(file: string, to: string): void {
  copyDatabase(file, to);
  using db = closing(new Database(to).unsafeMode());
  // SQLite then skips those definitions.
  setPragmas(db, 'writable_schema = ON');
  const mend = db.prepare(`UPDATE sqlite_schema SET sql = ? || iif(sql LIKE '%WITHOUT ROWID', ?, '')
      WHERE name = ? AND name NOT IN (SELECT name FROM pragma_table_list)`);
  for (const [name, sql] of ownDefinitions(db, { ...STATE_FORMAT, neededAdditions: () => [] }))
    mend.run(sql, sql.endsWith('ROWID') ? '' : ', WITHOUT ROWID', name);
}

/**
 * The copy is synced each time it has grown by this many bytes. One large sync at the end would delay the syncs of the
 * Raft log.
 */
const maxUnsyncedBytes = 4 * 1024 * 1024;

/** Number of rows that are copied at once. */
const chunkRows = 500;

/**
 * Copies all rows into tables that are created from this release's definitions, in the order of their keys. So the new
 * file has no free pages.
 */
function copyState(plan: SnapshotPlan, rest: () => void): void {
  const { stateFile, to, salvages = false, onFinding = () => undefined } = plan;
  // Created here, because SQLite would not make it private.
  const handle = openSync(to, 'wx', PRIVATE_FILE);
  const db = new Database(to);
  try {
    // A crash needs no rollback, because the unfinished copy is removed.
    setPragmas(db, ...SCRATCH_PRAGMAS, 'cache_size = -2048');
    setPragmas(
      db,
      `application_id = ${STATE_FORMAT.applicationId}`,
      `user_version = ${STATE_FORMAT.version}`,
    );
    db.prepare('ATTACH ? AS source').run(stateFile);
    const sync = gradualSync(handle);
    db.transaction(() => {
      checkSource(db, stateFile, { salvages });
      const keptOld = tablesInOldLayout(db, 'source');
      const definitions = ownDefinitions(db, STATE_FORMAT, 'source');
      for (const [name, sql] of definitions) db.exec(keptOld.includes(name) ? `${sql}, WITHOUT ROWID` : sql);
      const tables = tablesOf(definitions);
      if (salvages)
        namingFile(
          stateFile,
          () => salvageTables(db, tables, onFinding, plan.isReader),
          SOURCE_FORMAT.advice,
        );
      else
        for (const name of tables)
          copyTable(db, name, () => {
            sync();
            rest();
          });
    })();
  } finally {
    db.close();
    closeSync(handle);
  }
}

/** Copies a table in chunks, in the order of its primary key. Every table has one. */
function copyTable(db: Database.Database, table: string, afterChunk: () => void): void {
  const key = db
    .prepare<[string], string>("SELECT name FROM pragma_table_info(?, 'main') WHERE pk > 0 ORDER BY pk")
    .pluck()
    .all(table);
  const order = key.join(', ');
  // Without the `+`, SQLite would search by the first column of the key only, and each chunk would take longer.
  const lastKey = key.map((name) => `+${name}`).join(', ');
  const last = `SELECT ${lastKey} FROM main.${table} ORDER BY ${key.map((name) => `${name} DESC`).join(', ')} LIMIT 1`;
  const rows = `INSERT INTO main.${table} SELECT ${allColumnsOf(db, table)} FROM source.${table}`;
  const first = db.prepare(`${rows} ORDER BY ${order} LIMIT ${chunkRows}`);
  const next = db.prepare(`${rows} WHERE (${order}) > (${last}) ORDER BY ${order} LIMIT ${chunkRows}`);
  let copied = first.run();
  while (copied.changes === chunkRows) {
    afterChunk();
    copied = next.run();
  }
  const count = (schema: string) => db.prepare(`SELECT count(*) FROM ${schema}.${table}`).pluck().get();
  if (count('main') !== count('source'))
    throw new StoreError(
      'damaged',
      `the copy of the table ${table} has a different number of rows than the original; check this machine's disk and memory for faults`,
    );
}

function gradualSync(handle: number): () => void {
  let syncedBytes = 0;
  return () => {
    const { size } = fstatSync(handle);
    if (size - syncedBytes < maxUnsyncedBytes) return;
    fsyncSync(handle);
    syncedBytes = size;
  };
}
