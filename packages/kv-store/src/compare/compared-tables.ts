import type Database from 'better-sqlite3';
import { ASIDE_TABLE } from '../apply/tables/state-schema.ts';

/*
 * The rows that are equal on all healthy nodes at one index of the log: every column of every table below, and the
 * position. Nothing that looks unused is left out. A row's version below `version_floor` and the rows of an expired
 * version still decide whether an undo is refused. The commands themselves purge and erase rows, so all nodes do that at
 * the same entry.
 *
 * Healthy nodes differ only in how they store these rows: in the layout of tables, row ids, the order of columns, the
 * text of the schema, and free pages. Tables that are not listed here describe the file, as a snapshot's manifest does.
 * compared-tables.test.ts fails if the state gets a table or a column that is missing here.
 */

/** `bytes` is a TEXT or a BLOB, and may be NULL. */
type ColumnType = 'integer' | 'bytes';

export interface ComparedTable {
  /** The columns of the primary key, in its order. */
  readonly key: readonly string[];
  readonly columns: { readonly [name: string]: ColumnType };
}

const TREE: ComparedTable = {
  key: ['path'],
  columns: { path: 'bytes', hidden: 'integer', value: 'bytes', version: 'integer' },
};

/** Nodes of two releases compare their hashes. So a change here needs a new feature level. */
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

/** The tables above, then the aside tables of the attached database `schema` in the order of their names. */
export function comparedTables(db: Database.Database, schema = 'main'): Map<string, ComparedTable> {
  const aside = db
    .prepare<[], string>(`SELECT name FROM ${schema}.sqlite_schema WHERE type = 'table' ORDER BY name`)
    .pluck()
    .all()
    .filter((name) => ASIDE_TABLE.test(name));
  return new Map([...Object.entries(COMPARED_TABLES), ...aside.map((name) => [name, TREE] as const)]);
}
