import type Database from 'better-sqlite3';
import { ASIDE_TABLE } from '../apply/tables/state-schema.ts';

/*
 * To detect damaged data, the nodes hash their SQLite databases at the same index of the Raft log, and compare the
 * hashes. This file lists the tables and columns that are hashed; state-schema.ts explains them. The hash also covers
 * the node's position in the log.
 *
 * Columns that look unused are included too. For example, the rows of an expired version still decide whether an undo
 * is refused. Old rows are deleted only by commands of the log, so all nodes delete them at the same index.
 *
 * The hash omits what may differ between healthy nodes: table layout, row ids, column order, the text of the schema,
 * free pages, checksums, and tables that describe the file itself, such as a snapshot's manifest. compared-tables.test.ts fails
 * if the state gets a table or a column that is missing here.
 */

/** `bytes` is a TEXT or a BLOB, and may be NULL. */
type ColumnType = 'integer' | 'bytes';

export interface ComparedTable {
  /** The columns of the primary key, in its order. */
  readonly key: readonly string[];
  readonly columns: { readonly [name: string]: ColumnType };
}

/** The columns of a table that stores a tree, with one row for each path. */
const TREE: ComparedTable = {
  key: ['path'],
  columns: { path: 'bytes', hidden: 'integer', value: 'bytes', version: 'integer' },
};

/**
 * During an upgrade, nodes of two releases compare their hashes. So a change here needs a new feature level, which
 * takes effect only when all nodes support it.
 */
export const COMPARED_TABLES = {
  data: TREE,
  mapping: TREE,
  rules: { key: ['host'], columns: { host: 'bytes', rules: 'bytes', version: 'integer' } },
  registry: {
    key: ['kind', 'name'],
    columns: { kind: 'bytes', name: 'bytes', version: 'integer', touched: 'integer', value: 'bytes' },
  },
  settings: { key: ['name'], columns: { name: 'bytes', value: 'bytes' } },
  requests: {
    key: ['number'],
    columns: { number: 'integer', key: 'bytes', digest: 'bytes', version: 'integer', time: 'integer' },
  },
  history: {
    key: ['version'],
    columns: { version: 'integer', time: 'integer', author: 'bytes', bytes: 'integer', changes: 'bytes' },
  },
  undo: {
    key: ['version'],
    columns: { version: 'integer', time: 'integer', author: 'bytes', bytes: 'integer', expired: 'integer' },
  },
  kept: {
    key: ['version', 'kind', 'name'],
    columns: { version: 'integer', kind: 'bytes', name: 'bytes', removed: 'integer', before: 'bytes' },
  },
} as const satisfies { readonly [table: string]: ComparedTable };

/**
 * Returns all tables to hash in the database `schema`: those above, and then its aside tables by name. An aside table
 * keeps the rows of one very large deletion, so that it can be undone.
 */
export function comparedTables(db: Database.Database, schema = 'main'): Map<string, ComparedTable> {
  const aside = db
    .prepare<[], string>(`SELECT name FROM ${schema}.sqlite_schema WHERE type = 'table' ORDER BY name`)
    .pluck()
    .all()
    .filter((name) => ASIDE_TABLE.test(name));
  return new Map([...Object.entries(COMPARED_TABLES), ...aside.map((name) => [name, TREE] as const)]);
}
