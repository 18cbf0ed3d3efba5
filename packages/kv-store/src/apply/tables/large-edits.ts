import type Database from 'better-sqlite3';
import { ROOT, rangeBelow } from '../../commands/path.ts';
import type { TreeName } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';
import { subtractChecksums, withPlainTable } from '../checksums/checksum-writer.ts';
import { asideTable, asideTables, dropAside } from '../history/aside-tables.ts';
import type { KeptWriter } from '../history/kept-values.ts';
import { createTreeTable } from './state-schema.ts';

/** All nodes must have the same limits, or their rows would differ. */
export interface LargeLimits {
  /** A change of more rows or bytes is large: the node applies it in a worker thread. */
  readonly rows: number;
  readonly bytes: number;
  /** The maximum number of changed leaves that are reported to readers by name. */
  readonly names: number;
}

export const LARGE_LIMITS: LargeLimits = { rows: 10_000, bytes: 8 * 1024 * 1024, names: 100_000 };

export interface RowSum {
  readonly rows: number;
  /** The total length of the rows' paths and values. */
  readonly bytes: number;
}

/** `from` is inclusive, `to` is exclusive. */
interface Range {
  readonly from: string;
  readonly to: string;
}

/** Rows that `putBack` has restored. */
export interface RestoredRows {
  /** All paths; null if there are more than `LargeLimits.names`. */
  readonly paths: readonly string[] | null;
  /** Paths that were hidden. The rows below them may not exist anymore. */
  readonly hidden: readonly string[];
  /** Paths that the tree already had, with the same value as the restored row. */
  readonly unchanged: ReadonlySet<string>;
}

export interface LargeRecording {
  readonly version: Version;
  /** Counts the removed rows; null if they are not kept. */
  readonly keptWriter: KeptWriter | null;
}

/**
 * Removes any number of rows of one tree, and restores them, without handling them one by one. For an undo, removed
 * rows are kept in a table of their own, the aside table. If most rows of the tree are removed, the tree's table itself
 * becomes the aside table, and the remaining rows are moved to a new table. So deleting everything moves no row. The
 * caller must update the column `hidden`, which says whether a path has rows below it.
 */
export class LargeEdits {
  readonly #db: Database.Database;
  readonly #tree: TreeName;
  readonly #limits: LargeLimits;
  readonly #any: Database.Statement<[from: string, to: string]>;
  readonly #measure: Database.Statement<[from: string, to: string, maxRows: number], RowSum>;

