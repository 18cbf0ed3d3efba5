import type Database from 'better-sqlite3';
import { SECOND_INDEXES_LEVEL } from '../../commands/feature-level.ts';

/*
 * A flipped bit in a page's number of entries, or in its pointer to another page, hides intact entries of an index. A
 * hidden range, tenant or session mode would widen access. So from `SECOND_INDEXES_LEVEL` on, these rows are in a second
 * index, and `Lookups` compares the two. The data has none, because that would store each path a third time.
 */

const KINDS = 'address file host network profile range session tenant tenants unnamed'.split(' ');

/** The rows of each table that the index has. SQLite uses the index only for queries that repeat the condition. */
export const SECOND_INDEXES: { readonly [table: string]: readonly [key: string, condition: string] } = {
  // For `IN`, SQLite would build a temporary table in each statement. The plus keeps it from rewriting this as `IN`.
  registry: ['kind, name', `(${KINDS.map((kind) => `+kind = '${kind}'`).join(' OR ')})`],
  // Leases change too often, and are not read through `Lookups`.
  settings: ['name', "(+name < 'lease/' OR +name >= 'lease0')"],
};

/** An expression that is true if the table's second index exists, and covers the parameter `kind`, or else `key`. */
export function isIndexedTwice(table: string): string {
  const [, condition] = SECOND_INDEXES[table] ?? [];
  if (condition === undefined) return 'false';
  const isCovered = condition.replaceAll('+kind', '+:kind').replaceAll('+name', '+:key');
  return `${isCovered} AND (SELECT feature_level FROM main.state WHERE id = 1) >= ${SECOND_INDEXES_LEVEL}`;
}

export function addSecondIndexes(db: Database.Database): void {
  for (const [table, [key, condition]] of Object.entries(SECOND_INDEXES))
    db.exec(`CREATE INDEX IF NOT EXISTS main.${table}_by_key ON ${table} (${key}) WHERE ${condition}`);
}

export function hasSecondIndexes(db: Database.Database, schema = 'main'): boolean {
  return (
    db
      .prepare(
        `SELECT 1 FROM ${schema}.sqlite_schema WHERE name GLOB '*_by_key' AND tbl_name IN ('registry', 'settings')`,
      )
      .get() !== undefined
  );
}
