import {
  assert,
  type Entry,
  type HardState,
  type LogId,
  type LogIndex,
  type LogReader,
  logIndex,
  previousIndex,
  type StoredMembership,
} from '@metad/raft-core';
import type Database from 'better-sqlite3';
import { type Version, version } from '../commands/version.ts';
import { checkPages, openForWriting } from '../files/database.ts';
import { DatabaseSize, type FileSpace } from '../files/database-size.ts';
import { watchDatabase } from '../files/durable-file.ts';
import { StickyError } from '../files/sticky-error.ts';
import { namingFile, unlessFull } from '../files/store-error.ts';
import { rewriteWal } from '../files/wal-files.ts';
import { checkWal } from './check-wal.ts';
import { encodeEntry } from './entry-codec.ts';
import { damagedLog, LogRows } from './log-rows.ts';
import { LOG_CONNECTION, LOG_FORMAT, type LogStatements, prepareLogStatements } from './log-schema.ts';
import { LogTransactions } from './log-transactions.ts';
import { LogWal } from './log-wal.ts';
import {
  checkEntries,
  checkHardState,
  DEFAULT_PURGE_LIMITS,
  EMPTY_BATCH,
  type ExtraRows,
  type LogBatch,
  type PurgeLimits,
  purgeFirst,
  readClearedVersion,
  type SnapshotSwitch,
  writePeerDisks,
} from './log-writes.ts';
import type { NodeIdentity, PeerDisks } from './node-identity.ts';
import type { RepairRecord } from './repair-record.ts';

export interface LogSize {
  /** Number of entries, without the compacted ones. */
  readonly entries: number;
  /** The size of the pages in use, including compacted entries that are not purged yet. */
  readonly bytes: number;
  /** Size of log.db with its free pages, without the write-ahead log. */
  readonly fileBytes: number;
}

/**
 * The Raft log of a node, with its term, vote and identity, in log.db. After `sync`, all batches that were appended before it
 * began survive a power failure. A batch is written completely or not at all, and never without the batches before it. The first
 * error other than a full disk is permanent: every later call throws it again.
 */
export class LogStore implements LogReader {
  /**
   * The damaged tables that `open` has reset, because the node can do without their rows.
   * @internal
   */
  readonly resetTables: readonly string[];
  /**
   * See `watchDatabase`.
   * @internal
   */
  readonly findDeletedFile: () => string | null;
  readonly #db: Database.Database;
  readonly #file: string;
  readonly #statements: LogStatements;
  readonly #rows: LogRows;
  readonly #size: DatabaseSize;
  readonly #wal: LogWal;
  readonly #transactions: LogTransactions;
  readonly #purge: Database.Transaction<(upTo: LogIndex, limits: PurgeLimits) => boolean>;
  readonly #error: StickyError;
  /** The commit index that the table `hard_state` had when the log was opened, or that `close` has written. */
  #savedCommitted: LogIndex;
  #hardState: HardState;
  #compacted: LogId;
  #lastLog: LogId;
  #stateGeneration: number;
  #clearedVersion: Version | null = null;
  /** Whether there may be rows of compacted entries. */
  #mayHaveCompactedRows = true;

  private constructor(file: string, db: Database.Database, isFlagged: boolean) {
    this.#file = file;
    this.findDeletedFile = watchDatabase(file);
    this.#error = new StickyError(file);
    this.#db = db;
    this.#statements = prepareLogStatements(db);
    this.#rows = new LogRows(file, this.#statements);
    this.#size = new DatabaseSize(file, db);
    const shared = { error: this.#error, committed: () => this.#hardState.committed };
    this.#wal = new LogWal(file, db, { ...shared, isFlagged });
    this.#transactions = new LogTransactions(file, db, {
      ...shared,
      statements: this.#statements,
      marks: this.#wal.marks,
      lastLog: () => this.#lastLog,
    });
    this.resetTables = this.#transactions.resetTables;
    this.#purge = db.transaction((upTo, limits) => purgeFirst(this.#statements, upTo, limits));
    const { hardState, compacted } = this.#rows.hardState();
    this.#savedCommitted = hardState.committed;
    const committed = this.#wal.marks.readCommitted(hardState.committed);
    this.#hardState = { ...hardState, committed };
    this.#compacted = compacted;
    this.#stateGeneration = this.#rows.stateGeneration();
    this.#lastLog = this.#rows.lastLog(compacted);
    if (committed > this.#lastLog.index) throw damagedLog(file, `committed entry ${committed} is missing`);
  }

