import Database from 'better-sqlite3';
import { convertLayout } from '../../src/apply/tables/table-layout.ts';

/** The tables of earlier releases. Never change them, as there are files with them. */
function tree(name: string): string {
  return `CREATE TABLE ${name} (
    path TEXT PRIMARY KEY, hidden INTEGER NOT NULL CHECK (hidden IN (0, 1)), value TEXT NOT NULL
  ) STRICT, WITHOUT ROWID;`;
}

const TABLES = `
  ${tree('data')} ${tree('mapping')}
  CREATE TABLE rules (host TEXT PRIMARY KEY, rules TEXT NOT NULL) STRICT, WITHOUT ROWID;
  CREATE TABLE state (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    applied_term INTEGER NOT NULL, applied_leader INTEGER NOT NULL, applied_index INTEGER NOT NULL,
    version INTEGER NOT NULL, digest BLOB NOT NULL,
    membership_term INTEGER NOT NULL, membership_leader INTEGER NOT NULL, membership_index INTEGER NOT NULL,
    membership TEXT NOT NULL
  ) STRICT;
  INSERT INTO state VALUES (1, 1, 1, 2, 2, zeroblob(32), 0, 0, 0, '{"configs":[],"nodes":{}}');
  INSERT INTO data VALUES ('/a', 1, 'hidden'), ('/a/b', 0, 'x');
`;

const FORMAT_2 = 'ALTER TABLE state ADD COLUMN feature_level INTEGER NOT NULL DEFAULT 1;';

/** A state with two applied entries, version 2, and the rows `/a` (hidden) and `/a/b`. */
export function createOldState(file: string, format: 1 | 2): void {
  const db = new Database(file);
  db.pragma('application_id = 0x6d656473');
  db.pragma(`user_version = ${format}`);
  db.exec(format === 1 ? TABLES : TABLES + FORMAT_2);
  db.close();
}

/** Gives the tables of a closed state the layout of releases up to 0.3.0, and keeps their rows. */
export function giveOldLayout(file: string): void {
  const db = new Database(file, { fileMustExist: true });
  const tables = db.prepare<[], [name: string, sql: string]>(
    `SELECT name, sql FROM sqlite_schema WHERE type = 'table'
       AND (name IN ('data', 'kept', 'rules', 'settings') OR name GLOB 'kept_data_*')`,
  );
  const indexes = db
    .prepare<[], string>("SELECT sql FROM sqlite_schema WHERE sql LIKE 'CREATE INDEX%'")
    .pluck()
    .all();
  for (const [name, sql] of tables.raw().all()) {
    db.exec(`ALTER TABLE ${name} RENAME TO moved; ${sql}, WITHOUT ROWID;
      INSERT INTO ${name} SELECT * FROM moved; DROP TABLE moved`);
  }
  for (const sql of indexes) db.exec(sql.replace('CREATE INDEX', 'CREATE INDEX IF NOT EXISTS'));
  db.close();
}

/** Converts the tables of a closed state or a snapshot, as a restore does. */
export function giveNewLayout(file: string): void {
  const db = new Database(file, { fileMustExist: true });
  convertLayout(db);
  db.close();
}
