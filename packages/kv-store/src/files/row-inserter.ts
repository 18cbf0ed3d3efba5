import type Database from 'better-sqlite3';

/** The maximum number of rows in one statement. Larger statements are not faster. */
const MAX_ROWS = 16;

type Column = string | number | null;

/**
 * Inserts several rows with each statement, which takes half the time of single inserts. Must run inside a transaction.
 */
export class RowInserter<Row extends readonly Column[]> {
  readonly #db: Database.Database;
  readonly #insert: string;
  readonly #onConflict: string;
  /** The prepared statements, by their number of rows. */
  readonly #statements = new Map<number, Database.Statement<Column[]>>();
  #values: Column[] = [];
  #rows = 0;

  /**
   * The SQL `insert` ends before `VALUES`. It needs `OR FAIL` or `OR IGNORE`, or SQLite would keep a journal for each
   * statement. `onConflict` follows the values.
   */
  constructor(db: Database.Database, insert: string, onConflict = '') {
    this.#db = db;
    this.#insert = insert;
    this.#onConflict = onConflict;
  }

  /** Queues a row. It may be missing in the table until `flush`. */
  add(...row: Row): void {
    this.#values.push(...row);
    if (++this.#rows === MAX_ROWS) this.flush();
  }

  flush(): void {
    const [values, rows] = [this.#values, this.#rows];
    if (rows === 0) return;
    this.discard();
    let statement = this.#statements.get(rows);
    if (statement === undefined) {
      const row = `(${Array(values.length / rows).fill('?')})`;
      statement = this.#db.prepare(`${this.#insert} VALUES ${Array(rows).fill(row)} ${this.#onConflict}`);
      this.#statements.set(rows, statement);
    }
    statement.run(...values);
  }

  /** Discards the queued rows of a failed write. */
  discard(): void {
    this.#values = [];
    this.#rows = 0;
  }
}
