import type Database from 'better-sqlite3';

/*
 * Releases up to 0.3.0 keep values in tables WITHOUT ROWID. There the whole row is the key of the B-tree, so a search
 * loads each large value that it passes. With row ids, the keys have an index of their own. Every release can use both
 * layouts, also mixed in one file.
 */

/** A row of `sqlite_schema`. */
export interface TableDefinition {
  readonly name: string;
  readonly sql: string;
}

/** A mapping's value is a few paths, and each first read scans the mappings. So they stay WITHOUT ROWID, which is faster. */
const MAPPING_TABLE = /^(mapping|kept_mapping_\d+)$/;

/** The statement that creates a table with the same columns and key, in the new layout. */
export function inNewLayout({ name, sql }: TableDefinition): string {
  return MAPPING_TABLE.test(name) ? sql : sql.replace(/,\s*WITHOUT ROWID\s*$/, '');
}

/** Whether `inNewLayout` would change a table of the state. */
export function hasOldLayout(db: Database.Database): boolean {
  return db
    .prepare<[], TableDefinition>("SELECT name, sql FROM main.sqlite_schema WHERE type = 'table'")
    .all()
    .some((table) => inNewLayout(table) !== table.sql);
}
