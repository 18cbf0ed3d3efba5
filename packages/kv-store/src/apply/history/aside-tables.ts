import type Database from 'better-sqlite3';
import type { TreeName } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';
import { subtractChecksums } from '../checksums/checksum-writer.ts';

// An aside table, such as `kept_data_42`, has the rows that one very large deletion removed from a tree. It stands in
// for rows of the table `kept`, which has the old values that an undo restores. LargeEdits creates an aside table and
// restores its rows. KeptValues removes the table after its version has expired.

export function asideTable(tree: TreeName, version: Version): string {
  return `kept_${tree}_${version}`;
}

export function asideTables(
  db: Database.Database,
  version: Version,
): { readonly tree: TreeName; readonly table: string }[] {
  const exists = db.prepare<[string], 1>('SELECT 1 FROM main.sqlite_schema WHERE name = ?');
  const trees: readonly TreeName[] = ['data', 'mapping'];
  return trees
    .map((tree) => ({ tree, table: asideTable(tree, version) }))
    .filter(({ table }) => exists.get(table) !== undefined);
}

export function dropAside(db: Database.Database, table: string): void {
  subtractChecksums(db, table);
  db.exec(`DROP TABLE ${table}`);
}

/** Removes `rows` rows from an aside table of a version. Returns false if there is no aside table. */
export function purgeAside(db: Database.Database, version: Version, rows: number): boolean {
  const [aside] = asideTables(db, version);
  if (aside === undefined) return false;
  const { table } = aside;
  const at = db.prepare<[number], string>(`SELECT path FROM ${table} ORDER BY path LIMIT 1 OFFSET ?`).pluck();
  const next = at.get(rows);
  if (next === undefined) dropAside(db, table);
  else {
    subtractChecksums(db, `${table} WHERE path < ?`, next);
    db.prepare<[string]>(`DELETE FROM ${table} WHERE path < ?`).run(next);
  }
  return true;
}
