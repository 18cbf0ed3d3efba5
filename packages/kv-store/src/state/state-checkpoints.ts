import { statSync } from 'node:fs';
import type { Worker } from 'node:worker_threads';
import type Database from 'better-sqlite3';
import { Checkpoints } from '../files/checkpoint.ts';
import { hasOwnReader } from '../files/own-readers.ts';
import { setPragmas } from '../files/pragmas.ts';
import type { StickyError } from '../files/sticky-error.ts';
import { isFull, namingFile, StoreError, unlessFull, unlessLocked } from '../files/store-error.ts';
import { MIN_WAL_BYTES, reserveFile, usedWalBytes } from '../files/wal-files.ts';
import { type JobResult, startWorker } from '../files/worker.ts';

// A checkpoint copies the pages of SQLite's write-ahead log (WAL) into the main file, and syncs both files. The WAL has
// nothing to do with the Raft log. Two threads take part: the writer, which applies Raft entries to state.db and calls
// this class, and the worker, a background thread that only runs checkpoints.

/**
 * A checkpoint is due when this many pages wait in the WAL. They are scattered over state.db, so more pages take
 * longer. But a page that was written several times is copied only once, so rarer checkpoints mean less work in all.
 */
export const MAX_STATE_WAL_PAGES = 4_000;

/** The length (63 MiB) from which the writer restarts the WAL, if the worker has just copied all its pages. */
const RESTART_WAL_PAGES = 16_000;
/** The length from which the writer tries to restart the WAL even if it must copy many pages itself. */
const FORCED_RESTART_WAL_PAGES = 4 * RESTART_WAL_PAGES;

/** The WAL file is this much longer than its used part, so that the node can restart after a crash on a full disk. */
const HEADROOM_BYTES = 1024 * 1024;
/** On a disk with little free space, a checkpoint is due when the WAL file is half full. */
const LOW_DISK_WAL_PAGES = 250;

/** The worker truncates a WAL file of this size, because freeing that much disk space would block the writer. */
const HUGE_WAL_BYTES = 256 * 1024 * 1024;

/** An incomplete checkpoint is repeated after this time, even without writes, to notice when its reader has ended. */
const RETRY_MS = 2000;
/** A reader is considered to block the checkpoints if they have copied no page for this long. */
const BLOCKED_AFTER_MS = 5000;
const MAX_CLOSE_MS = 1000;

/**
 * A task for the worker: run a checkpoint, or run a complete one and then truncate or shorten the WAL file. An array
 * tells the worker to close its connection, and then to set the first element.
 */
export type CheckpointTask = 'checkpoint' | 'truncate' | 'shorten' | Int32Array;

/**
 * Decides when state.db gets a checkpoint, and whether the writer or the worker runs it.
 *
 * The syncs take long on a slow disk. So after `useWorker` the worker runs the checkpoints, and the writer does not
 * wait. Before that, the writer runs a checkpoint after the batch that makes it due.
 */
export class StateCheckpoints {
  readonly #file: string;
  readonly #db: Database.Database;
  readonly #error: StickyError;
  readonly #checkpoints: Checkpoints;
  #usesWorker = false;
  /** Started with the first checkpoint. */
  #worker: Worker | null = null;
  /** The task that the worker is working on. */
  #task: CheckpointTask | null = null;
  /** The connection's own `journal_size_limit`. */
  readonly #sizeLimit: unknown;
  /** Where the last checkpoints have stopped, and since when. Null after a complete checkpoint. */
  #stall: { readonly copiedPages: number; since: number; isLong: boolean } | null = null;
  #retry: NodeJS.Timeout | undefined;

  /** `db` is the writer's connection. */
  constructor(file: string, db: Database.Database, error: StickyError) {
    this.#file = file;
    this.#db = db;
    this.#error = error;
    this.#checkpoints = new Checkpoints(db);
    this.#sizeLimit = db.pragma('journal_size_limit', { simple: true });
  }

  /**
   * From now on the worker runs the checkpoints. It starts only when the first one is due. Its errors are thrown by the
   * next call that uses the file.
   */
  useWorker(): void {
    this.#usesWorker = true;
    // WriteLock waits instead, without blocking the thread.
    setPragmas(this.#db, 'busy_timeout = 0');
  }

  /** The size of the WAL file while a long read transaction blocks its checkpoints; otherwise 0. */
  get blockedBytes(): number {
    return this.#stall?.isLong ? this.#walBytes : 0;
  }

  /** Whether the checkpoints do not keep up with the writes, because of a reader or a slow disk. */
  get isBehind(): boolean {
    const { pages, copiedPages } = this.#checkpoints;
    return pages - copiedPages > 2 * MAX_STATE_WAL_PAGES;
  }

  /** Whether the worker may hold the write lock. */
  get isTruncating(): boolean {
    return this.#task === 'truncate' || this.#task === 'shorten';
  }

  get #isWorkerBusy(): boolean {
    return this.#task !== null;
  }

