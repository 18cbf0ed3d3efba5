import Database from 'better-sqlite3';
import { closing } from './closing.ts';
import { setPragmas } from './pragmas.ts';

/*
 * A database stores its schema as SQL text, which SQLite trusts. So one flipped bit there can hide a table, or change a
 * constraint. Releases have only added tables and columns, and changed comments and layouts (table-layout.ts). So a
 * schema is intact if it contains every definition that this release expects. Tables and columns that a later release
 * may add are ignored.
 */

/** The tables of a kind of file. */
export interface Schema {
  /** Creates the tables of an empty file, with their first rows. */
  readonly ddl: string;
  /**
   * Later additions that older releases ignore, so the format's `version` stays the same. An operator can then
   * downgrade, and nodes of both releases can send each other snapshots. Has the SQL of each addition, by the name of a
   * table that it creates.
   */
  readonly additions: { readonly [table: string]: string };
  /** The additions that the attached database `schema` must have, judging by its rows. */
  readonly neededAdditions?: (db: Database.Database, schema: string) => readonly string[];
  /** Returns the SQL of a table that exists only for a while, such as `kept_data_42`; undefined for any other name. */
  readonly passingTable?: (name: string) => string | undefined;
  /** Adds to `model`, which has the expected tables, the optional columns that the attached database `schema` has. */
  readonly addColumns?: (model: Database.Database, db: Database.Database, schema: string) => void;
}

/** The SQL of each table and index, by its name. */
export type Definitions = ReadonlyMap<string, string>;

export function tablesOf(definitions: Definitions): string[] {
  return [...definitions].filter(([, sql]) => sql.startsWith('CREATE TABLE')).map(([name]) => name);
}

interface SchemaRow {
  readonly type: string;
  readonly name: string;
  readonly tbl_name: string;
  readonly sql: string | null;
}

function readSchema(db: Database.Database, schema: string): SchemaRow[] {
  return db.prepare<[], SchemaRow>(`SELECT type, name, tbl_name, sql FROM ${schema}.sqlite_schema`).all();
}

/** Returns this release's definitions of all tables and indexes that the attached database `schema` must have. */
export function ownDefinitions(db: Database.Database, format: Schema, schema = 'main'): Definitions {
  const names = readSchema(db, schema).map(({ name }) => String(name).toLowerCase());
  const expected = new Set([...names, ...(format.neededAdditions?.(db, schema) ?? [])]);
  using model = closing(new Database(':memory:'));
  model.exec(format.ddl);
  for (const name of new Set([...Object.keys(format.additions), ...names]))
    if (expected.has(name)) model.exec(format.additions[name] ?? format.passingTable?.(name) ?? '');
  format.addColumns?.(model, db, schema);
  return new Map(readSchema(model, 'main').flatMap(({ name, sql }) => (sql === null ? [] : [[name, sql]])));
}

/**
 * Adds a column without constraints to each table, in constant time. `ALTER TABLE` would verify all rows of a STRICT
 * table. So it runs on an empty copy of the table, whose definition then replaces the stored one, as SQLite documents for
 * changes that leave the rows as they are. Must run inside a transaction if `db` is a file.
 */
export function addNullColumn(db: Database.Database, tables: readonly string[], column: string): void {
  const definitionIn = (one: Database.Database, table: string) =>
    String(one.prepare('SELECT sql FROM main.sqlite_schema WHERE name = ?').pluck().get(table));
  const model = new Database(':memory:');
  try {
    setPragmas(db.unsafeMode(true), 'writable_schema = ON');
    const save = db.prepare('UPDATE main.sqlite_schema SET sql = ? WHERE name = ?');
    for (const table of tables) {
      model.prepare(definitionIn(db, table)).run();
      model.exec(`ALTER TABLE ${table} ADD COLUMN ${column}`);
      save.run(definitionIn(model, table), table);
    }
    setPragmas(db, `schema_version = ${Number(db.pragma('schema_version', { simple: true })) + 1}`);
  } finally {
    setPragmas(db, 'writable_schema = RESET');
    db.unsafeMode(false);
    model.close();
  }
}

/**
 * Describes how a schema differs from the expected definitions, or returns null if it is intact. The description quotes
 * nothing from the file.
 */
export function findSchemaDamage(db: Database.Database, format: Schema, schema = 'main'): string | null {
  if (db.pragma(`${schema}.quick_check(sqlite_schema)`, { simple: true }) !== 'ok')
    return 'a page of its SQLite schema is corrupt';
  const rows = readSchema(db, schema);
  if (rows.some((row) => hasFlippedCase(row, rows)))
    return 'a table or index name in its SQLite schema is corrupt';
  for (const [name, own] of ownDefinitions(db, format, schema)) {
    const sql = rows.find((row) => row.name === name)?.sql;
    if (typeof sql !== 'string') return `its SQLite schema is missing the table or index ${name}`;
    const found = clausesOf(sql.replace(`"${name}"`, name));
    if (!clausesOf(own).every((clause) => found.includes(clause)))
      return `its SQL definition of ${name} differs from the expected schema`;
  }
  return null;
}

/**
 * SQL ignores the case of a name, but queries of the schema do not. An operator's own table or index may have capital
 * letters, which its definition then has too.
 */
function hasFlippedCase({ type, name, tbl_name, sql }: SchemaRow, rows: readonly SchemaRow[]): boolean {
  if (!/[A-Z]/.test(`${type}${name}${tbl_name}`)) return false;
  const unquoted = (text: unknown) => String(text).replace(/["'`]/g, '');
  const isDefined =
    sql === null
      ? String(name).startsWith(`sqlite_autoindex_${tbl_name}_`)
      : unquoted(sql).includes(unquoted(name));
  return /[A-Z]/.test(type) || !isDefined || !rows.some((table) => table.name === tbl_name);
}

/** Splits a definition at its commas, without comments, spaces and the layout. */
function clausesOf(sql: string): string[] {
  const bare = sql.replace(/--[^\n]*|[ \n]/g, '');
  return bare.replace(/\)STRICT(?:,WITHOUTROWID)?$/, ',STRICT').split(',');
}
