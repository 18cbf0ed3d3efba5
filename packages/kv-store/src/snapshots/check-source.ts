import type Database from 'better-sqlite3';
import { findChecksumDamage } from '../apply/checksums/checksum-faults.ts';
import { STATE_FORMAT } from '../apply/tables/state-schema.ts';
import { type FileFormat, findPageDamage } from '../files/database.ts';
import { setPragmas } from '../files/pragmas.ts';
import { findSchemaDamage, ownDefinitions, tablesOf } from '../files/schema.ts';
import { damagedError, namingFile } from '../files/store-error.ts';

/** A state that is to be copied. */
export const SOURCE_FORMAT: FileFormat = {
  ...STATE_FORMAT,
  advice: 'no copy was made; see "A corrupt state" in docs/operations/incidents.md',
};

/**
 * Throws a StoreError unless a copy would find every row of the state `file` intact. The file is attached as `source`.
 * Call it in the transaction of the copy. With `salvages`, only the pages of the tables are checked.
 */
export function checkSource(
  db: Database.Database,
  file: string,
  { salvages }: { readonly salvages: boolean },
): void {
  const findDamage = () => {
    if (salvages) return findTableDamage(db);
    // The check looks each row up in its index.
    setPragmas(db, 'source.cache_size = -8192');
    return (
      findSchemaDamage(db, STATE_FORMAT, 'source') ??
      findPageDamage(db, 'source.integrity_check') ??
      findChecksumDamage(db, 'source')
    );
  };
  const damage = namingFile(file, findDamage, SOURCE_FORMAT.advice);
  if (damage !== null) throw damagedError(file, damage, SOURCE_FORMAT.advice);
}

/**
 * Looks for damaged pages of the tables, and ignores their indexes. SQLite checks a table only together with its
 * indexes. But each finding about pages has a page number (`Tree N` or `page N`), which tells whether the page belongs
 * to the table.
 */
function findTableDamage(db: Database.Database): string | null {
  const pagesOf = db.prepare<[string], number>("SELECT pageno FROM dbstat('source') WHERE name = ?").pluck();
  for (const table of ['sqlite_schema', ...tablesOf(ownDefinitions(db, STATE_FORMAT, 'source'))]) {
    const pages = new Set(pagesOf.all(table));
    const findings = db.prepare<[], string>(`PRAGMA source.quick_check(${table})`).pluck().all().join('\n');
    for (const [, page] of findings.matchAll(/^.*?(?:Tree|page) (\d+)/gm))
      if (pages.has(Number(page))) return `a page of the table ${table} is corrupt`;
  }
  return null;
}