  get #walBytes(): number {
    return statSync(`${this.#file}-wal`, { throwIfNoEntry: false })?.size ?? 0;
  }

  /** Whether a complete checkpoint would free disk space, because the WAL could be truncated after it. */
  get isLong(): boolean {
    return this.#checkpoints.pages * 4096 > MIN_WAL_BYTES;
  }

  /** Starts a checkpoint if one is due. Call it after each batch. If the disk is full, the pages stay in the WAL. */
  runIfDue(): void {
    unlessFull(() => this.#error.attempt(() => this.#runIfDue()), undefined);
  }

  /** Runs a checkpoint on the writer's thread, even if none is due. Throws `full` if state.db cannot grow. */
  run(): void {
    this.#error.attempt(() => this.#checkpoints.run());
  }

  /**
   * Call this now and then while the disk has little free space. It keeps the WAL file at `MIN_WAL_BYTES`: a longer
   * file wastes disk space, and a shorter one may be unable to grow for the next writes. Does nothing before
   * `useWorker`.
   */
  fitLowDiskSize(): void {
    if (!this.#usesWorker || this.#isWorkerBusy) return;
    if (this.#walBytes > MIN_WAL_BYTES) this.#runInWorker('shorten');
    else if (this.#checkpoints.waitingPages >= LOW_DISK_WAL_PAGES) this.#runInWorker('checkpoint');
    else this.#reserve(MIN_WAL_BYTES);
  }

  /** Call this now and then while the disk has enough free space. Does nothing before `useWorker`. */
  reserveHeadroom(): void {
    if (this.#usesWorker)
      this.#reserve(namingFile(this.#file, () => usedWalBytes(this.#db)) + HEADROOM_BYTES);
  }

  /** Waits for an idle worker to close its connection, so that the writer's is the last one, and empties the WAL. */
  disconnectWorker(): void {
    if (this.#worker === null || this.#isWorkerBusy || !this.#db.open) return;
    const closed = new Int32Array(new SharedArrayBuffer(4));
    this.#worker.postMessage(closed);
    Atomics.wait(closed, 0, 0, MAX_CLOSE_MS);
  }

  close(): void {
    clearTimeout(this.#retry);
    void this.#worker?.terminate();
  }

  /** Takes the write lock, so that the zeros cannot overwrite the frames of another connection. */
  #reserve(bytes: number): void {
    const wal = `${this.#file}-wal`;
    if ((statSync(wal, { throwIfNoEntry: false })?.size ?? bytes) >= bytes) return;
    unlessLocked(this.#file, () => this.#db.transaction(() => reserveFile(wal, bytes)).immediate());
  }

  #runIfDue(): void {
    if (!this.#usesWorker) this.#checkpoints.runBeyond(MAX_STATE_WAL_PAGES);
    else if (!this.#isWorkerBusy && this.#checkpoints.waitingPages >= MAX_STATE_WAL_PAGES)
      this.#runInWorker(this.#walBytes > HUGE_WAL_BYTES ? 'truncate' : 'checkpoint');
  }

  #runInWorker(task: CheckpointTask): void {
    clearTimeout(this.#retry);
    this.#task = task;
    this.#worker ??= this.#startWorker();
    this.#worker.postMessage(task);
  }

  #startWorker(): Worker {
    const worker = startWorker(import.meta.url, 'checkpoint-worker', { workerData: this.#file });
    worker.on('message', (result: JobResult<boolean>) => {
      if (result.type === 'done') this.#afterWorker(result.value);
      else this.#noteFailure(new StoreError(result.code, result.message, result));
    });
    worker.on('error', (error) => this.#noteFailure(error));
    // The worker must not keep the process alive.
    worker.unref();
    return worker;
  }

  #noteFailure(error: unknown): void {
    this.#task = null;
    this.#stall = null;
    // If the disk is full, the next batch tries again.
    if (this.#db.open && !isFull(error)) this.#error.note(error);
  }

  /**
   * Keeps the WAL from growing indefinitely. SQLite restarts the WAL from its first page only when a write finds all
   * pages copied. While writes continue, the worker may never achieve that, so the writer must copy the last pages
   * itself. That is quick if the worker has just copied all others (`isComplete`). Otherwise the writer waits for the
   * worker's next checkpoint, unless the WAL is much too long.
   */
  #afterWorker(isComplete: boolean): void {
    this.#task = null;
    if (!this.#db.open) return;
    try {
      this.#checkpoints.noteAttempt();
      const isStalled = this.#noteProgress(isComplete);
      const isHuge = this.#walBytes > HUGE_WAL_BYTES;
      setPragmas(this.#db, `journal_size_limit = ${isHuge ? -1 : this.#sizeLimit}`);
      if (isHuge || this.#stall !== null)
        this.#retry = setTimeout(
          () => this.#runInWorker(isHuge ? 'truncate' : 'checkpoint'),
          RETRY_MS,
        ).unref();
      const limit = isComplete ? RESTART_WAL_PAGES : FORCED_RESTART_WAL_PAGES;
      // If the reader had just ended, this thread would have to copy all pages that it has blocked.
      if (this.#checkpoints.pages >= limit && !isStalled) unlessFull(() => this.run(), undefined);
    } catch (error) {
      this.#error.note(error);
    }
  }

  /** Returns whether the checkpoint was blocked where the previous one had stopped. */
  #noteProgress(isComplete: boolean): boolean {
    const { pages, copiedPages } = this.#checkpoints;
    if (isComplete || copiedPages === pages) {
      this.#stall = null;
      return false;
    }
    const now = performance.now();
    if (this.#stall?.copiedPages !== copiedPages) {
      this.#stall = { copiedPages, since: now, isLong: false };
      return false;
    }
    // The node's own jobs may read for minutes, and end by themselves.
    if (hasOwnReader(this.#file)) this.#stall.since = now;
    this.#stall.isLong ||= now - this.#stall.since >= BLOCKED_AFTER_MS;
    return true;
  }
}
