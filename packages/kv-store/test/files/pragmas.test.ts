import { globSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import Database from 'better-sqlite3';
import { expect, onTestFinished, test } from 'vitest';
import { STATE_FORMAT } from '../../src/apply/tables/state-schema.ts';
import { openForWriting } from '../../src/files/database.ts';
import { type Pragma, SCRATCH_PRAGMAS, setPragmas } from '../../src/files/pragmas.ts';
import { temporaryDirectory } from '../support/fixtures.ts';

test.each<[Pragma, string]>([
  ['journal_mode = OFF', 'delete'],
  ['synchronous = NORMALLY', '1'],
  ['wal_auto_checkpoint = 0', 'no such setting'],
])('a file is not opened if SQLite ignores %s', (pragma, found) => {
  const file = join(temporaryDirectory(), 'state.db');
  expect(() => openForWriting(file, STATE_FORMAT, { busyTimeoutMs: 0, pragmas: [pragma] })).toThrow(
    `${file}: SQLite ignored "PRAGMA ${pragma}", and reports ${found};`,
  );
});

test('a scratch file has no journal beside it', () => {
  const directory = temporaryDirectory();
  const db = new Database(join(directory, 'copy.db'));
  onTestFinished(() => void db.close());
  setPragmas(db, ...SCRATCH_PRAGMAS);
  db.exec('BEGIN; CREATE TABLE t (a)');
  expect(readdirSync(directory)).toEqual(['copy.db']);
});

test('no pragma is set without the check', () => {
  const sources = globSync(join(import.meta.dirname, '../../src/**/*.ts'));
  const unchecked = /\.pragma\((?!.*simple: true)|['`]PRAGMA \w+ *=/;
  expect(sources.filter((file) => unchecked.test(readFileSync(file, 'utf8')))).toEqual([
    expect.stringMatching(/pragmas\.ts$/),
  ]);
});