  /**
   * Opens the log, or creates it. Locks the file until `close`, or until the process ends. Syncs everything in the log
   * first: the last process may have been killed between a write and its sync, or its sync may have failed.
   * With `acceptsLoss`, a damaged or lost write-ahead log is not refused, which is safe only for a copy.
   */
  static open(file: string, { committedAtStop = 0, acceptsLoss = false } = {}): LogStore {
    const isFlagged = !acceptsLoss && checkWal(file, committedAtStop);
    const db = openForWriting(file, LOG_FORMAT, LOG_CONNECTION);
    let log: LogStore | undefined;
    try {
      log = namingFile(file, () => new LogStore(file, db, isFlagged));
      rewriteWal(file, db);
      log.syncNow();
      return log;
    } catch (error) {
      if (log !== undefined) log.#wal.close();
      db.close();
      throw error;
    }
  }

  get hardState(): HardState {
    return this.#hardState;
  }

  /** @internal */
  get savedCommitted(): LogIndex | null {
    return this.#error.hasFailed ? null : this.#savedCommitted;
  }

  /** The last compacted entry; ZERO_LOG_ID if there is none. */
  get compacted(): LogId {
    return this.#compacted;
  }

  /** The number of the state file; see `stateFileName`. */
  get stateGeneration(): number {
    return this.#stateGeneration;
  }

  /** The last entry; equal to `compacted` if the log is empty. */
  get lastLog(): LogId {
    return this.#lastLog;
  }

  /**
   * Writes a batch in one transaction. It is on disk after the next `sync`. If the disk is full, throws a StoreError
   * `full` and leaves the log unchanged, so the same batch can be appended again.
   */
  append(batch: LogBatch): void {
    this.#checkBatch(batch);
    const hardState = batch.hardState ?? this.#hardState;
    if (batch.sync) {
      // The sync mark stores the commit index, so only a new term or vote needs the page of the hard state.
      const { term, votedFor, committed } = hardState;
      const saved = term === this.#hardState.term && votedFor === this.#hardState.votedFor ? null : hardState;
      this.#error.attempt(() => this.#transactions.commit({ ...batch, hardState: saved }, {}, committed));
    }
    this.#hardState = hardState;
    this.#lastLog = logIdOfEntry(batch.entries.at(-1)) ?? this.#lastLog;
    if (batch.sync) this.#wal.noteAppend();
  }

  /**
   * Durably replaces the payload of one entry, which no other node may have. Throws `full` with nothing changed.
   * @internal
   */
  replace(entry: Entry): void {
    assert(this.logId(entry.index)?.term === entry.term, 'a replaced entry must keep its log id');
    const [index, , , type, payload, checksum] = encodeEntry(entry);
    const sql = 'UPDATE entry SET type = ?, payload = ?, checksum = ? WHERE idx = ?';
    this.#transactions.change(null, () => this.#db.prepare(sql).run(type, payload, checksum, index));
    this.syncNow();
  }

  /** Syncs all batches that were appended before this call, without blocking the thread. */
  sync(): Promise<void> {
    return this.#wal.sync();
  }

  /** `sync` that blocks the thread. */
  syncNow(): void {
    this.#wal.syncNow();
  }

  /**
   * Records the last sync and the commit index, if they have changed. Call it when the log is idle, because no later
   * write records them then. Does nothing during a sync, or if the disk is full.
   * @internal
   */
  saveSyncMark(): void {
    this.#wal.saveSyncMark();
  }

  /**
   * From now until `close`, log.db shows that it needs its write-ahead log, so that a copy without that file is refused.
   * @internal
   */
  flagAsInUse(): void {
    this.#wal.flagAsInUse();
  }

  /**
   * Allocates the maximum size of the write-ahead log, because a sync is cheaper if it does not make the file longer. Returns
   * false if the disk is full: the log then grows as it is written.
   */
  reserve(): boolean {
    const isReserved = this.#wal.reserve();
    this.syncNow();
    return isReserved;
  }

