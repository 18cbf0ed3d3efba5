import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { nodeId } from '@metad/raft-core';
import Database from 'better-sqlite3';
import { expect, onTestFinished, test, vi } from 'vitest';
import { writeOf } from '../src/commands/command.ts';
import { MAX_FEATURE_LEVEL } from '../src/commands/feature-level.ts';
import { version } from '../src/commands/version.ts';
import { restoreBackup } from '../src/restore.ts';
import { verifyBackup } from '../src/snapshots/snapshot-manifest.ts';
import { Store } from '../src/store.ts';
import { verifyDataDirectory } from '../src/verify-directory.ts';
import {
  dump,
  lookInto,
  membershipOf,
  openStore,
  put,
  rowVersion,
  temporaryDirectory,
  writeCommands,
} from './support/fixtures.ts';

const identity = { node: nodeId(7), instance: 'fresh', cluster: 'new cluster' };

function filledStore(directory = temporaryDirectory()): Store {
  const store = Store.open(directory);
  writeCommands(store, put('/a/b', '1'), put('/c', '2'), put('/c', '3'), {
    type: 'setRules',
    rules: [['10.0.0.1', [{ path: '/', mode: 1 }]]],
  });
  return store;
}

const never = new AbortController().signal;

/** A backup of an open store. */
async function backupOf(store: Store): Promise<string> {
  const to = join(temporaryDirectory(), 'backup.db');
  await store.writeBackup(to, never);
  return to;
}

test('a backup is one file with the state, and replaces an older file', async () => {
  const store = filledStore();
  const to = await backupOf(store);
  expect(verifyBackup(to)).toMatchObject({ cluster: null, version: 4, digest: store.state.digest });
  expect(dump(to)).toEqual(dump(store.stateFile));
  writeCommands(store, put('/later', '1'));
  await store.writeBackup(to, never);
  expect(verifyBackup(to)).toMatchObject({ version: 5 });
  store.close();
});

test('a backup is written in a worker thread, and can be aborted', async () => {
  const store = filledStore();
  const to = join(temporaryDirectory(), 'backup.db');
  const calledOff = AbortSignal.abort(new Error('nobody wants it'));
  await expect(store.writeBackup(to, calledOff)).rejects.toThrow('nobody wants it');
  expect(existsSync(to)).toBe(false);
  const written = store.writeBackup(to, never);
  writeCommands(store, put('/later', '1'));
  const manifest = await written;
  // It has the entries that are applied when the thread starts to read.
  expect([4, 5]).toContain(manifest.version);
  expect(verifyBackup(to)).toEqual(manifest);
  expect(dump(to)).toMatchObject({ version: manifest.version });
  expect(dump(to).shown.some(([path]) => path === '/later')).toBe(manifest.version === 5);
  store.close();
});

test('a backup with a damaged byte is refused', async () => {
  const store = filledStore();
  const file = await backupOf(store);
  store.close();
  const bytes = readFileSync(file);
  bytes[bytes.length - 1] = (bytes.at(-1) ?? 0) ^ 1;
  writeFileSync(file, bytes);
  expect(() => verifyBackup(file)).toThrow(/backup\.db is damaged: its bytes do not match its checksum/);
});

test('a file that is not a backup is refused, with advice for backups', () => {
  const file = join(temporaryDirectory(), 'notes.txt');
  writeFileSync(file, 'This is my shopping list. '.repeat(400));
  expect(() => verifyBackup(file)).toThrow(
    /notes\.txt: .*the file is damaged; take another snapshot or backup$/,
  );
});

test('a file that cannot be read is not called damaged', () => {
  const directory = temporaryDirectory();
  const missing = join(directory, 'missing');
  expect(() => verifyBackup(missing)).toThrow(`cannot read ${missing}: there is no such file`);
  expect(() => verifyBackup(directory)).toThrow(`cannot read ${directory}: it is a directory, not a backup`);
});

test('a state file and a backup of a newer release are refused', async () => {
  const store = filledStore();
  const file = await backupOf(store);
  expect(() => verifyBackup(store.stateFile)).toThrow(/db has no manifest.* metadctl backup --from-state/);
  store.close();
  const db = new Database(file);
  db.exec(`UPDATE manifest SET feature_level = ${MAX_FEATURE_LEVEL + 1}`);
  db.close();
  expect(() => verifyBackup(file)).toThrow(expect.objectContaining({ code: 'newerFormat' }));
});

test('a restored cluster has none of the settings, so nobody keeps access', async () => {
  const before = openStore();
  writeCommands(before, writeOf([{ type: 'setSettings', settings: [['credential', 'x']] }]));
  const backup = await backupOf(before);
  before.close();
  expect(lookInto(backup, (view) => view.settings(''))).toHaveLength(1);
  const dataDir = join(temporaryDirectory(), 'data');
  restoreBackup({ backup, dataDir, membership: membershipOf(7), identity });
  const after = openStore(dataDir);
  expect(lookInto(after.stateFile, (view) => view.settings(''))).toEqual([
    ['versions/skipped', expect.any(String)],
  ]);
});

