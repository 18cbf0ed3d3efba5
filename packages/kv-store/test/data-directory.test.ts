import { copyFileSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { logIndex } from '@metad/raft-core';
import Database from 'better-sqlite3';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLong, SEED } from '../../../test/runner/effort.ts';
import { Store } from '../src/store.ts';
import {
  blank,
  catchUp,
  commandEntry,
  dump,
  entry,
  membershipOf,
  openStore,
  temporaryDirectory,
  writeSynced,
} from './support/fixtures.ts';
import {
  appendUpTo,
  clusterEntry,
  copyOf,
  databasesOf,
  GROWN_AT,
  member,
  receiveFrom,
} from './support/repairs.ts';

// When a start with `repairs` sets the state aside, and when it must refuse.

const REPAIRS = { repairs: true };
const DAMAGED = expect.objectContaining({ name: 'StoreError', code: 'damaged' });

/** The directory of a stopped node that has applied 30 entries. */
function stopped({ compacted = 20, snapshot = false, entryAt = clusterEntry } = {}): string {
  const directory = temporaryDirectory();
  const store = member(30, { directory, entryAt });
  if (snapshot) store.takeSnapshotSync();
  store.compact(logIndex(compacted));
  store.log.purge();
  store.close();
  return directory;
}

function edit(file: string, sql: string): void {
  const db = new Database(file).unsafeMode();
  db.exec(sql);
  db.close();
}

function flip(file: string, offset: number, mask: number): void {
  const bytes = readFileSync(file);
  bytes.writeUInt8(bytes.readUInt8(offset) ^ mask, offset);
  writeFileSync(file, bytes);
}

const cutOff = (directory: string) => truncateSync(join(directory, 'state.db'), 5000);

test.for<[string, (file: string) => void, string]>([
  ['is cut off', (file) => truncateSync(file, 5000), 'malformed'],
  ['is empty', (file) => truncateSync(file, 0), 'ends at entry 0'],
  ['is missing', (file) => rmSync(file), 'ends at entry 0'],
  ['is no database', (file) => flip(file, 0, 1), 'not a database'],
  ['is marked as read-only', (file) => flip(file, 18, 4), 'marks it as read-only'],
  ['is of another kind', (file) => edit(file, 'PRAGMA application_id = 7'), "is not a metad node's state"],
  ['has a higher format', (file) => edit(file, 'PRAGMA user_version = 19'), 'has format 19'],
  ['has a lower format', (file) => edit(file, 'PRAGMA user_version = 2'), 'duplicate column'],
  ['lacks a column', (file) => edit(file, 'ALTER TABLE data RENAME value TO walue'), 'definition of data'],
  ['has an invalid position', (file) => edit(file, "UPDATE state SET membership = '{'"), 'invalid values'],
  ['is beyond the log', (file) => edit(file, 'UPDATE state SET applied_index = 94'), 'its checksum'],
  [
    'has a higher level',
    (file) => edit(file, 'DROP VIEW seal; UPDATE state SET feature_level = 70'),
    'feature level 70',
  ],
  [
    'has a lower level',
    (file) => edit(file, 'DROP VIEW seal; UPDATE state SET feature_level = 4'),
    'feature level 4',
  ],
  [
    'has another membership',
    (file) =>
      edit(file, "DROP VIEW seal; UPDATE state SET membership = replace(membership, '21003', '21007')"),
    'its membership differs',
  ],
])('a state that %s is set aside, and repaired', ([, damage, reason]) => {
  const directory = stopped();
  damage(join(directory, 'state.db'));
  expect(() => Store.open(copyOf(directory))).toThrow(reason);

  const store = openStore(directory, REPAIRS);

  expect(store.damage).toContain(reason);
  expect(store.damage, 'a node that repairs itself needs no advice').not.toMatch(
    /remove this node|release:|run a/,
  );
  expect(store.initialState()).toMatchObject({
    applied: { index: 20 },
    hardState: { term: 1, votedFor: 1, committed: 30 },
    lastLog: { index: 30 },
    memberships: [{ logId: { index: GROWN_AT }, membership: membershipOf(1, 2, 3, 4) }],
  });
  const leader = member(30);
  store.adoptRepair(receiveFrom(leader, store).last, 1);
  store.close();
  expect(dump(openStore(directory).stateFile)).toEqual(dump(leader.stateFile));
});

