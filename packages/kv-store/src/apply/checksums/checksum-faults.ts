import type Database from 'better-sqlite3';
import { checksummedTables, hasChecksums, nextToMigrate } from './checksum-columns.ts';
import { defineFunctions } from './row-checksums.ts';

export interface ChecksumFault {
  /** Quotes nothing from the file. */
  readonly reason: string;
  /** The key of the damaged row. */
  readonly key?: readonly unknown[];
}

/** Reads all rows of the attached database `schema`, and yields the damage that the checksums reveal. */
export function* findChecksumFaults(db: Database.Database, schema = 'main'): Generator<ChecksumFault> {
  if (!hasChecksums(db, schema)) return;
  defineFunctions(db);
  const differs = nextToMigrate(db, schema) === null ? 'IS NOT' : '<>';
  for (const { name, key, columns } of checksummedTables(db, schema)) {
    const damaged = `SELECT ${key} FROM ${schema}.${name} WHERE checksum ${differs} row_checksum(${columns})`;
    for (const found of db.prepare<[], unknown[]>(damaged).raw().iterate())
      yield { reason: `a row of the table ${name} does not match its checksum`, key: found };
  }
  if (db.prepare(`SELECT checksum_total FROM ${schema}.state`).pluck().get() !== sumOfChecksums(db, schema))
    yield { reason: 'the sum of its checksums is wrong, so rows may be missing' };
}

/** Describes the first of `findChecksumFaults`; null if there is none. */
export function findChecksumDamage(db: Database.Database, schema = 'main'): string | null {
  const [fault] = findChecksumFaults(db, schema);
  return fault?.reason ?? null;
}

export function sumOfChecksums(db: Database.Database, schema: string): number {
  const sumOf = (name: string) => db.prepare(`SELECT sum(checksum) FROM ${schema}.${name}`).pluck().get();
  return checksummedTables(db, schema).reduce((sum, { name }) => sum + Number(sumOf(name)), 0);
}

/** Declares the current rows to be correct. The connection must not have a ChecksumWriter. */
export function resetChecksums(db: Database.Database): void {
  if (!hasChecksums(db)) return;
  defineFunctions(db);
  for (const { name, columns } of checksummedTables(db))
    db.exec(`UPDATE main.${name} SET checksum = row_checksum(${columns})`);
  db.prepare('UPDATE main.state SET checksum_total = ?, checksum_next = NULL').run(
    sumOfChecksums(db, 'main'),
  );
}
