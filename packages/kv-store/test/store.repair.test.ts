import { chmodSync, existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { logIndex, nodeId } from '@metad/raft-core';
import Database from 'better-sqlite3';
import { expect, test } from 'vitest';
import { version } from '../src/commands/version.ts';
import { verifyBackup } from '../src/snapshots/snapshot-manifest.ts';
import { StateDatabase } from '../src/state/state-database.ts';
import { Store, type StoreStep } from '../src/store.ts';
import { verifyDataDirectory } from '../src/verify-directory.ts';
import {
  blank,
  catchUp,
  commandEntry,
  dump,
  lookInto,
  openStore,
  temporaryDirectory,
  writeSynced,
} from './support/fixtures.ts';
import { appendUpTo, clusterEntry, copyOf, databasesOf, member, receiveFrom } from './support/repairs.ts';

const never = new AbortController().signal;
const LASTING = { lasting: true };
const SET_ASIDE = expect.objectContaining({
  name: 'StoreError',
  code: 'damaged',
  message: expect.stringContaining('cannot use its damaged state database'),
});

function edit(file: string, sql: string): void {
  const db = new Database(file);
  db.exec(sql);
  db.close();
}

/** Sets the state aside, and repairs it from a node that has applied the same entries. */
function repair(store: Store, now = 1): void {
  store.setStateAside('outvoted', LASTING);
  const { last } = receiveFrom(member(store.state.applied.index), store);
  store.adoptRepair(last, now);
}

test('a placeholder has the position of the state and no rows, and the log goes on', () => {
  const directory = temporaryDirectory();
  const store = member(20, { directory });
  store.takeSnapshotSync();
  const positionOf = ({ state }: Store) => [
    state.applied,
    state.version,
    state.membership,
    state.featureLevel,
    state.time,
    state.digest,
  ];
  const [position, initial, rows] = [positionOf(store), store.initialState(), dump(store.stateFile)];

  const batch = store.setStateAside('outvoted', LASTING);

  expect(batch).toEqual({
    applied: initial.applied,
    version: rows.version,
    changes: [],
    stateFile: store.stateFile,
  });
  expect([store.damage, positionOf(store), store.initialState()]).toEqual(['outvoted', position, initial]);
  expect(lookInto(store.stateFile, (view) => [view.version(), view.leaves('data', '/')])).toEqual([
    rows.version,
    [],
  ]);
  appendUpTo(store, 25);
  expect(store.compact(logIndex(20)).index).toBe(0);
  store.removeReplacedStates();
  expect(databasesOf(directory)).toEqual(['log.db', 'placeholder-N.db', 'state.db']);
  expect(dump(join(directory, 'state.db'))).toEqual(rows);
});

test('a state that has failed for good can be set aside', () => {
  const store = member(20);
  edit(store.stateFile, 'DROP TABLE data');
  expect(() => store.state.apply(appendUpTo(store, 21))).toThrow('no such table');
  expect(() => store.state.makeDurable()).toThrow('no such table');
  expect(store.setStateAside('cannot apply', { lasting: false }).applied.index).toBe(20);
  expect(store.setStateAside('a later error', { lasting: false }).stateFile).toBe(store.stateFile);
  expect(store.damage).toBe('cannot apply');
});

test('setting the state aside ends a large entry, a copy, a snapshot and a backup, and refuses new ones', async () => {
  const directory = temporaryDirectory();
  const store = member(20, { directory });
  const copy = await store.copyState(never);
  const backup = join(temporaryDirectory(), 'backup.db');
  const running = [
    store.state.applyLarge(clusterEntry(21)),
    store.takeSnapshot(),
    store.writeBackup(backup, never),
  ];

  store.setStateAside('outvoted', LASTING);

  const refused = [store.writeBackup(backup, never), store.copyState(never)];
  const reasons = (await Promise.allSettled([...running, ...refused])).map(
    (end) => end.status === 'rejected' && end.reason,
  );
  expect(reasons).toEqual([expect.any(Error), SET_ASIDE, SET_ASIDE, SET_ASIDE, SET_ASIDE]);
  await expect(store.takeSnapshot()).rejects.toEqual(SET_ASIDE);
  expect(() => store.takeSnapshotSync()).toThrow(SET_ASIDE);
  expect(store.adoptCopy(copy)).toBe('behind');
  store.removeReplacedStates();
  expect(databasesOf(directory)).toEqual(['log.db', 'placeholder-N.db', 'state.db']);
});

test('a snapshot that is being sent gets no new reader, and goes with its last one', () => {
  const directory = temporaryDirectory();
  const store = member(20, { directory });
  store.takeSnapshotSync();
  const reader = store.snapshots.openNewestSync();
  store.setStateAside('outvoted', LASTING);
  expect(store.snapshots.openNewestSync()).toBeNull();
  expect(reader?.readSync(0, 10)).toHaveLength(10);
  reader?.closeSync();
  expect(databasesOf(directory)).not.toContain('1-1-20.db');
});

test('only lasting damage survives a restart', () => {
  const directory = temporaryDirectory();
  const store = member(20, { directory });
  store.setStateAside('cannot apply', { lasting: false });
  const tried = copyOf(directory);
  store.setStateAside('outvoted', LASTING);
  const outvoted = copyOf(directory);

  const again = openStore(tried, { repairs: true });
  expect([again.damage, again.state.applied.index, databasesOf(tried)]).toEqual([
    null,
    20,
    ['log.db', 'state.db'],
  ]);
  expect(() => Store.open(outvoted)).toThrow('state.db is damaged: outvoted');
  expect(() => verifyDataDirectory(outvoted)).toThrow('state.db is damaged: outvoted');
  expect(openStore(outvoted, { repairs: true }).damage).toBe('outvoted');
  expect(databasesOf(outvoted)).toEqual(['log.db', 'placeholder-N.db', 'state.db']);
});

test('a repair keeps entries, term and vote, and the damaged file with its write-ahead log', () => {
  const directory = temporaryDirectory();
  const store = member(20, { directory });
  chmodSync(store.stateFile, 0o644);
  // This reader keeps the last pages in the write-ahead log, and closes only after the file has moved.
  const reader = StateDatabase.open(store.stateFile);
  edit(store.stateFile, "UPDATE data SET value = 'wrong'");
  const damagedRows = dump(store.stateFile);
  store.setStateAside('outvoted', LASTING);
  appendUpTo(store, 30);
  const logOf = ({ log }: Store) => [
    log.hardState,
    log.entries({ from: logIndex(1), to: logIndex(31), maxBytes: 1e9 }),
  ];
  const log = logOf(store);
  const leader = member(25);

  const batch = store.adoptRepair(receiveFrom(leader, store).last, 1234);

  const { applied, version } = leader.state;
  expect(batch).toEqual({
    applied,
    version,
    changes: [{ type: 'reset', version }],
    stateFile: join(directory, 'state-2.db'),
  });
  expect([store.damage, store.lastRepair, logOf(store)]).toEqual([
    null,
    { time: 1234, reason: 'outvoted' },
    log,
  ]);
  expect(store.damagedFile).toBe(join(directory, 'state.db'));
  store.removeReplacedStates();
  reader.close();
  const kept = join(directory, 'damaged-state.db');
  expect([store.damagedFile, databasesOf(directory)]).toEqual([
    kept,
    ['damaged-state.db', 'log.db', 'state-2.db'],
  ]);
  expect([kept, `${kept}-wal`].map((file) => statSync(file).mode & 0o777)).toEqual([0o600, 0o600]);
  expect(dump(kept)).toEqual(damagedRows);
  catchUp(store);
  expect(dump(store.stateFile)).toEqual(dump(member(30).stateFile));
  store.close();
  expect(verifyDataDirectory(directory).initial.applied.index).toBe(30);
  expect(openStore(directory).lastRepair).toEqual({ time: 1234, reason: 'outvoted' });
});

test('a repair may be ahead of the commit index on disk, or at the start of the log', () => {
  const directory = temporaryDirectory();
  const store = member(20, { directory });
  store.compact(logIndex(20));
  repair(store);
  expect([store.damage, store.state.applied.index]).toEqual([null, 20]);
  store.setStateAside('outvoted', LASTING);
  writeSynced(store, { snapshot: null, entries: [21, 22, 23].map(clusterEntry), hardState: null });
  store.adoptRepair(receiveFrom(member(22), store).last, 2);
  expect(openStore(copyOf(directory)).initialState()).toMatchObject({
    applied: { index: 22 },
    hardState: { committed: 22 },
    lastLog: { index: 23 },
  });
});

test('a snapshot that the log does not lead to is no repair', () => {
  const store = member(20);
  store.setStateAside('outvoted', LASTING);
  expect(() => store.adoptRepair(receiveFrom(member(21), store).last, 1)).toThrow(
    'the log must contain the last entry',
  );
  expect(() => store.adoptRepair(receiveFrom(member(19), store).last, 1)).toThrow(
    'must not lower the applied index',
  );
});

test.for(['adoptRepair', 'write'] as const)(
  'a crash at any step of a repair by %s loses neither the log nor the damaged file',
  (way) => {
    const directory = temporaryDirectory();
    const crashes: [StoreStep, string][] = [];
    let isWatching = false;
    const store = member(10, {
      directory,
      onStep: (step) => isWatching && crashes.push([step, copyOf(directory)]),
    });
    // The files of an earlier repair must not mix with those of this one.
    const readers = [StateDatabase.open(store.stateFile)];
    repair(store);
    store.removeReplacedStates();
    store.state.apply(appendUpTo(store, 20));
    store.compact(logIndex(18));
    readers.push(StateDatabase.open(store.stateFile));
    edit(store.stateFile, "UPDATE data SET value = 'wrong'");
    const damagedRows = dump(store.stateFile);
    store.setStateAside('outvoted again', LASTING);
    const leader = member(25);
    const finish = (target: Store) => {
      if (way === 'adoptRepair') appendUpTo(target, 25);
      const snapshot = receiveFrom(leader, target);
      if (way === 'adoptRepair') target.adoptRepair(snapshot.last, 2);
      else target.write({ snapshot, entries: [], hardState: null, mustSync: true }, 2);
      target.removeReplacedStates();
    };

    isWatching = true;
    finish(store);
    for (const reader of readers) reader.close();

    expect(crashes.map(([step]) => step).join(' ')).toBe(
      'received moved opened switched earlierDamagedRemoved damagedRenamed damagedKept replacedRemoved',
    );
    for (const [step, crashed] of crashes) {
      const reopened = openStore(crashed, { repairs: true });
      const isUnfinished = ['received', 'moved', 'opened'].includes(step);
      expect(reopened.damage, step).toBe(isUnfinished ? 'outvoted again' : null);
      if (isUnfinished) finish(reopened);
      expect(reopened.initialState().hardState, step).toEqual({ term: 1, votedFor: 1, committed: 25 });
      expect(reopened.lastRepair, step).toEqual({ time: 2, reason: 'outvoted again' });
      expect(databasesOf(crashed), step).toEqual(['damaged-state.db', 'log.db', 'state-3.db']);
      expect(dump(reopened.stateFile), step).toEqual(dump(leader.stateFile));
      expect(dump(join(crashed, 'damaged-state.db')), step).toEqual(damagedRows);
    }
  },
);

test('the damaged file goes with the next erase, and not with another rewrite', async () => {
  const store = member(20);
  store.setStateAside('outvoted', LASTING);
  expect(await store.removeFilesBefore(logIndex(20)), 'the state that is set aside stays').toBe(false);
  repair(store);
  expect(await store.removeFilesBefore(logIndex(20)), 'it is not renamed yet').toBe(false);
  store.removeReplacedStates();
  const kept = store.damagedFile ?? '';
  expect([await store.removeFilesBefore(logIndex(20)), existsSync(kept)]).toEqual([true, true]);

  store.state.apply(appendUpTo(store, 21, (index) => commandEntry(index, { type: 'erase', path: '/n' })));
  expect(store.state.erasedVersion).toBeGreaterThan(version(0));
  expect([await store.removeFilesBefore(logIndex(21)), existsSync(kept), store.damagedFile]).toEqual([
    true,
    false,
    null,
  ]);
});

test('the sender of an unconfirmed state survives a crash', () => {
  const directory = temporaryDirectory();
  const store = member(5, { directory });
  expect([store.unconfirmedCopyOf, store.setUnconfirmedCopyOf(nodeId(3))]).toEqual([null, true]);
  expect(openStore(copyOf(directory)).unconfirmedCopyOf).toBe(3);
  store.setUnconfirmedCopyOf(null);
  expect(openStore(copyOf(directory)).unconfirmedCopyOf).toBeNull();
});

test('a snapshot and a backup say who confirmed them', async () => {
  const store = member(5);
  const backup = join(temporaryDirectory(), 'backup.db');
  expect(store.takeSnapshotSync().confirmedBy).toEqual([]);
  expect((await store.takeSnapshot([1, 2])).confirmedBy).toEqual([1, 2]);
  await store.writeBackup(backup, never, [2, 30]);
  expect(verifyBackup(backup).confirmedBy).toEqual([2, 30]);
  edit(backup, "UPDATE manifest SET confirmed_by = '[1,20]'");
  expect(() => verifyBackup(backup)).toThrow('do not match its checksum');
});

test('a repair forgets an erase that only the damaged rows knew, so that the next one clears the files', () => {
  const [sender, store] = [member(20), member(20)];
  store.log.saveClearedVersion(version(2 ** 30));
  store.setStateAside('it differs', { lasting: true });
  store.adoptRepair(receiveFrom(sender, store).last, 0);
  expect(store.log.clearedVersion).toBe(0);
});

test.for([
  ['continues its history', clusterEntry, undefined],
  ['has another history', (index: number) => (index === 30 ? blank(30) : clusterEntry(index)), 'lostWrites'],
] as const)('a node keeps its state only if needed, when a snapshot %s', ([, entryAt, cause]) => {
  const store = member(30);
  const before = dump(store.stateFile);
  writeSynced(store, { snapshot: receiveFrom(member(40, { entryAt }), store), entries: [], hardState: null });
  store.removeReplacedStates();
  expect([store.lastRepair?.cause, store.owesRenewal]).toEqual([cause, cause !== undefined]);
  expect(store.damagedFile && dump(store.damagedFile)).toEqual(cause ? before : null);
});
