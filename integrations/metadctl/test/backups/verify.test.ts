import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodeCommand, Store, writeOf } from '@metad/kv-store';
import { buildSnapshot } from '@metad/kv-store/internal';
import { logIndex, nodeId, term } from '@metad/raft-core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { acceptEdits } from '../../../../packages/kv-store/test/support/checksums.ts';
import { verify } from '../../src/backups/verify.ts';

// Compares backups of nodes that have applied the same log. A row that was changed outside of the log must be found.

interface Sqlite {
  exec(sql: string): unknown;
  close(): void;
}
const require = createRequire(new URL('../../../../packages/kv-store/package.json', import.meta.url));
const Database = require('better-sqlite3') as new (file: string) => Sqlite;

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'metad-verify-'));
});

afterEach(() => rmSync(dir, { recursive: true }));

/** Takes a backup of a node after a number of writes. `sql` then changes its rows directly. */
function backup(name: string, writes: number, sql = '', confirmedBy: number[] = []): string {
  const store = Store.open(join(dir, `${name}-data`));
  for (let index = 1; index <= writes; index += 1) {
    const leaves = [[`/a/${index}`, `value ${index}`]] as const;
    const data = encodeCommand(writeOf([{ type: 'merge', tree: 'data', leaves }]));
    const payload = { type: 'command', data } as const;
    store.state.apply([{ term: term(1), leader: nodeId(1), index: logIndex(index), payload }]);
  }
  const { stateFile } = store;
  store.close();
  const state = join(dir, `${name}-state.db`);
  copyFileSync(stateFile, state);
  const db = new Database(state);
  db.exec(sql);
  db.close();
  acceptEdits(state);
  const file = join(dir, name);
  buildSnapshot({ stateFile: state, to: file, cluster: 'one', confirmedBy });
  return file;
}

async function lines(...files: readonly string[]): Promise<string> {
  const printed: string[] = [];
  await verify(
    files,
    {},
    {
      print: (text) => printed.push(text),
      interruption: () => new AbortController().signal,
    },
  );
  return printed.join('\n');
}

test('backups of equal nodes are equal', async () => {
  const output = await lines(backup('one', 3), backup('two', 3), backup('three', 3));
  expect(output).toContain('all 3 backups have the same data');
  expect(new Set(output.match(/content +\w{64}/g)).size).toBe(1);
});

test('one backup says who has confirmed it', async () => {
  expect(await lines(backup('one', 1, '', [1, 2, 5]))).toContain('confirmed by nodes 1, 2 and 5.');
  expect(await lines(backup('two', 1, '', [4]))).toContain(
    'from a single voter, node 4: if that node had an incorrect value',
  );
  expect(await lines(backup('three', 1))).toContain('Its data is unconfirmed');
});

test('a directory says that no value was compared', async () => {
  backup('one', 0);
  expect(await lines(join(dir, 'one-data'))).toMatch(
    /all checksums match\. They cannot detect a value that was wrong before/,
  );
});

/** The error's lines, without the directory of the files. */
async function failure(...files: readonly string[]): Promise<string[]> {
  const error = await lines(...files).then(
    () => expect.unreachable(),
    (thrown: Error) => thrown,
  );
  return error.message.replaceAll(`${dir}/`, '').split('\n');
}

const EDIT = "UPDATE data SET value = 'edited' WHERE path = '/a/2';";

test('a value, a boot file and a credential that differ are named, without values', async () => {
  const rows = (
    value: string,
  ) => `INSERT INTO registry VALUES ('file', 'web/user-data', 1, 1, '${value}', NULL);
    INSERT INTO settings VALUES ('credential/token/${'ab'.repeat(32)}', '${value}', NULL);`;
  const more = "INSERT INTO data VALUES ('/line' || char(10), 0, 'x', 1, NULL)";
  const files = [backup('one', 3, rows('right')), backup('two', 3, rows('right'))];
  expect(await failure(...files, backup('three', 3, rows('wrong') + EDIT + more))).toEqual([
    'one and three differ in their content, although both are at version 3: 4 differences',
    '  data /a/2: differs',
    expect.stringMatching(/^ {2}data \/line\S+: only in three$/),
    '  boot file web/user-data: differs',
    '  setting credential/token/abababab…: differs',
  ]);
});

test('backups of different versions fail, and tell writes from damage', async () => {
  const one = backup('one', 3);
  expect(await failure(one, backup('two', 4))).toEqual([
    expect.stringMatching(/^one is at version 3, and two at version 4, .*while no client writes$/),
    '  data /a/4: only in two (written in between)',
  ]);
  expect(await failure(backup('three', 4, EDIT), one)).toEqual([
    expect.stringContaining('1 difference that the writes in between cannot explain'),
    '  data /a/2: differs',
    '  data /a/4: only in three (written in between)',
  ]);
});

test('a backup of a state file cannot be taken again, so the advice is to check what is unexplained', async () => {
  const last = backup('last', 3);
  const salvage = (name: string, sql = '') => {
    const to = join(dir, `${name}.backup`);
    buildSnapshot({ stateFile: `${backup(name, 4, sql)}-state.db`, to, cluster: null, salvages: true });
    return to;
  };
  expect(await failure(last, salvage('whole'))).toEqual([
    'last is at version 3, and whole.backup at version 4; no difference points to damage',
    '  data /a/4: only in whole.backup (written in between)',
  ]);
  expect(await failure(last, salvage('unsure', "INSERT INTO settings VALUES ('one', '', NULL)"))).toEqual([
    expect.stringMatching(
      /; no difference points to damage, but check the differences marked "perhaps written in between"$/,
    ),
    '  setting one: only in unsure.backup (perhaps written in between)',
    '  data /a/4: only in unsure.backup (written in between)',
  ]);
  expect((await failure(last, salvage('wrong', EDIT)))[0]).toContain(
    '1 difference that the writes in between cannot explain',
  );
});

test('at most 100 differences are listed', async () => {
  const listed = await failure(backup('one', 130), backup('two', 130, "UPDATE data SET value = ''"));
  expect(listed.slice(101)).toEqual(['  and 30 more']);
});

test('a state file is compared with a backup, also if it is corrupt, but is no backup itself', async () => {
  const one = backup('one', 3);
  expect(await lines(one, `${one}-state.db`)).toMatch(/is a state file.*\nall 2 backups have the same data/);
  await expect(lines(`${one}-state.db`)).rejects.toThrow(/state file, not a backup/);
  const kept = `${backup('two', 3)}-state.db`;
  const bytes = readFileSync(kept);
  // The path in the table no longer matches the one in its index.
  bytes.write('/a/7value 0', bytes.indexOf('/a/2value 2'));
  writeFileSync(kept, bytes);
  expect(await failure(kept, one)).toEqual([
    expect.stringMatching(
      /^two-state.db is damaged: SQLite's integrity check failed: row 2 missing from index/,
    ),
    expect.stringContaining('differ in their content'),
    '  data /a/2: differs',
  ]);
});
