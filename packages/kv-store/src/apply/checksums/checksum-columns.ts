import type Database from 'better-sqlite3';
import { addNullColumn } from '../../files/schema.ts';

/**
 * The key of each table, and the other columns that the checksum of a row covers: see row-checksums.ts. The names and
 * their order are part of the file format. The digest and the membership in `state` have their own checks.
 */
const CHECKSUMMED: { readonly [table: string]: readonly [key: string, content: string] } = {
  data: ['path', 'hidden value version'],
  mapping: ['path', 'hidden value version'],
  rules: ['host', 'rules version'],
  registry: ['kind name', 'version touched value'],
  settings: ['name', 'value'],
  requests: ['number', 'key digest version time'],
  history: ['version', 'time author bytes changes'],
  undo: ['version', 'time author bytes expired'],
  kept: ['version kind name', 'removed before'],
  state: [
    'id',
    'applied_term applied_leader applied_index version feature_level version_floor history_start',
  ],
};

export interface ChecksummedTable {
  readonly name: string;
  readonly key: readonly string[];
  /** Includes the key. */
  readonly columns: readonly string[];
  readonly isAside: boolean;
}

export function columnsOf(table: string): Pick<ChecksummedTable, 'key' | 'columns'> {
  const [key = [], content = []] = CHECKSUMMED[table]?.map((list) => list.split(' ')) ?? [];
  return { key, columns: [...key, ...content] };
}

/** The tables of the attached database `schema` that have checksums or will get them, in the order of their names. */
export function checksummedTables(db: Database.Database, schema = 'main'): ChecksummedTable[] {
  const names = db.prepare<[], string>(`SELECT name FROM ${schema}.sqlite_schema ORDER BY name`).pluck();
  return names.all().flatMap((name) => {
    // An aside table has the columns of its tree: see aside-tables.ts.
    const tree = /^kept_(data|mapping)_\d+$/.exec(name)?.[1];
    if (!Object.hasOwn(CHECKSUMMED, tree ?? name)) return [];
    return [{ name, ...columnsOf(tree ?? name), isAside: tree !== undefined }];
  });
}

/** Returns a row if the state has checksums. It looks at two tables, so that one damaged definition can't hide that. */
export function checksumsQuery(schema: string): string {
  return `SELECT 1 FROM ${schema}.sqlite_schema WHERE name IN ('data', 'state') AND instr(sql, 'checksum')`;
}

export function hasChecksums(db: Database.Database, schema = 'main'): boolean {
  return db.prepare(checksumsQuery(schema)).get() !== undefined;
}

export const CHECKSUM_COLUMN = 'checksum INTEGER';

/** A second index of the clients that have rules: see rules-lookup.ts. It exists if the state has checksums. */
export const RULES_INDEX = 'rules_by_host';
/** It is true for every row. SQLite uses the index only for queries that repeat the condition. */
export const RULES_INDEX_CONDITION = "host <> ''";

/**
 * `checksum_total` is the sum of all checksums. `checksum_next` is NULL once all rows have a checksum. Until then, it
 * is a JSON list of the table and the key after which the migration continues.
 */
export function addChecksumColumns(db: Database.Database): void {
  const tables = checksummedTables(db).map(({ name }) => name);
  addNullColumn(db, tables, CHECKSUM_COLUMN);
  db.exec(`ALTER TABLE main.state ADD COLUMN checksum_total INTEGER NOT NULL DEFAULT 0;
    ALTER TABLE main.state ADD COLUMN checksum_next TEXT;
    CREATE INDEX main.${RULES_INDEX} ON rules (host) WHERE ${RULES_INDEX_CONDITION}`);
}

export function nextToMigrate(db: Database.Database, schema = 'main'): string | null {
  return db.prepare<[], string | null>(`SELECT checksum_next FROM ${schema}.state`).pluck().get() ?? null;
}
