import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { AssertionError } from '@metad/raft-core';
import Database from 'better-sqlite3';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Command } from '../../src/commands/command.ts';
import type { Leaf } from '../../src/commands/state-content.ts';
import { version } from '../../src/commands/version.ts';
import { StoreError } from '../../src/files/store-error.ts';
import { StateDatabase } from '../../src/state/state-database.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import type { StateView } from '../../src/state/state-view.ts';
import { applyCommands, openBoth, temporaryDirectory } from '../support/fixtures.ts';

const put = (...leaves: Leaf[]): Command => ({ type: 'merge', tree: 'data', leaves });

test('a read sees one version during writes, and the next read sees the newest version', () => {
  const { state, reader } = openBoth();
  applyCommands(state, put(['/a', '1'], ['/b', '1']));
  reader.read((view) => {
    expect(view.version()).toBe(1);
    applyCommands(state, put(['/a', '2'], ['/b', '2']), put(['/c', '3']));
    expect([view.version(), view.applied().index]).toEqual([1, 1]);
    expect(view.leaves('data', '/')).toEqual([
      ['/a', '1'],
      ['/b', '1'],
    ]);
  });
  reader.read((view) => {
    expect([view.version(), view.applied().index, view.digest()]).toEqual([3, 3, state.digest]);
    expect(view.leaves('data', '/')).toHaveLength(3);
  });
});

test('a cursor pages through one version with hidden values, while other reads see newer versions', () => {
  const { state, reader } = openBoth();
  applyCommands(state, put(['/a', 'hidden'], ['/a/b', '1'], ['/a-', '2'], ['/z', '3']));
  const cursor = reader.openCursor();
  applyCommands(state, { type: 'delete', tree: 'data', paths: ['/'] });
  const pages: Leaf[][] = [];
  let after: string | null = null;
  do {
    const page: Leaf[] = cursor.view.values('data', { after, limit: 3 });
    pages.push(page);
    after = page.length < 3 ? null : (page.at(-1)?.[0] ?? null);
  } while (after !== null);
  expect(pages.map((page) => page.map(([path]) => path))).toEqual([['/a', '/a-', '/a/b'], ['/z']]);
  expect([cursor.view.count('data'), cursor.view.count('mapping')]).toEqual([4, 0]);
  expect(cursor.view.version()).toBe(1);
  expect(reader.read((view) => [view.version(), view.leaves('data', '/')])).toEqual([2, []]);
  cursor.close();
  cursor.close();
  expect(() => cursor.view.version()).toThrow(AssertionError);
});

test('a disk error of a cursor names the file, and other errors are unchanged', () => {
  const { reader } = openBoth();
  const cursor = reader.openCursor();
  const failWith = (error: Error) => () =>
    cursor.read(() => {
      throw error;
    });
  expect(failWith(new Database.SqliteError('disk I/O error', 'SQLITE_IOERR'))).toThrow(StoreError);
  expect(failWith(new RangeError('mine'))).toThrow(RangeError);
  expect(cursor.read((view) => view.version())).toBe(0);
  cursor.close();
});

test('a view cannot be used outside its read, and a read cannot be asynchronous', () => {
  const { reader } = openBoth();
  const kept: StateView = reader.read((view) => view);
  expect(() => kept.version()).toThrow(AssertionError);
  expect(() => reader.read(async () => 1)).toThrow(AssertionError);
  expect(() => reader.read(() => reader.read(() => 1))).toThrow(AssertionError);
  expect(
    reader.read((view) => view.version()),
    'the reader goes on',
  ).toBe(0);
});

test('a read that throws ends its transaction', () => {
  const { state, reader } = openBoth();
  const failing = () =>
    reader.read((view) => {
      expect(view.leaves('data', '/')).toHaveLength(2);
      throw new Error('looked');
    });
  applyCommands(state, put(['/a', '1'], ['/b', '1']));
  expect(failing).toThrow('looked');
  applyCommands(state, put(['/a', '2']));
  expect(reader.read((view) => view.value('data', '/a'))).toBe('2');
});

test('the reads of one turn see one version, until a newer one is requested or the turn ends', async () => {
  const { state, reader } = openBoth();
  const seen = (atLeast: number) => reader.readInTurn(version(atLeast), (view) => view.version());
  applyCommands(state, put(['/a', '1']));
  expect(seen(0)).toBe(1);
  applyCommands(state, put(['/a', '2']));
  expect(seen(1), 'new enough').toBe(1);
  expect(seen(2)).toBe(2);
  expect(reader.readInTurn(version(2), (view) => view.value('data', '/a'))).toBe('2');
  applyCommands(state, put(['/a', '3']));
  expect(
    reader.read((view) => view.version()),
    'a read of its own',
  ).toBe(3);
  expect(seen(2)).toBe(3);
  applyCommands(state, put(['/a', '4']));
  await new Promise((resolve) => setImmediate(resolve));
  expect(seen(3)).toBe(4);
});

