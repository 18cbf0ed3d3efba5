import { spawnSync } from 'node:child_process';
import { copyFileSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { logIndex, nodeId, term } from '@metad/raft-core';
import { expect, onTestFinished, test } from 'vitest';
import { reserveFile } from '../../src/files/wal-files.ts';
import { RESERVED_WAL_BYTES } from '../../src/log/log-schema.ts';
import { LogStore } from '../../src/log/log-store.ts';
import { StateDatabase } from '../../src/state/state-database.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import { appendSynced, blank, temporaryDirectory } from '../support/fixtures.ts';

/** Opens a copy of the files, as after a crash. */
function openCopy(directory: string): LogStore {
  const copy = temporaryDirectory();
  for (const name of ['log.db', 'log.db-wal']) copyFileSync(join(directory, name), join(copy, name));
  const log = LogStore.open(join(copy, 'log.db'));
  onTestFinished(() => log.close());
  return log;
}

test('a log has the entries that were written before and after its space was reserved', () => {
  const directory = temporaryDirectory();
  const wal = join(directory, 'log.db-wal');
  const log = LogStore.open(join(directory, 'log.db'));
  onTestFinished(() => log.close());
  const hardState = { term: term(1), votedFor: nodeId(1), committed: logIndex(0) };
  appendSynced(log, { entries: [blank(1)], hardState });
  const written = readFileSync(wal);
  expect(log.reserve()).toBe(true);
  expect(statSync(wal).size).toBe(RESERVED_WAL_BYTES);
  expect(readFileSync(wal).subarray(0, written.length)).toEqual(written);
  expect(openCopy(directory).lastLog.index).toBe(1);
  appendSynced(log, { entries: [blank(2), blank(3)], hardState: null });
  expect(statSync(wal).size).toBe(RESERVED_WAL_BYTES);
  const crashed = openCopy(directory);
  expect(crashed.lastLog.index).toBe(3);
  expect(crashed.hardState).toEqual(hardState);
});

test('if the disk is full, the file is unchanged', () => {
  const file = join(temporaryDirectory(), 'file');
  writeFileSync(file, 'kept');
  const module = pathToFileURL(join(import.meta.dirname, '../../src/files/wal-files.ts')).href;
  const script = `import(${JSON.stringify(module)}).then(({ reserveFile }) => console.log(reserveFile(process.argv[1], 1e7)))`;
  const limited = `trap '' XFSZ; ulimit -f 1000; exec "$@"`;
  const child = spawnSync('sh', ['-c', limited, 'sh', process.execPath, '-e', script, file]);
  expect(child.stdout.toString().trim()).toBe('false');
  expect(readFileSync(file, 'utf8')).toBe('kept');
  expect(reserveFile(file, 6)).toBe(true);
  expect(readFileSync(file, 'latin1')).toBe('kept\0\0');
});

test('a commit index is saved with each write, when the log is idle, and at the end', () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'log.db');
  const log = LogStore.open(file);
  const savedNow = () => openCopy(directory).hardState.committed;
  const hardState = (committed: number, at = 1) => {
    return { term: term(at), votedFor: nodeId(1), committed: logIndex(committed) };
  };
  const entries = Array.from({ length: 9 }, (_, i) => blank(i + 1));
  appendSynced(log, { entries, hardState: hardState(0) });
  const next = (committed: number, at?: number) => {
    appendSynced(log, { entries: [blank(log.lastLog.index + 1)], hardState: hardState(committed, at) });
  };
  const commit = (index: number) => log.append({ entries: [], hardState: hardState(index, 2), sync: false });
  next(1);
  expect(savedNow()).toBe(1);
  next(2, 2);
  commit(3);
  expect(savedNow()).toBe(2);
  log.savePeerDisks(new Map());
  expect(savedNow()).toBe(3);
  commit(4);
  log.saveSyncMark();
  expect(savedNow()).toBe(4);
  commit(5);
  log.close();
  const reopened = LogStore.open(file);
  onTestFinished(() => reopened.close());
  expect(reopened.hardState).toEqual(hardState(5, 2));
});

test('the index of a state’s write-ahead log is reserved at the start, without changing its contents', () => {
  const file = join(temporaryDirectory(), 'state.db');
  const state = StateMachine.open(file);
  onTestFinished(() => state.close());
  state.apply([blank(1)]);
  const { size, blocks } = statSync(`${file}-shm`);
  expect(size).toBe(1024 * 1024);
  expect(blocks * 512).toBeGreaterThanOrEqual(size);
  const reader = StateDatabase.open(file);
  expect(reader.read((view) => view.applied().index)).toBe(1);
  reader.close();
});
