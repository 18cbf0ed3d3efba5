import { join } from 'node:path';
import { logIndex, nodeId, term } from '@metad/raft-core';
import Database from 'better-sqlite3';
import { expect, test } from 'vitest';
import { LogStore } from '../../src/log/log-store.ts';
import type { PeerDisk } from '../../src/log/node-identity.ts';
import { temporaryDirectory } from '../support/fixtures.ts';

function disk(instance: string, at: number): PeerDisk {
  return { instance, mark: { term: term(at), matched: logIndex(at + 1), committed: logIndex(at + 2) } };
}

function reopened<T>(file: string, use: (log: LogStore) => T): T {
  const log = LogStore.open(file);
  try {
    return use(log);
  } finally {
    log.close();
  }
}

test('the state of peer disks is kept after a restart, and replaced as a whole', () => {
  const file = join(temporaryDirectory(), 'log.db');
  const first = new Map([
    [nodeId(2), disk('two', 1)],
    [nodeId(3), disk('three', 5)],
  ]);
  expect(reopened(file, (log) => log.peerDisks())).toEqual(new Map());
  reopened(file, (log) => log.savePeerDisks(first));
  expect(reopened(file, (log) => log.peerDisks())).toEqual(first);
  const second = new Map([[nodeId(2), disk('new', 7)]]);
  reopened(file, (log) => log.savePeerDisks(second));
  expect(reopened(file, (log) => log.peerDisks())).toEqual(second);
});

test('a log of an earlier release has no peer disks', () => {
  const file = join(temporaryDirectory(), 'log.db');
  reopened(file, () => undefined);
  const db = new Database(file);
  db.exec('DROP TABLE peer_disk; ALTER TABLE identity DROP COLUMN proposal; PRAGMA user_version = 2');
  db.close();
  expect(reopened(file, (log) => log.peerDisks())).toEqual(new Map());
});
