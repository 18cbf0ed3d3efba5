import { Database } from '../../harness/sqlite.ts';

/** The rows of each table as texts, without the help of an index. */
export type Tables = Record<string, string[]>;

export function tablesOf(file: string): Tables {
  const db = new Database(file, { readonly: true });
  try {
    const names = db.prepare("SELECT name FROM sqlite_schema WHERE type = 'table' AND name <> 'manifest'");
    const rowsOf = (name: string) =>
      db
        .prepare(`SELECT * FROM ${name} NOT INDEXED`)
        .all()
        .map((row) => JSON.stringify(row))
        .sort();
    return Object.fromEntries((names.pluck().all() as string[]).map((name) => [name, rowsOf(name)]));
  } finally {
    db.close();
  }
}

/** Names the tables in which `copy` lacks rows. One row of the table `flipped` may have another content. */
export function lostRows(whole: Tables, copy: Tables, flipped = ''): string[] {
  return Object.entries(whole).flatMap(([name, rows]) => {
    const copied = new Set(copy[name]);
    const lost = rows.filter((row) => !copied.has(row)).length;
    const isWhole = copy[name]?.length === rows.length && lost <= Number(name === flipped);
    return isWhole ? [] : `${name} lacks ${lost} of ${rows.length} rows`;
  });
}
