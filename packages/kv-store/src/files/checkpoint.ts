import type Database from 'better-sqlite3';
import { setPragmas } from './pragmas.ts';

/**
 * The row that `wal_checkpoint` returns: whether another connection blocked it, the pages in the WAL, and how many of
 * them are already copied.
 */
export type WalRow = readonly [busy: number, pages: number, copied: number];

/**
 * Runs the checkpoints of a database. A checkpoint copies the pages of the write-ahead log (WAL) into the main file,
 * and syncs both. SQLite's automatic checkpoints ignore disk errors; this class throws them.
 */
export class Checkpoints {
  readonly #db: Database.Database;
  readonly #status: Database.Statement<[], WalRow>;
  readonly #passive: Database.Statement<[], WalRow>;
  readonly #truncate: Database.Statement<[], WalRow>;
  /** Length of the WAL at the last checkpoint. Readers may have kept some of these pages from being copied. */
  #attemptedPages = 0;

  constructor(db: Database.Database) {
    this.#db = db;
    // On macOS, a plain fsync leaves data in the drive's cache. The WAL is overwritten after a checkpoint, so a power
    // failure could then lose both copies of a page. Other systems ignore this pragma.
    setPragmas(db, 'checkpoint_fullfsync = ON');
    this.#status = db.prepare<[], WalRow>('PRAGMA wal_checkpoint(NOOP)').raw();
    // PASSIVE does not wait: pages that readers still need stay in the WAL.
    this.#passive = db.prepare<[], WalRow>('PRAGMA wal_checkpoint(PASSIVE)').raw();
    this.#truncate = db.prepare<[], WalRow>('PRAGMA wal_checkpoint(TRUNCATE)').raw();
  }

  /** The number of pages that wait for a checkpoint, excluding the pages that readers blocked at the last checkpoint. */
  get waitingPages(): number {
    const [, pages, copied] = this.#readStatus();
    return pages - Math.max(copied, this.#attemptedPages);
  }

  /** The length of the WAL, including copied pages. The WAL restarts only when a write finds all pages copied. */
  get pages(): number {
    return this.#readStatus()[1];
  }

  /** How many pages of the WAL are already copied. */
  get copiedPages(): number {
    return this.#readStatus()[2];
  }

  #readStatus(): WalRow {
    const row = this.#status.get() ?? [0, 0, 0];
    // After all pages were copied, the next write restarts the WAL from its beginning.
    if (row[1] < this.#attemptedPages) this.#attemptedPages = 0;
    return row;
  }

  /** Runs a checkpoint if at least `pages` are waiting. */
  runBeyond(pages: number): void {
    if (this.waitingPages >= pages) this.run();
  }

  /** Runs a checkpoint. Returns false if a reader or the writer kept some pages from being copied. */
  run(): boolean {
    const [, pages, copied] = this.#passive.get() ?? [0, 0, 0];
    this.#attemptedPages = pages;
    // Both are -1 while another connection runs a checkpoint.
    return pages >= 0 && copied === pages;
  }

  /**
   * Runs a checkpoint and truncates the WAL file. Waits for readers up to the busy timeout of its connection, and the
   * writer waits meanwhile. Returns false if a reader blocked the checkpoint.
   */
  truncate(): boolean {
    const [busy = 1] = this.#truncate.get() ?? [];
    return busy === 0;
  }

  /**
   * Shortens the WAL file to `bytes` after a complete checkpoint. Unlike `truncate`, this keeps the remaining blocks,
   * which a full disk might not give back. SQLite applies the size limit in the write that restarts the WAL.
   */
  shorten(bytes: number): void {
    const userVersion = this.#db.pragma('user_version', { simple: true });
    setPragmas(this.#db, `journal_size_limit = ${bytes}`, `user_version = ${userVersion}`);
  }

  /** Call this after another connection has run a checkpoint. */
  noteAttempt(): void {
    this.#attemptedPages = this.pages;
  }

  /** Repeats `run` while the writer adds pages. Returns whether all pages were copied in the end. */
  runToEnd(maxRounds: number): boolean {
    for (let round = 1; round <= maxRounds; round++) if (this.run()) return true;
    return false;
  }
}
