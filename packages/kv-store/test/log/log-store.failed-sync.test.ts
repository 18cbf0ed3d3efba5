import { copyFileSync, lstatSync, type NoParamCallback, readdirSync, readlinkSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { term } from '@metad/raft-core';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { LINUX_ONLY } from '../../../../test/runner/skips.ts';
import { LogStore } from '../../src/log/log-store.ts';
import { appendSynced, blank, temporaryDirectory } from '../support/fixtures.ts';

const disk = vi.hoisted(() => ({ fails: false, steps: [] as Step[] }));

type Step =
  { readonly type: 'sync' } | { readonly type: 'write'; readonly from: number; readonly to: number };

// In this file syncs fail on request.
vi.mock('node:fs', async (original) => {
  const fs = await original<typeof import('node:fs')>();
  const error = () =>
    Object.assign(new Error('EIO: i/o error, fdatasync'), { code: 'EIO', syscall: 'fdatasync' });
  const fdatasyncSync = (handle: number) => {
    if (disk.fails) throw error();
    disk.steps.push({ type: 'sync' });
    fs.fdatasyncSync(handle);
  };
  const writeSync = (handle: number, bytes: Uint8Array, start: number, length: number, at: number) => {
    const written = fs.writeSync(handle, bytes, start, length, at);
    disk.steps.push({ type: 'write', from: at, to: at + written });
    return written;
  };
  const fdatasync = (handle: number, ended: NoParamCallback) => {
    if (disk.fails) setImmediate(() => ended(error()));
    else fs.fdatasync(handle, ended);
  };
  return { ...fs, fdatasync, fdatasyncSync, writeSync };
});

beforeEach(() => {
  disk.fails = false;
  disk.steps = [];
});

const HANDLES = '/proc/self/fd';

/** The open files of this process in a directory, including deleted ones. */
function openFilesIn(directory: string): string[] {
  const handles = readdirSync(HANDLES).map((handle) => join(HANDLES, handle));
  // The handle that was used to read the list is closed by now.
  const open = handles.filter((handle) => lstatSync(handle, { throwIfNoEntry: false }) !== undefined);
  return open.map((handle) => readlinkSync(handle)).filter((file) => file.startsWith(directory));
}

/** The error names the write-ahead log, and has advice. */
function failure(log: string) {
  const message = expect.stringMatching(`${log}-wal: EIO.*check this disk`);
  return expect.objectContaining({ name: 'StoreError', code: 'io', message });
}

test('a log whose first sync fails leaves no file open', LINUX_ONLY, () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'log.db');
  disk.fails = true;
  expect(() => LogStore.open(file)).toThrow(failure(file));
  expect(openFilesIn(directory)).toEqual([]);
  disk.fails = false;
  const log = LogStore.open(file);
  onTestFinished(() => log.close());
  appendSynced(log, { entries: [blank(1)], hardState: null });
  expect(openFilesIn(directory), 'what is open is seen').toContain(`${file}-wal`);
});

test('a failed background sync names the write-ahead log, and is final', async () => {
  const file = join(temporaryDirectory(), 'log.db');
  const log = LogStore.open(file);
  onTestFinished(() => log.close());
  disk.fails = true;
  await expect(log.sync()).rejects.toThrow(failure(file));
  disk.fails = false;
  await expect(log.sync()).rejects.toThrow(failure(file));
  expect(() => log.syncNow()).toThrow(failure(file));
});

test('after a failed sync, the next process writes the log again before it syncs', () => {
  const file = join(temporaryDirectory(), 'log.db');
  const log = LogStore.open(file);
  log.append({ entries: [blank(1)], hardState: { ...log.hardState, term: term(1) }, sync: true });
  disk.fails = true;
  expect(() => log.syncNow()).toThrow(failure(file));
  // A copy, as after kill -9: closing the log would run a checkpoint.
  const left = join(temporaryDirectory(), 'log.db');
  for (const suffix of ['', '-wal']) copyFileSync(file + suffix, left + suffix);
  log.close();
  disk.fails = false;
  disk.steps = [];
  const again = LogStore.open(left);
  onTestFinished(() => again.close());
  const { size } = statSync(`${left}-wal`);
  expect(disk.steps).toEqual([{ type: 'write', from: 0, to: size }, { type: 'sync' }]);
  expect(again.lastLog.index).toBe(1);
});
