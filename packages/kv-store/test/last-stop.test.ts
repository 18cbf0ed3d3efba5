import {
  chownSync,
  cpSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { logIndex } from '@metad/raft-core';
import Database from 'better-sqlite3';
import { expect, test, vi } from 'vitest';
import { LAST_STOP, readLastStop } from '../src/last-stop.ts';
import { replayDirectory } from '../src/replay-directory.ts';
import { Store } from '../src/store.ts';
import { verifyDataDirectory } from '../src/verify-directory.ts';
import { catchUp, dump, openStore, put, temporaryDirectory, writeCommands } from './support/fixtures.ts';
import { appendUpTo, copyOf, member } from './support/repairs.ts';

/** Copies a directory while its node runs. The node then applies more entries, and stops. */
function copiedTooEarly() {
  const directory = temporaryDirectory();
  const store = member(10, { directory });
  store.log.flagAsInUse();
  store.state.apply(appendUpTo(store, 20));
  const copy = copyOf(directory);
  store.state.apply(appendUpTo(store, 30));
  const rows = dump(store.stateFile);
  store.close();
  const copyAgain = (wanted: RegExp) => {
    for (const name of readdirSync(directory).filter((one) => wanted.test(one)))
      cpSync(join(directory, name), join(copy, name), { recursive: true });
  };
  return { directory, copy, rows, copyAgain };
}

test('a second pass after the stop completes a copy', () => {
  const { copy, rows, copyAgain } = copiedTooEarly();
  copyAgain(/./);
  expect(dump(openStore(copy).stateFile)).toEqual(rows);
});

test('a stop leaves a blank write-ahead log with the same disk blocks, even if a worker runs the checkpoints', async () => {
  const directory = temporaryDirectory();
  const store = member(10, { directory });
  store.startCheckpoints();
  writeCommands(store, put('/large', 'x'.repeat(3_000_000)));
  await vi.waitFor(() => {
    store.state.shortenLog();
    expect(statSync(`${store.stateFile}-wal`).size).toBe(2 * 1024 ** 2);
  }, 30_000);
  const { ino } = statSync(`${store.stateFile}-wal`);
  store.close();
  expect(statSync(`${store.stateFile}-wal`).ino).toBe(ino);
  expect(readFileSync(`${store.stateFile}-wal`).equals(Buffer.alloc(2 * 1024 ** 2))).toBe(true);
  expect(readdirSync(directory).filter((name) => name.endsWith('-kept'))).toEqual([]);
  expect(readLastStop(directory)).toMatchObject({ committed: 11 });
});

test.for([
  ['the databases and the record', /\.(db|json)$/, 'log'],
  ['only the databases', /\.db$/, 'log'],
  ['all but the write-ahead log of the state', /\.(db|json)$|^log/, 'state'],
  ['the databases and the write-ahead log of the log', /\.db$|^log/, 'state'],
] as const)('a second pass of %s is refused, and both remedies recover all', ([, wanted, stale]) => {
  const { copy, rows, copyAgain } = copiedTooEarly();
  copyAgain(wanted);
  const refusal = `${stale}.db-wal is older than the other files`;
  expect(() => Store.open(copy)).toThrow(refusal);
  expect(() => verifyDataDirectory(copy)).toThrow(refusal);
  expect(dump(replayDirectory(copy, temporaryDirectory()).stateFile)).toEqual(rows);
  copyAgain(/./);
  expect(dump(openStore(copy).stateFile)).toEqual(rows);
});

test('a recovery reports a damaged log if a stale write-ahead log has replaced that of a crashed node', () => {
  const { directory, copy } = copiedTooEarly();
  const store = openStore(directory);
  store.log.flagAsInUse();
  store.state.apply(appendUpTo(store, 40));
  const crashed = copyOf(directory);
  for (const name of ['log.db-wal', 'state.db-wal']) cpSync(join(copy, name), join(crashed, name));
  expect(replayDirectory(crashed, temporaryDirectory()).isLogDamaged).toBe(true);
});

test.for<[string, (store: Store) => void]>([
  ['its start', () => undefined],
  ['a checkpoint', (store) => store.log.moveLog()],
  ['a rewrite', (store) => store.log.rewrite(store.log.clearedVersion)],
])('a copy of a running node needs log.db-wal after %s', ([, event]) => {
  const { directory } = copiedTooEarly();
  const store = openStore(directory);
  store.log.flagAsInUse();
  event(store);
  store.state.apply(appendUpTo(store, 40));
  const [complete, careless] = [copyOf(directory), copyOf(directory)];
  for (const name of readdirSync(careless))
    if (!name.endsWith('.db')) rmSync(join(careless, name), { recursive: true });
  const refusal = 'log.db-wal is missing or empty';
  expect(() => Store.open(careless, { repairs: true })).toThrow(refusal);
  writeFileSync(join(careless, 'log.db-wal'), Buffer.alloc(8192));
  expect(() => verifyDataDirectory(careless)).toThrow(refusal);
  expect(replayDirectory(careless, temporaryDirectory())).toMatchObject({
    isLogDamaged: true,
    identity: store.log.identity(),
  });

  // An earlier release, or the sqlite3 shell, moves the write-ahead log into the main file before it deletes it.
  const other = new Database(join(complete, 'log.db'));
  other.pragma('user_version');
  other.close();
  expect(readdirSync(complete)).not.toContain('log.db-wal');
  expect(openStore(complete).log.lastLog.index).toBe(40);
});

test('a crash between a checkpoint and the next write starts, and its stop needs no write-ahead log', () => {
  const directory = temporaryDirectory();
  const store = member(20, { directory });
  store.log.flagAsInUse();
  const crashed = copyOf(directory);
  truncateSync(join(crashed, 'log.db-wal'), 32);
  verifyDataDirectory(crashed);
  rmSync(join(crashed, 'log.db-wal'));
  expect(openStore(crashed).log.lastLog).toEqual(store.log.lastLog);
});

test('a start on a full disk refuses a stale write-ahead log, and changes no database', () => {
  const { copy, copyAgain } = copiedTooEarly();
  copyAgain(/\.db$|^log/);
  const before = readFileSync(join(copy, 'state.db'));
  expect(() => Store.open(copy, { isDiskFull: true })).toThrow('state.db-wal is older than the other files');
  expect(readFileSync(join(copy, 'state.db')).equals(before)).toBe(true);
});

test('two databases that are both older than the last stop are refused', () => {
  const directory = temporaryDirectory();
  member(20, { directory }).close();
  const older = copyOf(directory);
  const store = Store.open(directory);
  store.state.apply(appendUpTo(store, 30));
  store.close();
  for (const name of ['log.db', 'state.db']) cpSync(join(older, name), join(directory, name));
  for (const _ of ['first start', 'second start'])
    expect(() => Store.open(directory, { repairs: true })).toThrow('the node stopped at entry 30');
});

test.for([
  ['after a stop', true, /\.db/],
  ['with their side files after a crash', false, /\.db/],
  ['after a crash', false, /\.db$/],
] as const)('a directory whose databases were deleted %s starts no new cluster', ([, stops, deleted]) => {
  const directory = temporaryDirectory();
  const store = member(20, { directory });
  if (stops) store.close();
  const copy = copyOf(directory);
  if (!stops && deleted.test('log.db-wal')) writeFileSync(join(copy, 'node-key'), 'key');
  for (const name of readdirSync(copy)) if (deleted.test(name)) rmSync(join(copy, name));
  for (const _ of ['first start', 'second start']) expect(() => Store.open(copy)).toThrow('log.db was lost');
});

test.for<[string, (directory: string) => void]>([
  [
    'only the databases',
    (directory) => {
      for (const name of ['log.db-wal', 'state.db-wal', LAST_STOP]) rmSync(join(directory, name));
    },
  ],
  [
    'a damaged record',
    (directory) => {
      const file = join(directory, LAST_STOP);
      writeFileSync(file, readFileSync(file, 'utf8').replace('"committed":30', '"committed":70'));
    },
  ],
  ['no state', (directory) => rmSync(join(directory, 'state.db'))],
])('a harmless copy with %s starts, also after a crash while it catches up', ([, change]) => {
  const { directory, rows } = copiedTooEarly();
  change(directory);
  const first = openStore(directory);
  if (first.state.applied.index === 0)
    first.state.apply(first.log.entries({ from: logIndex(1), to: logIndex(5), maxBytes: 1e6 }));
  const second = openStore(copyOf(directory));
  catchUp(second);
  expect(dump(second.stateFile)).toEqual(rows);
});

test('a crash after a stop and further writes starts with those writes', () => {
  const { directory } = copiedTooEarly();
  const store = openStore(directory);
  for (const last of [31, 32, 33]) {
    store.state.apply(appendUpTo(store, last));
    expect(openStore(copyOf(directory)).state.applied.index).toBe(last);
  }
});

test('a verification leaves files that belong to the owner of the log', () => {
  const { directory } = copiedTooEarly();
  if (process.getuid?.() === 0)
    for (const name of readdirSync(directory)) chownSync(join(directory, name), 12_345, 12_345);
  verifyDataDirectory(directory);
  const owners = readdirSync(directory).map((name) => statSync(join(directory, name)).uid);
  expect(new Set(owners).size).toBe(1);
});
