import type Database from 'better-sqlite3';

/*
 * Releases up to 0.3.0 keep values in tables WITHOUT ROWID. There the whole row is the key of the B-tree, so a search
 * loads each large value that it passes. In the new layout a table has row ids, and its keys are in an index. That
 * stores each key twice, and costs a second lookup for each row that is read. A side table for large values is not an
 * option: 0.3.0 would ignore it and serve wrong values, and the digests would not show that.
 *
 * The layout is not part of the format. Every release can use both layouts, also mixed in one file, and a large
 * deletion by an old release recreates `data` in the old layout. So a node converts its state whenever it finds an old
 * table: after an upgrade, a snapshot or a restore. It does so with a StateCopy. All other copies keep the layout, so
 * they need no more disk space than their state.
 */

/**
 * The tables of the mappings stay WITHOUT ROWID, which is faster for small values. A mapping's value is only a few
 * paths, and the first read of each client scans its mapping.
 */
const MAPPING_TABLE = /^(mapping|kept_mapping_\d+)$/;

/** The tables of the attached database `schema` that have the old layout. */
export function tablesInOldLayout(db: Database.Database, schema = 'main'): string[] {
  return db
    .prepare<[string], string>('SELECT name FROM pragma_table_list WHERE schema = ? AND wr')
    .pluck()
    .all(schema)
    .filter((name) => !MAPPING_TABLE.test(name));
}