test('a state that is cut off anywhere, or has a flipped bit in its header or schema, never stops the start', async () => {
  const original = stopped();
  const { size } = statSync(join(original, 'state.db'));
  const anyDamage = fc.oneof(
    fc.record({ length: fc.nat(size - 1) }),
    fc.record({ offset: fc.oneof(fc.nat(99), fc.nat(4095)), bit: fc.nat(7) }),
  );
  await fc.assert(
    fc.property(anyDamage, (damage) => {
      const directory = copyOf(original);
      const file = join(directory, 'state.db');
      if ('length' in damage) truncateSync(file, damage.length);
      else flip(file, damage.offset, 1 << damage.bit);
      const store = Store.open(directory, REPAIRS);
      const { applied, lastLog, memberships } = store.initialState();
      // A state that was accepted must take the next entry.
      if (store.damage === null) store.state.apply([blank(31)]);
      store.close();
      expect([applied.index, lastLog.index]).toEqual([store.damage === null ? 30 : 20, 30]);
      expect(memberships.at(-1)?.membership).toEqual(membershipOf(1, 2, 3, 4));
      if ('length' in damage && damage.length <= size - 4096) expect(store.damage).not.toBeNull();
    }),
    { numRuns: isLong ? 2000 : 30, seed: SEED },
  );
});

test('a placeholder starts at the remembered membership if the log starts before it', () => {
  const directory = stopped({ compacted: 5 });
  cutOff(directory);
  const { state } = openStore(directory, REPAIRS);
  expect([state.applied.index, state.version, state.featureLevel]).toEqual([GROWN_AT, 0, 6]);
});

test.for(['a compaction', 'a start', 'an installed snapshot'] as const)(
  'the membership is remembered with %s',
  (event) => {
    const directory = temporaryDirectory();
    const store = member(5, { directory });
    if (event === 'an installed snapshot')
      writeSynced(store, { snapshot: receiveFrom(member(20), store), entries: [], hardState: null });
    else store.state.apply(appendUpTo(store, 20));
    if (event === 'a compaction') store.compact(logIndex(20));
    const { stateFile } = store;
    store.close();
    if (event === 'a start') Store.open(directory).close();
    truncateSync(stateFile, 5000);
    expect(openStore(directory, REPAIRS).state.membership.membership).toEqual(membershipOf(1, 2, 3, 4));
  },
);

test('remembering writes nothing while the membership and the level are unchanged', () => {
  const directory = temporaryDirectory();
  const store = member(20, { directory });
  store.state.apply(appendUpTo(store, 25));
  const { size } = statSync(join(directory, 'log.db-wal'));
  store.rememberMembership();
  expect(statSync(join(directory, 'log.db-wal')).size).toBe(size);
});

test('a state that a power failure has set back before the remembered membership is not damaged', () => {
  const directory = temporaryDirectory();
  const store = member(10, { directory });
  const { size } = statSync(`${store.stateFile}-wal`);
  store.state.apply(appendUpTo(store, 20));
  store.rememberMembership();
  const crashed = copyOf(directory);
  truncateSync(join(crashed, 'state.db-wal'), size);
  const reopened = openStore(crashed, REPAIRS);
  expect([reopened.damage, reopened.state.applied.index]).toEqual([null, 10]);
  catchUp(reopened);
  expect(dump(reopened.stateFile)).toEqual(dump(store.stateFile));
});

test('a missing state is still rebuilt from the own snapshot', () => {
  const directory = stopped({ snapshot: true });
  rmSync(join(directory, 'state.db'));
  const store = openStore(directory, REPAIRS);
  expect([store.damage, store.state.applied.index]).toEqual([null, 30]);
});

