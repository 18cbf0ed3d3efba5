import { copyFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { nodeId } from '@metad/raft-core';
import Database from 'better-sqlite3';
import { describe, expect, onTestFinished, test } from 'vitest';
import { isLong } from '../../../../../test/runner/effort.ts';
import { checksummedTables, hasChecksums } from '../../../src/apply/checksums/checksum-columns.ts';
import { checksumOf, prepareVerifiedReads } from '../../../src/apply/checksums/row-checksums.ts';
import { STATE_LIMITS } from '../../../src/apply/command-applier.ts';
import { type Command, type ContentCommand, writeOf } from '../../../src/commands/command.ts';
import { ROW_CHECKSUMS_LEVEL } from '../../../src/commands/feature-level.ts';
import { version } from '../../../src/commands/version.ts';
import { comparedTables } from '../../../src/compare/compared-tables.ts';
import { hashState } from '../../../src/compare/row-hash.ts';
import { restoreBackup } from '../../../src/restore.ts';
import { buildSnapshot } from '../../../src/snapshots/build-snapshot.ts';
import { sealSnapshot, verifyBackup } from '../../../src/snapshots/snapshot-manifest.ts';
import { StateDatabase } from '../../../src/state/state-database.ts';
import { StateMachine } from '../../../src/state/state-machine.ts';
import type { StateView } from '../../../src/state/state-view.ts';
import {
  applyCommands,
  commandEntry,
  hashOf,
  lookInto,
  membershipOf,
  put,
  temporaryDirectory,
} from '../../support/fixtures.ts';
import { giveOldLayout } from '../../support/old-states.ts';
import { applyRandomLog, SMALL_LIMITS, seeded } from '../../support/random-log.ts';

const RAISE: Command = { type: 'setFeatureLevel', level: ROW_CHECKSUMS_LEVEL };
const BEFORE: Command = { type: 'setFeatureLevel', level: ROW_CHECKSUMS_LEVEL - 1 };
const MISMATCH = { code: 'damaged', message: expect.stringContaining('does not match its checksum') };

const newFile = () => join(temporaryDirectory(), 'state.db');

function withDatabase<T>(file: string, use: (db: Database.Database) => T): T {
  const db = new Database(file);
  try {
    return use(db);
  } finally {
    db.close();
  }
}

const edit = (file: string, sql: string) => withDatabase(file, (db) => db.exec(sql));
const query = (file: string, sql: string) => withDatabase(file, (db) => db.prepare(sql).pluck().get());

function open(file: string, limits = SMALL_LIMITS): StateMachine {
  const state = StateMachine.open(file, limits);
  onTestFinished(() => state.close());
  return state;
}

function stateWith(...commands: Command[]): string {
  const file = newFile();
  const state = open(file);
  applyCommands(state, ...commands);
  state.close();
  return file;
}

function copyOf(file: string, suffixes = ['']): string {
  const copy = newFile();
  for (const suffix of suffixes) copyFileSync(file + suffix, copy + suffix);
  return copy;
}

function branch(path: string, length: number): ContentCommand {
  return { type: 'merge', tree: 'data', leaves: Array.from({ length }, (_, i) => [`${path}/${i}`, `${i}`]) };
}

/** Has rows in every table, and an aside table. */
function fullState(): string {
  return stateWith(
    RAISE,
    put('/dns', '10.0.0.40'),
    { type: 'putHost', name: 'web', creates: true, takesOver: false, addresses: ['10.0.0.5'] },
    { type: 'merge', tree: 'mapping', leaves: [['/10.0.0.6/dns', '/dns']] },
    { type: 'setRules', rules: [['10.0.0.6', [{ path: '/dns', mode: 1 }]]] },
    { type: 'setSettings', settings: [['name', 'value']] },
    ...[branch('/many', 20), put('/old', 'secret')],
    { type: 'delete', tree: 'data', paths: ['/many'] },
    { type: 'delete', tree: 'data', paths: ['/old'] },
  );
}

const OLD_DELETED = version(9);

test('the checksum of a row is part of the file format', () => {
  const file = stateWith(RAISE, put('/größe', '北京'));
  expect(query(file, 'SELECT checksum FROM data')).toBe(408759478);
});

test('short ASCII texts, which take a faster path, keep their checksums', () => {
  expect(checksumOf(['/nodes/web-1', '', '\0~\x7f'])).toBe(1977223323);
});

test('the checksums cover every column that the nodes compare', () => {
  withDatabase(fullState(), (db) => {
    const covered = checksummedTables(db).filter(({ name }) => name !== 'state');
    expect(new Map(covered.map(({ name, key, columns }) => [name, [key, columns.toSorted()]]))).toEqual(
      new Map(
        [...comparedTables(db)].map(([name, { key, columns }]) => [name, [key, Object.keys(columns).sort()]]),
      ),
    );
  });
});

test.for<[damage: string, read: (view: StateView) => unknown]>([
  ["UPDATE data SET value = '10.0.0.41'", (view) => view.value('data', '/dns')],
  ["UPDATE data SET path = '/dnr'", (view) => view.leaves('data', '/')],
  ['UPDATE data SET hidden = 1', (view) => view.leaves('data', '/dns')],
  ['UPDATE data SET checksum = checksum + 1', (view) => [...view.eachValue('data')]],
  ['UPDATE data SET checksum = NULL', (view) => view.leaves('data', '/dns')],
  ['UPDATE mapping SET hidden = 1', (view) => view.leaves('mapping', '/10.0.0.6')],
  ["UPDATE rules SET rules = replace(rules, '/dns', '/')", (view) => view.rules('10.0.0.6')],
  ["UPDATE registry SET value = replace(value, 'web', 'wdb')", (view) => view.registry().binding('10.0.0.5')],
  [
    "UPDATE registry SET name = 'wdb' WHERE kind = 'host'",
    (view) => view.registry().names('host', { limit: 9 }),
  ],
  ["UPDATE settings SET value = 'walue'", (view) => view.setting('name')],
  ['UPDATE requests SET version = 1', (view) => view.request('key-3')],
  ["UPDATE history SET author = 'other'", (view) => view.history({ before: null, limit: 1 })],
  ['UPDATE undo SET expired = 1 - expired', (view) => view.history({ before: null, limit: 1 })],
  ["UPDATE kept SET before = 'sdcret'", (view) => [...view.effects().kept(OLD_DELETED)]],
  ['UPDATE state SET version = version + 64', (view) => view.version()],
])('a read fails after %s', ([damage, read]) => {
  const file = fullState();
  lookInto(file, read);
  edit(file, damage);
  const error = expect.objectContaining({ ...MISMATCH, damagedFile: file });
  expect(() => lookInto(file, read)).toThrow(error);
  const reader = StateDatabase.open(file);
  onTestFinished(() => reader.close());
  expect(() => {
    const cursor = reader.openCursor();
    onTestFinished(() => cursor.close());
    cursor.read(read);
  }).toThrow(error);
});

test("a list of a profile's files is verified whenever it changes, and their content only when it is read", () => {
  const file = stateWith(RAISE, { type: 'putProfile', name: 'p', files: [['user-data', 'YQ==']] });
  const reader = StateDatabase.open(file);
  onTestFinished(() => reader.close());
  const list = () => reader.read((view) => view.registry().files('/profiles/p'));
  const intact = list();
  expect(intact).toMatchObject([{ name: 'user-data' }]);
  edit(file, "UPDATE registry SET value = 'Yg==' WHERE kind = 'file'");
  expect(list()).toEqual(intact);
  const error = expect.objectContaining(MISMATCH);
  expect(() => reader.read((view) => view.registry().file('/profiles/p', 'user-data'))).toThrow(error);
  edit(file, "UPDATE registry SET value = 'YQ==', name = '/profiles/p/usdr-data' WHERE kind = 'file'");
  expect(list).toThrow(error);
  expect(list).toThrow(error);
});

test('a condition on any column finds the same rows in a view as in its table', () => {
  withDatabase(fullState(), (db) => {
    prepareVerifiedReads(db)();
    for (const { name, columns } of checksummedTables(db))
      for (const column of columns)
        for (const value of [0, db.prepare(`SELECT max(${column}) FROM main.${name}`).pluck().get()]) {
          const count = (table: string) =>
            db.prepare(`SELECT count(*) FROM ${table} WHERE ${column} = ?`).get(value);
          expect(count(name), `${name}.${column}`).toEqual(count(`main.${name}`));
        }
  });
});

test('a text that has become a blob with the same bytes is refused', () => {
  const file = stateWith(RAISE, put('/dns', '10.0.0.40'));
  withDatabase(file, (db) => {
    const rewrite = (from: string, to: string) => {
      db.unsafeMode().exec(`PRAGMA writable_schema = ON;
        UPDATE sqlite_schema SET sql = replace(sql, '${from}', '${to}') WHERE name = 'data'; PRAGMA writable_schema = RESET`);
    };
    rewrite('value  TEXT', 'value  ANY');
    db.exec('UPDATE data SET value = CAST(value AS BLOB)');
    rewrite('value  ANY', 'value  TEXT');
  });
  expect(() => lookInto(file, (view) => view.value('data', '/dns'))).toThrow(
    expect.objectContaining(MISMATCH),
  );
});

test.for<[string, string, Command]>([
  ['keeps it as an old value', "UPDATE data SET value = 'wrong'", put('/dns', 'new')],
  ['hides it', "UPDATE data SET value = 'wrong'", put('/dns/below', 'new')],
  [
    'restores it',
    "UPDATE kept SET before = 'wrong'",
    writeOf([{ type: 'undo', version: OLD_DELETED, overwrites: true, exposes: true }]),
  ],
])('a write fails if it reads a damaged row and %s', ([, damage, command]) => {
  const file = fullState();
  edit(file, damage);
  const state = open(file);
  expect(() => applyCommands(state, command)).toThrow(expect.objectContaining(MISMATCH));
  applyCommands(state, put('/other', 'new'));
  expect(hashState(file)).toMatchObject({ type: 'damaged', hasAllRows: true });
});

test('a consistency check, a copy and a verification find a changed or a lost row of any table', () => {
  const file = fullState();
  const tables = withDatabase(file, (db) => checksummedTables(db)).filter(({ name }) => name !== 'state');
  expect(tables.filter(({ isAside }) => isAside)).toHaveLength(1);
  for (const { name, key, columns } of tables) {
    const row = `WHERE (${key}) = (SELECT ${key} FROM ${name} LIMIT 1)`;
    const column = name === 'settings' ? 'value' : (columns.find((one) => one === 'time') ?? 'version');
    for (const [damage, reason] of [
      [
        `UPDATE ${name} SET ${column} = ${column} + 100 ${row}`,
        `a row of the table ${name} does not match its checksum`,
      ],
      [`DELETE FROM ${name} ${row}`, 'the sum of its checksums is wrong, so rows may be missing'],
    ] as const) {
      const [stateFile, backup] = [copyOf(file), newFile()];
      buildSnapshot({ stateFile, to: backup, cluster: null });
      edit(backup, `${damage}; DROP TABLE manifest`);
      sealSnapshot(backup, { cluster: null });
      expect(() => verifyBackup(backup), damage).toThrow(reason);
      edit(stateFile, damage);
      const hasAllRows = damage.startsWith('UPDATE') || undefined;
      expect(hashState(stateFile), damage).toEqual({ type: 'damaged', reason, hasAllRows });
      expect(() => buildSnapshot({ stateFile, to: newFile(), cluster: null }), damage).toThrow(reason);
      expect(() => open(stateFile).checkPages(), damage).toThrow(reason);
    }
  }
});

test('later writes do not hide a lost row', () => {
  const file = stateWith(RAISE, branch('/a', 20), branch('/b', 3));
  edit(file, "DELETE FROM data WHERE path = '/a/7'");
  applyCommands(open(file), { type: 'delete', tree: 'data', paths: ['/a'] }, put('/b/1', 'new'));
  expect(hashState(file)).toMatchObject({ reason: expect.stringContaining('rows may be missing') });
});

test('a restore, also of the old layout, and a preview keep the checksums right', () => {
  const [stateFile, backup, dataDir] = [fullState(), newFile(), temporaryDirectory()];
  giveOldLayout(stateFile);
  const state = open(stateFile);
  state.previewHere(writeOf([put('/dns', 'other'), { type: 'delete', tree: 'mapping', paths: ['/'] }]));
  applyCommands(state, put('/after', 'the preview'));
  buildSnapshot({ stateFile, to: backup, cluster: null });
  const identity = { node: nodeId(1), instance: 'i', cluster: 'restored' };
  restoreBackup({ backup, dataDir, membership: membershipOf(1), identity, settings: () => [['new', 'one']] });
  expect(hashState(join(dataDir, 'state-2.db')).type).toBe('hashed');
});

test.for(Array.from({ length: isLong ? 30 : 3 }, (_, i) => i + 1))(
  'random log %i keeps the checksums right, also between the steps of a migration',
  (seed) => {
    const [whole, file, below] = [newFile(), newFile(), seeded(seed)];
    const entries = applyRandomLog(whole, { seed, level: ROW_CHECKSUMS_LEVEL, length: 300 });
    expect(hashState(whole).type).toBe('hashed');

    // These rows delay the migration of all tables after `history`, and no command of the log touches them.
    const state = open(file);
    edit(
      file,
      `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 2500)
       INSERT INTO kept SELECT 0, 'filler', i, 0, NULL FROM n`,
    );
    let steps = 0;
    for (const entry of entries) {
      state.apply([entry]);
      if (below(15) > 0) continue;
      steps += Number(state.migrateChecksums());
      expect(hashState(file).type, `entry ${entry.index}`).toBe('hashed');
    }
    while (state.migrateChecksums());
    expect(steps).toBeGreaterThan(1);
    const filler = "SELECT sum(checksum) FROM kept WHERE kind = 'filler'";
    edit(
      file,
      `UPDATE state SET checksum_total = checksum_total - (${filler}); DELETE FROM kept WHERE kind = 'filler'`,
    );
    expect(hashOf(file)).toBe(hashOf(whole));
    expect(query(file, 'SELECT checksum_total FROM state')).toBe(
      query(whole, 'SELECT checksum_total FROM state'),
    );
  },
);

describe('the migration', () => {
  const oldState = () => stateWith(BEFORE, branch('/a', 3500));
  const waiting = (file: string) => query(file, 'SELECT count(*) FROM data WHERE checksum IS NULL');

  test('changes no table below its level, so that the previous release can use the file', () => {
    const file = oldState();
    expect(open(file).migrateChecksums()).toBe(false);
    expect(withDatabase(file, hasChecksums)).toBe(false);
  });

  test('runs in steps, continues after a crash and in a snapshot, and never changes the hash', () => {
    const file = oldState();
    const state = open(file);
    applyCommands(state, RAISE);
    const hash = hashOf(file);
    state.migrateChecksums();
    expect(waiting(file)).toBe(1500);
    const snapshot = newFile();
    buildSnapshot({ stateFile: file, to: snapshot, cluster: null });
    for (const copy of [copyOf(file, ['', '-wal']), snapshot]) {
      const continued = open(copy);
      continued.migrateChecksums();
      expect(waiting(copy)).toBe(500);
      while (continued.migrateChecksums());
      expect([waiting(copy), hashOf(copy)]).toEqual([0, hash]);
    }
  });

  test('takes smaller steps through large values', () => {
    const large = Array.from({ length: 5 }, (_, i) => put(`/${i}`, 'x'.repeat(600_000)));
    expect(waiting(stateWith(BEFORE, ...large, RAISE))).toBe(3);
  });

  test('waits while another process holds the write lock', () => {
    const file = oldState();
    const state = open(file);
    applyCommands(state, RAISE);
    withDatabase(file, (db) => {
      db.exec('BEGIN IMMEDIATE');
      expect(state.migrateChecksums()).toBe(false);
    });
    expect(state.migrateChecksums()).toBe(true);
  });

  test('does not hide earlier damage from the comparison of the nodes', () => {
    const [right, wrong] = [oldState(), oldState()];
    edit(wrong, "UPDATE data SET value = 'wrong' WHERE path = '/a/7'");
    for (const state of [open(right), open(wrong)]) {
      applyCommands(state, RAISE);
      while (state.migrateChecksums());
    }
    expect(hashOf(wrong)).not.toBe(hashOf(right));
  });

  test('does not read the existing rows when it begins', () => {
    const file = oldState();
    const state = open(file);
    edit(file, "PRAGMA ignore_check_constraints = ON; UPDATE data SET hidden = 2 WHERE path = '/a/999'");
    // `ALTER TABLE` would find this row, which is the last one, and fail.
    applyCommands(state, RAISE);
    expect(waiting(file)).toBe(2500);
  });

  test('waits while a reader blocks the checkpoints', () => {
    const large = Array.from({ length: 60 }, (_, i) => put(`/${i}`, 'x'.repeat(1_000_000)));
    const file = stateWith(BEFORE, ...large, RAISE);
    const state = open(file);
    withDatabase(file, (db) => {
      db.exec('BEGIN; SELECT 1 FROM state');
      while (state.migrateChecksums());
      expect(statSync(`${file}-wal`).size).toBeLessThan(40_000_000);
      expect(waiting(file)).toBeGreaterThan(0);
    });
    state.moveLog();
    while (state.migrateChecksums());
    expect(waiting(file)).toBe(0);
  });

  test('can begin in a worker thread, and open connections then verify', async () => {
    const mappings = Array.from({ length: 3000 }, (_, i) => [`/10.0.${i >> 8}.${i & 255}/a`, '/a'] as const);
    const file = stateWith(BEFORE, branch('/a', 3500), { type: 'merge', tree: 'mapping', leaves: mappings });
    const state = open(file, STATE_LIMITS);
    const reader = StateDatabase.open(file);
    onTestFinished(() => reader.close());
    const read = () => reader.read((view) => view.value('data', '/a/0'));
    expect(read()).toBe('0');
    const raise = commandEntry(state.applied.index + 1, RAISE);
    expect(state.applyUpToLarge([raise]).results).toEqual([]);
    await state.applyLarge(raise);
    // The worker replaces the table, whose triggers this thread's connection must not lose.
    applyCommands(state, branch('/b', 11_000));
    await state.applyLarge(
      commandEntry(state.applied.index + 1, { type: 'delete', tree: 'data', paths: ['/b'] }),
    );
    applyCommands(state, put('/a/0', 'new'));
    while (state.migrateChecksums());
    expect([read(), hashState(file).type]).toEqual(['new', 'hashed']);
    edit(file, "UPDATE data SET value = 'wrong' WHERE path = '/a/0'");
    expect(read).toThrow(expect.objectContaining(MISMATCH));
  });
});
