import type Database from 'better-sqlite3';

/** More rows in one statement save nothing more. */
const MAX_ROWS = 16;

/** Adds several rows with each statement, which takes half the time of one by one. Must run inside a transaction. */
export class RowInserter<Row extends readonly (string | number)[]> {
  readonly #db: Database.Database;
  readonly #insert: string;
  /** By the number of rows. */
  readonly #statements = new Map<number, Database.Statement<(string | number)[]>>();
  #values: (string | number)[] = [];
  #rows = 0;

  /** `insert` ends before `VALUES`. It needs `OR FAIL` or `OR IGNORE`, or SQLite would keep a journal for each statement. */
  constructor(db: Database.Database, insert: string) {
    this.#db = db;
    this.#insert = insert;
  }

  /** The row may be missing until `flush`. */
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
      statement = this.#db.prepare(`${this.#insert} VALUES ${Array(rows).fill(row)}`);
      this.#statements.set(rows, statement);
    }
    statement.run(...values);
  }

  /** Forgets the rows that a failed write has left. */
  discard(): void {
    this.#values = [];
    this.#rows = 0;
  }
}
