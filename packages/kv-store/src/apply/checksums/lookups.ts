import type Database from 'better-sqlite3';
import { columnsOf } from './checksum-columns.ts';
import { damagedIndex, defineFunctions } from './row-checksums.ts';
import { isIndexedTwice, SECOND_INDEXES } from './second-indexes.ts';

/*
 * A checksum cannot protect a row that a lookup fails to find. But a binary search that one damaged entry misleads ends
 * right beside that entry, and a scan that it cuts short ends on it. So these lookups also verify the edges: the entries
 * on both sides of a miss or a range. They do so in the same statement, in parts of a UNION ALL that return no rows.
 *
 * An entry is damaged if its key is wrong, or if it is out of order, because a damaged pointer in its page leads to
 * another intact entry. A page's number of entries and its pointers to other pages cannot be verified in this way:
 * see second-indexes.ts.
 */

/** The parameters of the lookups. The table `registry` needs `kind`. A range does not include `to`. */
type Key = { readonly kind?: string; readonly key: string };
type Range = { readonly kind?: string; readonly from: string; readonly to: string; readonly limit: number };

/** The `limit` of a whole range. */
export const ALL_ROWS = Number.MAX_SAFE_INTEGER;

/**
 * Prepares lookups that throw a StoreError `damaged` instead of missing a row. Each `select` is a query that ends with
 * `WHERE` or `AND`, so that a condition on the key can follow.
 */
export class Lookups {
  readonly #db: Database.Database;
  readonly #table: string;
  /** The last column of the key. */
  readonly #name: string;
  /** Also false if one of the table's aside tables has none, because an undo can make that the table. */
  readonly #hasRowIds: boolean;

  constructor(db: Database.Database, table: 'data' | 'mapping' | 'registry' | 'settings') {
    defineFunctions(db);
    this.#db = db;
    this.#table = table;
    this.#name = columnsOf(table).key.at(-1) ?? '';
    const withoutRowIds = "SELECT 1 FROM pragma_table_list WHERE schema = 'main' AND wr AND instr(name, ?)";
    this.#hasRowIds = table !== 'mapping' && db.prepare(withoutRowIds).get(table) === undefined;
  }

  /**
   * Run the statement with `get`, which skips the verification if the row exists. A second index replaces the edges, so
   * that a damaged neighbor does not fail the lookups of rows that have never existed.
   */
  one<Row>(select: string): Database.Statement<Key, Row> {
    const edges = `coalesce(${this.#edgeBefore(':key')}, ${this.#edgeAfter(':key', ':key')})`;
    const checks = `iif(${isIndexedTwice(this.#table)}, ${this.#hidden('BETWEEN :key AND :key')}, ${edges})`;
    return this.#db.prepare(`${this.#rows(select, '= :key')} UNION ALL ${this.#noRows(select, checks)}`);
  }

