import type Database from 'better-sqlite3';
import { ownDefinitions } from '../../files/schema.ts';
import { STATE_FORMAT } from './state-schema.ts';

/*
 * The files of releases up to 0.3.0 keep values in tables WITHOUT ROWID. There the whole row is the key of the B-tree, so
 * a search loads each large value that it passes. In the new layout a table has row ids, and its keys are in an index.
 * That stores each key twice, and costs a second lookup for each row that is read.
 *
 * The layout is not part of the format: a node can use both layouts, also mixed in one file. Only a restore converts
 * the tables. Snapshots and backups keep the layout, so they need no more disk space than their state.
 */

/**
 * The tables of the mappings stay WITHOUT ROWID, which is faster for small values. A mapping's value is only a few
 * paths, and the first read of each client scans its mapping.
 */
const MAPPING_TABLE = /^(mapping|kept_mapping_\d+)$/;

export function tablesInOldLayout(db: Database.Database, schema = 'main'): string[] {
  return db
    .prepare<[string], string>('SELECT name FROM pragma_table_list WHERE schema = ? AND wr')
    .pluck()
    .all(schema)
    .filter((name) => !MAPPING_TABLE.test(name));
}

/** Gives all tables the new layout, which can take twice the space. Nothing else may have the file open. */
export function convertLayout(db: Database.Database): void {
  const old = tablesInOldLayout(db);
  const columnsOf = db
    .prepare<[string], string>('SELECT group_concat(name) FROM pragma_table_info(?)')
    .pluck();
  for (const [name, sql] of ownDefinitions(db, STATE_FORMAT)) {
    // The index was dropped with its table.
    if (old.includes(/^(\w+)_by_(?:host|key)$/.exec(name)?.[1] ?? '')) db.exec(sql);
    if (!old.includes(name)) continue;
    db.exec(`ALTER TABLE ${name} RENAME TO unconverted; ${sql}`);
    db.exec(`INSERT INTO ${name} SELECT ${columnsOf.get(name)} FROM unconverted; DROP TABLE unconverted`);
  }
}
