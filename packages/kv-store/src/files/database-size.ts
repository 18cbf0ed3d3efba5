import { statSync } from 'node:fs';
import type Database from 'better-sqlite3';

/** How far a database can grow before it needs more space on the disk. */
export interface FileSpace {
  /** Free pages inside the file. SQLite reuses them before it makes the file longer. */
  readonly reusableBytes: number;
  /** How much longer the file becomes at the next checkpoint of its write-ahead log. */
  readonly owedBytes: number;
}

/** The size of a database, from counters on its first page: cheap enough to read after each batch. */
export class DatabaseSize {
  readonly #file: string;
  readonly #pageBytes: number;
  readonly #pages: Database.Statement<[], number>;
  readonly #freePages: Database.Statement<[], number>;

  constructor(file: string, db: Database.Database) {
    this.#file = file;
    this.#pageBytes = Number(db.pragma('page_size', { simple: true }));
    this.#pages = db.prepare<[], number>('PRAGMA page_count').pluck();
    this.#freePages = db.prepare<[], number>('PRAGMA freelist_count').pluck();
  }

  /** The pages in use, without the free ones. */
  get usedBytes(): number {
    return this.fileBytes - this.#freeBytes;
  }

  /** All pages, including those that are still in the write-ahead log. */
  get fileBytes(): number {
    return (this.#pages.get() ?? 0) * this.#pageBytes;
  }

  get room(): FileSpace {
    const onDisk = statSync(this.#file, { throwIfNoEntry: false })?.size ?? 0;
    return { reusableBytes: this.#freeBytes, owedBytes: Math.max(this.fileBytes - onDisk, 0) };
  }

  get #freeBytes(): number {
    return (this.#freePages.get() ?? 0) * this.#pageBytes;
  }
}
