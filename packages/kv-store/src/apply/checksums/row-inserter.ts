import type Database from 'better-sqlite3';
import { columnsOf } from './checksum-columns.ts';
import { checksumWriterOf } from './checksum-writer.ts';
import { checksumOf } from './row-checksums.ts';

/** The maximum number of rows in one statement. Larger statements are not faster. */
const MAX_ROWS = 16;

type Column = string | number | Buffer | null;

/**
 * Inserts rows into a table of the state, together with their checksums. A `Row` has the columns in the order of
 * checksum-columns.ts. Must run inside a transaction.
 */
export class RowInserter<Row extends readonly Column[]> {
  readonly #db: Database.Database;
  readonly #table: string;
  readonly #replaces: boolean;
  /** The prepared statements, by their number of rows. That number is negative for a table without checksums. */
  readonly #statements = new Map<number, Database.Statement<Column[]>>();
  #rows: Row[] = [];

  /**
   * With `replaces`, a row replaces the row with the same key. Otherwise such a row is an error, and an insert is faster,
   * because SQLite keeps no journal for it.
   */
  constructor(db: Database.Database, table: string, { replaces = false } = {}) {
    this.#db = db;
    this.#table = table;
    this.#replaces = replaces;
  }

  insert(...row: Row): void {
    this.#write([row]);
  }

  /** Queues a row, because one statement for several rows is faster. The row may be missing in the table until `flush`. */
  add(...row: Row): void {
    if (this.#rows.push(row) === MAX_ROWS) this.flush();
  }

  flush(): void {
    if (this.#rows.length > 0) this.#write(this.#rows.splice(0));
  }

  /** Discards the queued rows of a failed write. */
  discard(): void {
    this.#rows = [];
  }

  #write(rows: readonly Row[]): void {
    const checksums = checksumWriterOf(this.#db);
    const values: Column[] = [];
    for (const row of rows) {
      values.push(...row);
      if (checksums) values.push(checksums.count(checksumOf(row)));
    }
    const id = checksums ? rows.length : -rows.length;
    (this.#statements.get(id) ?? this.#prepare(id)).run(...values);
  }

  #prepare(id: number): Database.Statement<Column[]> {
    const { key, columns } = columnsOf(this.#table);
    const names = id > 0 ? [...columns, 'checksum'] : columns;
    const updates = columns.slice(key.length).map((name) => `${name} = excluded.${name}`);
    if (id > 0) updates.push('checksum = excluded.checksum + remove_checksum(checksum)');
    // Without OR FAIL, SQLite would keep a journal for each statement.
    const statement = this.#db.prepare<Column[]>(
      `INSERT OR FAIL INTO main.${this.#table} (${names}) VALUES ${Array(Math.abs(id)).fill(`(${names.map(() => '?')})`)}
       ${this.#replaces ? `ON CONFLICT DO UPDATE SET ${updates}` : ''}`,
    );
    this.#statements.set(id, statement);
    return statement;
  }
}
