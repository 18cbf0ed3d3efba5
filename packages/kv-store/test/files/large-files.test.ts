import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readlinkSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { LINUX_ONLY } from '../../../../test/runner/skips.ts';
import { removeDatabase } from '../../src/files/durable-file.ts';
import { noteReader } from '../../src/files/own-readers.ts';

function createDatabase(bytes: number): string {
  const folder = mkdtempSync(join(tmpdir(), 'large-files-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'state.db');
  for (const name of [file, `${file}-wal`]) {
    writeFileSync(name, '');
    truncateSync(name, bytes);
  }
  return file;
}

function countHandles(file: string): number {
  return readdirSync('/proc/self/fd').filter((handle) => {
    try {
      return readlinkSync(`/proc/self/fd/${handle}`).startsWith(file);
    } catch {
      return false;
    }
  }).length;
}

test('the thread that removes a large database does not free its files', LINUX_ONLY, async () => {
  const file = createDatabase(2 ** 30);
  removeDatabase(file);
  expect([existsSync(file), existsSync(`${file}-wal`), countHandles(file)]).toEqual([false, false, 2]);
  await expect.poll(() => countHandles(file)).toBe(0);
});

test('a thread that still reads a removed database does not have its last handles', LINUX_ONLY, async () => {
  const [file, reader] = [createDatabase(2 ** 30), Promise.withResolvers<void>()];
  noteReader(file, reader.promise);
  noteReader(file, Promise.resolve());
  removeDatabase(file);
  await setTimeout(20);
  expect(countHandles(file)).toBe(2);
  reader.resolve();
  await expect.poll(() => countHandles(file)).toBe(0);
});

test('a small database is freed at once', LINUX_ONLY, () => {
  const file = createDatabase(4096);
  removeDatabase(file);
  expect([existsSync(file), countHandles(file)]).toEqual([false, 0]);
});
