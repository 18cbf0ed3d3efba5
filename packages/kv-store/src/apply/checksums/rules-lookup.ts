import type Database from 'better-sqlite3';
import { damagedError } from '../../files/store-error.ts';
import { RULES_INDEX, RULES_INDEX_CONDITION } from './checksum-columns.ts';
import { checksumWriterOf } from './checksum-writer.ts';

/** Returns the column `rules` of a client, or undefined if the client has no rules. */
export type RulesLookup = (client: string) => string | undefined;

/**
 * A checksum cannot protect a row that a damaged index hides, and a client without rules may read everything that its
 * mapping leads to. So a second index must confirm that a client has no rules.
 */
export function prepareRulesLookup(db: Database.Database): RulesLookup {
  const find = db.prepare<[string], string>('SELECT rules FROM rules WHERE host = ?').pluck();
  const findIndex = db.prepare(`SELECT 1 FROM main.sqlite_schema WHERE name = '${RULES_INDEX}'`).pluck();
  let findAgain: Database.Statement<[string]> | undefined;
  return (client) => {
    const rules = find.get(client);
    if (rules !== undefined) return rules;
    // Only a reader may remember that the index exists, because a writer can roll back its creation.
    const hasIndex = db.readonly ? findAgain || findIndex.get() : checksumWriterOf(db);
    if (!hasIndex) return undefined;
    findAgain ??= db
      .prepare(
        `SELECT 1 FROM main.rules INDEXED BY ${RULES_INDEX} WHERE host = ? AND ${RULES_INDEX_CONDITION}`,
      )
      .pluck();
    if (findAgain.get(client)) throw damagedError(db.name, 'the two indexes of its access rules differ');
    return undefined;
  };
}
