import type Database from 'better-sqlite3';
import { setPragmas } from './pragmas.ts';

/**
 * The row that `wal_checkpoint` returns: whether another connection blocked it, all pages of the log, and moved pages.
 */
export type WalRow = readonly [busy: number, pages: number, moved: number];

/**
 * Moves a database's write-ahead log into its main file, and syncs both. SQLite's own automatic checkpoints ignore disk
 * errors; these throw them.
 */
export class Checkpoints {
  readonly #look: Database.Statement<[], WalRow>;
  readonly #move: Database.Statement<[], WalRow>;
  readonly #truncate: Database.Statement<[], WalRow>;
  /** Length of the log at the last attempt. Readers may have kept some of these pages from being moved. */
  #attemptedPages = 0;

  constructor(db: Database.Database) {
    // On macOS, fsync leaves data in the drive's cache, and the log is overwritten after a checkpoint. Other systems ignore this.
    setPragmas(db, 'checkpoint_fullfsync = ON');
    this.#look = db.prepare<[], WalRow>('PRAGMA wal_checkpoint(NOOP)').raw();
    // PASSIVE does not wait: pages that readers still need stay in the log.
    this.#move = db.prepare<[], WalRow>('PRAGMA wal_checkpoint(PASSIVE)').raw();
    this.#truncate = db.prepare<[], WalRow>('PRAGMA wal_checkpoint(TRUNCATE)').raw();
  }

  /** The number of pages that can be moved, without those that readers blocked at the last attempt. */
  get waitingPages(): number {
    const [, pages, moved] = this.#look.get() ?? [0, 0, 0];
    // After all pages were moved, the next write starts the log again from its beginning.
    if (pages < this.#attemptedPages) this.#attemptedPages = 0;
    return pages - Math.max(moved, this.#attemptedPages);
  }

  /** The length of the log, with pages that were moved. It starts again only when a write finds all pages moved. */
  get pages(): number {
    return this.#look.get()?.[1] ?? 0;
  }

  /** Moves the log if at least `pages` are waiting. */
  runBeyond(pages: number): void {
    if (this.waitingPages >= pages) this.run();
  }

  /** Moves the log. Returns false if a reader or the writer kept some pages from being moved. */
  run(): boolean {
    const [, pages, moved] = this.#move.get() ?? [0, 0, 0];
    this.#attemptedPages = pages;
    return moved === pages;
  }

  /**
   * Moves the log and truncates its file. Waits for readers up to the busy timeout of its connection, and the writer
   * waits meanwhile. Returns false if a reader was in the way.
   */
  truncate(): boolean {
    const [busy = 1] = this.#truncate.get() ?? [];
    return busy === 0;
  }

  /** Call this after another connection has run a checkpoint. */
  noteAttempt(): void {
    this.#attemptedPages = this.pages;
  }

  /** Repeats `run` while the writer adds pages. Returns whether all pages were moved in the end. */
  runToEnd(maxRounds: number): boolean {
    for (let round = 1; round <= maxRounds; round++) if (this.run()) return true;
    return false;
  }
}
