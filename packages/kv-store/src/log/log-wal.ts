import { statSync } from 'node:fs';
import { assert, type LogIndex } from '@metad/raft-core';
import type Database from 'better-sqlite3';
import { Checkpoints } from '../files/checkpoint.ts';
import type { StickyError } from '../files/sticky-error.ts';
import { namingFile, StoreError, unlessFull } from '../files/store-error.ts';
import { reserveFile } from '../files/wal-files.ts';
import { WalSync } from '../files/wal-sync.ts';
import { MAX_LOG_WAL_PAGES, RESERVED_WAL_BYTES } from './log-schema.ts';
import { vacuumLog } from './log-writes.ts';
import { SyncMarks } from './sync-marks.ts';

interface LogWalOptions {
  readonly error: StickyError;
  readonly committed: () => LogIndex;
  /** Whether the main file already has the in-use flag. */
  readonly isFlagged: boolean;
}

/** Syncs, checkpoints and allocates the write-ahead log (WAL) of log.db. `LogStore` documents the public methods. */
export class LogWal {
  readonly marks: SyncMarks;
  readonly #file: string;
  readonly #db: Database.Database;
  readonly #options: LogWalOptions;
  readonly #error: StickyError;
  readonly #checkpoints: Checkpoints;
  readonly #sync: WalSync;
  /** The last mark that `saveSyncMark` wrote. */
  #idleMark: Buffer | null = null;
  #keepsFlag = false;
  /** Null while the next write may restart the WAL, which it does only after a checkpoint. */
  #salt: Buffer | null = null;

  constructor(file: string, db: Database.Database, options: LogWalOptions) {
    this.#file = file;
    this.#db = db;
    this.#options = options;
    this.#error = options.error;
    this.#checkpoints = new Checkpoints(db);
    this.#sync = new WalSync(file);
    this.marks = new SyncMarks(db, () => this.#readEnd());
  }

  /** Call it after each batch of entries. */
  noteAppend(): void {
    if (this.#error.run(() => this.marks.noteAppend()) >= MAX_LOG_WAL_PAGES)
      this.checkpointBeyond(MAX_LOG_WAL_PAGES);
  }

  sync(): Promise<void> {
    return this.#error.runAsync(async () => {
      const end = this.marks.takeEnd();
      await this.#sync.inBackground();
      this.marks.synced = end;
    });
  }

  syncNow(): void {
    this.#error.run(() => this.#sync.now());
    this.marks.synced = this.#error.run(() => this.marks.takeEnd());
  }

  saveSyncMark(): void {
    const mark = this.marks.create(this.#options.committed());
    if (this.#sync.isRunning || this.#idleMark?.equals(mark)) return;
    if (unlessFull(() => this.#error.attempt(() => this.marks.save(mark)), null) !== null)
      this.#idleMark = mark;
  }

  reserve(bytes = RESERVED_WAL_BYTES): boolean {
    return this.#error.run(() => reserveFile(`${this.#file}-wal`, bytes));
  }

  flagAsInUse(): void {
    this.#keepsFlag = true;
    if (!this.#options.isFlagged) this.checkpointBeyond(0);
  }

  checkpointBeyond(pages: number): void {
    if (!this.#sync.isRunning && this.#error.run(() => this.#checkpoints.waitingPages) >= pages)
      unlessFull(() => this.checkpoint(), undefined);
  }

  /** After a failed checkpoint, the flag stays in the WAL, so that repeated attempts do not fill that file. */
  checkpoint(needsWal = this.#keepsFlag): void {
    if (this.#sync.isRunning) return;
    unlessFull(() => this.#error.attempt(() => this.#setFlag(needsWal)), undefined);
    this.#salt = null;
    this.#error.attempt(() => this.#checkpoints.run());
    unlessFull(() => this.#error.attempt(() => this.#setFlag(false)), undefined);
  }

  /** Rewrites the database, and then runs `write` and syncs it. Returns false if the disk is full. */
  vacuum(write: () => void): boolean {
    assert(!this.#sync.isRunning, 'the write-ahead log must not be truncated during a sync');
    const bytes = this.#error.run(() => Math.min(statSync(`${this.#file}-wal`).size, RESERVED_WAL_BYTES));
    const vacuum = () => {
      this.#error.attempt(() => this.#setFlag(false));
      this.#salt = null;
      this.#error.attempt(() => vacuumLog(this.#db, this.#checkpoints));
      write();
    };
    if (unlessFull(vacuum, null) === null) return false;
    if (this.#keepsFlag) this.checkpointBeyond(0);
    this.syncNow();
    // The vacuum has truncated the WAL, so this fills it with zeros again. The next write syncs them, off the thread.
    this.reserve(bytes);
    return true;
  }

  /** Call it before the database is closed, because SQLite then deletes the WAL, even after an error. */
  close(): void {
    try {
      namingFile(this.#file, () => {
        // The WAL may have no space for the next write until a checkpoint has run.
        if (this.marks.isFlagged) this.#checkpoints.run();
        this.#setFlag(false);
      });
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
    } finally {
      this.#sync.close();
    }
  }

  #readEnd(): { readonly salt: Buffer; readonly frames: number } {
    const frames = this.#checkpoints.pages;
    const salt = this.#salt ?? this.#sync.readSalt();
    if (this.#salt === null && frames > 0 && this.#checkpoints.copiedPages === 0) this.#salt = salt;
    return { salt, frames };
  }

  #setFlag(isFlagged: boolean): void {
    if (this.marks.isFlagged !== isFlagged)
      this.marks.save(this.marks.create(this.#options.committed()), isFlagged);
  }
}
