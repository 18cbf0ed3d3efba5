import {
  copyFileSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { LogStore, Store, StoreError, version } from '@metad/kv-store';
import { buildSnapshot, MAX_FEATURE_LEVEL, restoreBackup } from '@metad/kv-store/internal';
import { logIndex, nodeId, term } from '@metad/raft-core';
import { Random } from '@metad/raft-core/simulation';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { acceptEdits } from '../../packages/kv-store/test/support/checksums.ts';
import {
  entry,
  membershipOf,
  put,
  writeCommands,
  writeSynced,
} from '../../packages/kv-store/test/support/fixtures.ts';
import { giveOldLayout } from '../../packages/kv-store/test/support/old-states.ts';
import { Database } from '../harness/sqlite.ts';
import { isLong, SEED } from '../runner/effort.ts';
import { type Damage, inFreeList, inHeader, inText, inTree, kindsOfPages } from './flips/damage.ts';
import { lostRows, type Tables, tablesOf } from './flips/tables.ts';

// Flips one bit in each kind of page, and then copies the state or opens the log. No process runs: test/e2e/damage has
// the same through the commands.

const ROUNDS = isLong ? 40 : 3;
const random = new Random(SEED);
const folder = mkdtempSync(join(tmpdir(), 'metad-flips-'));
const at = (name: string) => join(folder, name);
const IDENTITY = { node: nodeId(1), instance: 'an instance', cluster: 'a cluster' };

afterAll(() => rmSync(folder, { recursive: true }));

const leaves = (root: string, count: number, value = '') =>
  Array.from({ length: count }, (_, i): [string, string] => [`${root}/${i}`, value || `value ${i}`]);

beforeAll(() => {
  const store = Store.open(at('whole'));
  const address = (i: number) => `10.0.${i >> 8}.${i & 255}`;
  store.log.saveIdentity(IDENTITY);
  writeCommands(
    store,
    { type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL },
    { type: 'merge', tree: 'data', leaves: leaves('/gone', 2000) },
    { type: 'delete', tree: 'data', paths: ['/gone'] },
    { type: 'merge', tree: 'data', leaves: leaves('/values', 1200) },
    put('/long', 'long '.repeat(3000)),
    { type: 'setSettings', settings: leaves('setting', 300) },
    ...Array.from({ length: 150 }, (_, i) => ({
      type: 'putHost' as const,
      name: `host-${i}`,
      creates: true,
      takesOver: false,
      addresses: [address(i)],
      mapping: [['/node', `/values/${i}`]] as const,
      rules: [{ path: `/values/${i}`, mode: 1 }] as const,
    })),
  );
  const entries = [entry(store.log.lastLog.index + 1, { type: 'membership', membership: membershipOf(1) })];
  writeSynced(store, { snapshot: null, entries, hardState: { ...store.log.hardState, votedFor: nodeId(1) } });
  store.rememberMembership();
  store.compact(logIndex(6));
  while (store.log.purge());
  const mark = { term: term(1), matched: logIndex(100), committed: logIndex(90) };
  store.log.savePeerDisks(new Map([2, 3].map((id) => [nodeId(id), { instance: `disk ${id}`, mark }])));
  store.log.saveClearedVersion(version(5));
  store.close();
  const db = new Database(at('whole/state.db'));
  const data = db.prepare("SELECT sql FROM sqlite_schema WHERE name = 'data'").pluck().get() as string;
  // An aside table, and free pages.
  db.prepare(data.replace('data', 'kept_data_3')).run();
  db.prepare("INSERT INTO kept_data_3 SELECT * FROM data WHERE path < '/values/2'").run();
  for (const sql of ['CREATE TABLE filler AS SELECT zeroblob(50000)', 'DROP TABLE filler'])
    db.prepare(sql).run();
  db.close();
  acceptEdits(at('whole/state.db'));
  copyFileSync(at('whole/state.db'), at('whole/old-layout.db'));
  giveOldLayout(at('whole/old-layout.db'));
});

/** Returns the name of a damaged copy of a file, and what was flipped. */
function damaged(name: string, damage: Damage): [file: string, flip: string] {
  rmSync(at('damaged'), { recursive: true, force: true });
  cpSync(at(`whole/${name}`), at(`damaged/${name}`));
  return [at(`damaged/${name}`), damage(at(`damaged/${name}`), random)];
}

/** Null if the action fails with a reason that names a file. */
function unlessRefused<T>(action: () => T): T | null {
  try {
    return action();
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    expect(error.message).toContain(folder);
    return null;
  }
}

function copyOf(stateFile: string, options = {}): Tables {
  buildSnapshot({ stateFile, to: at('copy'), cluster: null, ...options });
  return tablesOf(at('copy'));
}

function restore(backup: string): Tables {
  rmSync(at('restored'), { recursive: true, force: true });
  restoreBackup({ backup, dataDir: at('restored'), identity: IDENTITY, membership: membershipOf(1) });
  return tablesOf(at('restored/state-2.db'));
}

describe.for([
  ['a snapshot, a backup or a rewrite', 'state.db', {}],
  ['a copy of a state in the old layout', 'old-layout.db', {}],
] as const)(`%s, seed ${SEED}`, ([, name, options]) => {
  test('fails, or has all rows of the undamaged tables', () => {
    const whole = tablesOf(at(`whole/${name}`));
    const places = kindsOfPages(at(`whole/${name}`));
    expect(places).toEqual(
      expect.arrayContaining([
        { name: 'sqlite_schema', pagetype: 'internal' },
        { name: 'sqlite_autoindex_registry_1', pagetype: 'internal' },
        { name: 'mapping', pagetype: 'internal' },
        { name: 'data', pagetype: 'overflow' },
      ]),
    );
    const damages: [string, Damage][] = [
      ...places.map(({ name, pagetype }): [string, Damage] => [name, inTree(name, pagetype)]),
      ['the header', inHeader],
      ['the free list', inFreeList],
    ];
    let copies = 0;
    for (const [tree, damage] of damages) {
      for (let round = 0; round < ROUNDS; round += 1) {
        const [file, flip] = damaged(name, damage);
        const copy = unlessRefused(() => copyOf(file, options));
        copies += Number(copy !== null);
        if (copy !== null) expect(lostRows(whole, copy, tree), `${tree}: ${flip}`).toEqual([]);
        if (!tree.startsWith('sqlite_autoindex')) continue;
        expect(lostRows(whole, copyOf(file, { salvages: true })), `salvage of ${tree}: ${flip}`).toEqual([]);
      }
    }
    expect(copies).toBeGreaterThan(0);
    expect(copies).toBeLessThan(damages.length * ROUNDS);
  });
});

test(`a salvage fails if a table has lost rows, seed ${SEED}`, () => {
  const whole = tablesOf(at('whole/state.db'));
  for (const table of ['data', 'history', 'registry', 'sqlite_schema']) {
    for (let round = 0; round < 3 * ROUNDS; round += 1) {
      const [file, flip] = damaged('state.db', inTree(table, 'internal'));
      const copy = unlessRefused(() => copyOf(file, { salvages: true }));
      if (copy !== null) expect(lostRows(whole, copy), `${table}: ${flip}`).toEqual([]);
    }
  }
});

test.for([
  ['the type of a table', 'tableregistry', 5, 'a table or index name in its SQLite schema is corrupt'],
  ['a CHECK', '1)),\n      value', 1, 'its SQL definition of data differs from the expected schema'],
  [
    'the name of a column',
    'touched INTEGER',
    5,
    'its SQL definition of registry differs from the expected schema',
  ],
] as const)('a flip in %s is found, and a salvage has our own definitions', ([, text, bit, reason]) => {
  const [file] = damaged('state.db', inText('sqlite_schema', text, bit));
  expect(() => copyOf(file)).toThrow(reason);
  expect(() => Store.open(at('damaged')).close()).toThrow(reason);
  expect(lostRows(tablesOf(at('whole/state.db')), copyOf(file, { salvages: true }))).toEqual([]);
  expect(restore(at('copy')).registry).not.toEqual([]);
});

test.for([
  ['state.db', 'TABLE registry'],
  ['state.db', 'TABLE state'],
  ['state.db', 'TABLE kept_data_3'],
  ['state.db', 'TABLE mapping'],
  ['state.db', 'CREATE TABLE'],
  ['old-layout.db', 'CREATE TABLE'],
] as const)(
  'a salvage of %s has all rows if "%s" no longer parses, and changes no byte of it',
  ([name, text]) => {
    const [file] = damaged(name, inText('sqlite_schema', text, 0));
    const bytes = readFileSync(file);
    expect(() => copyOf(file)).toThrow('malformed database schema');
    expect(lostRows(tablesOf(at(`whole/${name}`)), copyOf(file, { salvages: true }))).toEqual([]);
    expect(readFileSync(file).equals(bytes)).toBe(true);
    expect(readdirSync(folder).filter((one) => one.startsWith('copy'))).toEqual(['copy']);
  },
);

test('such a salvage has the writes in the write-ahead log', () => {
  const [file] = damaged('state.db', () => '');
  const db = new Database(file);
  db.prepare("UPDATE data SET value = 'late' WHERE path = '/long'").run();
  acceptEdits(file);
  for (const suffix of ['', '-wal']) copyFileSync(file + suffix, at(`damaged/killed.db${suffix}`));
  db.close();
  const bytes = readFileSync(at('damaged/killed.db'));
  bytes.write('U', bytes.indexOf('TABLE registry'));
  writeFileSync(at('damaged/killed.db'), bytes);
  expect(copyOf(at('damaged/killed.db'), { salvages: true }).data).toEqual(tablesOf(file).data);
});

test('a state or a backup without the table of its hosts is refused, and tables and columns of a later release are not', () => {
  const change = (...statements: string[]) =>
    damaged('state.db', (file) => {
      const db = new Database(file);
      for (const sql of statements) db.prepare(sql).run();
      db.close();
      return '';
    })[0];
  expect(() => copyOf(change('DROP TABLE registry'))).toThrow(
    'its SQLite schema is missing the table or index registry',
  );
  const later = change('CREATE TABLE later (a)', 'ALTER TABLE kept ADD COLUMN later TEXT');
  expect(lostRows(tablesOf(at('whole/state.db')), copyOf(later))).toEqual([]);
});

test(`a restore refuses a backup with any flipped bit, seed ${SEED}`, () => {
  copyOf(at('whole/state.db'));
  expect(restore(at('copy')).data).toEqual(tablesOf(at('whole/state.db')).data);
  for (let round = 0; round < 5 * ROUNDS; round += 1) {
    const bytes = readFileSync(at('copy'));
    const offset = random.below(round % 2 === 0 ? 8192 : statSync(at('copy')).size);
    bytes[offset] = (bytes[offset] ?? 0) ^ (1 << random.below(8));
    writeFileSync(at('flipped.backup'), bytes);
    expect(
      unlessRefused(() => restore(at('flipped.backup'))),
      `byte ${offset}`,
    ).toBeNull();
  }
});

/** All that a node learns from its log. A part that is refused when it is read counts as null. */
function readLog(file: string) {
  const log = LogStore.open(file);
  try {
    const { hardState, compacted, lastLog, stateGeneration, repairRecord } = log;
    const indexes = Array.from({ length: lastLog.index - compacted.index }, (_, i) =>
      logIndex(lastLog.index - i),
    );
    const range = { from: logIndex(compacted.index + 1), to: logIndex(lastLog.index + 1), maxBytes: 1e9 };
    return {
      ...{ hardState, compacted, lastLog, stateGeneration, repairRecord },
      identity: log.identity(),
      peer_disk: log.peerDisks(),
      cleared: log.clearedVersion,
      resetTables: log.resetTables,
      memberships: unlessRefused(() => log.memberships(compacted.index)),
      logIds: unlessRefused(() => indexes.map((index) => log.logId(index))),
      entries: unlessRefused(() => log.entries(range)),
    };
  } finally {
    log.close();
  }
}

test(`a flip in any table of log.db is refused or does no harm, and resets only what the node can do without, seed ${SEED}`, () => {
  const whole: Record<string, unknown> = readLog(damaged('log.db', () => '')[0]);
  const resets: Record<string, unknown> = { peer_disk: new Map(), cleared: 0 };
  const seen = new Set<string>();
  for (const { name, pagetype } of kindsOfPages(at('whole/log.db'))) {
    for (let round = 0; round < 4 * ROUNDS; round += 1) {
      const [file, flip] = damaged('log.db', inTree(name, pagetype));
      const { resetTables = [], ...found } = unlessRefused(() => readLog(file)) ?? {};
      for (const table of resetTables) seen.add(table);
      const wrong = Object.entries(found).filter(([part, value]) => {
        const expected = resetTables.includes(part) ? resets[part] : whole[part];
        return value !== null && !isDeepStrictEqual(value, expected);
      });
      expect(wrong, `${name}: ${flip}`).toEqual([]);
    }
  }
  expect(seen).toContain('peer_disk');
});

test('a start finds a membership that the index of a log above 64 MiB has lost', () => {
  cpSync(at('whole'), at('large'), { recursive: true });
  const store = Store.open(at('large'));
  const entries = [
    entry(store.log.lastLog.index + 1, { type: 'membership', membership: membershipOf(1, 2) }),
  ];
  writeSynced(store, { snapshot: null, entries, hardState: null });
  expect(store.initialState().memberships.at(-1)?.logId.index).toBe(entries[0]?.index);
  store.close();
  const db = new Database(at('large/log.db'));
  db.prepare('CREATE TABLE filler AS SELECT zeroblob(65 * 1024 * 1024)').run();
  const page = db.prepare("SELECT rootpage FROM sqlite_schema WHERE name = 'entry_membership'").pluck().get();
  db.close();
  const bytes = readFileSync(at('large/log.db'));
  const cellCount = (Number(page) - 1) * 4096 + 3;
  bytes.writeUInt16BE(bytes.readUInt16BE(cellCount) - 1, cellCount);
  writeFileSync(at('large/log.db'), bytes);
  const again = Store.open(at('large'));
  try {
    expect(() => again.initialState()).toThrow('log.db is damaged: its index of memberships');
  } finally {
    again.close();
  }
});
