import type Database from 'better-sqlite3';
import { RULES_INDEX, RULES_INDEX_CONDITION } from './checksum-columns.ts';
import { checksumWriterOf } from './checksum-writer.ts';
import { defineFunctions } from './row-checksums.ts';

/** Returns the column `rules` of a client, or undefined if the client has no rules. */
export type RulesLookup = (client: string) => string | undefined;

/**
 * A client without rules may read everything that its mapping leads to. So a second index must confirm that a client has
 * no rules. Unlike `Lookups`, that also reveals a page of the first index whose number of entries is damaged.
 */
export function prepareRulesLookup(db: Database.Database): RulesLookup {
  const sql = 'SELECT rules FROM rules WHERE host = ?';
  const find = db.prepare<[string], string>(sql).pluck();
  const findIndex = db.prepare(`SELECT 1 FROM main.sqlite_schema WHERE name = '${RULES_INDEX}'`).pluck();
  let findInBoth: Database.Statement<[string, string], string> | undefined;
  defineFunctions(db);
  return (client) => {
    // Only a reader may remember that the index exists, because a writer can roll back its creation.
    const hasIndex = db.readonly ? findInBoth || findIndex.get() : checksumWriterOf(db);
    if (!hasIndex) return find.get(client);
    // `get` runs the second part only if the first part has no row.
    findInBoth ??= db
      .prepare<[string, string], string>(
        `${sql} UNION ALL
         SELECT damaged_index() FROM main.rules INDEXED BY ${RULES_INDEX} WHERE host = ? AND ${RULES_INDEX_CONDITION}`,
      )
      .pluck();
    return findInBoth.get(client, client);
  };
}
