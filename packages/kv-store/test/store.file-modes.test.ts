import { chmodSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { nodeId } from '@metad/raft-core';
import { expect, test } from 'vitest';
import { restoreBackup } from '../src/restore.ts';
import { Store } from '../src/store.ts';
import { membershipOf, openStore, put, temporaryDirectory, writeCommands } from './support/fixtures.ts';

// Only the node's user can read the files in a data directory, even if somebody else has created the directory.

const identity = { node: nodeId(1), instance: 'instance', cluster: 'cluster' };
const never = new AbortController().signal;

/** The files below a directory, with their permissions. */
function modes(directory: string): Record<string, string> {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort();
  return Object.fromEntries(
    names.map((name) => [name, (statSync(join(directory, name)).mode & 0o777).toString(8)]),
  );
}

test('the files of a running node, its snapshots and its backups are private', async () => {
  const directory = temporaryDirectory();
  chmodSync(directory, 0o755);
  const store = openStore(directory);
  writeCommands(store, put('/secret', '1'));
  store.snapshots.buildSync({ stateFile: store.stateFile, cluster: null });
  await store.writeBackup(join(directory, 'backup.db'), never);
  const reader = store.snapshots.openNewestSync();
  if (reader === null) throw new Error('expected the snapshot that was just taken');
  const receiver = store.snapshots.receive(reader.manifest);
  receiver.writeSync(0, reader.readSync(0, 100));
  const found = modes(directory);
  await reader.close();
  expect(Object.keys(found)).toEqual(
    expect.arrayContaining(['backup.db', 'log.db', 'log.db-wal', 'state.db', 'state.db-wal', 'snapshots']),
  );
  expect(found['snapshots/received-1.part']).toBe('600');
  expect(Object.entries(found).filter(([, mode]) => mode !== '600')).toEqual([['snapshots', '700']]);
});

test('a directory is private after a restore from a backup that others can read', async () => {
  const store = Store.open(temporaryDirectory());
  writeCommands(store, put('/secret', '1'));
  const backup = join(temporaryDirectory(), 'backup.db');
  await store.writeBackup(backup, never);
  store.close();
  chmodSync(backup, 0o644);
  const dataDir = temporaryDirectory();
  restoreBackup({ backup, dataDir, membership: membershipOf(1), identity });
  expect(new Set(Object.values(modes(dataDir)))).toEqual(new Set(['600']));
});
