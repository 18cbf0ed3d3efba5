import { existsSync } from 'node:fs';
import { setImmediate } from 'node:timers';
import { assert } from '@metad/raft-core';
import type Database from 'better-sqlite3';
import { prepareVerifiedReads } from '../apply/checksums/row-checksums.ts';
import { STATE_FORMAT, STATE_READER_CONNECTION } from '../apply/tables/state-schema.ts';
import type { Version } from '../commands/version.ts';
import { limitCache, openForReading } from '../files/database.ts';
import { namingFile, StoreError } from '../files/store-error.ts';
import { type StateReader, StateView } from './state-view.ts';

/** A consistent view that stays open over several turns of the event loop. */
export interface StateCursor {
  readonly view: StateView;
  /** Runs `query`. A disk error names the file, as in other reads. */
  read<T>(query: (view: StateView) => T): T;
  /** Can be called more than once. */
  close(): void;
}

export interface StateSource extends StateReader {
  /**
   * Opens a read transaction on a connection of its own. The write-ahead log grows while the cursor is open, so close
   * it soon.
   */
  openCursor(): StateCursor;
}

interface ReaderOptions {
  /** Limits the cached pages. Default: 32 MiB. */
  readonly cacheBytes?: number;
  /** How long the calls of `readInTurn` share a transaction. Default: until the end of the event loop's turn. */
  readonly turnMs?: number;
}

/** The page cache of a cursor is small, because a cursor reads most pages once. */
const CURSOR_CACHE_BYTES = 2 * 1024 * 1024;

/** A read-only connection to state.db, for any thread. Reader and writer never wait for each other. */
export class StateDatabase implements StateSource {
  readonly #cacheBytes: number | undefined;
  readonly #turnMs: number | undefined;
  #connection: Connection;
  #isReading = false;
  /** Whether `readInTurn` has left a transaction open until the end of this turn. */
  #isTurnOpen = false;

  private constructor(file: string, { cacheBytes, turnMs }: ReaderOptions) {
    this.#cacheBytes = cacheBytes;
    this.#turnMs = turnMs;
    this.#connection = connect(file, cacheBytes);
  }

  /** Throws a StoreError if the file does not exist. The consensus thread creates it before it starts other threads. */
  static open(file: string, options: ReaderOptions = {}): StateDatabase {
    return new StateDatabase(file, options);
  }

  /** Switches to another file, after a snapshot was installed. Open cursors keep the old one. */
  reopen(file: string): void {
    assert(!this.#isReading, 'cannot reset the connection while a read is in progress');
    const before = this.#connection;
    this.#connection = connect(file, this.#cacheBytes);
    before.db.close();
  }

  read<T>(query: (view: StateView) => T): T {
    return this.#reading(() => {
      this.#endTransaction();
      try {
        return this.#runQuery(query);
      } finally {
        this.#endTransaction();
      }
    });
  }

  /**
   * Reads version `atLeast` or a newer one. The reads of one turn of the event loop share a transaction while its
   * version is at least `atLeast`, because starting and ending a transaction costs more than reading a leaf. The shared
   * transaction does not see later writes. So pass the newest version that any client may know, or a client could get
   * older data than it has already seen.
   */
  readInTurn<T>(atLeast: Version, query: (view: StateView) => T): T {
    return this.#reading(() => {
      const { transaction, view } = this.#connection;
      if (transaction.isOpen && view.version() < atLeast) this.#endTransaction();
      this.#endWithTurn();
      try {
        return this.#runQuery(query);
      } catch (error) {
        this.#endTransaction();
        throw error;
      }
    });
  }

  /**
   * Makes the next `readInTurn` see everything that is applied by now. `atLeast` can't ensure that for writes that
   * create no version, such as the reports of guests.
   */
  renewTurn(): void {
    assert(!this.#isReading, 'cannot reset the connection while a read is in progress');
    namingFile(this.#connection.file, () => this.#endTransaction());
  }

  /**
   * Opens a read transaction on a connection of its own, to page through many rows without blocking the thread. While
   * it is open, the write-ahead log grows with every write. So the caller must limit the time until `close`.
   */
  openCursor(): StateCursor {
    const { file } = this.#connection;
    const db = openConnection(file);
    try {
      return namingFile(file, () => {
        const view = new StateView(db, () => db.inTransaction);
        limitCache(db, CURSOR_CACHE_BYTES);
        prepareVerifiedReads(db)();
        db.exec('BEGIN');
        // The first read determines the version that the transaction sees.
        view.version();
        return { view, read: (query) => namingFile(file, () => query(view)), close: () => db.close() };
      });
    } catch (error) {
      db.close();
      throw error;
    }
  }

  close(): void {
    this.#connection.db.close();
  }

  #reading<T>(run: () => T): T {
    assert(!this.#isReading, 'reads must not be nested');
    this.#isReading = true;
    try {
      return namingFile(this.#connection.file, run);
    } finally {
      this.#isReading = false;
    }
  }

  #runQuery<T>(query: (view: StateView) => T): T {
    const { transaction, view, begin, verifyReads } = this.#connection;
    if (!transaction.isOpen) {
      verifyReads();
      begin.run();
      transaction.isOpen = true;
      view.renew();
    }
    const seen = query(view);
    assert(!(seen instanceof Promise), 'a read must not return a promise: its transaction ends first');
    return seen;
  }

  #endWithTurn(): void {
    if (this.#isTurnOpen) return;
    this.#isTurnOpen = true;
    const end = (): void => {
      this.#isTurnOpen = false;
      this.#endTransaction();
    };
    if (this.#turnMs === undefined) setImmediate(end);
    else setTimeout(end, this.#turnMs);
  }

  #endTransaction(): void {
    const { db, transaction, end } = this.#connection;
    if (!transaction.isOpen) return;
    transaction.isOpen = false;
    // SQLite ends the transaction by itself after a disk error.
    if (db.open && db.inTransaction) end.run();
  }
}

interface Connection {
  readonly file: string;
  readonly db: Database.Database;
  /** A query that fails ends the transaction. Asking SQLite before each query would add a tenth to its cost. */
  readonly transaction: { isOpen: boolean };
  readonly view: StateView;
  readonly verifyReads: () => void;
  readonly begin: Database.Statement<[]>;
  readonly end: Database.Statement<[]>;
}

function connect(file: string, cacheBytes: number | undefined): Connection {
  const db = openConnection(file);
  try {
    return namingFile(file, () => {
      const transaction = { isOpen: false };
      const view = new StateView(db, () => transaction.isOpen);
      limitCache(db, cacheBytes);
      const verifyReads = prepareVerifiedReads(db);
      return {
        file,
        db,
        transaction,
        view,
        verifyReads,
        begin: db.prepare('BEGIN'),
        end: db.prepare('COMMIT'),
      };
    });
  } catch (error) {
    db.close();
    throw error;
  }
}

function openConnection(file: string): Database.Database {
  if (!existsSync(file))
    throw new StoreError('io', `${file} does not exist: no node was ever started in this data directory`);
  return openForReading(file, STATE_FORMAT, STATE_READER_CONNECTION);
}
