import type Database from 'better-sqlite3';
import {
  type ChecksummedTable,
  checksummedTables,
  hasChecksums,
  nextToMigrate,
} from '../apply/checksums/checksum-columns.ts';
import { resetChecksums, sumOfChecksums } from '../apply/checksums/checksum-faults.ts';
import { checksumOf, defineFunctions } from '../apply/checksums/row-checksums.ts';
import { encodeRules } from '../apply/tables/rule-table.ts';
import { HOLD_SETTING } from '../commands/admin.ts';
import { clientAt } from '../commands/client.ts';
import { FORBID } from '../commands/grant.ts';
import { StoreError } from '../files/store-error.ts';

/*
 * A salvage never copies a damaged row. If one flipped bit explains the row's checksum, it corrects that bit. Otherwise
 * the content is lost. A missing row can show a guest a wider range or a lower layer, so such a copy serves no guest
 * until an admin confirms it, like a restored backup.
 */

export type SalvageFinding =
  | { readonly type: 'corrected' | 'lost'; readonly table: string; readonly key: readonly unknown[] }
  /** The sum of the checksums is wrong. */
  | { readonly type: 'rowsMissing' }
  /** The copy serves no guest until an admin confirms it. */
  | { readonly type: 'held' };

type Row = Record<string, unknown>;

/** In a longer text, the search takes too long, and could find a bit that matches the checksum by chance. */
const MAX_CORRECTED_BYTES = 8 * 1024;

const FORBID_ALL = [{ path: '/', mode: FORBID }] as const;

/** The tables, and the kinds of records, whose rows decide no guest's response. */
const NOT_SERVED = /^(history|undo|kept.*|requests|report)$/;

/**
 * Copies the tables of the attached database `source` without using their indexes. A key may occur twice: if a write did
 * not find its row in the damaged index, it added a second one. That newer row comes later in the scan, and replaces the
 * older one.
 */
export function salvageTables(
  db: Database.Database,
  tables: readonly string[],
  report: (finding: SalvageFinding) => void,
  isReader: (name: string) => boolean = () => true,
): void {
  const copy = (table: string, condition: string) =>
    db.exec(`INSERT OR REPLACE INTO main.${table}
      SELECT ${allColumnsOf(db, table)} FROM source.${table} NOT INDEXED WHERE ${condition}`);
  if (!hasChecksums(db)) {
    for (const table of tables) copy(table, 'true');
    return;
  }
  defineFunctions(db);
  const differs = nextToMigrate(db, 'source') === null ? 'IS NOT' : '<>';
  const lost: { table: ChecksummedTable; row: Row }[] = [];
  for (const table of checksummedTables(db)) {
    const isDamaged = `checksum ${differs} row_checksum(${table.columns})`;
    copy(table.name, `(${isDamaged}) IS NOT true`);
    for (const row of readRows(db, table, isDamaged)) {
      const corrected = withBitCorrected(row, table);
      if (corrected === null) lost.push({ table, row });
      else insert(db, table.name, corrected);
      const key = table.key.map((column) => (corrected ?? row)[column]);
      report({ type: corrected ? 'corrected' : 'lost', table: table.name, key });
    }
  }
  const sum = lost.reduce((total, { row }) => total + Number(row.checksum), sumOfChecksums(db, 'main'));
  const replacements = lost.map(
    ({ table, row }) => [table.name, replacementOf(table, row, isReader)] as const,
  );
  const lacksRows = db.prepare('SELECT checksum_total FROM main.state').pluck().get() !== sum;
  if (lacksRows) report({ type: 'rowsMissing' });
  for (const [table, row] of replacements) if (row !== null) insert(db, table, row);
  // An undo needs all old values of its version, and those of later versions to check whether it is safe.
  if (lost.some(({ table }) => /^(undo|kept)/.test(table.name))) db.exec('UPDATE main.undo SET expired = 1');
  if (lacksRows || lost.some(({ table, row }) => !NOT_SERVED.test(kindOf(table, row)))) {
    db.prepare(`INSERT OR IGNORE INTO main.settings (name, value)
      SELECT ?, json_object('version', version, 'last_write', strftime('%FT%TZ', nullif(time, 0) / 1000, 'unixepoch'),
        'salvaged', json('true'))
      FROM main.state`).run(HOLD_SETTING);
    report({ type: 'held' });
  }
  resetChecksums(db);
}