test('a longer turn lasts until its time is over, or until it is renewed', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const file = join(temporaryDirectory(), 'state.db');
  const state = StateMachine.open(file);
  onTestFinished(() => state.close());
  const reader = StateDatabase.open(file, { turnMs: 5 });
  onTestFinished(() => reader.close());
  const seen = () => reader.readInTurn(version(0), (view) => view.version());
  expect(seen()).toBe(0);
  applyCommands(state, put(['/a', '1']));
  await new Promise((resolve) => setImmediate(resolve));
  expect(seen()).toBe(0);
  reader.renewTurn();
  expect(seen()).toBe(1);
  applyCommands(state, put(['/a', '2']));
  vi.advanceTimersByTime(5);
  expect(seen()).toBe(2);
});

test('an error in a turn with shared reads leaves no open transaction', async () => {
  const { state, reader } = openBoth();
  const failing = () =>
    reader.readInTurn(version(0), () => {
      throw new RangeError('mine');
    });
  expect(failing).toThrow(RangeError);
  applyCommands(state, put(['/a', '1']));
  expect(
    reader.readInTurn(version(0), (view) => view.version()),
    'another transaction',
  ).toBe(1);
  expect(() => reader.readInTurn(version(0), () => reader.read(() => 1))).toThrow(AssertionError);
  expect(() => reader.readInTurn(version(0), async () => 1)).toThrow(AssertionError);
  reader.readInTurn(version(0), (view) => view.version());
  reader.close();
  // At the end of the turn the connection is closed already.
  await new Promise((resolve) => setImmediate(resolve));
});

test('after `reopen`, reads in the same turn use the new file', () => {
  const { reader } = openBoth();
  const file = join(temporaryDirectory(), 'other.db');
  const other = StateMachine.open(file);
  onTestFinished(() => other.close());
  applyCommands(other, put(['/a', 'other']));
  expect(reader.readInTurn(version(0), (view) => view.version())).toBe(0);
  reader.reopen(file);
  expect(reader.readInTurn(version(0), (view) => view.value('data', '/a'))).toBe('other');
});

test('readers can open and read the state during a write', () => {
  const file = join(temporaryDirectory(), 'state.db');
  const state = StateMachine.open(file);
  const writer = new Database(file);
  onTestFinished(() => {
    writer.close();
    state.close();
  });
  applyCommands(state, put(['/a', '1']));
  writer.exec("BEGIN IMMEDIATE; UPDATE data SET value = 'unfinished'");
  for (const reader of [StateDatabase.open(file), StateDatabase.open(file)]) {
    expect(reader.read((view) => view.value('data', '/a'))).toBe('1');
    reader.close();
  }
});

test('another thread sees only complete versions during writes', async () => {
  const file = join(temporaryDirectory(), 'state.db');
  const state = StateMachine.open(file);
  onTestFinished(() => state.close());
  applyCommands(state, put(['/a', '0'], ['/b', '0']));
  const script = `
    const { parentPort, workerData } = require('node:worker_threads');
    import(workerData.package).then(({ StateDatabase }) => {
      const database = StateDatabase.open(workerData.file);
      const look = () => {
        const seen = database.read((view) => [view.leaves('data', '/').map(([, value]) => value), view.version()]);
        parentPort.postMessage(seen);
        if (seen[1] < 200) setImmediate(look);
        else database.close();
      };
      look();
    });
  `;
  const workerData = { file, package: new URL('../../src/index.ts', import.meta.url).href };
  const worker = new Worker(script, { eval: true, execArgv: [], workerData });
  onTestFinished(() => void worker.terminate());
  const torn: unknown[] = [];
  let last = 0;
  worker.on('message', ([values, version]: [string[], number]) => {
    if (values.length !== 2 || values[0] !== values[1] || version < last) torn.push([values, version]);
    last = version;
  });
  const exited = new Promise((resolve) => worker.once('exit', resolve));
  while (state.version < 200) {
    applyCommands(state, put(['/a', `${state.version}`], ['/b', `${state.version}`]));
    await new Promise(setImmediate);
  }
  expect(await exited).toBe(0);
  expect(last).toBe(200);
  expect(torn).toEqual([]);
});

test('the error of a missing state names the file', () => {
  const file = join(temporaryDirectory(), 'missing.db');
  expect(() => StateDatabase.open(file)).toThrow(expect.objectContaining({ code: 'io' }));
  expect(() => StateDatabase.open(file)).toThrow(/missing\.db does not exist/);
});

test('the error of a file that is not a state names it', () => {
  const file = join(temporaryDirectory(), 'other.db');
  writeFileSync(file, 'not a database, but long enough to be looked at'.repeat(100));
  expect(() => StateDatabase.open(file)).toThrow(expect.objectContaining({ code: 'damaged' }));
  expect(() => StateDatabase.open(file)).toThrow(/other\.db/);
});
