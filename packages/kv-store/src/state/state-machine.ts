import { closeSync } from 'node:fs';
import { dirname } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  assert,
  type Entry,
  type LogId,
  type LogIndex,
  type StoredMembership,
  ZERO_LOG_ID,
} from '@metad/raft-core';
import type Database from 'better-sqlite3';
import { findChecksumDamage } from '../apply/checksums/checksum-faults.ts';
import { withoutIndexedViews } from '../apply/checksums/checksum-writer.ts';
import { STATE_LIMITS, type StateLimits } from '../apply/command-applier.ts';
import { LeaseRows } from '../apply/leases/lease-rows.ts';
import { SettingsTable } from '../apply/settings/settings-table.ts';
import { checkKnownLevel, UPGRADE_ADVICE } from '../apply/tables/position.ts';
import {
  dropManifest,
  STATE_CONNECTION,
  STATE_FORMAT,
  STATE_WORKER_CONNECTION,
} from '../apply/tables/state-schema.ts';
import { ERASED_SETTING } from '../commands/admin.ts';
import type { Command, WriteCommand, WriteResult } from '../commands/command.ts';
import { COMPARISON_LEVEL } from '../commands/feature-level.ts';
import { type Version, version } from '../commands/version.ts';
import { checkPages, limitCache, openAgain, openForWriting } from '../files/database.ts';
import { DatabaseSize, type FileSpace } from '../files/database-size.ts';
import { syncFile, syncFileAsync, watchDatabase } from '../files/durable-file.ts';
import { StickyError } from '../files/sticky-error.ts';
import { damagedError, isFull, isLocked, namingFile } from '../files/store-error.ts';
import { reserveWalIndex, rewriteWal } from '../files/wal-files.ts';
import { type AppliedEntries, BatchApplier, type DecodedCommands } from './batch-applier.ts';
import { LargeJobs } from './large-jobs.ts';
import { writeSeal } from './position-seal.ts';
import type { PreviewOptions } from './preview.ts';
import { type Preview, Previewer } from './previewer.ts';
import { StateCheckpoints } from './state-checkpoints.ts';
import { WriteLock } from './write-lock.ts';

/**
 * state.db: the result of all committed entries. The same entries give the same rows and the same digest on every node, so
 * nothing here may depend on a clock, a random number or a locale. A crash can lose the newest batches, but never part of a
 * batch. Lost batches are replayed from the log.
 */
export class StateMachine {
  readonly #db: Database.Database;
  readonly #file: string;
  readonly #batches: BatchApplier;
  readonly #settings: SettingsTable;
  readonly #leases: LeaseRows;
  /** @internal */
  readonly checkpoints: StateCheckpoints;
  readonly #size: DatabaseSize;
  /** Caches the used size of the file at an applied index, because callers read it often. */
  #used: { readonly index: number; readonly bytes: number } | null = null;
  /** Null in a worker, because closing a second handle would release the whole process's locks on the index. */
  readonly #walIndexHandle: number | null;
  /**
   * See `watchDatabase`.
   * @internal
   */
  readonly findDeletedFile: () => string | null;
  /**
   * Whether the file was a snapshot or a backup until it was opened.
   * @internal
   */
  readonly wasSnapshot: boolean = false;
  /** Whether this is a worker's connection. It runs no checkpoints: the connection of the consensus thread does. */
  readonly #isInWorker: boolean;
  readonly #largeJobs: LargeJobs;
  /** @internal */
  readonly writeLock: WriteLock;
  #previewer: Previewer | null = null;
  /** Whether a worker may have applied an entry that the position in memory does not include. */
  #isBehindWorker = false;
  /** Starts at zero, because the writes of the last process may not be on the disk. */
  #durable: LogId = ZERO_LOG_ID;
  readonly #error: StickyError;
  /**
   * Awaited right before a `compareRows` entry is applied, so that a reader can begin a transaction on the rows before it. Must
   * not reject. While it is set, such an entry is treated as large.
   * @internal
   */
  beforeComparison: ((comparison: { index: LogIndex; trusted: number | null }) => Promise<void>) | null =
    null;