test('the own snapshot of a state that does not open stays until the repair', () => {
  const directory = stopped({ snapshot: true });
  cutOff(directory);
  const store = openStore(directory, REPAIRS);
  expect(databasesOf(directory)).toContain('1-1-30.db');
  store.adoptRepair(receiveFrom(member(30), store).last, 1);
  expect(databasesOf(directory)).not.toContain('1-1-30.db');
});

test('a crash in the repair of a missing state does not look like an older log', () => {
  const directory = stopped({ snapshot: true });
  rmSync(join(directory, 'state.db'));
  flip(join(directory, 'snapshots', '1-1-30.db'), 9000, 1);
  let crashed = '';
  const onStep = (step: string) => {
    if (step === 'opened') crashed = copyOf(directory);
  };
  const store = openStore(directory, { repairs: true, onStep });
  store.adoptRepair(receiveFrom(member(30), store).last, 1);
  expect(openStore(crashed, REPAIRS).damage).toContain('ends at entry 0');
});

test.for<[string, number, ReturnType<typeof entry>]>([
  ['below level 6', 2, commandEntry(2, { type: 'setFeatureLevel', level: 5 })],
  ['as the only voter', GROWN_AT, entry(GROWN_AT, { type: 'membership', membership: membershipOf(2) })],
])('a node %s refuses a damaged state', ([, at, other]) => {
  const directory = stopped({ entryAt: (index) => (index === at ? other : clusterEntry(index)) });
  expect(openStore(copyOf(directory)).canRepair).toBe(false);
  cutOff(directory);
  expect(() => Store.open(directory, REPAIRS)).toThrow('restore a backup');
});

/** A directory with 30 entries, and the log.db from when it had 20. */
function withOlderLog(meanwhile: (store: Store) => unknown): string {
  const directory = temporaryDirectory();
  member(20, { directory }).close();
  const older = copyOf(directory);
  const store = Store.open(directory);
  store.state.apply(appendUpTo(store, 30));
  meanwhile(store);
  store.close();
  copyFileSync(join(older, 'log.db'), join(directory, 'log.db'));
  return directory;
}

test.for<[string, (store: Store) => unknown, (directory: string) => void, string]>([
  ['the state is ahead', () => null, () => null, 'has applied entry 30'],
  [
    'a damaged state is ahead',
    () => null,
    (directory) => edit(join(directory, 'state.db'), 'DROP TABLE data'),
    'has applied entry 30',
  ],
  ['a snapshot is ahead', (store) => store.takeSnapshotSync(), cutOff, 'a snapshot includes log entry 30'],
  [
    'the terms differ',
    () => null,
    (directory) =>
      edit(
        join(directory, 'state.db'),
        'DROP VIEW seal; UPDATE state SET applied_index = 20, applied_term = 2',
      ),
    'from different nodes, or were copied at different times',
  ],
  [
    'there is only a later state',
    (store) => {
      writeSynced(store, { snapshot: receiveFrom(member(40), store), entries: [], hardState: null });
      store.removeReplacedStates();
    },
    () => null,
    'there is only state-2.db',
  ],
])('a node that may have forgotten a vote repairs nothing: %s', ([, meanwhile, damage, message]) => {
  const directory = withOlderLog(meanwhile);
  damage(directory);
  const files = databasesOf(directory);
  expect(() => Store.open(directory, REPAIRS)).toThrow(message);
  expect(databasesOf(directory)).toEqual(files);
});

test('a node without its log, or with a damaged repair record, repairs nothing', () => {
  const [lost, changed] = [stopped(), stopped()];
  rmSync(join(lost, 'log.db'));
  cutOff(lost);
  expect(() => Store.open(lost, REPAIRS)).toThrow(DAMAGED);
  edit(join(changed, 'log.db'), "UPDATE repair SET record = replace(record, '21003', '21007')");
  expect(() => Store.open(changed, REPAIRS)).toThrow('log.db is damaged: its repair record');
});

test('the log of an earlier release gets its record at the first start', () => {
  const directory = stopped();
  edit(join(directory, 'log.db'), 'DROP TABLE repair');
  Store.open(directory).close();
  cutOff(directory);
  expect(openStore(directory, REPAIRS).state.membership.logId.index).toBe(GROWN_AT);
});