  /** Returns 1 if a range of `registry` has a row, and otherwise 0. It verifies only a miss, so a damaged row counts as a row. */
  any(): Database.Statement<Omit<Range, 'limit'>, 0 | 1> {
    const [, condition = 'false'] = SECOND_INDEXES[this.#table] ?? [];
    const exists = (where: string) =>
      `EXISTS (${this.#rows(`SELECT 1 FROM main.${this.#table} WHERE ${where}`, `>= :from AND ${this.#name} < :to`)})`;
    const sql = `SELECT CASE WHEN ${exists('')} THEN 1
      WHEN ${isIndexedTwice(this.#table)} THEN ${exists(`${condition} AND`)}
      ELSE coalesce(${this.#edgeBefore(':from')}, ${this.#edgeAfter(':from', ':to')}, 0) END`;
    return this.#db.prepare<Omit<Range, 'limit'>, 0 | 1>(sql).pluck();
  }

  /**
   * The first selected column must be the key. With `withKey`, the row of the parameter `key` comes first, if the lookup
   * finds it.
   */
  range<Row extends readonly [string, ...unknown[]]>(
    select: string,
    { withKey = false } = {},
  ): (range: Range & Partial<Key>) => Row[] {
    const parts = [
      ...(withKey ? [this.#rows(select, '= :key')] : []),
      this.#noRows(
        select,
        `coalesce(${this.#edgeBefore(':from')}, ${this.#hidden(`>= :from AND ${this.#name} < :to`, 'CAST(:limit AS INTEGER)')})`,
      ),
      `SELECT * FROM (${this.#rows(select, `>= :from AND ${this.#name} < :to`)} ORDER BY ${this.#name})`,
      this.#noRows(select, this.#edgeAfter(':from', ':to')),
    ];
    // One more row shows whether the last one is in order. A single row is often all that its reader may see.
    const limit = 'CAST(:limit AS INTEGER) + (:limit > 1)';
    const statement = this.#db.prepare<Range, Row>(`${parts.join(' UNION ALL ')} LIMIT ${limit}`).raw();
    return (range) => {
      const rows = statement.all(range);
      let last = range.key ?? range.from;
      for (const [i, [key]] of rows.entries()) {
        if (typeof key !== 'string') damagedIndex(this.#db);
        // JavaScript's comparison is faster, and differs only for characters beyond U+FFFF.
        if (!(key > last || (i === 0 && key === last) || follows(key, last))) damagedIndex(this.#db);
        last = key;
      }
      if (rows.length > range.limit) rows.pop();
      return rows;
    };
  }

  #rows(select: string, comparison: string): string {
    // Without the plus, SQLite inspects the value of the parameter, and so compiles the statement again for each run.
    return `${select} ${this.#table === 'registry' ? 'kind = +:kind AND' : ''} ${this.#name} ${comparison}`;
  }

  #noRows(select: string, edges: string): string {
    // The inner query provides `checksum` while the table does not have that column yet.
    return this.#rows(
      select,
      `= (SELECT ${edges} ${this.#hasRowIds ? '' : 'FROM (SELECT NULL AS checksum)'})`,
    );
  }

  /** An expression that throws if the second index has more of these rows than the first, and is NULL otherwise. */
  #hidden(comparison: string, limit = '1'): string {
    const [, condition] = SECOND_INDEXES[this.#table] ?? [];
    if (condition === undefined) return 'NULL';
    const first = (where: string) =>
      `(SELECT count(*) FROM (${this.#rows(`SELECT 1 FROM main.${this.#table} WHERE ${where}`, comparison)} LIMIT ${limit}))`;
    return `iif(${first(`${condition} AND`)} > ${first('')}, damaged_index())`;
  }

  #edgeBefore(from: string): string {
    return this.#edge(`(${this.#key()}) < ${this.#bound(from)}`, 'DESC');
  }

  /** The plus makes SQLite walk to `to`, as the query does. A search for `to` could pass the entry at which that stopped. */
  #edgeAfter(from: string, to: string): string {
    return this.#edge(
      `(${this.#key()}) >= ${this.#bound(from)} AND (${this.#key('+')}) >= ${this.#bound(to)}`,
      'ASC',
    );
  }

  #key(prefix = '', suffix = ''): string {
    return columnsOf(this.#table)
      .key.map((column) => `${prefix}${column} ${suffix}`)
      .join();
  }

  /** See `#rows` for the plus. */
  #bound(name: string): string {
    return this.#table === 'registry' ? `(+:kind, ${name})` : `+${name}`;
  }

  /** An expression that throws if the first entry that meets the condition is damaged, and is NULL otherwise. */
  #edge(condition: string, direction: 'ASC' | 'DESC'): string {
    const [table, key] = [`main.${this.#table}`, `(${this.#key('edge.')})`];
    // The condition alone would skip an entry whose key has become NULL.
    const hasKey = `ifnull(${columnsOf(this.#table).key.join(' || ')}, damaged_index()) IS NOT NULL`;
    const first = `WHERE ${hasKey} AND ${condition} ORDER BY ${this.#key('', direction)} LIMIT 1`;
    // A table with row ids has a second copy of each key. Comparing the two needs no call into JavaScript, and reads no
    // value, which may be large or damaged.
    const isIntact = this.#hasRowIds
      ? `(SELECT ${this.#key()} FROM ${table} WHERE rowid = edge.rowid) IS ${key}`
      : `verify_row(checksum, ${columnsOf(this.#table).columns})`;
    const isOutOfOrder = `(SELECT ${this.#key()} FROM ${table} ${first} OFFSET 1) ${direction === 'ASC' ? '<=' : '>='} ${key}`;
    return `(SELECT iif(NOT ${isIntact} OR ${isOutOfOrder}, damaged_index()) FROM ${table} AS edge ${first})`;
  }
}

/** Whether `key` follows `last` in the order of SQLite, which compares their bytes in UTF-8. */
export function follows(key: string, last: string): boolean {
  return Buffer.compare(Buffer.from(key), Buffer.from(last)) > 0;
}