/** It lists the columns of the copy, because a later release may add some to the source. */
export function allColumnsOf(db: Database.Database, table: string): string[] {
  return db.prepare<[string], string>("SELECT name FROM pragma_table_info(?, 'main')").pluck().all(table);
}

/** Each row also has the bytes of its columns, because a damaged text may not be valid UTF-8. */
function readRows(db: Database.Database, { name, columns }: ChecksummedTable, condition: string): Row[] {
  const values = allColumnsOf(db, name).map((column) => `${column} AS ${column}`);
  const bytes = columns.map((column) => `CAST(${column} AS BLOB) AS bytes_of_${column}`);
  return db
    .prepare<[], Row>(`SELECT ${values}, ${bytes} FROM source.${name} NOT INDEXED WHERE ${condition}`)
    .all();
}

/** An intact row with the same key stays. */
function insert(db: Database.Database, table: string, row: Row): void {
  const columns = allColumnsOf(db, table);
  db.prepare(`INSERT OR IGNORE INTO main.${table} VALUES (${columns.map(() => '?')})`).run(
    columns.map((column) => row[column] ?? null),
  );
}

/** Returns null unless exactly one flipped bit makes the row match its checksum. */
function withBitCorrected(row: Row, { columns }: ChecksummedTable): Row | null {
  const matches: Row[] = [];
  for (const column of [...columns, 'checksum'])
    for (const value of withOneFlip(row[column], row[`bytes_of_${column}`])) {
      const read = (name: string) => (name === column ? value : row[name]);
      if (read('checksum') === checksumOf(columns.map(read))) matches.push({ ...row, [column]: value });
    }
  return matches.length === 1 ? (matches[0] ?? null) : null;
}

function* withOneFlip(value: unknown, bytes: unknown): Generator<unknown> {
  if (typeof value === 'number') {
    for (let bit = 0; bit < 53; bit += 1) yield* [value + 2 ** bit, value - 2 ** bit];
    return;
  }
  if (!Buffer.isBuffer(bytes) || bytes.length > MAX_CORRECTED_BYTES) return;
  const isText = typeof value === 'string';
  // One bit in the header of a row tells a text from a blob.
  yield isText ? bytes : bytes.toString();
  for (const [at, byte] of bytes.entries()) {
    for (let bit = 0; bit < 8; bit += 1) {
      bytes[at] = byte ^ (1 << bit);
      yield isText ? bytes.toString() : Buffer.from(bytes);
    }
    bytes[at] = byte;
  }
}

function kindOf({ name }: ChecksummedTable, row: Row): string {
  return name === 'registry' ? String(row.kind) : name;
}

/**
 * Returns the row that takes the place of a lost one, or null for none. A grant is closed and not removed, because its
 * clients would otherwise read their whole mapping, or a wider range. Throws if the state cannot do without the row.
 */
function replacementOf(table: ChecksummedTable, row: Row, isReader: (name: string) => boolean): Row | null {
  const kind = kindOf(table, row);
  const unknown = { ...row, version: 0, touched: 0 };
  const blank = { version: row.version, time: 0, author: '', bytes: 1, expired: 1 };
  const reader = { rules: row.host, range: row.name, mapping: clientAt(String(row.path)) }[kind];
  // A grant under a name that no request can spell would close nothing, and could never be removed.
  if (reader !== undefined && !isReader(String(reader))) return null;
  if (kind === 'rules') return { ...unknown, rules: encodeRules(FORBID_ALL) };
  if (kind === 'range') return { ...unknown, value: JSON.stringify({ mapping: [], rules: FORBID_ALL }) };
  if (kind === 'mapping') return { ...unknown, hidden: 0, value: '/lost-in-salvage' };
  if (kind === 'history' || kind === 'undo') return blank;
  if (kind === 'data' || kind === 'file' || NOT_SERVED.test(kind)) return null;
  throw new StoreError(
    'damaged',
    `the salvage failed, because a row of the table ${table.name} cannot be corrected, and a state without it could give guests or operators too much access; restore a backup`,
  );
}
