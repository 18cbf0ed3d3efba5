import { join } from 'node:path';
import Database from 'better-sqlite3';
import { expect, onTestFinished, test } from 'vitest';
import { READ_POSITION } from '../../src/apply/tables/position.ts';
import { treeTable } from '../../src/apply/tables/state-schema.ts';
import { comparedTables } from '../../src/compare/compared-tables.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import { temporaryDirectory } from '../support/fixtures.ts';

test('every table and column of the state is compared', () => {
  const file = join(temporaryDirectory(), 'state.db');
  StateMachine.open(file).close();
  const db = new Database(file);
  onTestFinished(() => void db.close());
  db.exec(treeTable('mapping', 'kept_mapping_7'));
  const names = (query: string) => db.prepare<[], string>(query).pluck().all();
  const describe = (table: string) => ({
    key: names(`SELECT name FROM pragma_table_info('${table}') WHERE pk > 0 ORDER BY pk`),
    // The hash would skip an integer that is NULL.
    columns: Object.fromEntries(
      db
        .prepare<[], [string, string]>(
          `SELECT name, iif(type <> 'INTEGER', 'bytes', iif("notnull" OR pk, 'integer', 'nullable integer'))
           FROM pragma_table_info('${table}')`,
        )
        .raw()
        .all(),
    ),
  });
  const tables = names("SELECT name FROM sqlite_schema WHERE type = 'table' AND name <> 'state'");
  expect(comparedTables(db)).toEqual(new Map(tables.map((table) => [table, describe(table)])));
  const ofPosition = db.prepare(READ_POSITION).columns();
  expect(['id', ...ofPosition.map(({ name }) => name)]).toEqual(Object.keys(describe('state').columns));
});