test('a restored directory starts a new cluster with the same rows and a higher version', async () => {
  const before = filledStore();
  const rows = dump(before.stateFile);
  const backup = await backupOf(before);
  before.close();
  const dataDir = join(temporaryDirectory(), 'data');
  const restored = restoreBackup({ backup, dataDir, membership: membershipOf(7), identity });
  expect(restored.backup.version).toBe(4);
  expect(restored.version).toBeGreaterThan(2 ** 40);
  const store = openStore(dataDir);
  const first = { term: 1, leader: 7, index: 1 };
  expect(store.log.identity()).toEqual(identity);
  expect(store.initialState()).toEqual({
    hardState: { term: 1, votedFor: 7, committed: 1 },
    compacted: first,
    lastLog: first,
    applied: first,
    memberships: [{ logId: first, membership: membershipOf(7) }],
  });
  const { tables, history, ...seen } = dump(store.stateFile);
  const { tables: tablesBefore, history: historyBefore, ...seenBefore } = rows;
  expect(seen).toEqual({ ...seenBefore, applied: first, version: restored.version });
  const replaced = { state: [], history: [], settings: [] };
  expect({ ...tables, ...replaced }).toEqual({ ...tablesBefore, ...replaced });
  const [marker, ...older] = history;
  expect(marker).toMatchObject({
    version: restored.version,
    author: 'restored from a backup',
    changes: null,
  });
  expect(older).toEqual(historyBefore);
  writeCommands(store, put('/new', '1'));
  expect(store.state.version).toBe(restored.version + 1);
  // Clients may have seen other changes of the old cluster after the backup, so only the new version counts.
  expect(rowVersion(store.stateFile, '/a/b')).toBe(restored.version);
  expect(verifyBackup(await backupOf(store)).cluster).toBe('new cluster');
});

test('a restore does not replace the files of a node', async () => {
  const store = filledStore();
  const backup = await backupOf(store);
  store.close();
  const dataDir = temporaryDirectory();
  const plan = { backup, dataDir, membership: membershipOf(7), identity };
  for (const name of ['log.db', 'state.db', 'state-2.db.part', 'snapshots']) {
    writeFileSync(join(dataDir, name), '');
    expect(() => restoreBackup(plan)).toThrow(`${dataDir} already contains a node's data (${name})`);
    rmSync(join(dataDir, name));
  }
});

test('a restore ignores and keeps other files in the directory', async () => {
  const store = filledStore();
  const backup = await backupOf(store);
  store.close();
  const dataDir = temporaryDirectory();
  const theirs = ['.Trash-0', '.nfs000000000001', '.snapshot', 'lost+found', 'notes.txt'];
  for (const name of theirs) mkdirSync(join(dataDir, name));
  restoreBackup({ backup, dataDir, membership: membershipOf(7), identity });
  openStore(dataDir);
  expect(readdirSync(dataDir)).toEqual(expect.arrayContaining(theirs));
});

test('an unfinished restore is not opened as a node', async () => {
  const store = filledStore();
  const backup = await backupOf(store);
  store.close();
  const dataDir = join(temporaryDirectory(), 'data');
  restoreBackup({ backup, dataDir, membership: membershipOf(7), identity });
  rmSync(join(dataDir, 'log.db'));
  expect(() => Store.open(dataDir)).toThrow(/there is only state-2\.db/);
});

test('the partial file of an interrupted restore prevents a new node, but not an existing one', () => {
  const [interrupted, used] = [temporaryDirectory(), temporaryDirectory()];
  filledStore(used).close();
  for (const dataDir of [interrupted, used]) writeFileSync(join(dataDir, 'state-2.db.part'), '');
  // The first attempt creates log.db, which must not make the second attempt succeed.
  for (let attempt = 0; attempt < 2; attempt += 1)
    expect(() => Store.open(interrupted)).toThrow('a restore was interrupted');
  expect(openStore(used).state.version).toBeGreaterThan(0);
});

test('each restore of one backup starts above the versions of the restore before it', async () => {
  const backup = await backupOf(filledStore());
  const restoreAt = (now: number, afterVersion = 0) => {
    const clock = vi.spyOn(Date, 'now').mockReturnValue(now);
    onTestFinished(() => clock.mockRestore());
    const dataDir = join(temporaryDirectory(), 'data');
    const plan = { backup, dataDir, membership: membershipOf(7), identity };
    return restoreBackup({ ...plan, afterVersion: version(afterVersion) }).version;
  };
  expect([restoreAt(2e12), restoreAt(2e12 + 1000)]).toEqual([2e14, 2e14 + 100_000]);
  expect(restoreAt(2e12, 3e14)).toBeGreaterThan(3e14);
});

test('verifying a stopped data directory reads all of it', () => {
  const directory = temporaryDirectory();
  const store = filledStore(directory);
  store.takeSnapshotSync();
  const { digest } = store.state;
  expect(() => verifyDataDirectory(directory)).toThrow(expect.objectContaining({ code: 'locked' }));
  store.close();
  expect(verifyDataDirectory(directory)).toMatchObject({
    identity: null,
    initial: { lastLog: { index: 4 }, applied: { index: 4 } },
    version: 4,
    digest,
    snapshot: { index: 4 },
  });
  const db = new Database(join(directory, 'log.db'));
  db.exec('UPDATE entry SET checksum = 1 WHERE idx = 2');
  db.close();
  expect(() => verifyDataDirectory(directory)).toThrow(/log\.db is damaged: entry 2 cannot be read/);
});

test('a directory without a log is refused, and not changed', () => {
  const directory = temporaryDirectory();
  expect(() => verifyDataDirectory(directory)).toThrow(/has no log\.db/);
  expect(existsSync(join(directory, 'log.db'))).toBe(false);
});

test.each(['absent', 'empty'])(
  'a data directory whose state is %s is not whole, and is left as it is',
  (kind) => {
    const directory = temporaryDirectory();
    Store.open(directory).close();
    rmSync(join(directory, 'state.db'));
    if (kind === 'empty') writeFileSync(join(directory, 'state.db'), '');
    const files = readdirSync(directory);
    expect(() => verifyDataDirectory(directory)).toThrow(/has no state/);
    expect(readdirSync(directory)).toEqual(files);
  },
);
