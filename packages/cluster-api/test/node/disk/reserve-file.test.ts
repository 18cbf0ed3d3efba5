import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StoreError } from '@metad/kv-store';
import { pino } from 'pino';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ReserveFile } from '../../../src/node/disk/reserve-file.ts';

const KIB = 1024;

let dir: string;
let held: ReserveFile;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'metad-held-'));
  held = new ReserveFile(dir);
});

afterEach(() => rmSync(dir, { recursive: true }));

/** A write that finds the disk full until the file has been shortened by `bytes`. */
function writeOf(bytes: number): () => string {
  const before = held.bytes;
  return () => {
    if (before - held.bytes < bytes) throw new StoreError('full', 'no room');
    return 'written';
  };
}

test('the file grows in small steps, up to its size, and survives a restart', () => {
  for (const kibibytes of [1024, 2048, 2560, 2560]) {
    held.grow(2560 * KIB);
    expect(held.bytes).toBe(kibibytes * KIB);
  }
  expect(new ReserveFile(dir).bytes).toBe(2560 * KIB);
});

test('the file is shortened only for a write that does not fit, and only as far as needed', () => {
  held.grow(1024 * KIB);
  expect(held.spendOn(writeOf(0))).toBe('written');
  expect(held.bytes).toBe(1024 * KIB);
  expect(held.spendOn(writeOf(200 * KIB))).toBe('written');
  expect(held.bytes).toBe(768 * KIB);
  expect(held.spendOn(writeOf(300 * KIB))).toBe('written');
  expect(held.bytes).toBe(0);
  expect(() => held.spendOn(writeOf(1))).toThrow('no room');
});

test('the file is not shortened after other errors', () => {
  held.grow(1024 * KIB);
  const fail = () => {
    throw new StoreError('io', 'the disk fails');
  };
  expect(() => held.spendOn(fail)).toThrow('the disk fails');
  expect(held.bytes).toBe(1024 * KIB);
});

test('a start waits for free space, logs that once, and can be cancelled', async () => {
  const lines: string[] = [];
  const logger = pino({}, { write: (line) => lines.push(JSON.parse(line).msg) });
  const stopping = new AbortController();
  let attempts = 0;
  const open = () => {
    attempts += 1;
    if (attempts < 3) throw new StoreError('full', 'no room');
    return 'open';
  };
  expect(await held.waitFor(open, { logger, signal: stopping.signal })).toBe('open');
  expect(lines).toEqual(["this node can't start until its disk has free space: no room"]);
  const waiting = held.waitFor(writeOf(1), { logger, signal: stopping.signal });
  stopping.abort();
  await expect(waiting).rejects.toMatchObject({ name: 'AbortError' });
});