  constructor(db: Database.Database, tree: TreeName, limits: LargeLimits) {
    this.#db = db;
    this.#tree = tree;
    this.#limits = limits;
    this.#any = db.prepare(`SELECT 1 FROM main.${tree} WHERE path >= ? AND path < ? LIMIT 1`);
    // With a bare parameter as its limit, SQLite would compile the statement again for each call.
    this.#measure = db.prepare(
      `SELECT count(*) AS rows, coalesce(sum(bytes), 0) AS bytes FROM (
         SELECT octet_length(path) + octet_length(value) AS bytes FROM main.${tree} WHERE path >= ? AND path < ?
         LIMIT CAST(? AS INTEGER))`,
    );
  }

  /** Measures at most `maxRows` rows below a path. */
  measure(path: string, maxRows: number): RowSum {
    const range = rangeBelow(path);
    // Most paths have no rows below them, and the sum costs three times as much as this query.
    return this.#any.get(range.from, range.to) ? this.#measureRange(range, maxRows) : { rows: 0, bytes: 0 };
  }

  /**
   * Removes all rows below the paths, except the paths in `except`. Returns the removed leaves that were not hidden;
   * null if there are more than `LargeLimits.names`.
   */
  removeBelow(
    paths: readonly string[],
    except: ReadonlySet<string>,
    { version, keptWriter }: LargeRecording,
  ): readonly string[] | null {
    const db = this.#db;
    const ranges = disjoint(paths.map(rangeBelow));
    const removedLeaves = this.#leavesIn(ranges, except);
    const sums = ranges.map((range) => this.#measureRange(range, Number.MAX_SAFE_INTEGER));
    const keepsRemovedRows =
      keptWriter !== null && sums.every(({ rows, bytes }) => keptWriter.reserve(rows, bytes));
    const removedRows = sums.reduce((sum, { rows }) => sum + rows, 0);
    db.exec('CREATE TEMP TABLE spared (path TEXT PRIMARY KEY) WITHOUT ROWID');
    const spare = db.prepare<[string]>('INSERT OR IGNORE INTO spared (path) VALUES (?)');
    for (const path of except) spare.run(path);
    const aside = asideTable(this.#tree, version);
    withPlainTable(db, this.#tree, () => {
      if (this.#countRows(this.#tree) < 2 * removedRows) {
        // More than half of the rows are removed, so it is cheaper to move those that stay.
        db.exec(`ALTER TABLE ${this.#tree} RENAME TO ${aside}`);
        createTreeTable(db, this.#tree);
        this.#move(gapsBetween(ranges), aside, this.#tree);
        this.#moveSpared(aside);
        if (!keepsRemovedRows) dropAside(db, aside);
      } else if (keepsRemovedRows) {
        createTreeTable(db, this.#tree, aside);
        this.#move(ranges, this.#tree, aside);
        this.#moveSpared(aside);
      } else {
        // Does not copy the rows, because there may be no space for that.
        const rows = `${this.#tree} WHERE path >= ? AND path < ? AND path NOT IN (SELECT path FROM spared)`;
        for (const { from, to } of ranges) {
          subtractChecksums(db, rows, from, to);
          db.prepare(`DELETE FROM ${rows}`).run(from, to);
        }
      }
    });
    db.exec('DROP TABLE spared');
    return removedLeaves;
  }

  hasAside(removedBy: Version): boolean {
    return asideTables(this.#db, removedBy).some(({ tree }) => tree === this.#tree);
  }

  /**
   * Restores the rows that a version removed, unchanged. They replace current rows with the same path. The smaller of
   * the two tables is copied into the larger one, which then is the tree's table.
   */
  putBack(removedBy: Version): RestoredRows {
    const aside = asideTable(this.#tree, removedBy);
    const isTreeSmaller = this.#countRows(this.#tree) < this.#countRows(aside);
    const [from, to] = isTreeSmaller ? [this.#tree, aside] : [aside, this.#tree];
    const select = (rest: string) => this.#db.prepare<[], string>(`SELECT path FROM ${rest}`).pluck().all();
    const paths = select(`${aside} ORDER BY path LIMIT ${this.#limits.names + 1}`);
    const returned = {
      paths: paths.length > this.#limits.names ? null : paths,
      hidden: select(`${aside} WHERE hidden = 1 ORDER BY path`),
      // CROSS JOIN makes SQLite scan the first table, which is the smaller one.
      unchanged: new Set(select(`${from} AS a CROSS JOIN ${to} AS b USING (path) WHERE a.value = b.value`)),
    };
    withPlainTable(this.#db, this.#tree, () => {
      subtractChecksums(this.#db, `${this.#tree} WHERE path IN (SELECT path FROM ${aside})`);
      this.#db.exec(
        `INSERT OR ${isTreeSmaller ? 'IGNORE' : 'REPLACE'} INTO ${to} SELECT * FROM ${from}; DROP TABLE ${from}`,
      );
      if (isTreeSmaller) this.#db.exec(`ALTER TABLE ${aside} RENAME TO ${this.#tree}`);
    });
    return returned;
  }

  #leavesIn(ranges: readonly Range[], except: ReadonlySet<string>): readonly string[] | null {
    const rows = `SELECT path FROM main.${this.#tree} WHERE path >= ? AND path < ? AND hidden = 0`;
    const statement = this.#db.prepare<[string, string], string>(rows).pluck();
    const found: string[] = [];
    for (const { from, to } of ranges) {
      for (const path of statement.iterate(from, to)) {
        if (except.has(path)) continue;
        if (found.length === this.#limits.names) return null;
        found.push(path);
      }
    }
    return found;
  }

  #measureRange({ from, to }: Range, maxRows: number): RowSum {
    return this.#measure.get(from, to, maxRows) ?? { rows: 0, bytes: 0 };
  }

  #countRows(table: string): number {
    return this.#db.prepare<[], number>(`SELECT count(*) FROM main.${table}`).pluck().get() ?? 0;
  }

  #move(ranges: readonly Range[], from: string, to: string): void {
    const rows = `FROM ${from} WHERE path >= ? AND path < ?`;
    for (const sql of [`INSERT INTO ${to} SELECT * ${rows}`, `DELETE ${rows}`]) {
      const statement = this.#db.prepare<[string, string]>(sql);
      for (const range of ranges) statement.run(range.from, range.to);
    }
  }

  #moveSpared(aside: string): void {
    const spared = `FROM ${aside} WHERE path IN (SELECT path FROM spared)`;
    this.#db.exec(`INSERT INTO ${this.#tree} SELECT * ${spared}; DELETE ${spared}`);
  }
}

/** All paths except the root, which has no row. */
const EVERYTHING: Range = rangeBelow(ROOT);

/** Sorts ranges, and drops those that are inside another one. */
function disjoint(ranges: readonly Range[]): Range[] {
  const found: Range[] = [];
  const sorted = [...ranges].sort((a, b) => Buffer.compare(Buffer.from(a.from), Buffer.from(b.from)));
  for (const range of sorted) {
    const last = found.at(-1);
    if (last === undefined || Buffer.compare(Buffer.from(range.from), Buffer.from(last.to)) >= 0)
      found.push(range);
  }
  return found;
}

function gapsBetween(ranges: readonly Range[]): Range[] {
  const starts = [EVERYTHING.from, ...ranges.map(({ to }) => to)];
  const ends = [...ranges.map(({ from }) => from), EVERYTHING.to];
  return starts.map((from, i) => ({ from, to: ends[i] ?? EVERYTHING.to }));
}