  private constructor(file: string, db: Database.Database, limits: StateLimits, isInWorker = false) {
    this.#file = file;
    this.findDeletedFile = watchDatabase(file);
    this.#isInWorker = isInWorker;
    this.#error = new StickyError(file, { survivesDamage: true });
    this.#db = db;
    this.#batches = new BatchApplier(file, db, limits, () => this.beforeComparison !== null);
    this.#largeJobs = new LargeJobs(file, limits);
    this.#settings = new SettingsTable(db);
    this.#leases = new LeaseRows(db);
    this.checkpoints = new StateCheckpoints(file, db, this.#error);
    this.writeLock = new WriteLock(file, db, this.#largeJobs, this.checkpoints);
    this.#size = new DatabaseSize(file, db);
    checkKnownLevel(this.featureLevel, `${file} has`, UPGRADE_ADVICE);
    this.#walIndexHandle = isInWorker ? null : reserveWalIndex(file);
  }

  /**
   * Opens the state, or creates it. Lock the data directory first, by opening its log. Also turns a snapshot into a
   * state. Only tests use other limits. Throws a StoreError, with the code `newerFormat` also if this release does not
   * know the state's feature level.
   */
  static open(file: string, limits = STATE_LIMITS): StateMachine {
    const db = openForWriting(file, STATE_FORMAT, STATE_CONNECTION);
    try {
      const wasSnapshot = namingFile(file, () => dropManifest(db));
      rewriteWal(file, db);
      return Object.assign(
        namingFile(file, () => new StateMachine(file, db, limits)),
        { wasSnapshot },
      );
    } catch (error) {
      db.close();
      throw error;
    }
  }

  /**
   * Opens a state that another thread of this process has open. That thread must neither write to it nor close it
   * meanwhile.
   */
  static openInWorker(file: string, limits: StateLimits): StateMachine {
    return openAgain(file, STATE_WORKER_CONNECTION, (db) => new StateMachine(file, db, limits, true));
  }

  /** @internal */
  limitCache(bytes: number | undefined): void {
    limitCache(this.#db, bytes);
  }

  /** The last entry applied. */
  get applied(): LogId {
    return this.#batches.position.applied;
  }

  /** The last applied entry that survives a power failure. The log must keep all entries after it. */
  get durable(): LogId {
    return this.#durable;
  }

  get version(): Version {
    return this.#batches.position.version;
  }

  /** The last membership applied. */
  get membership(): StoredMembership {
    return this.#batches.position.membership;
  }

  /** Determines which commands may follow, and their meaning. Equal on all nodes at the same entry. Never decreases. */
  get featureLevel(): number {
    return this.#batches.position.featureLevel;
  }

  /** Time of the last write, in milliseconds since 1970; 0 if there was none. It can go back: see `timeOfWrite`. */
  get time(): number {
    return this.#batches.position.time;
  }

  /** SHA-256 in hex. Equal on all nodes that have applied the same entries. */
  get digest(): string {
    return this.#batches.position.digest.toString('hex');
  }

  /**
   * Size of the data, mappings, rules, hosts and other current rows, for the quota. Does not include free pages, nor the history
   * and the values kept for undo, which have limits of their own and grow with deletions. Nodes with equal rows may differ a
   * little, because the pages depend on the order of the writes.
   */
  get bytes(): number {
    const { index } = this.applied;
    if (this.#used?.index !== index) this.#used = { index, bytes: this.#size.usedBytes };
    return Math.max(this.#used.bytes - this.#batches.commands.pastBytes, 0);
  }

  /**
   * The size of all pages in use. A copy of the state in the same layout is no larger.
   * @internal
   */
  get usedBytes(): number {
    return this.#size.usedBytes;
  }

  /**
   * The version of the last erase (the command that removes old values); 0 if there was none.
   * @internal
   */
  get erasedVersion(): Version {
    return version(Number(this.#error.run(() => this.#settings.get(ERASED_SETTING))));
  }

  /** @internal */
  get isRestored(): boolean {
    return this.#error.run(() => this.#settings.skippedVersions(this).restoredAt > 0);
  }

  /**
   * See {@link LeaseRows.nextStepMs}.
   * @internal
   */
  get nextLeaseStepMs(): number | null {
    return this.#error.run(() => this.#leases.nextStepMs);
  }

  /** How far state.db can grow before it needs more disk space. */
  get room(): FileSpace {
    return this.#size.room;
  }

  /**
   * Whether a request with this key was applied, so that another write with it, proposed at `now`, would change
   * nothing.
   */
  hasRequest(idempotencyKey: string, now: number): boolean {
    return this.#error.run(() =>
      this.#batches.commands.hasRequest(idempotencyKey, now, this.#batches.position),
    );
  }

  /** Returns the result of a write proposed at `now` if a request with its key was applied, and otherwise null. */
  findRepeat(write: WriteCommand, now: number): WriteResult | null {
    return this.#error.run(() => this.#batches.commands.findRepeat(write, now, this.#batches.position));
  }

  /**
   * Applies entries in one transaction. The first one must follow `applied`. Throws a StoreError that names the entry
   * if this release can't read its command or does not know its feature level: a node that skipped it would differ from
   * the others. Throws `full`, or `damaged` for a damaged row, with nothing applied; the state remains usable.
   */
  apply(entries: readonly Entry[]): AppliedEntries {
    return this.#apply(entries, false);
  }

  /**
   * Estimates the work of applying a valid command now. See {@link CommandSize.rowsOf}.
   * @internal
   */
  rowsOf(command: Command): number {
    return this.#error.run(() => this.#batches.commands.rowsOf(command, this.#batches.position));
  }

  /**
   * Applies the entries before the first large one, which may be none. An entry is large if it could block this thread for too
   * long, alone or together with the entries before it: pass it to `applyLarge`. While a worker runs a preview, or another
   * connection holds the write lock, each entry is treated as large.
   */
  applyUpToLarge(entries: readonly Entry[], decoded?: DecodedCommands): AppliedEntries {
    try {
      if (!this.#largeJobs.isPreviewing) return this.#apply(entries, true, decoded);
    } catch (error) {
      if (!isLocked(error)) throw error;
    }
    return { batch: { applied: this.applied, version: this.version, changes: [] }, results: [] };
  }

  /**
   * Applies one entry in a worker thread, or in the next turn of the event loop if it is not large by itself. Apply
   * nothing else meanwhile. Rejects if the state is closed first; the next process then applies the entry. Rejects with
   * `full` if the disk is full; the entry can be applied again.
   */
  applyLarge(entry: Entry): Promise<AppliedEntries> {
    return this.writeLock.whenFree(() => this.#applyLarge(entry));
  }

  async #applyLarge(entry: Entry): Promise<AppliedEntries> {
    const [command, rows] = this.#error.run(() => this.#batches.measure(entry));
    if (command?.type === 'compareRows' && this.beforeComparison !== null) {
      await this.beforeComparison({ index: entry.index, trusted: command.trusted });
      while (this.#largeJobs.isRunning) await this.#largeJobs.ended();
      this.#largeJobs.throwIfClosed();
      return this.apply([entry]);
    }
    for (let waits = rows < Infinity; waits || this.#largeJobs.isPreviewing; waits = false) {
      await this.#largeJobs.ended().then(() => nextTurn());
      this.#largeJobs.throwIfClosed();
      const applied = this.applyUpToLarge([entry]);
      if (applied.results.length > 0) return applied;
    }
    return await this.#error.attemptAsync(async () => {
      this.#isBehindWorker = true;
      const applied = await this.#largeJobs.run<AppliedEntries>({ entry });
      this.#batches.reload();
      this.#isBehindWorker = false;
      this.checkpoints.runIfDue();
      return applied;
    });
  }

  /**
   * Applies a write as if it were the next entry, and rolls it back. A large write is previewed in a worker thread, and
   * entries wait until that has ended. Rejects if the state is closed first, or with a StoreError, which has no lasting
   * effect.
   * @internal
   */
  async preview(write: WriteCommand, options: PreviewOptions = {}): Promise<Preview> {
    while (this.#largeJobs.isRunning) await this.#largeJobs.ended();
    this.#largeJobs.throwIfClosed();
    return this.rowsOf(write) === Infinity
      ? await this.#largeJobs.run<Preview>({ write, options })
      : this.previewHere(write, options);
  }

  /**
   * Like `preview`, but always runs on this thread, and blocks it.
   * @internal
   */
  previewHere(write: WriteCommand, options: PreviewOptions = {}): Preview {
    return namingFile(this.#file, () => {
      this.#previewer ??= new Previewer(this.#db);
      return this.#previewer.run(this.#batches, write, options);
    });
  }

  /** Syncs all applied entries. */
  makeDurable(): void {
    const { applied } = this;
    this.#error.run(() => {
      for (const file of this.#filesToSync()) syncFile(file);
    });
    this.#durable = applied;
  }

  /** `makeDurable` without blocking the thread. Does not cover entries that are applied meanwhile. */
  async makeDurableAsync(): Promise<void> {
    const { applied } = this;
    await this.#error.runAsync(async () => {
      for (const file of this.#filesToSync()) await syncFileAsync(file);
    });
    if (applied.index > this.#durable.index) this.#durable = applied;
  }

  /** Reads the whole file. Throws a StoreError if it is damaged. */
  checkPages(): void {
    checkPages(this.#file, this.#db);
    const damage = namingFile(this.#file, () => findChecksumDamage(this.#db));
    if (damage !== null) throw damagedError(this.#file, damage);
  }

  /**
   * Adds checksums to a few of the rows that were written below `ROW_CHECKSUMS_LEVEL`. Returns false if no row needs
   * one, if the disk is full, or if another connection is writing. It also waits while a reader blocks the checkpoints,
   * because the write-ahead log would otherwise grow to the size of the state.
   * @internal
   */
  migrateChecksums(): boolean {
    if (this.#largeJobs.isRunning || this.checkpoints.isBehind) return false;
    try {
      if (!this.#error.attempt(() => this.#batches.migrateChecksums())) return false;
    } catch (error) {
      if (isFull(error) || isLocked(error)) return false;
      throw error;
    }
    this.checkpoints.runIfDue();
    return true;
  }

  /**
   * Copies the rows into an empty file, through the open connection. Blocks the thread. Throws a StoreError.
   * @internal
   */
  copyInto(file: string): void {
    namingFile(file, () => withoutIndexedViews(this.#db, () => this.#db.prepare('VACUUM INTO ?').run(file)));
  }

  /** From now on a worker thread runs the checkpoints, and this thread waits neither for their syncs nor for a lock. */
  startCheckpoints(): void {
    this.checkpoints.useWorker();
  }

  /**
   * Runs a checkpoint: copies SQLite's write-ahead log into the file, however short it is. Throws `full` if the file
   * cannot grow.
   */
  moveLog(): void {
    // A worker that is writing would block this thread.
    if (!this.#largeJobs.isRunning) this.checkpoints.run();
  }

  /**
   * Keeps the write-ahead log short. Call it now and then while the disk has little space. Needs `startCheckpoints`.
   */
  shortenLog(): void {
    if (!this.#largeJobs.isRunning) this.checkpoints.fitLowDiskSize();
  }

  close(): void {
    this.retire()();
  }

  /**
   * Closes the state. Call the result when no thread reads the file anymore: it releases the locks of all threads.
   * @internal
   */
  retire(): () => void {
    if (!this.#db.open) return () => undefined;
    this.#largeJobs.close();
    this.checkpoints.close();
    if (this.#canSeal) writeSeal(this.#file, this.#db, this.#batches.position);
    this.#db.close();
    return () => this.#walIndexHandle !== null && closeSync(this.#walIndexHandle);
  }

  /** After an error, or while a worker writes, the position in memory may not be the one in the file. */
  get #canSeal(): boolean {
    const isInDoubt = this.#error.hasFailed || this.#isBehindWorker || this.#largeJobs.isRunning;
    return this.featureLevel >= COMPARISON_LEVEL && !this.#isInWorker && !isInDoubt;
  }

  #apply(entries: readonly Entry[], stopsAtLarge: boolean, decoded?: DecodedCommands): AppliedEntries {
    assert(!this.#largeJobs.isRunning, 'cannot apply entries while a worker thread is writing');
    let result: AppliedEntries;
    try {
      result = this.#error.attempt(() => this.#batches.apply(entries, stopsAtLarge, decoded));
    } catch (error) {
      if (!this.#error.hasFailed && !isLocked(error)) this.#batches.reload();
      throw error;
    }
    if (!this.#isInWorker) this.checkpoints.runIfDue();
    return result;
  }

  /**
   * The main file needs no sync here: the write-ahead log has everything since the last checkpoint, and SQLite syncs
   * the main file before it restarts the write-ahead log. The directory is synced for the names of both files.
   */
  #filesToSync(): readonly string[] {
    return [`${this.#file}-wal`, dirname(this.#file)];
  }
}
