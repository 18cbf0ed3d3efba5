import { statSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { LONG_ONLY } from '../../../../test/runner/skips.ts';
import { noteReader } from '../../src/files/own-readers.ts';
import { MAX_STATE_WAL_PAGES } from '../../src/state/state-checkpoints.ts';
import { StateDatabase } from '../../src/state/state-database.ts';
import type { Store } from '../../src/store.ts';
import { dump, openStore, put, writeCommands } from '../support/fixtures.ts';

/** Changes pages all over the state. */
function writeBatch(store: Store): void {
  const next = store.log.lastLog.index;
  const value = `${next}`.padEnd(2000, 'x');
  writeCommands(store, ...Array.from({ length: 20 }, (_, at) => put(`/n/${(next + at * 101) % 500}`, value)));
}

test('a write that makes the write-ahead log too long runs a checkpoint', () => {
  const store = openStore();
  let longest = 0;
  for (let batch = 0; batch < 250; batch++) {
    writeBatch(store);
    longest = Math.max(longest, statSync(`${store.stateFile}-wal`).size);
  }
  const frameBytes = 4096 + 24;
  // 200 pages for the last batch.
  expect(longest).toBeLessThan((MAX_STATE_WAL_PAGES + 200) * frameBytes);
  expect(longest).toBeGreaterThan(MAX_STATE_WAL_PAGES * frameBytes);
  expect(statSync(store.stateFile).size).toBeGreaterThan(1024 * 1024);
});

test('an open reader delays a checkpoint, and a later one copies its pages', () => {
  const store = openStore();
  writeBatch(store);
  const database = StateDatabase.open(store.stateFile);
  const cursor = database.openCursor();
  for (let batch = 0; batch < 150; batch++) writeBatch(store);
  const before = statSync(store.stateFile).size;
  cursor.close();
  for (let batch = 0; batch < 150; batch++) writeBatch(store);
  expect(statSync(store.stateFile).size).toBeGreaterThan(before);
  database.close();
});

test('a thread runs the checkpoints of the state during writes', async () => {
  const store = openStore();
  store.startCheckpoints();
  await vi.waitFor(
    () => {
      writeBatch(store);
      expect(statSync(store.stateFile).size).toBeGreaterThan(1024 * 1024);
    },
    { timeout: 30_000, interval: 1 },
  );
  const before = dump(store.stateFile);
  store.state.moveLog();
  expect(dump(store.stateFile)).toEqual(before);
});

test('the worker, and not the next write, truncates a huge write-ahead log', LONG_ONLY, async () => {
  const store = openStore();
  store.startCheckpoints();
  const database = StateDatabase.open(store.stateFile);
  const cursor = database.openCursor();
  const size = () => statSync(`${store.stateFile}-wal`).size;
  while (size() < 260 * 1024 ** 2) writeCommands(store, put('/large', `${size()}`.repeat(500_000)));
  await vi.waitFor(() => expect(store.state.checkpoints.blockedBytes).toBe(size()), 60_000);
  cursor.close();
  store.state.moveLog();
  writeCommands(store, put('/small', 'a'));
  expect(size()).toBeGreaterThan(256 * 1024 ** 2);
  await vi.waitFor(() => expect([size(), store.state.checkpoints.blockedBytes]).toEqual([0, 0]), 60_000);
  database.close();
});

test('a stalled checkpoint is not reported while a job of the node reads the state', async () => {
  const store = openStore();
  const { checkpoints } = store.state;
  store.startCheckpoints();
  const database = StateDatabase.open(store.stateFile);
  const cursor = database.openCursor();
  const job = Promise.withResolvers<void>();
  noteReader(store.stateFile, job.promise);
  writeCommands(store, put('/large', 'x'.repeat(3_000_000)));
  let now = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now);
  onTestFinished(() => clock.mockRestore());
  const attemptAMinuteLater = async () => {
    now += 60_000;
    store.state.shortenLog();
    await vi.waitFor(() => expect(checkpoints.isTruncating).toBe(false), 30_000);
    return checkpoints.blockedBytes;
  };
  for (let round = 0; round < 3; round++) expect(await attemptAMinuteLater()).toBe(0);
  job.resolve();
  expect(await attemptAMinuteLater()).toBeGreaterThan(3_000_000);
  cursor.close();
  expect(await attemptAMinuteLater()).toBe(0);
  database.close();
});
