import { createHash } from 'node:crypto';
import Database from 'better-sqlite3';

export type RowHash =
  { readonly type: 'hashed'; readonly hash: string } | { readonly type: 'damaged'; readonly reason: string };

const TABLES = {
  data: ['path', 'hidden, value'],
  mapping: ['path', 'hidden, value'],
  rules: ['host', 'rules'],
  registry: ['kind, name', 'version, touched, value'],
  settings: ['name', 'value'],
  requests: ['number', 'key, digest, version, time'],
  history: ['version', 'time, author, bytes, changes'],
  undo: ['version', 'time, author, bytes, expired'],
  kept: ['version, kind, name', 'removed, before'],
  state: ['id', 'applied_index, version, digest, feature_level, time'],
};

/** Checks the pages and indexes of a state, and hashes its rows. Calls `onPinned` once it reads one fixed state. */
export function hashState(file: string, onPinned: () => void = () => undefined): RowHash {
  const db = new Database(file, { readonly: true, fileMustExist: true });
  try {
    db.exec('PRAGMA cache_size = -2048; BEGIN; SELECT count(*) FROM sqlite_schema');
    onPinned();
    if (db.pragma('integrity_check(1)', { simple: true }) !== 'ok')
      return { type: 'damaged', reason: "SQLite's integrity check failed" };
    const hash = createHash('sha256');
    for (const [table, [key, rest]] of Object.entries(TABLES))
      for (const row of db.prepare(`SELECT ${key}, ${rest} FROM ${table} ORDER BY ${key}`).raw().iterate())
        hash.update(JSON.stringify([table, row]));
    return { type: 'hashed', hash: hash.digest('hex') };
  } catch (error) {
    if (error instanceof Database.SqliteError && /^SQLITE_(CORRUPT|NOTADB|ERROR)/.test(error.code))
      return { type: 'damaged', reason: `SQLite cannot read the rows (${error.code})` };
    throw error;
  } finally {
    db.close();
  }
}