  /** Writes the first entries of an empty log, together with the node's identity. */
  initialize(batch: LogBatch, identity: NodeIdentity): void {
    assert(this.#lastLog.index === 0 && this.#hardState.term === 0, 'only an empty log can be initialized');
    this.#checkBatch(batch);
    this.#commitSynced(batch, { identity });
    this.#hardState = batch.hardState ?? this.#hardState;
    this.#lastLog = logIdOfEntry(batch.entries.at(-1)) ?? this.#lastLog;
  }

  /**
   * Restarts the log after a snapshot, in one synced transaction: records the new state file, compacts all entries that the
   * snapshot includes, removes all others, and appends `batch`.
   */
  restore(batch: LogBatch, snapshot: SnapshotSwitch, identity?: NodeIdentity): void {
    const { last, stateGeneration } = snapshot;
    const committed = logIndex(Math.max(this.#hardState.committed, last.index));
    const hardState = batch.hardState ?? { ...this.#hardState, committed };
    assert(last.index > this.#compacted.index, 'a snapshot must be newer than the last compacted entry');
    assert(hardState.committed >= last.index, 'the entries of a snapshot must be committed');
    assert(stateGeneration > this.#stateGeneration, 'a snapshot must start a new generation');
    checkHardState(this.#hardState, hardState, true);
    checkEntries(batch.entries, last, last.index);
    const repairRecord = { ...this.repairRecord, ...snapshot.recordChanges };
    this.#commitSynced({ ...batch, hardState }, { snapshot, repairRecord, ...(identity && { identity }) });
    this.#hardState = hardState;
    this.#compacted = last;
    this.#lastLog = logIdOfEntry(batch.entries.at(-1)) ?? last;
    this.#stateGeneration = stateGeneration;
    this.#mayHaveCompactedRows = true;
  }

  /**
   * Compacts all entries up to `upTo`, which the state must have durably. Needs no sync: if a crash loses the
   * compaction, the log only starts earlier. `purge` removes the rows. Returns the last compacted entry, which is
   * unchanged if the disk is full.
   */
  compact(upTo: LogIndex): LogId {
    if (upTo <= this.#compacted.index) return this.#compacted;
    const to = this.logId(upTo);
    assert(to !== undefined, () => `cannot compact up to entry ${upTo}: it is not in the log`);
    const save = () => this.#statements.saveCompacted.run(to.term, to.leader, to.index);
    if (unlessFull(() => this.#transactions.change('hard_state', save), null) === null)
      return this.#compacted;
    this.#compacted = to;
    this.#mayHaveCompactedRows = true;
    return to;
  }

  /**
   * Removes some rows of compacted entries. Returns whether to call it again soon, for the rest. Does nothing if the
   * disk is full.
   */
  purge(limits: PurgeLimits = DEFAULT_PURGE_LIMITS): boolean {
    if (!this.#mayHaveCompactedRows) return false;
    const { index } = this.#compacted;
    const more = unlessFull(() => this.#error.attempt(() => this.#purge.immediate(index, limits)), null);
    this.#mayHaveCompactedRows = more ?? true;
    return more ?? false;
  }

  /**
   * Durably records another file as the current state. That file must have all compacted entries. Returns false if the disk is
   * full.
   * @internal
   */
  switchState(generation: number, recordChanges: Partial<RepairRecord> = {}): boolean {
    assert(generation > this.#stateGeneration, 'each state file must start a new generation');
    if (!this.#transactions.changeRecord(recordChanges, { stateGeneration: generation })) return false;
    this.syncNow();
    this.#stateGeneration = generation;
    return true;
  }

  /** @internal */
  get repairRecord(): RepairRecord {
    return this.#transactions.repairRecord;
  }

  /**
   * The changes are on disk after the next `sync`. Returns false, with nothing changed, if the disk is full.
   * @internal
   */
  saveRepairRecord(changes: Partial<RepairRecord>): boolean {
    return this.#transactions.changeRecord(changes);
  }

  /** The version of the last erase whose values are gone from all files of this node; 0 if there is none. @internal */
  get clearedVersion(): Version {
    this.#clearedVersion ??= this.#error.run(() => readClearedVersion(this.#db));
    return this.#clearedVersion;
  }

  /**
   * The value is on disk after the next `sync`. Throws `full` with nothing changed.
   * @internal
   */
  saveClearedVersion(cleared: Version): void {
    this.#transactions.change('cleared', () =>
      this.#db.prepare('UPDATE cleared SET version = ?').run(cleared),
    );
    this.#clearedVersion = cleared;
  }

  /**
   * Rewrites the file without compacted entries and free pages, and then raises `clearedVersion`. Blocks the thread, so
   * compact and purge first. No sync may be running. Returns false if the disk is full.
   * @internal
   */
  rewrite(cleared: Version): boolean {
    return this.#wal.vacuum(() => this.saveClearedVersion(version(Math.max(cleared, this.clearedVersion))));
  }

  size(): LogSize {
    const entries = this.#lastLog.index - this.#compacted.index;
    return this.#error.run(() => {
      const { usedBytes, fileBytes } = this.#size;
      return { entries, bytes: usedBytes, fileBytes };
    });
  }

  /**
   * The size of the payloads of the entries after `after`, up to and including `upTo`. Visits each of these entries.
   * @internal
   */
  payloadBytes(after: LogIndex, upTo: LogIndex): number {
    return this.#error.run(() => this.#statements.payloadBytes.get(after, upTo) ?? 0);
  }

  /** How far log.db can grow before it needs more disk space. */
  get room(): FileSpace {
    return this.#error.run(() => this.#size.room);
  }

  /**
   * Runs a checkpoint if at least this many pages wait in the write-ahead log. Call it when the log is idle, so that no write has
   * to run one. Does nothing while a sync is running, because this thread would have to wait for the sync, or if the disk is
   * full.
   */
  checkpointBeyond(pages: number): void {
    this.#wal.checkpointBeyond(pages);
  }

  /** Runs a checkpoint of SQLite's write-ahead log, unless a sync is running. Throws `full` if the file cannot grow. */
  moveLog(): void {
    // If the write-ahead log was deleted, the next start must accept the main file alone.
    if (this.findDeletedFile() === null) this.#wal.checkpoint();
    else this.#wal.checkpoint(false);
  }

  /** Reads the whole file. Throws a StoreError if it is damaged. */
  checkPages(): void {
    this.#error.run(() => checkPages(this.#file, this.#db));
  }

  entries(range: { readonly from: LogIndex; readonly to: LogIndex; readonly maxBytes: number }): Entry[] {
    const { from, to } = range;
    const [first, last] = [this.#compacted.index + 1, this.#lastLog.index];
    assert(
      from >= first && from < to && to <= last + 1,
      () => `the log has entries ${first} to ${last}, not all from ${from} to ${to - 1}`,
    );
    return this.#error.run(() => this.#rows.entries(range));
  }

  logId(index: LogIndex): LogId | undefined {
    if (index <= this.#compacted.index) return undefined;
    if (index === this.#lastLog.index) return this.#lastLog;
    return this.#error.run(() => this.#rows.logId(index));
  }

  /** The membership entries after index `after`, in order. */
  memberships(after: LogIndex): StoredMembership[] {
    return this.#error.run(() => this.#rows.memberships(after));
  }

  /**
   * Throws a StoreError unless the SQLite index that `memberships` uses has all membership entries after `after`.
   * `open` does not check that index in a large log.
   * @internal
   */
  checkMemberships(after: LogIndex): void {
    if (!this.#error.run(() => this.#statements.hasAllMemberships.get({ after })))
      throw damagedLog(this.#file, 'its index of memberships does not match the log entries');
  }

  /** The node that this data directory belongs to; null until an identity was saved. */
  identity(): NodeIdentity | null {
    return this.#error.run(() => this.#rows.identity());
  }

  /** Writes the identity and syncs it. */
  saveIdentity(identity: NodeIdentity): void {
    this.#commitSynced(EMPTY_BATCH, { identity });
  }

  /** The last saved state of the other nodes' disks, by which a node notices that one of them was rolled back. */
  peerDisks(): PeerDisks {
    return this.#error.run(() => this.#rows.peerDisks());
  }

  /** Replaces all saved peer disks. They are on disk after the next `sync`. Throws `full` with nothing changed. */
  savePeerDisks(disks: PeerDisks): void {
    this.#transactions.change('peer_disk', () => writePeerDisks(this.#statements, disks));
  }

  /** Writes the commit index that is still in memory, unless the disk is full. Releases the lock. */
  close(): void {
    if (!this.#db.open) return;
    try {
      const { committed } = this.#hardState;
      if (committed > this.#savedCommitted && !this.#error.hasFailed) {
        const batch = { entries: [], hardState: this.#hardState, sync: true };
        if (unlessFull(() => this.#commitSynced(batch, {}), null) !== null) this.#savedCommitted = committed;
      }
    } finally {
      this.#wal.close();
      this.#db.close();
    }
  }

  #commitSynced(batch: LogBatch, extra: ExtraRows): void {
    this.#error.run(() => this.#transactions.commit(batch, extra));
    this.syncNow();
  }

  #checkBatch({ entries, hardState, sync }: LogBatch): void {
    const old = this.#hardState;
    if (hardState !== null) checkHardState(old, hardState, sync);
    const [first] = entries;
    if (first !== undefined) {
      assert(sync, 'entries must be synced');
      checkEntries(entries, this.#idBefore(first.index), old.committed);
    }
    const last = entries.at(-1) ?? this.#lastLog;
    assert((hardState ?? old).committed <= last.index, 'only entries in the log can be committed');
  }

  /** The log id before `index`; undefined if that entry is not in the log and not the last compacted one. */
  #idBefore(index: LogIndex): LogId | undefined {
    return index === this.#compacted.index + 1 ? this.#compacted : this.logId(previousIndex(index));
  }
}

function logIdOfEntry(entry: Entry | undefined): LogId | undefined {
  return entry && { term: entry.term, leader: entry.leader, index: entry.index };
}
